#include "tools/sim/journal_lines.h"

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/controller/journal.h"
#include "drivers/redis/wire.h"

namespace tools::sim {

using actors::Json;
using actors::ports::HostSample;
using reactor::Result;

namespace {

template <class Fields>
Json to_object(const Fields& fields) {
  Json out = Json::object();
  for (const auto& [name, text] : fields)
    out[name] = text;
  return out;
}

std::string samples_line(const actors::input::Stats& range,
                         const std::vector<HostSample>& samples) {
  Json line = Json::object();
  line["stats"] = range_name(range);
  line["samples"] = Json::array();
  for (const HostSample& sample : samples)
    line["samples"].push_back(to_object(drivers::redis::encode_stats(sample)));
  return actors::print_json(line) + "\n";
}

}  // namespace

std::string range_name(const actors::input::Stats& range) {
  return range.host.text + " " + range.first.text + " " + range.last.text;
}

Result<std::string> lines_of(const actors::ports::JournalFields& entry,
                             const ReadSamples& read_samples) {
  Json line = Json::object();
  line["journal"] = to_object(entry);
  std::string out = actors::print_json(line) + "\n";
  const auto read = actors::read_entry(entry);
  if (!read.ok()) return out;
  for (const actors::Input& input : read.value().inputs) {
    const auto* stats = std::get_if<actors::input::Stats>(&input);
    if (!stats) continue;
    const auto samples = read_samples(*stats);
    if (!samples.ok()) return samples.error();
    out += samples_line(*stats, samples.value());
  }
  return out;
}

}  // namespace tools::sim
