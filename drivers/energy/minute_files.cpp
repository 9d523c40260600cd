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
#include <sstream>

#include "actors/base/text.h"
#include "actors/base/units.h"

namespace drivers::energy {

using actors::ports::EnergyEntry;
using actors::ports::Joules;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::int64_t kMsPerSecond = 1'000;
constexpr std::string_view kEnd = ".csv";
constexpr std::string_view kNewestColumn = "swap_written_kib";  // the files of 1.0 lack it

// Lists the columns, for both writing and reading. Energy is in joules, times are in milliseconds.
template <class Out, class Any>
void columns(Any& joules, Out out) {
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out(std::string{names(actors::Cause{})[i]}, joules.used[i]);
  out("all_awake", joules.all_awake);
  out("ideal", joules.ideal);
  out("covered_ms", joules.covered_ms);
  out("metered_ms", joules.metered_ms);
  out("busy_ms", joules.busy_ms);
  out("waited_ms", joules.waited_ms);
  out(std::string{kNewestColumn}, joules.swap_written_kib);
}

std::string day_of(reactor::Duration at) {
  const std::time_t seconds = at.count() / kMsPerSecond;
  tm parts{};
  gmtime_r(&seconds, &parts);
  std::array<char, 11> text{};
  std::strftime(text.data(), text.size(), "%Y-%m-%d", &parts);
  return text.data();
}

std::string header() {
  Joules none;
  std::string out = "unix_time,name";
  columns(none, [&](const std::string& name, std::int64_t) { out += ',' + name; });
  return out + '\n';
}

std::string line_of(const EnergyEntry& minute) {
  std::string name = minute.name;
  std::ranges::replace_if(name, [](char c) { return c == ',' || c == ';' || c == '"'; }, '_');
  if (name.find_first_of("=+-@ ") == 0) name.insert(0, 1, '_');  // or it looks like a formula
  std::string out = std::to_string(minute.at.count() / kMsPerSecond) + ',' + name;
  columns(minute.joules,
          [&](const std::string&, std::int64_t value) { out += ',' + std::to_string(value); });
  return out + '\n';
}

class Fields {
 public:
  explicit Fields(std::string_view line) : rest_(line) {}
  std::string_view text() {
    const std::size_t end = std::min(rest_.find(','), rest_.size());
    const std::string_view out = rest_.substr(0, end);
    rest_.remove_prefix(std::min(end + 1, rest_.size()));
    return out;
  }
  std::int64_t number() {
    const auto value = actors::to_number(text(), 0, actors::kMaxAmount);
    good_ = good_ && value;
    return good_ ? *value : 0;
  }
  bool is_empty() const { return rest_.empty(); }
  bool good() const { return good_ && rest_.empty(); }

 private:
  std::string_view rest_;
  bool good_ = true;
};

std::optional<EnergyEntry> minute_of(std::string_view line) {
  Fields fields{line};
  EnergyEntry out;
  out.at = reactor::Duration{fields.number() * kMsPerSecond};
  out.name = fields.text();
  columns(out.joules, [&](const std::string& name, std::int64_t& value) {
    if (name != kNewestColumn || !fields.is_empty()) value = fields.number();
  });
  return fields.good() ? std::optional{out} : std::nullopt;
}

Error failure(const std::string& path) {
  return {Errc::refused, path + ": " + std::strerror(errno)};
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
    if (auto minute = minute_of(line)) out.push_back(*std::move(minute));
  return out;
}

// Uses a single write(), so that no reader sees only some of the lines of a minute.
Result<Unit> MinuteFiles::append(const std::vector<EnergyEntry>& minutes) const {
  if (minutes.empty()) return Unit{};
  if (mkdir(folder_.c_str(), 0750) != 0 && errno != EEXIST) return failure(folder_);
  const std::string path = folder_ + '/' + day_of(minutes.front().at) + std::string{kEnd};
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
  if (file < 0) return failure(path);
  const std::string text = (lseek(file, 0, SEEK_END) == 0 ? header() : "") + to_lines(minutes);
  const bool written = write(file, text.data(), text.size()) == std::ssize(text);
  Result<Unit> result = written ? Result<Unit>{Unit{}} : failure(path);
  close(file);
  return result;
}

std::int64_t MinuteFiles::read(reactor::Duration from,
                               const std::function<void(const EnergyEntry&)>& use) const {
  std::vector<std::string> files;
  std::error_code none;
  for (const auto& entry : std::filesystem::directory_iterator{folder_, none})
    if (entry.path().extension() == kEnd && entry.path().stem() >= day_of(from))
      files.push_back(entry.path());
  std::ranges::sort(files);
  std::int64_t damaged = 0;
  for (const std::string& path : files) {
    std::ifstream in{path};
    std::string line;
    std::getline(in, line);  // names of the columns
    while (std::getline(in, line)) {
      const auto minute = minute_of(line);
      if (!minute) ++damaged;
      if (minute && minute->at >= from) use(*minute);
    }
  }
  return damaged;
}

}  // namespace drivers::energy
