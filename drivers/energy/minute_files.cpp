#include "drivers/energy/minute_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>

#include "actors/base/units.h"
#include "drivers/os/private_files.h"

namespace drivers::energy {

namespace fs = std::filesystem;
using actors::ports::EnergyEntry;
using actors::ports::Joules;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::int64_t kMsPerSecond = 1'000;
constexpr Duration kHour = std::chrono::hours{1}, kDay = std::chrono::days{1};
constexpr mode_t kFolderMode = 0750, kFileMode = 0640;

// Lists the columns that each line has, for both writing and reading. Energy is in joules, times
// are in milliseconds.
template <class Out, class Any>
void columns(Any& joules, Out out) {
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out(names(actors::Cause{})[i], joules.used[i]);
  out("all_awake", joules.all_awake);
  out("ideal", joules.ideal);
  out("covered_ms", joules.covered_ms);
  out("metered_ms", joules.metered_ms);
  out("busy_ms", joules.busy_ms);
  out("waited_ms", joules.waited_ms);
}

std::string header() {
  Joules none;
  std::string out = "unix_time,name";
  columns(none, [&](std::string_view name, std::int64_t) { out.append(",").append(name); });
  return out + ",swap_written_kib,asleep_ms,moves\n";
}

std::string day_of(Duration at) {
  const std::time_t seconds = at.count() / kMsPerSecond;
  tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 11> text{};
  std::strftime(text.data(), text.size(), "%Y-%m-%d", &parts);
  return text.data();
}

/// None: the text is no date.
std::optional<Period> period_of_day(const std::string& day) {
  tm parts{};
  const char* end = strptime(day.c_str(), "%Y-%m-%d", &parts);
  if (end == nullptr || *end != '\0') return std::nullopt;
  const Duration begin = std::chrono::seconds{timegm(&parts)};
  return Period{begin, begin + kDay};
}

std::set<std::string> days_in(const std::string& folder) {
  std::set<std::string> out;
  std::error_code none;
  for (const auto& file : fs::directory_iterator{folder, none})
    if (file.path().extension() == ".csv" && period_of_day(file.path().stem()))
      out.insert(file.path().stem());
  return out;
}

std::string line_of(const EnergyEntry& entry) {
  std::string name = entry.name;
  std::ranges::replace_if(name, [](char c) { return c == ',' || c == ';' || c == '"'; }, '_');
  if (name.find_first_of("=+-@ ") == 0) name.insert(0, 1, '_');  // or it looks like a formula
  std::string out = std::to_string(entry.at.count() / kMsPerSecond) + ',' + name;
  const auto add = [&](std::int64_t value) { out.append(",").append(std::to_string(value)); };
  columns(entry.joules, [&](std::string_view, std::int64_t value) { add(value); });
  add(entry.joules.swap_written_kib);
  add(entry.joules.asleep_ms);
  if (entry.counts_moves) add(entry.joules.moves);
  return out + '\n';
}

class Fields {
 public:
  explicit Fields(std::string_view line) : rest_(line) {}
  std::string_view text() {
    const std::size_t length = std::min(rest_.find(','), rest_.size());
    const std::string_view out = rest_.substr(0, length);
    rest_.remove_prefix(std::min(length + 1, rest_.size()));
    return out;
  }
  // Parses a number without a sign. A report calls this for millions of fields.
  std::int64_t number() {
    std::int64_t value = 0;
    std::size_t length = 0;
    for (; length < rest_.size() && is_digit(rest_[length]) && value <= actors::kMaxAmount;
         ++length)
      value = value * 10 + (rest_[length] - '0');
    const bool fills_field = length > 0 && (length == rest_.size() || rest_[length] == ',');
    good_ = good_ && fills_field && value <= actors::kMaxAmount;
    rest_.remove_prefix(std::min(length + 1, rest_.size()));
    return good_ ? value : 0;
  }
  bool is_empty() const { return rest_.empty(); }
  bool good() const { return good_; }

 private:
  static bool is_digit(char c) { return c >= '0' && c <= '9'; }

  std::string_view rest_;
  bool good_ = true;
};

Duration time_of(std::string_view line) {
  return Duration{Fields{line}.number() * kMsPerSecond};
}

// Earlier releases wrote fewer columns. In their lines, a host counts as asleep if it used energy
// for nothing else.
bool parse_line(std::string_view line, EnergyEntry& out) {
  Fields fields{line};
  Joules& joules = out.joules;
  out.at = Duration{fields.number() * kMsPerSecond};
  out.name = fields.text();
  columns(joules, [&](std::string_view, std::int64_t& value) { value = fields.number(); });
  joules.swap_written_kib = fields.is_empty() ? 0 : fields.number();
  if (fields.is_empty())
    joules.asleep_ms = joules.of(actors::Cause::sleep) == joules.total() ? joules.covered_ms : 0;
  else
    joules.asleep_ms = fields.number();
  out.counts_moves = !fields.is_empty();
  joules.moves = out.counts_moves ? fields.number() : 0;
  return fields.good() && fields.is_empty();
}

/// Reads the entries of a day's file whose time is wanted. Returns the number of damaged lines. A
/// file that cannot be opened counts as one.
std::int64_t read_entries(const std::string& path, const Period& day, const auto& is_wanted,
                          const MinuteFiles::Use& use) {
  std::ifstream in{path};
  if (!in) return 1;
  std::int64_t damaged = 0;
  std::string line;
  std::getline(in, line);  // names of the columns
  for (EnergyEntry entry; std::getline(in, line);) {
    if (line.ends_with('\r')) line.pop_back();  // an editor on Windows has saved the file
    if (line.empty()) continue;
    if (const Duration at = time_of(line); day.has(at) && !is_wanted(at)) continue;
    if (!parse_line(line, entry))
      ++damaged;
    else if (is_wanted(entry.at))
      use(entry);
  }
  return damaged;
}

Error failure(const std::string& path) {
  return {Errc::refused, path + ": " + std::strerror(errno)};
}

bool make_folder(const std::string& path) {
  return mkdir(path.c_str(), kFolderMode) == 0 || errno == EEXIST;
}

}  // namespace

