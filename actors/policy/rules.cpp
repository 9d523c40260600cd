#include "actors/policy/rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

namespace actors {

namespace {

using Group = RuleGroups::Group;

bool allows(const VmRule& rule, const HostConfig& host) {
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

// The VMs of the group that are on the host or on their way to it. For `at_most`, the first few are
// enough. Both a group and a host can have thousands of VMs, so this reads the shorter list.
std::set<VmId> members_on(const Pool& pool, const Host& host, const Group& group,
                          const Planned& planned) {
  const std::int64_t enough = group.rule.together ? std::ssize(group.vms) : group.rule.at_most + 1;
  std::set<VmId> out;
  for (const std::set<VmId>* vms : vms_around(host, planned)) {
    std::int64_t found = 0;
    const auto add_from = [&](const auto& list) {
      for (auto vm = list.begin(); vm != list.end() && found < enough; ++vm) {
        if (!group.has(*vm) || !vms->contains(*vm) || host_of(pool, *vm, planned) != host.name())
          continue;
        out.insert(*vm);
        ++found;
      }
    };
    group.vms.size() < vms->size() ? add_from(group.vms) : add_from(*vms);
  }
  return out;
}

// The host to which the VM must go: that of its first partner. If the partners follow, those on the
// VM's own host do not count. Null: any host will do.
const HostId* meeting_place(const Pool& pool, const VmId& vm, Partners partners, const Group& group,
                            const Planned& planned) {
  const HostId& here = pool.vms.at(vm).actor.host();
  for (const VmId& other : group.vms) {
    const HostId& there = host_of(pool, other, planned);
    if (other != vm && (partners == Partners::stay || there != here)) return &there;
  }
  return nullptr;
}

// Returns the patterns that match no VM. A VM that is shut off counts as a match, because its name
// is no typo.
std::vector<std::string> matching_no_vm(const Pool& pool, std::vector<std::string> patterns) {
  std::erase_if(patterns, [&](const std::string& pattern) {
    const std::vector one{pattern};
    const auto runs = [&](const VmId& id) { return is_named(one, id, pool.vms.at(id)); };
    const auto is_defined = [&](const VmId& id) {
      return is_named(one, pool.name_of_vm(id), {id.text()});
    };
    return std::ranges::any_of(pool.in_state(VmState::unmanaged), runs) ||  // finds most excludes
           std::ranges::any_of(pool.vms | std::views::keys, runs) ||
           std::ranges::any_of(pool.inventory.all() | std::views::keys, is_defined);
  });
  return patterns;
}

}  // namespace

std::array<const std::set<VmId>*, 3> vms_around(const Host& host, const Planned& planned) {
  static const std::set<VmId> kNone;
  const auto sent = planned.coming.find(host.name());
  return {&host.use.residents, &host.use.coming,
          sent == planned.coming.end() ? &kNone : &sent->second};
}

const HostId& host_of(const Pool& pool, const VmId& vm, const Planned& planned) {
  if (const auto moved = planned.targets.find(vm); moved != planned.targets.end())
    return moved->second;
  const Place& place = pool.vms.at(vm).place;
  return place.target.text.empty() ? place.host : place.target;
}

std::optional<std::string> rule_against(const Pool& pool, const VmId& vm, const Host& to,
                                        Partners partners, const Planned& planned) {
  for (const Group& group : pool.rules.all()) {
    const VmRule& rule = group.rule;
    if (!group.has(vm)) continue;
    if (!allows(rule, to.actor.config())) return only_there(rule);
    if (rule.at_most > 0) {
      std::set<VmId> others = members_on(pool, to, group, planned);
      others.erase(vm);
      if (std::ssize(others) >= rule.at_most) return at_most(rule);
    }
    const HostId* all = rule.together ? meeting_place(pool, vm, partners, group, planned) : nullptr;
    if (all && *all != to.name()) return together(rule);
  }
  return std::nullopt;
}

std::optional<std::string> rule_against(const Pool& pool, const ports::VmRequirements& vm,
                                        const Host& to) {
  for (const std::string& label : vm.labels)
    if (const auto rule = rule_of(label); rule && !allows(*rule, to.actor.config()))
      return only_there(*rule);
  std::vector<std::string> words = vm.labels;
  words.push_back(vm.vm.text());
  for (const Group& group : pool.rules.all()) {
    const VmRule& rule = group.rule;
    if (!is_named(rule.vms, vm.name, words)) continue;
    const std::int64_t there = std::ssize(members_on(pool, to, group, {}));
    if (!allows(rule, to.actor.config())) return only_there(rule);
    if (rule.at_most > 0 && there >= rule.at_most) return at_most(rule);
    if (rule.together && there == 0 && !group.vms.empty()) return together(rule);
  }
  return std::nullopt;
}

std::set<VmId> with_partners(const Pool& pool, const VmId& vm, const Planned& planned) {
  std::set<VmId> out{vm};
  for (const Group& group : pool.rules.all())
    if (group.rule.together && group.has(vm))
      if (const auto host = pool.hosts.find(host_of(pool, vm, planned)); host != pool.hosts.end())
        out.merge(members_on(pool, host->second, group, planned));
  return out;
}

bool must_join(const Pool& pool, const VmId& vm, const Planned& planned) {
  return std::ranges::any_of(pool.rules.all(), [&](const Group& group) {
    return group.rule.together && group.has(vm) &&
           host_of(pool, group.vms.front(), planned) != host_of(pool, vm, planned);
  });
}

std::optional<std::string> broken_rule(const Pool& pool, const VmId& vm, const Planned& planned) {
  const HostId& here = pool.vms.at(vm).actor.host();
  for (const Group& group : pool.rules.all()) {
    const VmRule& rule = group.rule;
    if (!group.has(vm) || !pool.hosts.contains(here)) continue;
    if (!allows(rule, pool.hosts.at(here).actor.config())) return only_there(rule);
    if (rule.at_most > 0) {
      const std::set<VmId> members = members_on(pool, pool.hosts.at(here), group, planned);
      if (std::distance(members.begin(), members.lower_bound(vm)) >= rule.at_most)
        return at_most(rule);
    }
    // The VMs of a `together` rule move to the host of the rule's first VM. They wait while a host
    // has an incomplete copy of that VM, because its host is not certain then.
    const VmId& first = group.vms.front();
    if (rule.together && host_of(pool, first, planned) != here &&
        is_settled(pool.inventory.at(first)))
      return together(rule);
  }
  return std::nullopt;
}

std::vector<Reason> names_without_vm(const Pool& pool) {
  std::vector<Reason> out;
  for (std::string& name : matching_no_vm(pool, pool.settings.excluded))
    out.push_back({.code = ReasonCode::exclude_without_vm, .detail = std::move(name)});
  for (const Group& group : pool.rules.all())
    if (group.vms.empty())
      out.push_back({.code = ReasonCode::rule_without_vm,
                     .detail = fmt::format("{}", fmt::join(group.rule.vms, ", "))});
  for (const ScheduleEntry& entry : pool.settings.schedule)
    for (std::string& name : matching_no_vm(pool, entry.no_moves))
      out.push_back({.code = ReasonCode::schedule_without_vm, .detail = std::move(name)});
  return out;
}

}  // namespace actors
