#include "drivers/sim/scenario/trace_cells.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <cstring>
#include <ctime>

namespace drivers::sim {

namespace {

using namespace std::chrono_literals;
using reactor::Duration;

constexpr std::size_t kMaxCellBytes = 64;  // of a number, a time or a title

// The names of the label or column with the VM, the best first. Exporters of libvirt use the first
// ones, and `instance` for the host.
constexpr auto kVmTitles = std::to_array<std::string_view>(
    {"domain", "domain_name", "domainname", "vm", "vm_name", "vm name", "vmname", "guest", "name",
     "vms", "series", "metric", "field"});

std::string in_lower_case(std::string_view cell) {
  std::string out{cell.substr(0, kMaxCellBytes)};
  std::ranges::transform(out, out.begin(), [](unsigned char c) { return std::tolower(c); });
  return out;
}

// "Time (UTC)" gives "time".
std::string first_word(std::string_view cell) {
  std::string out = in_lower_case(cell);
  out.erase(0, out.find_first_not_of("_# "));
  return out.substr(0, out.find_first_of(" _([/"));
}

std::optional<Duration> unit_named_by(std::string_view title) {
  const std::string text = in_lower_case(title);
  if (text.contains("millisecond") || text.contains("(ms)")) return 1ms;
  if (text.contains("second") || text.contains("(s)") || text == "t_s") return 1s;
  if (text.contains("minute") || text.contains("(min)")) return 1min;
  if (text.contains("hour") || text.contains("(h)")) return 1h;
  return std::nullopt;
}

// Reads "8:05", "08:05:00.000" or "8:05 PM", and a zone after it. Returns the rest of the text.
const char* read_clock(const char* text, std::tm& into) {
  text = strptime(text, "%H:%M", &into);
  if (text != nullptr && *text == ':') text = strptime(text, ":%S", &into);
  if (text == nullptr) return nullptr;
  if (*text == '.') text += 1 + std::strspn(text + 1, "0123456789");
  const std::string rest = in_lower_case(text + std::strspn(text, " "));
  if (rest == "am" || rest == "pm") into.tm_hour = into.tm_hour % 12 + (rest == "pm" ? 12 : 0);
  if (rest.empty() || rest == "am" || rest == "pm" || rest == "utc") return "";
  return strptime(text, "%z", &into);
}

}  // namespace

std::optional<double> plain_number(std::string_view cell) {
  double value = 0;
  const auto [end, error] = std::from_chars(cell.data(), cell.data() + cell.size(), value);
  const bool is_number = error == std::errc{} && end == cell.data() + cell.size();
  return is_number && std::isfinite(value) ? std::optional{value} : std::nullopt;
}

std::optional<double> load_number(std::string_view cell) {
  if (const auto plain = plain_number(cell); plain || cell.size() > kMaxCellBytes) return plain;
  std::string text{cell};
  if (text.ends_with('%')) text.erase(text.find_last_not_of("% \xc2\xa0") + 1);
  std::ranges::replace(text, ',', '.');
  return plain_number(text);
}

bool is_missing(std::string_view cell) {
  constexpr auto kWords =
      std::to_array<std::string_view>({"", "-", "#n/a", "n/a", "na", "nan", "null", "undefined"});
  return std::ranges::contains(kWords, in_lower_case(cell));
}

std::string vm_of_series(std::string_view cell) {
  for (const std::string_view label : kVmTitles)
    for (const char* before : {"{", ",", ", "}) {
      const std::string begin = before + std::string{label} + "=\"";
      const std::size_t at = cell.find(begin);
      if (at == cell.npos) continue;
      const std::string_view rest = cell.substr(at + begin.size());
      return std::string{rest.substr(0, rest.find('"'))};
    }
  return std::string{cell};
}

Title title_of(std::string_view cell) {
  constexpr auto kTimes =
      std::to_array<std::string_view>({"date", "datetime", "hour", "hours", "minute", "minutes",
                                       "second", "seconds", "time", "timestamp"});
  constexpr auto kLoads =
      std::to_array<std::string_view>({"cores", "cpu", "load", "usage", "value"});
  if (std::ranges::contains(kVmTitles, in_lower_case(cell))) return Title::vm;
  if (std::ranges::contains(kTimes, first_word(cell)) || cell == "t_s") return Title::time;
  return std::ranges::contains(kLoads, first_word(cell)) ? Title::load : Title::other;
}

std::optional<Duration> TimeFormat::read(std::string_view cell) const {
  constexpr double kMaxMs = 1e14;
  if (date == nullptr) {
    const auto number = load_number(cell);
    const double ms = number.value_or(-1) * static_cast<double>(unit.count());
    return ms >= 0 && ms < kMaxMs ? std::optional{Duration{std::llround(ms)}} : std::nullopt;
  }
  if (cell.size() > kMaxCellBytes) return std::nullopt;
  const std::string text{cell};
  std::tm time{};
  time.tm_year = 70;
  time.tm_mday = 1;
  const char* rest = strptime(text.c_str(), date, &time);
  if (rest != nullptr && (*rest != '\0' || !has_date()))
    rest = read_clock(rest + std::strspn(rest, has_date() ? "T, " : ""), time);
  if (rest == nullptr || *rest != '\0') return std::nullopt;
  const std::chrono::seconds zone{time.tm_gmtoff};
  return std::chrono::seconds{timegm(&time)} - zone;
}

std::vector<TimeFormat> time_formats_of(std::string_view cell, std::string_view title) {
  if (const auto number = load_number(cell)) {
    constexpr double kYear2001 = 1e9, kYear2100 = 4.1e9;
    if (*number >= kYear2001 && *number < kYear2100) return {{.unit = 1s}};
    if (*number >= kYear2001 * 1'000 && *number < kYear2100 * 1'000) return {{.unit = 1ms}};
    if (const auto unit = unit_named_by(title)) return {{.unit = *unit}};
    return {};
  }
  // strptime() would also take "4" as a year, and so a name such as "1-2-3" as a date.
  const bool year_is_first = cell.find_first_not_of("0123456789") == 4;
  const auto dates = year_is_first ? std::vector{"%Y-%m-%d", "%Y/%m/%d"}
                                   : std::vector{"%d.%m.%Y", "%m/%d/%Y", "%d/%m/%Y", ""};
  std::vector<TimeFormat> out;
  for (const char* date : dates)
    if (const TimeFormat format{date}; format.read(cell)) out.push_back(format);
  return out;
}

}  // namespace drivers::sim
