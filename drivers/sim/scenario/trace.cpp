#include "drivers/sim/scenario/trace.h"

#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstring>
#include <memory>
#include <optional>

#include "actors/base/text.h"

namespace drivers::sim {

using reactor::Errc;
using reactor::Error;

namespace {

struct Format {
  std::size_t heads;      ///< number of columns before the values
  std::string_view head;  ///< names of these columns
  std::int64_t scale;     ///< from a value to per mille; 0: the value is MB
  std::int64_t max;       ///< largest value
  std::string_view value;
};

const Format& format_of(TraceFormat format) {
  static constexpr Format kPlanetlab{1, "name", 10, 100, "a number of percent, 0 to 100"};
  static constexpr Format kBitbrains{4, "name,cores,MHz,RAM_MB", 1, 10'000,
                                     "a number of tenths of a percent, 0 to 10000"};
  static constexpr Format kPercent{4, kBitbrains.head, 10, 200,
                                   "a number of percent; for MB, set memory_format=memory_mb"};
  static constexpr Format kMegabytes{4, kBitbrains.head, 0, INT32_MAX, "a number of MB"};
  static constexpr std::array kAll{kPlanetlab, kBitbrains, kPercent, kMegabytes};
  return kAll.at(static_cast<std::size_t>(format));
}

constexpr std::size_t kShown = 40;  // characters of a wrong value in an error
constexpr std::int64_t kMaxCores = 10'000, kMaxMebibytes = 1'000'000'000;
constexpr std::int64_t kKibPerMib = 1'024;

constexpr std::size_t kMaxLines = 1'000'000, kMaxColumns = 10'000'000;

// Spreadsheets put quotes around a cell, and people put spaces.
std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kAround = " \t\r\"";
  const std::size_t first = text.find_first_not_of(kAround);
  if (first == text.npos) return {};
  return text.substr(first, text.find_last_not_of(kAround) + 1 - first);
}

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> out;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(at, begin), text.size());
    out.push_back(trimmed(text.substr(begin, end - begin)));
    begin = end + 1;
  }
  return out;
}

// A header can have numbers above its values, such as minutes. Then only its first word shows it.
bool is_title_of_names(std::string word) {
  constexpr auto kTitles = std::to_array<std::string_view>(
      {"date", "domain", "guest", "host", "id", "instance", "minute", "name", "time", "timestamp",
       "vm", "vm name", "vm_name", "vms"});
  std::ranges::transform(word, word.begin(), [](unsigned char c) { return std::tolower(c); });
  return std::ranges::count(kTitles, word) > 0;
}

// True for "08:05", "2027-01-04", "1/4/2027 8:05 AM", and the like.
bool is_time(std::string_view name) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  std::string shape;
  for (const char c : name.substr(0, kShown))
    shape += is_digit(c) ? '0' : c;
  return shape.starts_with('0') && (shape.contains("0:00") || shape == "0000-00-00");
}

// True if the names are seconds or milliseconds since 1970, in equal steps of more than 1.
bool are_timestamps(const Trace& rows) {
  constexpr std::int64_t kYear2001 = 1'000'000'000;
  if (rows.size() < 3) return false;
  const auto at = [&](std::size_t i) { return actors::to_number(rows[i].name).value_or(0); };
  return at(0) >= kYear2001 && at(1) - at(0) > 1 && at(2) - at(1) == at(1) - at(0);
}

/// Reads one line. `wrong` gets the first error.
class LineReader {
 public:
  LineReader(const Format& format, std::string_view line)
      : format_(format), columns_(split(line, ',')) {}

  TraceRow read() {
    TraceRow row;
    if (columns_.size() <= format_.heads || columns_.front().empty()) {
      wrong = fmt::format("has {} columns; expected {} and then values, with commas between them",
                          columns_.size(), format_.head);
      return row;
    }
    row.name = columns_.front();
    if (format_.heads > 1) {
      row.vcpus = std::llround(column(1, 1, kMaxCores, "a number of cores"));
      row.memory.count = std::llround(column(3, 1, kMaxMebibytes, "RAM in MB") * kKibPerMib);
    }
    for (std::size_t i = format_.heads; i < columns_.size(); ++i)
      row.per_mille.push_back(per_mille(column(i, 0, format_.max, format_.value), row.memory));
    return row;
  }

  std::string wrong;

