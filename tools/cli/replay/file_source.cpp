#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>

#include "actors/base/json.h"
#include "drivers/redis/long_entries.h"
#include "drivers/redis/wire.h"
#include "tools/cli/replay/journal_source.h"
#include "tools/sim/journal_lines.h"

namespace tools::cli {

using actors::Json;
using actors::ports::HostSample;
using actors::ports::JournalFields;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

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

class FileSource final : public JournalSource {
 public:
  Result<std::vector<JournalFields>> entries() override { return entries_; }

  Result<std::vector<HostSample>> samples(const actors::input::Stats& range) override {
    const auto found = samples_.find(sim::range_name(range));
    if (found != samples_.end()) return found->second;
    return Error{Errc::malformed, "no samples " + sim::range_name(range)};
  }

  bool take(const Json& line) {
    if (!line.is_object()) return false;
    return line.contains("journal") ? take_entry(line["journal"]) : take_samples(line);
  }

 private:
  bool take_entry(const Json& in) {
    const auto fields = from_object(in);
    if (fields) entries_.push_back(drivers::redis::fit_entry(*fields));
    return fields.has_value();
  }

  bool take_samples(const Json& line) {
    if (!line.contains("stats") || !line.contains("samples") || !line["stats"].is_string())
      return false;
    std::vector<HostSample>& samples = samples_[line["stats"].get<std::string>()];
    for (const Json& one : line["samples"]) {
      auto sample = sample_from(one);
      if (!sample) return false;
      samples.push_back(*std::move(sample));
    }
    return true;
  }

  std::vector<JournalFields> entries_;
  std::map<std::string, std::vector<HostSample>>
      samples_;  ///< the key is journal::name_of() of their range
};

}  // namespace

Result<std::unique_ptr<JournalSource>> open_file(const std::string& path) {
  std::ifstream in{path};
  if (!in) return Error{Errc::unreachable, path + " cannot be read"};
  auto source = std::make_unique<FileSource>();
  std::string text;
  for (int line = 1; std::getline(in, text); ++line) {
    const Json parsed = actors::parse_json(text);
    if (parsed.is_discarded() || !source->take(parsed))
      return Error{Errc::malformed,
                   path + ":" + std::to_string(line) + ": this line is not from --save"};
  }
  return std::unique_ptr<JournalSource>{std::move(source)};
}

Result<Unit> save(JournalSource& source, const std::string& path) {
  const auto entries = source.entries();
  if (!entries.ok()) return entries.error();
  std::ofstream out{path};
  for (const JournalFields& stored : entries.value()) {
    JournalFields fields = stored;  // NOLINT(performance-unnecessary-copy-initialization)
    for (auto& [name, text] : fields) {
      if (name != "state") continue;
      auto state = drivers::redis::expand_state(std::move(text));
      if (!state.ok()) return state.error();
      text = std::move(state).value();
    }
    const auto lines =
        sim::lines_of(fields, [&](const auto& range) { return source.samples(range); });
    if (!lines.ok()) return lines.error();
    out << lines.value();
  }
  out.flush();
  if (!out) return Error{Errc::refused, path + " cannot be written"};
  return Unit{};
}

}  // namespace tools::cli
