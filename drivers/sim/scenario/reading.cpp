#include "drivers/sim/scenario/reading.h"

#include "drivers/config/text_rules.h"

namespace drivers::sim {

namespace {

constexpr std::int64_t kMaxTime = 1'000LL * 3'600'000;

constexpr std::string_view kNumber = "{n}";

}  // namespace

config::Number time(Duration& value) {
  return {&value, config::Measure::milliseconds, 0, kMaxTime};
}

config::Number share(Ucores& value) {
  return {&value, config::Measure::microcores, 0, 1'000'000'000};
}

config::Number watts(std::int64_t& milliwatts) {
  return {&milliwatts, config::Measure::milliwatts, 0, 1'000'000'000};
}

void each(Reading& in, const YAML::Node& root, const std::string& key, const Entry& entry) {
  const YAML::Node list = root[key];
  if (!list) return;
  if (!list.IsSequence() || list.size() == 0)
    return in.reader.fault(list.Mark(), key, "is not a list with entries; expected `- ...`");
  std::size_t place = 0;
  for (const YAML::Node& node : list) {
    const std::string label = key + "[" + std::to_string(++place) + "].";
    if (node.IsMap())
      entry(node, label);
    else
      in.reader.fault(node.Mark(), key, "has an entry that is not a map");
  }
}

void need(Reading& in, const YAML::Node& node, const std::string& label,
          std::initializer_list<const char*> keys) {
  for (const char* key : keys)
    if (!node[key]) in.reader.fault(node.Mark(), label + key, "is missing");
}

const HostModel* known_host(Reading& in, const YAML::Node& node, const std::string& key,
                            const actors::HostId& host) {
  const auto found = in.host_at.find(host);
  if (found != in.host_at.end()) return &in.out.hosts[found->second];
  in.reader.fault(node.Mark(), key, "'" + host.text + "' is none of the hosts");
  return nullptr;
}

bool is_pattern(const std::string& name) {
  return name.contains(kNumber);
}

std::string numbered(const std::string& pattern, std::int64_t n) {
  const std::size_t at = pattern.find(kNumber);
  if (at == pattern.npos) return pattern;
  return pattern.substr(0, at) + std::to_string(n) + pattern.substr(at + kNumber.size());
}

std::optional<std::string> bad_pattern(const std::string& text) {
  return config::bad_name(numbered(text, 0));
}

void check_group(Reading& in, const YAML::Node& node, const std::string& label,
                 const std::string& name) {
  if (node["count"] && !is_pattern(name))
    in.reader.fault(node["count"].Mark(), label + "count",
                    "is for a group; expected {n} in its name, such as vm{n}");
  if (!node["count"] && is_pattern(name))
    in.reader.fault(node["name"].Mark(), label + "name", "has {n} in it; expected a `count` too");
}

}  // namespace drivers::sim
