#include "actors/pool/passing.h"

#include <algorithm>

#include "actors/inventory/both_ends.h"

namespace actors {

using ports::DomainState;

namespace {

bool leaves(const Part& part) {
  return !part.left_over && (has_switched(part.state) || (runs_here(part.state) && part.migrates));
}

}  // namespace

bool leaves_for_nowhere(const Pool& pool, const Host& host) {
  return std::ranges::any_of(host.passing, [&](const auto& here) {
    return leaves(here.second) && !ends_of(pool, here.first);
  });
}

// Finds the source and the target of a migration. In postcopy, the source must report that it has
// handed the VM over. A host with the complete VM is then not the source: somebody has started the
// VM there again. Before postcopy, the source may not have reported yet; we use the last known
// host.
std::optional<Ends> ends_of(const Pool& pool, const VmId& vm) {
  HostId switched, copying, arrived;
  if (const auto known = pool.vms.find(vm); known != pool.vms.end())
    copying = known->second.actor.host();
  std::vector<HostId> paused;
  for (const auto& [id, host] : pool.hosts) {
    const auto here = host.passing.find(vm);
    if (here == host.passing.end() || here->second.left_over) continue;
    const DomainState state = here->second.state;
    if (leaves(here->second)) (has_switched(state) ? switched : copying) = id;
    if (runs_in_part(state)) arrived = id;
    if (state == DomainState::paused_migrating) paused.push_back(id);
  }
  const bool in_postcopy = !switched.text.empty() || !arrived.text.empty();
  Ends ends{in_postcopy ? switched : copying, arrived};
  std::erase(paused, ends.source);
  if (ends.target.text.empty() && paused.size() == 1) ends.target = paused.front();
  const bool both = !ends.source.text.empty() && !ends.target.text.empty();
  return both && ends.source != ends.target ? std::optional{ends} : std::nullopt;
}

std::optional<HostId> migrates_elsewhere(const Pool& pool, const VmId& vm, const HostId& host) {
  std::optional<HostId> source, target;
  for (const auto& [id, other] : pool.hosts) {
    const auto found = other.passing.find(vm);
    if (id == host || found == other.passing.end()) continue;
    const DomainState state = found->second.state;
    const bool leaves = runs_here(state) && found->second.migrates;
    if (state == DomainState::paused_postcopy || leaves) source = id;
    if (state == DomainState::running_postcopy || state == DomainState::paused_migrating)
      target = id;
  }
  return target ? source : std::nullopt;
}

std::vector<HostId> hosts_where(const Pool& pool, const VmId& vm, bool (*is_so)(DomainState)) {
  std::vector<HostId> found;
  for (const auto& [id, host] : pool.hosts) {
    const auto here = host.passing.find(vm);
    if (here != host.passing.end() && is_so(here->second.state)) found.push_back(id);
  }
  return found;
}

bool has_both_parts(const Pool& pool, const VmId& vm) {
  return !hosts_where(pool, vm, has_switched).empty() &&
         !hosts_where(pool, vm, runs_in_part).empty();
}

std::optional<HostId> third_copy_on(const Pool& pool, const VmId& vm, const Ends& ends) {
  for (const HostId& host :
       hosts_where(pool, vm, [](DomainState state) { return !is_gone(state); }))
    if (host != ends.source && host != ends.target) return host;
  return std::nullopt;
}

std::optional<HostId> also_runs_on(const Pool& pool, const VmId& vm) {
  if (const auto known = pool.vms.find(vm); known != pool.vms.end())
    if (auto other = migrates_elsewhere(pool, vm, known->second.actor.host())) return other;
  for (const auto& [id, host] : pool.hosts) {
    const auto here = host.passing.find(vm);
    if (here != host.passing.end() && runs_here(here->second.state) && here->second.told) return id;
  }
  return std::nullopt;
}

std::optional<HostId> left_over_on(const Pool& pool, const VmId& vm) {
  for (const auto& [id, host] : pool.hosts) {
    const auto here = host.passing.find(vm);
    if (here != host.passing.end() && here->second.left_over) return id;
  }
  return std::nullopt;
}

bool passes(const Pool& pool, const VmId& vm) {
  return std::ranges::any_of(pool.hosts, [&](const auto& host) {
    const auto here = host.second.passing.find(vm);
    return here != host.second.passing.end() && !here->second.left_over;
  });
}

bool is_overtaken(const Pool& pool, const ports::KeptMove& move) {
  const auto part_on = [&](const HostId& id) {
    const auto host = pool.hosts.find(id);
    return host != pool.hosts.end() && host->second.passing.contains(move.vm)
               ? host->second.passing.at(move.vm)
               : Part{};
  };
  const Part source = part_on(move.source);
  const auto known = pool.vms.find(move.vm);
  const bool rests = known != pool.vms.end() && known->second.actor.host() == move.source;
  if (rests && move.is_later(known->second.run)) return true;
  const bool left =
      pool.hosts.contains(move.source) && pool.hosts.at(move.source).known && is_gone(source.state);
  return move.is_later(source.run) || (left && has_switched(part_on(move.target).state));
}

bool has_failed(const Pool& pool, const ports::KeptMove& move) {
  const auto vm = pool.vms.find(move.vm);
  const auto target = pool.hosts.find(move.target);
  if (vm == pool.vms.end() || target == pool.hosts.end()) return false;
  if (!target->second.known || target->second.passing.contains(move.vm)) return false;
  const auto home = pool.hosts.find(vm->second.actor.host());
  if (home == target || home == pool.hosts.end() || !home->second.known) return false;
  const auto part = home->second.passing.find(move.vm);
  return part == home->second.passing.end() || part->second.rests();
}

bool moved_by_us(const Pool& pool, const VmId& vm, const Ends& ends) {
  const auto kept = pool.kept.find(vm);
  if (kept == pool.kept.end() || is_over(kept->second.move.stage)) return false;
  const ports::KeptMove& move = kept->second.move;
  return move.source == ends.source && move.target == ends.target && !is_overtaken(pool, move);
}

bool is_left_over(const Host& host, const ports::DomainLook& look) {
  const auto here = host.passing.find(look.vm);
  return here != host.passing.end() && here->second.left_over && here->second.run == look.run;
}

}  // namespace actors
