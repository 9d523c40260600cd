#include <filesystem>
#include <fstream>
#include <utility>

#include "actors/base/json.h"
#include "drivers/redis/long_entries.h"
#include "drivers/redis/wire.h"
#include "tools/cli/replay/journal_source.h"

namespace tools::cli {

using actors::ports::HostSample;
using actors::ports::JournalFields;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

using actors::JsonValue;

std::optional<JournalFields> from_object(const JsonValue& in) {
  if (in.type != JsonValue::object) return std::nullopt;
  JournalFields out;
  const std::vector<JsonValue> members = in.children();
  for (std::size_t i = 0; i + 1 < members.size(); i += 2) {
    if (members[i + 1].type != JsonValue::string) return std::nullopt;
    out.emplace_back(members[i].body, members[i + 1].body);
  }
  return out;
}

/// The value of a key in an object. Its type is `other` if there is none.
JsonValue member(const JsonValue& object, std::string_view key) {
  if (object.type != JsonValue::object) return {};
  const std::vector<JsonValue> members = object.children();
  for (std::size_t i = 0; i + 1 < members.size(); i += 2)
    if (members[i].body == key) return members[i + 1];
  return {};
}

std::optional<HostSample> sample_from(const JsonValue& in) {
  const auto fields = from_object(in);
  if (!fields) return std::nullopt;
  auto sample = drivers::redis::decode_stats(drivers::redis::as_value(*fields));
  if (!sample.ok()) return std::nullopt;
  return std::move(sample).value();
}

constexpr std::string_view kEntryLine = R"({"journal")";

std::optional<JournalFields> entry_in(const std::string& line) {
  return from_object(member(actors::ParsedJson{line}.tree(), "journal"));
}

std::optional<std::vector<HostSample>> samples_in(const std::string& line,
                                                  const actors::input::Stats& range) {
  const actors::ParsedJson parsed{line};
  const JsonValue samples = member(parsed.tree(), "samples");
  if (member(parsed.tree(), "stats").body != sim::range_name(range) ||
      samples.type != JsonValue::array)
    return std::nullopt;
  std::vector<HostSample> out;
  for (const JsonValue& one : samples.children()) {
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

  Result<std::optional<StoredEntry>> last() override {
    std::ifstream in{path_};
    std::string last;
    for (std::string line; std::getline(in, line);)
      if (line.starts_with(kEntryLine)) last.swap(line);
    const auto fields = entry_in(last);
    return fields ? std::optional{StoredEntry{*fields, {}}} : std::nullopt;
  }

  // Skips to the line of the state. save() has written the entries in their order.
  Result<std::optional<Beginning>> seek(reactor::Duration since) override {
    std::optional<Beginning> out;
    std::int64_t first_line = 1, number = 1;
    std::ifstream in{path_};
    for (std::string line; std::getline(in, line); ++number) {
      if (!line.starts_with(kEntryLine) || !line.contains(R"("state":")")) continue;
      const StoredEntry entry{entry_in(line).value_or(JournalFields{}), {}};
      if (entry.wall() > since) break;
      out.emplace(entry);
      first_line = number;
    }
    while (line_ && number_ < first_line)
      advance();
    return out;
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

  // Skips empty lines, which an editor may have added.
  void advance() {
    while (std::getline(in_, line_.emplace())) {
      ++number_;
      if (line_->find_first_not_of(" \t\r") != std::string::npos) return;
    }
    line_.reset();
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

Result<TimeRange> write_journal(JournalSource& source, const TimeRange& range,
                                const std::string& path) {
  TimeRange saved;
  std::ofstream out{path};
  while (out) {
    auto next = source.next();
    if (!next.ok()) return next.error();
    if (!next.value() || (range.until && next.value()->wall() > *range.until)) break;
    StoredEntry entry = *std::move(next).value();
    saved = {saved.since.value_or(entry.wall()), entry.wall()};
    for (auto& [name, text] : entry.fields) {
      if (name != "state") continue;
      auto state = drivers::redis::expand_state(std::move(text));
      if (!state.ok()) return state.error();
      text = std::move(state).value();
    }
    const auto lines = sim::lines_of(entry.fields, entry.samples);
    if (!lines.ok()) return lines.error();
    out << lines.value();
  }
  if (!out.flush()) return Error{Errc::refused, path + " cannot be written"};
  if (!saved.until || saved.until < range.since)
    return Error{Errc::refused, "nothing to save: the journal has no entry in this time"};
  return saved;
}

bool is_journal_or_empty(const std::string& path) {
  std::string begin(kEntryLine.size(), '\0');
  std::ifstream in{path};
  in.read(begin.data(), std::ssize(begin));
  return in.gcount() == 0 || begin == kEntryLine;
}

}  // namespace

// A pipe, a device or a link such as /dev/stdout cannot be replaced, so it is written directly.
Result<TimeRange> save(JournalSource& source, const TimeRange& range, const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code failed;
  const fs::file_status before = fs::symlink_status(path, failed);
  if (fs::is_regular_file(path, failed) && !is_journal_or_empty(path))
    return Error{Errc::refused, path + " exists, and is no journal; name another file"};
  if (fs::exists(before) && !fs::is_regular_file(before)) return write_journal(source, range, path);
  const std::string part = path + ".part";
  auto saved = write_journal(source, range, part);
  failed.clear();
  if (saved.ok()) fs::rename(part, path, failed);
  if (failed) saved = Error{Errc::refused, path + " cannot be written: " + failed.message()};
  fs::remove(part, failed);
  return saved;
}

Result<std::unique_ptr<JournalSource>> open_file(const std::string& path) {
  if (std::error_code failed; std::filesystem::is_other(path, failed))
    return Error{Errc::refused, path +
                                    " is a pipe or a device, but a replay reads its file several "
                                    "times; copy the journal to a regular file first"};
  if (path.ends_with(".blocks"))
    return Error{Errc::refused, path + " belongs to a state folder; name that with --state-dir"};
  std::ifstream in{path};
  if (!in) return Error{Errc::unreachable, path + " cannot be read"};
  return std::unique_ptr<JournalSource>{std::make_unique<FileSource>(path, std::move(in))};
}

}  // namespace tools::cli
