#include <fstream>
#include <nlohmann/json.hpp>
#include <utility>

#include "actors/base/json.h"
#include "drivers/redis/wire.h"
#include "tools/cli/replay/journal_source.h"

namespace tools::cli {

using actors::Json;
using actors::ports::HostSample;
using actors::ports::JournalFields;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

std::optional<JournalFields> from_object(const Json& in) {
  if (!in.is_object()) return std::nullopt;
  JournalFields out;
  for (const auto& [name, text] : in.items()) {
    if (!text.is_string()) return std::nullopt;
    out.emplace_back(name, text.get<std::string>());
  }
  return out;
}

std::optional<HostSample> sample_from(const Json& in) {
  const auto fields = from_object(in);
  if (!fields) return std::nullopt;
  auto sample = drivers::redis::decode_stats(drivers::redis::as_value(*fields));
  if (!sample.ok()) return std::nullopt;
  return std::move(sample).value();
}

constexpr std::string_view kEntryLine = R"({"journal")";

std::optional<JournalFields> entry_in(const std::string& line) {
  const Json parsed = actors::parse_json(line);
  if (!parsed.is_object() || !parsed.contains("journal")) return std::nullopt;
  return from_object(parsed["journal"]);
}

std::optional<std::vector<HostSample>> samples_in(const std::string& line,
                                                  const actors::input::Stats& range) {
  Json parsed = actors::parse_json(line);
  if (!parsed.is_object() || parsed["stats"] != sim::range_name(range)) return std::nullopt;
  std::vector<HostSample> out;
  for (const Json& one : parsed["samples"]) {
    auto sample = sample_from(one);
    if (!sample) return std::nullopt;
    out.push_back(*std::move(sample));
  }
  return out;
}

class FileSource final : public JournalSource {
 public:
  FileSource(std::string path, std::ifstream in) : path_(std::move(path)), in_(std::move(in)) {
    advance();
  }

  Result<std::string> last_run() override {
    std::ifstream in{path_};
    std::string last;
    for (std::string line; std::getline(in, line);)
      if (line.starts_with(kEntryLine)) last.swap(line);
    return StoredEntry{entry_in(last).value_or(JournalFields{}), {}}.field("run");
  }

 private:
  Result<std::optional<StoredEntry>> read() override {
    if (!line_) return std::optional<StoredEntry>{};
    auto fields = entry_in(*line_);
    if (!fields) return foreign_line(number_);
    StoredEntry out{*std::move(fields), {}};
    const std::int64_t first = number_ + 1;
    std::vector<std::string> lines;
    for (advance(); line_ && line_->starts_with(R"({"s)"); advance())
      out.bytes += lines.emplace_back(*std::move(line_)).size();
    out.samples = [this, first, lines = std::move(lines), at = std::size_t{0}](
                      const auto& range) mutable -> Result<std::vector<HostSample>> {
      if (at == lines.size()) return Error{Errc::malformed, "no samples " + sim::range_name(range)};
      if (auto samples = samples_in(lines[at++], range)) return *std::move(samples);
      return foreign_line(first + static_cast<std::int64_t>(at) - 1);
    };
    return std::optional{std::move(out)};
  }

  void advance() {
    ++number_;
    if (!std::getline(in_, line_.emplace())) line_.reset();
  }

  Error foreign_line(std::int64_t number) const {
    return {Errc::malformed,
            path_ + ":" + std::to_string(number) + ": this line is not from --save"};
  }

  const std::string path_;
  std::ifstream in_;
  std::optional<std::string> line_;  ///< the next one; none: the file has ended
  std::int64_t number_ = 0;          ///< of that line
};

}  // namespace

Result<std::unique_ptr<JournalSource>> open_file(const std::string& path) {
  std::ifstream in{path};
  if (!in) return Error{Errc::unreachable, path + " cannot be read"};
  return std::unique_ptr<JournalSource>{std::make_unique<FileSource>(path, std::move(in))};
}

}  // namespace tools::cli