 private:
  std::int16_t per_mille(double value, actors::Kib memory) const {
    if (format_.scale > 0)
      return static_cast<std::int16_t>(std::lround(value * static_cast<double>(format_.scale)));
    const std::int64_t used =
        std::min<std::int64_t>(std::llround(value * kKibPerMib), memory.count);
    return static_cast<std::int16_t>(used * 1'000 / std::max<std::int64_t>(memory.count, 1));
  }

  double column(std::size_t place, std::int64_t min, std::int64_t max, std::string_view expected) {
    const std::string_view text = columns_[place];
    double value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    const bool is_number = error == std::errc{} && end == text.data() + text.size();
    if (is_number && value >= static_cast<double>(min) && value <= static_cast<double>(max))
      return value;
    if (wrong.empty())
      wrong = fmt::format("column {} is '{}'; expected {}", place + 1, text.substr(0, kShown),
                          expected);
    return 0;
  }

  const Format& format_;
  const std::vector<std::string_view> columns_;
};

std::string ragged(std::size_t values, std::size_t expected) {
  return fmt::format("has {} values; expected {} as in line 1", values, expected);
}

constexpr std::size_t kMaxBytes = std::size_t{256} << 20;
constexpr std::size_t kPiece = std::size_t{1} << 16;

struct Close {
  void operator()(gzFile file) const { gzclose(file); }
};
using File = std::unique_ptr<gzFile_s, Close>;

Error malformed(const std::string& path, const std::string& what) {
  return {Errc::malformed, path + ": " + what};
}

// gzread() also reads a file that is not packed. It does not fail for a file that is cut off.
reactor::Result<std::string> unpack(const std::string& path, gzFile file) {
  std::string out;
  std::array<char, kPiece> piece{};
  for (;;) {
    const int got = gzread(file, piece.data(), piece.size());
    if (got < 0) return malformed(path, "is a damaged gzip file");
    out.append(piece.data(), static_cast<std::size_t>(got));
    if (out.size() > kMaxBytes) return malformed(path, "is larger than 256 MiB unpacked");
    if (static_cast<std::size_t>(got) < piece.size()) break;
  }
  int code = Z_OK;
  gzerror(file, &code);
  if (code != Z_OK) return malformed(path, "is a gzip file that is cut off");
  return out;
}

}  // namespace

reactor::Result<Trace> read_trace(const std::string& text, TraceFormat format,
                                  const std::string& file) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  constexpr const char* kOneForEachVm = "expected one line for each VM, with its name first";
  if (static_cast<std::size_t>(std::ranges::count(text, '\n')) > kMaxLines)
    return malformed(file, "has more than 1 000 000 lines");
  const std::size_t begin = text.starts_with(kByteOrderMark) ? kByteOrderMark.size() : 0;
  std::size_t number = 0;
  const auto fault = [&](const std::string& why) {
    return Error{Errc::malformed, fmt::format("{}:{}: {}", file, number, why)};
  };
  Trace out;
  for (const std::string_view line : split(std::string_view{text}.substr(begin), '\n')) {
    ++number;
    if (line.find_first_not_of(',') == line.npos) continue;
    if (static_cast<std::size_t>(std::ranges::count(line, ',')) > kMaxColumns)
      return fault("has more than 10 000 000 values");
    LineReader reader{format_of(format), line};
    const TraceRow& row = out.emplace_back(reader.read());
    if (out.size() == 1 && is_title_of_names(row.name))
      return fault(fmt::format("'{}' begins a header; {}, and no header", row.name, kOneForEachVm));
    if (is_time(row.name) || (out.size() == 3 && are_timestamps(out)))
      return fault(fmt::format("'{}' is a time; {}, so swap rows and columns",
                               row.name.substr(0, kShown), kOneForEachVm));
    if (!reader.wrong.empty()) return fault(reader.wrong);
    if (row.per_mille.size() != out.front().per_mille.size())
      return fault(ragged(row.per_mille.size(), out.front().per_mille.size()));
  }
  if (out.empty()) return Error{Errc::malformed, file + ": has no line"};
  return out;
}

reactor::Result<std::string> read_packed(const std::string& path) {
  const File file{gzopen(path.c_str(), "rb")};
  if (!file) return Error{Errc::unreachable, path + ": cannot be opened: " + std::strerror(errno)};
  auto text = unpack(path, file.get());
  if (text.ok() && text.value().empty()) return malformed(path, "is empty");
  return text;
}

}  // namespace drivers::sim
