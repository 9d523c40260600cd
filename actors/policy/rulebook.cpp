#include "actors/policy/rulebook.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "actors/pool/passing.h"

namespace actors {

namespace {

bool allows(const VmRule& rule, const HostPlan& host) {
  return rule.hosts.empty() || is_named(rule.hosts, host.name.text, host.labels);
}

std::string only_there(const VmRule& rule) {
  return fmt::format("{}: only on {}", fmt::join(rule.vms, ", "), fmt::join(rule.hosts, ", "));
}

std::string at_most(const VmRule& rule) {
  return fmt::format("{}: at most {} on a host", fmt::join(rule.vms, ", "), rule.at_most);
}

std::string together(const VmRule& rule) {
  return fmt::format("{}: together on one host", fmt::join(rule.vms, ", "));
}

}  // namespace

bool Rulebook::Entry::has(const VmId& vm) const {
  return std::ranges::binary_search(vms, vm);
}

Rulebook::Rulebook(const Pool& pool) : pool_(pool) {
  for (const VmRule& rule : pool.settings.rules) {
    Entry& entry = entries_.emplace_back(Entry{&rule});
    for (const auto& [id, vm] : pool.vms)
      if (is_named(rule.vms, id, vm)) entry.vms.push_back(id);
  }
  for (const LabelRules::Group& group : pool.label_rules.all())
    entries_.push_back({&group.rule, group.vms});
  for (Entry& entry : entries_)
    for (const VmId& vm : entry.vms)
      ++entry.on_host[where(vm)];
}

std::vector<std::string> Rulebook::unused() const {
  std::vector<std::string> out;
  for (const Entry& entry : entries_)
    if (entry.vms.empty()) out.push_back(fmt::format("{}", fmt::join(entry.rule->vms, ", ")));
  return out;
}

const HostId& Rulebook::where(const VmId& vm, const Planned& planned) const {
  if (const auto moved = planned.find(vm); moved != planned.end()) return moved->second;
  const Place& place = pool_.vms.at(vm).place;
  return place.target.text.empty() ? place.host : place.target;
}

std::int64_t Rulebook::others_on(const HostId& host, const VmId& vm, const Entry& entry,
                                 const Planned& planned) const {
  const auto known = entry.on_host.find(host);
  std::int64_t out = known == entry.on_host.end() ? 0 : known->second;
  for (const auto& [moved, to] : planned)
    if (entry.has(moved)) out += (to == host ? 1 : 0) - (where(moved) == host ? 1 : 0);
  return out - (where(vm, planned) == host ? 1 : 0);
}

// All partners go to the host of the first one that is on another host.
bool Rulebook::leaves_partners(const VmId& vm, const HostId& to, Partners partners,
                               const Entry& entry, const Planned& planned) const {
  const HostId& here = pool_.vms.at(vm).actor.host();
  for (const VmId& other : entry.vms) {
    const HostId& there = where(other, planned);
    if (other != vm && (partners == Partners::stay || there != here)) return there != to;
  }
  return false;
}

std::optional<std::string> Rulebook::forbids(const VmId& vm, const Host& to, Partners partners,
                                             const Planned& planned) const {
  const HostId& there = to.plan.name;
  for (const Entry& entry : entries_) {
    const VmRule& rule = *entry.rule;
    if (!entry.has(vm)) continue;
    if (!allows(rule, to.plan)) return only_there(rule);
    if (rule.at_most > 0 && others_on(there, vm, entry, planned) >= rule.at_most)
      return at_most(rule);
    if (rule.together && leaves_partners(vm, there, partners, entry, planned))
      return together(rule);
  }
  return std::nullopt;
}

std::optional<std::string> Rulebook::forbids(const ports::VmNeeds& vm, const Host& to) const {
  for (const std::string& label : vm.labels)
    if (const auto rule = rule_of(label); rule && !allows(*rule, to.plan)) return only_there(*rule);
  std::vector<std::string> words = vm.labels;
  words.push_back(vm.vm.text());
  for (const auto& [rule, vms, on_host] : entries_) {
    if (!is_named(rule->vms, vm.name, words)) continue;
    const std::int64_t there = on_host.contains(to.plan.name) ? on_host.at(to.plan.name) : 0;
    if (!allows(*rule, to.plan)) return only_there(*rule);
    if (rule->at_most > 0 && there >= rule->at_most) return at_most(*rule);
    if (rule->together && there == 0 && !vms.empty()) return together(*rule);
  }
  return std::nullopt;
}

std::set<VmId> Rulebook::group_of(const VmId& vm, const Planned& planned) const {
  std::set<VmId> out{vm};
  for (const Entry& entry : entries_)
    if (entry.rule->together && entry.has(vm))
      for (const VmId& other : entry.vms)
        if (where(other, planned) == where(vm, planned)) out.insert(other);
  return out;
}

bool Rulebook::must_join(const VmId& vm, const Planned& planned) const {
  return std::ranges::any_of(entries_, [&](const Entry& entry) {
    return entry.rule->together && entry.has(vm) &&
           where(entry.vms.front(), planned) != where(vm, planned);
  });
}

std::optional<std::string> Rulebook::broken_by(const VmId& vm, const Planned& planned) const {
  const HostId& here = pool_.vms.at(vm).actor.host();
  const auto host = pool_.hosts.find(here);
  for (const auto& [rule, vms, on_host] : entries_) {
    const auto self = std::ranges::lower_bound(vms, vm);
    if (self == vms.end() || *self != vm || host == pool_.hosts.end()) continue;
    if (!allows(*rule, host->second.plan)) return only_there(*rule);
    const std::int64_t before = std::count_if(
        vms.begin(), self, [&](const VmId& other) { return where(other, planned) == here; });
    if (rule->at_most > 0 && before >= rule->at_most) return at_most(*rule);
    // Partners do not follow a VM that two hosts show, because one host may have a false copy.
    if (rule->together && where(vms.front(), planned) != here && !passes(pool_, vms.front()))
      return together(*rule);
  }
  return std::nullopt;
}

}  // namespace actors
