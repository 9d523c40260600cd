#include "drivers/sim/scenario/trace.h"

#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <cerrno>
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
  static constexpr Format kPlanetlab{1, "name", 10, 100, "a whole number of percent, 0 to 100"};
  static constexpr Format kBitbrains{4, "name,cores,MHz,RAM_MB", 1, 10'000,
                                     "a whole number of tenths of a percent, 0 to 10000"};
  static constexpr Format kPercent{
      4, kBitbrains.head, 10, 200,
      "a whole number of percent; for MB, set memory_format=memory_mb"};
  static constexpr Format kMegabytes{4, kBitbrains.head, 0, INT32_MAX, "a whole number of MB"};
  static constexpr std::array kAll{kPlanetlab, kBitbrains, kPercent, kMegabytes};
  return kAll.at(static_cast<std::size_t>(format));
}

constexpr std::size_t kShown = 40;  // characters of a wrong value in an error
constexpr std::int64_t kMaxCores = 10'000, kMaxMebibytes = 1'000'000'000;
constexpr std::int64_t kKibPerMib = 1'024;

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> out;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(at, begin), text.size());
    out.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return out;
}

/// Reads one line. `wrong` gets the first error.
class LineReader {
 public:
  LineReader(const Format& format, std::string_view line)
      : format_(format), columns_(split(line, ',')) {}

  TraceRow read() {
    TraceRow row;
    if (columns_.size() <= format_.heads || columns_.front().empty()) {
      wrong =
          fmt::format("has {} columns; expected {} and then values", columns_.size(), format_.head);
      return row;
    }
    row.name = columns_.front();
    if (format_.heads > 1) {
      row.vcpus = column(1, 1, kMaxCores, "a number of cores");
      row.memory.count = column(3, 1, kMaxMebibytes, "RAM in MB") * kKibPerMib;
    }
    for (std::size_t i = format_.heads; i < columns_.size(); ++i)
      row.per_mille.push_back(static_cast<std::int16_t>(
          per_mille(column(i, 0, format_.max, format_.value), row.memory)));
    return row;
  }

  std::string wrong;

 private:
  std::int64_t per_mille(std::int64_t value, actors::Kib memory) const {
    if (format_.scale > 0) return value * format_.scale;
    return std::min(value * kKibPerMib, memory.count) * 1'000 /
           std::max<std::int64_t>(memory.count, 1);
  }

  std::int64_t column(std::size_t place, std::int64_t min, std::int64_t max,
                      std::string_view expected) {
    const std::string_view text = columns_[place];
    const auto value = actors::to_number(text, min, max);
    if (!value && wrong.empty())
      wrong = fmt::format("column {} is '{}'; expected {}", place + 1, text.substr(0, kShown),
                          expected);
    return value.value_or(0);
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

// gzread() does not fail for a file that is cut off, or that is no gzip file. This function checks
// the first case, and read_packed() the second.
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
  std::vector<std::string_view> lines = split(text, '\n');
  if (lines.back().empty()) lines.pop_back();  // the file ends with a line break
  Trace out;
  for (std::string_view line : lines) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    LineReader reader{format_of(format), line};
    out.push_back(reader.read());
    const std::size_t values = out.back().per_mille.size();
    if (reader.wrong.empty() && values != out.front().per_mille.size())
      reader.wrong = ragged(values, out.front().per_mille.size());
    if (!reader.wrong.empty())
      return Error{Errc::malformed, fmt::format("{}:{}: {}", file, out.size(), reader.wrong)};
  }
  if (out.empty()) return Error{Errc::malformed, file + ": has no line"};
  return out;
}

reactor::Result<std::string> read_packed(const std::string& path) {
  const File file{gzopen(path.c_str(), "rb")};
  if (!file) return Error{Errc::unreachable, path + ": cannot be opened: " + std::strerror(errno)};
  auto text = unpack(path, file.get());
  if (text.ok() && text.value().empty()) return malformed(path, "is empty");
  if (text.ok() && gzdirect(file.get()) != 0)
    return malformed(path, "is not a gzip file; expected one, as `gzip` makes it");
  return text;
}

}  // namespace drivers::sim
