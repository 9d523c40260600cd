#include "actors/pool/passing.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/migration/both_ends.h"
#include "actors/migration/operator_commands.h"
#include "actors/ports/text.h"

namespace actors {

using ports::DomainState;

namespace {

/// The host's agent had the VM in its last report.
bool lists(const Host& host, const VmId& vm) {
  return host.hello && std::ranges::count(host.hello->vms, vm, &ports::InventoryVm::vm) > 0;
}

// For a host whose libvirt does not answer. A host that a person has woken counts as asleep until
// then, but its agent already lists its VMs.
bool may_run_unseen(const Host& host, const VmId& vm) {
  using enum HostState;
  const HostState state = host.actor.state();
  if (!host.hello || state == awake || state == silent) return true;
  if (host.hello->state == ports::AgentState::up) return state == faulty || lists(host, vm);
  return state == faulty && host.record.is_shut_off(vm);
}

// On another host, `in_file` may also mean that somebody removed the memory, as nemuri advised. And
// nobody can remove it from a host that is broken.
bool keeps_from_starting(const Host& host, SavedMemory saved, bool starts_there) {
  using enum SavedMemory;
  if (starts_there) return saved != old_file;
  return saved == fresh || (saved == outdated && (host.linked || !host.record.in_maintenance()));
}

bool leaves(const Part& part) {
  return !part.left_over && (has_switched(part.state) || (runs_here(part.state) && part.migrates));
}

}  // namespace

bool leaves_for_nowhere(const Pool& pool, const Host& host) {
  return std::ranges::any_of(host.passing, [&](const auto& here) {
    return leaves(here.second) && !ends_of(pool, here.first);
  });
}

// If the target runs the VM with memory missing, the source must have switched. If another host has
// the complete VM, somebody started it there again, and this part is left over. Before the switch,
// the source may not have reported yet. Then the VM's last known host counts as the source.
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
  const bool left =
      pool.hosts.contains(move.source) && pool.hosts.at(move.source).known && is_gone(source.state);
  return move.is_later(source.run) || (left && has_switched(part_on(move.target).state));
}

bool moved_by_us(const Pool& pool, const VmId& vm, const Ends& ends) {
  const auto kept = pool.kept.find(vm);
  if (kept == pool.kept.end() || is_over(kept->second.move.stage)) return false;
  const ports::KeptMove& move = kept->second.move;
  if (is_overtaken(pool, move)) return false;
  return (move.source == ends.source && move.target == ends.target) ||
         (move.source == ends.target && move.target == ends.source);
}

bool is_left_over(const Host& host, const ports::DomainLook& look) {
  const auto here = host.passing.find(look.vm);
  return here != host.passing.end() && here->second.left_over && here->second.run == look.run;
}

std::optional<HostId> may_run_on(const Pool& pool, const VmId& vm, bool is_new) {
  using enum HostState;
  if (const auto known = pool.vms.find(vm); known != pool.vms.end())
    return known->second.actor.host();
  const auto kept = pool.kept.find(vm);
  if (kept != pool.kept.end() && kept->second.told && !is_over(kept->second.move.stage))
    return kept->second.move.target;
  for (const auto& [id, host] : pool.hosts) {
    const HostState state = host.actor.state();
    const bool trusted = host.record.in_maintenance()
                             ? state == silent || (state != awake && !host.linked)
                             : state == silent && is_new && host.hello;
    if (trusted && !lists(host, vm)) continue;
    if (host.passing.contains(vm) || (!host.linked && may_run_unseen(host, vm))) return id;
  }
  return std::nullopt;
}

std::optional<HostId> silent_host_of(const Pool& pool, const std::string& name) {
  for (const auto& [id, host] : pool.hosts) {
    const bool answers = host.linked || host.actor.state() != HostState::silent || !host.hello;
    if (!answers && std::ranges::count(host.hello->vms, name, &ports::InventoryVm::name) > 0)
      return id;
  }
  return std::nullopt;
}

std::string why_not_start(const Pool& pool, const VmId& vm, const HostId& on) {
  const std::string& name = on.text;
  const Host& host = pool.hosts.at(on);
  const auto here = host.passing.find(vm);
  if (here != host.passing.end() && (here->second.left_over || here->second.said) && host.linked &&
      !has_both_parts(pool, vm))
    return "an incomplete copy of it is left on " + name + "; to remove it, type " +
           commands_for(
               ReasonCode::part_left_over,
               {.vm = vm, .source_uri = pool.libvirt_uri(host), .source_run = here->second.run});
  if (here != host.passing.end() && is_part(here->second.state))
    return name +
           " has a copy of it that is starting, migrating or incomplete; type `virsh domstate "
           "--reason " +
           vm.text() + "` there";
  if (host.record.in_maintenance() && lists(host, vm))
    return "it ran on " + name + " when that host last reported; if " + name +
           " is off, type `virsh start` on another host";
  if (host.refused)
    return "it may run on " + name + ", whose name leads to the wrong machine; see nemuri tail";
  return "it may run on " + name +
         (host.linked ? ""
                      : ", which does not answer; if " + name +
                            " is off, type `nemuri maintenance " + name + "`, then try again");
}

bool is_asked(const Pool& pool, const HostId& id, const VmId& vm) {
  const auto found = pool.hosts.find(id);
  if (found == pool.hosts.end()) return false;
  const Host& host = found->second;
  const auto here = host.passing.find(vm);
  const HostState state = host.actor.state();
  const bool comes =
      state == HostState::asleep || state == HostState::waking || state == HostState::suspending;
  return here != host.passing.end() && here->second.state == DomainState::absent &&
         (comes || host.linked);
}

// nemuri may have missed a run or a save. So it never loads saved memory, and never boots a VM
// while a host has saved memory of it. Only a person can know whether that memory is old.
std::string why_not_without_memory(const Pool& pool, const Host& starts, const VmId& vm) {
  for (const auto& [id, host] : pool.hosts) {
    const auto saved = host.record.saved_memory(vm);
    if (!saved || !keeps_from_starting(host, *saved, &host == &starts)) continue;
    const std::string word =
        host.record.is_shut_off(vm) ? vm_word(host.record.shut_off().at(vm), vm) : vm.text();
    if (saved == SavedMemory::in_file)
      return fmt::format(
          "somebody saved its memory to a file, or removed its saved memory; on {}, type "
          "`virsh restore FILE`, or `virsh start {}` to boot it without that memory",
          id.text, word);
    return fmt::format(
        "{0} has saved memory of it that may be old, and old memory can destroy its disks; type "
        "`nemuri wake {0}`; then, if the VM has run since it was saved, type `virsh "
        "managedsave-remove {1}` on {0}, then `nemuri "
        "start {1}`; if you are sure that it has not, type `virsh start {1}` on {0}",
        id.text, word);
  }
  return {};
}

}  // namespace actors
