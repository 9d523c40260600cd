#include "drivers/config/rules.h"

#include <algorithm>
#include <map>

#include "drivers/config/table.h"

namespace drivers::config {

namespace {

void check(Reader& reader, const std::string& label, const YAML::Mark& mark,
           const actors::VmRule& rule) {
  if (rule.vms.empty() && !reader.faulty(label + "vms"))
    reader.fault(mark, label + "vms", "is missing; every rule names its VMs, such as [\"db*\"]");
  if (rule.together && rule.at_most > 0)
    reader.fault(mark, label + "together", "contradicts at_most; keep one of the two");
  const bool asks = rule.together || rule.at_most > 0 || !rule.hosts.empty() || !rule.postcopy ||
                    !rule.allow.empty();
  if (!asks && !reader.any_fault())
    reader.fault(
        mark, label + "vms",
        "has a rule that demands nothing; add hosts, at_most, together, postcopy or allow");
}

bool is_pattern(const std::string& word) {
  return word.find_first_of("*?") != std::string::npos;
}

// Reports a rule that names more VMs than `at_most` allows on all its hosts together. Patterns are
// not counted, because they may match no VM.
void check_room(Reader& reader, const std::string& label, const YAML::Mark& mark,
                const actors::VmRule& rule, const std::vector<actors::HostConfig>& hosts) {
  const std::int64_t vms = std::ssize(rule.vms) - std::ranges::count_if(rule.vms, is_pattern);
  const std::int64_t places =
      rule.at_most * std::ranges::count_if(hosts, [&](const auto& host) {
        return rule.hosts.empty() || actors::is_named(rule.hosts, host.name.text, host.labels);
      });
  if (places == 0 || vms <= places) return;
  reader.fault(mark, label + "at_most",
               "cannot be met: the rule names " + std::to_string(vms) +
                   " VMs, but its hosts may take only " + std::to_string(places) +
                   "; raise at_most, or add hosts");
}

/// For each name or pattern, the numbers of the latest rules that have it.
using RulesByName = std::map<std::string, std::vector<std::size_t>>;

// Adds a rule to `index`. Returns the numbers of earlier rules that have some of its names and
// patterns, each with those names.
//
// This misses different patterns that match the same VM. So that the time has a limit, it also
// misses all but the latest rules for a name. nemuri reports such contradictions on the tail, when
// it knows the VMs.
std::map<std::size_t, std::vector<std::string>> add_to_index(RulesByName& index, std::size_t number,
                                                             const actors::VmRule& rule) {
  constexpr std::size_t kRulesOfOneName = 8;
  std::map<std::size_t, std::vector<std::string>> out;
  for (const std::string& name : rule.vms) {
    std::vector<std::size_t>& numbers = index[name];
    for (const std::size_t earlier : numbers)
      if (earlier != number) out[earlier].push_back(name);
    numbers.push_back(number);
    if (numbers.size() > kRulesOfOneName) numbers.erase(numbers.begin());
  }
  return out;
}

/// Reports a fault if two rules for the same VMs contradict each other.
void check_pair(Reader& reader, const std::string& label, const actors::VmRule& rule,
                const std::string& other, const actors::VmRule& earlier,
                const std::vector<std::string>& vms, const std::vector<actors::HostConfig>& hosts) {
  const auto fault = [&](const std::string& key, const std::string& why) {
    const auto place = reader.places().find(label + key);
    if (place != reader.places().end() && !reader.faulty(label + key))
      reader.fault(place->second, place->first, why + " '" + vms.front() + "'");
  };
  const auto allow = [&](const actors::HostConfig& host) {
    return actors::is_named(rule.hosts, host.name.text, host.labels) &&
           actors::is_named(earlier.hosts, host.name.text, host.labels);
  };
  const bool several = vms.size() > 1 || is_pattern(vms.front());
  if (several && rule.together && earlier.at_most == 1)
    fault("together", "contradicts at_most in " + other + ", which keeps the same VMs apart:");
  if (several && earlier.together && rule.at_most == 1)
    fault("at_most", "contradicts together in " + other + ", which is about the same VMs:");
  if (!rule.hosts.empty() && !earlier.hosts.empty() && std::ranges::none_of(hosts, allow))
    fault("hosts", "has no host in common with " + other + ", which is about the same VMs:");
}

}  // namespace

void read_rules(Reader& reader, const YAML::Node& node, const std::string& key,
                actors::Settings& into) {
  if (!node.IsSequence() && !node.IsNull())
    return reader.fault(reader.places().at(key), key,
                        "is not a list; expected `- vms: [...]` for each rule");
  RulesByName index;
  for (const YAML::Node& entry : node) {
    const std::string label = key + "[" + std::to_string(into.rules.size() + 1) + "].";
    actors::VmRule& rule = into.rules.emplace_back();
    if (!entry.IsMap()) {
      reader.fault(entry.Mark(), key, "has an entry that is not a rule; expected `vms:`, ...");
      continue;
    }
    const Table table = rule_table(rule);
    reader.map(entry, {table, label, "", {}});
    check(reader, label, entry.Mark(), rule);
    reader.check_hosts(label + "hosts", rule.hosts, into.hosts);
    check_room(reader, label, entry.Mark(), rule, into.hosts);
    for (const auto& [i, vms] : add_to_index(index, into.rules.size() - 1, rule))
      check_pair(reader, label, rule, key + "[" + std::to_string(i + 1) + "]", into.rules[i], vms,
                 into.hosts);
  }
}

}  // namespace drivers::config