std::string to_lines(const std::vector<EnergyEntry>& minutes) {
  std::string out;
  for (const EnergyEntry& minute : minutes)
    out += line_of(minute);
  return out;
}

std::vector<EnergyEntry> from_lines(const std::string& text) {
  std::vector<EnergyEntry> out;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);)
    if (EnergyEntry minute; parse_line(line, minute)) out.push_back(std::move(minute));
  return out;
}

// Uses a single write(), so that no reader sees only some of the lines of a minute. Removes the
// day's hours first, because two writes within a moment may leave the same modification time.
Result<Unit> MinuteFiles::append(const std::vector<EnergyEntry>& minutes) const {
  if (minutes.empty()) return Unit{};
  if (!make_folder(folder_)) return failure(folder_);
  const std::string day = day_of(minutes.front().at), path = minutes_of(day);
  unlink(hours_of(day).c_str());
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, kFileMode);
  if (file < 0) return failure(path);
  const std::string text = (lseek(file, 0, SEEK_END) == 0 ? header() : "") + to_lines(minutes);
  const bool written = write(file, text.data(), text.size()) == std::ssize(text);
  Result<Unit> result = written ? Result<Unit>{Unit{}} : failure(path);
  close(file);
  return result;
}

bool MinuteFiles::has_current_hours(const std::string& day) const {
  std::error_code no_hours, no_minutes;
  const auto hours = fs::last_write_time(hours_of(day), no_hours);
  const auto minutes = fs::last_write_time(minutes_of(day), no_minutes);
  return !no_hours && !no_minutes && hours == minutes;
}

std::int64_t MinuteFiles::read(const Period& period, Detail detail, const Use& use) const {
  std::set<std::string> days = days_in(folder_);
  days.merge(days_in(hours_folder()));
  std::int64_t damaged = 0;
  for (const std::string& day : days)
    damaged += read_day(day, period, detail, use);
  return damaged;
}

// An hour that the period covers only in part comes from the minutes.
std::int64_t MinuteFiles::read_day(const std::string& day, const Period& period, Detail detail,
                                   const Use& use) const {
  const Period all = period_of_day(day).value();
  if (all.until <= period.from || all.from >= period.until) return 0;
  const auto is_in_period = [&](Duration at) { return period.has(at); };
  if (std::error_code none; !fs::exists(minutes_of(day), none))
    return read_entries(hours_of(day), all, is_in_period, use);
  if (detail == Detail::minutes || !has_current_hours(day))
    return read_entries(minutes_of(day), all, is_in_period, use);

  const Period whole_hours{
      std::chrono::ceil<std::chrono::hours>(std::max(period.from, all.from)),
      std::chrono::floor<std::chrono::hours>(std::min(period.until, all.until))};
  const auto is_in_whole_hour = [&](Duration at) { return whole_hours.has(at); };
  const auto is_in_rest = [&](Duration at) { return period.has(at) && !whole_hours.has(at); };
  const bool has_rest = (period.from > all.from && period.from != whole_hours.from) ||
                        (period.until < all.until && period.until != whole_hours.until);
  const std::int64_t damaged = read_entries(hours_of(day), all, is_in_whole_hour, use);
  if (!has_rest) return damaged;
  return std::max(damaged, read_entries(minutes_of(day), all, is_in_rest, use));
}

std::vector<std::string> MinuteFiles::days_to_sum_up(Duration now) const {
  std::vector<std::string> out;
  const std::string today = day_of(now);
  for (const std::string& day : days_in(folder_))
    if (day < today && !has_current_hours(day)) out.push_back(day);
  return out;
}

Result<Unit> MinuteFiles::sum_up(const std::string& day) const {
  std::error_code error;
  const auto modified = fs::last_write_time(minutes_of(day), error);
  if (error) return Unit{};  // somebody has just deleted the minutes

  std::map<Duration, std::map<std::string, EnergyEntry>> hours;
  const auto add = [&](const EnergyEntry& minute) {
    EnergyEntry& hour = hours[minute.at / kHour * kHour][minute.name];
    hour.joules += minute.joules;
    hour.counts_moves = hour.counts_moves && minute.counts_moves;
  };
  const auto any_time = [](Duration) { return true; };
  const std::int64_t damaged =
      read_entries(minutes_of(day), period_of_day(day).value(), any_time, add);
  if (hours.empty()) return Unit{};

  std::string text = header();
  for (const auto& [at, by_name] : hours)
    for (const auto& [name, sum] : by_name)
      text += line_of({at, name, sum.joules, sum.counts_moves});
  for (std::int64_t line = 0; line < damaged; ++line)
    text += "a line of the minutes was damaged\n";
  const std::string path = hours_of(day);
  if (!make_folder(hours_folder())) return failure(hours_folder());
  if (auto written = os::write_private_file(path, text); !written.ok()) return written;
  if (chmod(path.c_str(), kFileMode) != 0) return failure(path);
  fs::last_write_time(path, modified, error);
  return error ? Result<Unit>{Error{Errc::refused, path + ": " + error.message()}} : Unit{};
}

}  // namespace drivers::energy
