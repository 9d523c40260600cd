#include "actors/pool/shut_off.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/migration/operator_commands.h"
#include "actors/pool/doubt.h"
#include "actors/pool/passing.h"
#include "actors/ports/text.h"

namespace actors {

using ports::DomainState;

namespace {

/// True if the last report of the host's agent lists the VM.
bool lists(const Host& host, const VmId& vm) {
  return host.hello && std::ranges::count(host.hello->vms, vm, &ports::InventoryVm::vm) > 0;
}

// True if the VM may run on a host whose libvirt does not answer. A host that a person has woken
// counts as asleep until libvirt answers, but its agent already lists its VMs.
bool may_run_unseen(const Host& host, const VmId& vm) {
  const HostState state = host.actor.state();
  const bool sleeps =
      state == HostState::suspending || (state == HostState::asleep && !host.record.may_be_on());
  if (host.linked) return false;
  return !host.hello || !sleeps || (host.hello->state == ports::AgentState::up && lists(host, vm));
}

// True if nemuri assumes that the VM is not on this host, although it cannot ask the host.
bool is_skipped(const Host& host, const VmId& vm, bool is_new = false) {
  const HostState state = host.actor.state();
  const bool away = state == HostState::silent || (state != HostState::awake && !host.linked);
  return away && (host.record.in_maintenance() || (is_new && host.hello)) && !lists(host, vm);
}

// True if this incomplete copy is from an old migration, or if no host can have the rest of it.
bool is_useless(const Pool& pool, const VmId& vm, const Part& part) {
  const auto may_have_rest = [&](const auto& entry) {
    return may_run_unseen(entry.second, vm) && !is_skipped(entry.second, vm);
  };
  const bool alone =
      part.said && !ends_of(pool, vm) && std::ranges::none_of(pool.hosts, may_have_rest);
  return (part.left_over || alone) && !has_both_parts(pool, vm);
}

// True if saved memory on `host` forbids the start. On other hosts, `in_file` does not: somebody
// may have removed the memory, as nemuri advised. `outdated` does not on an unreachable host in
// maintenance, because nobody can remove the memory there.
bool keeps_from_starting(const Host& host, SavedMemory saved, bool starts_there) {
  using enum SavedMemory;
  if (starts_there) return saved != old_file;
  return saved == fresh || (saved == outdated && (host.linked || !host.record.in_maintenance()));
}

struct Outdated {
  std::string why, advice;
};

// Hosts can have different names for a VM. So a command for an unknown host uses the UUID. The
// start comes last: a running VM may migrate to the other host, and would lose its only definition
// there. Without --force-boot, libvirt would load an old managedsave image that it does not list.
Outdated also_defined_on(const std::vector<std::string>& others, const VmId& vm) {
  return {
      fmt::format("it is also defined on {}, and nemuri cannot tell which definition is current",
                  fmt::join(others, " and ")),
      fmt::format(
          "wake these hosts, and check that the VM runs nowhere; keep the definition that "
          "names the current disks; type `virsh undefine --keep-nvram --keep-tpm {0}` on each "
          "other host (this deletes the VM's backup checkpoints there), then `virsh start "
          "--force-boot {0}` on the host that still defines it",
          vm.text())};
}

// Says why the definition on `host` may be old. nemuri never chooses between two definitions: it
// may have missed a run, so it cannot know which one names the current disks.
std::optional<Outdated> doubt_of_definition(const Pool& pool, const Host& host, const VmId& vm) {
  if (!host.record.is_shut_off(vm)) return std::nullopt;
  if (host.record.is_old(vm) && pool.kept.contains(vm))
    return Outdated{"it may have run elsewhere since, so this definition may name old disks",
                    "Redis has the definition from its last migration; to compare them, see \"A VM "
                    "is lost\" in docs/failures.md"};
  std::vector<std::string> others;
  for (const auto& [id, other] : pool.hosts)
    if (&other != &host && other.record.is_shut_off(vm)) others.push_back(id.text);
  if (!others.empty()) return also_defined_on(others, vm);
  if (!host.record.is_old(vm)) return std::nullopt;
  return Outdated{"it has probably run on another host since, and may still run there",
                  fmt::format("if it runs nowhere and still uses the same disks, type `nemuri wake "
                              "{0}`, then `virsh start --force-boot {1}` on {0}",
                              host.plan.name.text, vm_word(host.record.shut_off().at(vm), vm))};
}

}  // namespace

std::map<VmId, Defined> shut_off(const Pool& pool) {
  std::map<VmId, Defined> out;
  for (const auto& [id, host] : pool.hosts)
    for (const auto& [vm, name] : host.record.shut_off()) {
      if (pool.vms.contains(vm)) continue;
      Defined& known = out[vm];
      if (!known.last || host.record.last_end(vm) > known.last->record.last_end(vm))
        known.last = &host;
    }
  std::map<std::string_view, int> times;
  for (const auto& [vm, known] : out)
    ++times[known.last->record.shut_off().at(vm)];
  for (auto& [vm, known] : out)
    known.named = times[known.last->record.shut_off().at(vm)] == 1;
  return out;
}

static std::string why_hosts_forbid_start(const Pool& pool, const Host& host, const VmId& vm) {
  if (host.record.in_maintenance())
    return "its host is in maintenance; `nemuri maintenance --end " + host.plan.name.text +
           "` ends that";
  if (host.to_start.contains(vm) && host.to_start.at(vm).step == StartStep::late)
    return "libvirt has not answered the command to start it, and may still start it; nemuri "
           "waits two minutes; if libvirt hangs there, restart it";
  if (host.refused) return "the name of its host leads to the wrong machine; see nemuri tail";
  if (!host.linked && host.actor.state() == HostState::silent) return "its host does not answer";
  const auto other = may_run_on(pool, vm);
  const bool is_woken = other == host.plan.name && host.actor.state() == HostState::asleep;
  if (other && !is_woken && !is_asked(pool, *other, vm)) return why_it_may_run(pool, vm, *other);
  return {};
}

std::string why_not_start(const Pool& pool, const VmId& vm, const Defined& defined) {
  const std::string why = why_hosts_forbid_start(pool, *defined.last, vm);
  return why.empty() ? why_not_boot(pool, *defined.last, vm) : why;
}

bool may_try_start(const Pool& pool, const Host& host, const VmId& vm) {
  return why_hosts_forbid_start(pool, host, vm).empty() && !doubt_of_definition(pool, host, vm);
}

// If saved memory also forbids the start, the text names both reasons, but gives only the advice
// about saved memory. The advice about definitions says `virsh start --force-boot`, which would
// delete that memory.
std::string why_not_boot(const Pool& pool, const Host& host, const VmId& vm) {
  std::string memory = why_not_without_memory(pool, host, vm);
  const auto doubt = doubt_of_definition(pool, host, vm);
  if (!doubt) return memory;
  return memory.empty() ? doubt->why + "; " + doubt->advice : memory + "; besides, " + doubt->why;
}

std::optional<HostId> may_run_on(const Pool& pool, const VmId& vm, bool is_new) {
  if (const auto known = pool.vms.find(vm); known != pool.vms.end())
    return known->second.actor.host();
  for (const auto& [id, host] : pool.hosts)
    if (!is_skipped(host, vm, is_new) && (host.passing.contains(vm) || may_run_unseen(host, vm)))
      return id;
  const auto kept = pool.kept.find(vm);
  if (kept == pool.kept.end() || !kept->second.told || is_over(kept->second.move.stage))
    return std::nullopt;
  const ports::KeptMove& move = kept->second.move;  // conf.yaml lacks one of its hosts
  return pool.hosts.contains(move.source) ? move.target : move.source;
}

std::optional<HostId> silent_host_of(const Pool& pool, const std::string& name) {
  for (const auto& [id, host] : pool.hosts) {
    const bool unseen = !host.linked && host.actor.state() != HostState::asleep && host.hello;
    if (unseen && std::ranges::count(host.hello->vms, name, &ports::InventoryVm::name) > 0)
      return id;
  }
  return std::nullopt;
}

std::string why_it_may_run(const Pool& pool, const VmId& vm, const HostId& on) {
  const std::string& name = on.text;
  if (!pool.hosts.contains(on))
    return "it may run on " + name + ", which conf.yaml no longer names; if " + name +
           " is off, start the VM with virsh, as in \"A host is broken for good\" in "
           "docs/failures.md";
  const Host& host = pool.hosts.at(on);
  const auto here = host.passing.find(vm);
  if (here != host.passing.end() && host.linked && is_useless(pool, vm, here->second))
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
  if (host.linked) return "it may run on " + name;
  const bool in_doubt = why_may_be_on(host).has_value();
  return fmt::format(
      "it may run on {0}, which {1}; if {0} is off, type `nemuri maintenance --no-wait {0}`, then "
      "try again",
      name, in_doubt ? "may be on; type `nemuri wake " + name + "`" : "does not answer");
}

bool is_asked(const Pool& pool, const HostId& id, const VmId& vm) {
  const auto found = pool.hosts.find(id);
  if (found == pool.hosts.end()) return false;
  const Host& host = found->second;
  const auto here = host.passing.find(vm);
  const HostState state = host.actor.state();
  if (here == host.passing.end()) return state == HostState::waking;
  const bool comes =
      state == HostState::asleep || state == HostState::waking || state == HostState::suspending;
  return here->second.state == DomainState::absent && (comes || host.linked);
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
          "somebody saved its memory to a file, or removed its saved memory; type "
          "`nemuri wake {0}`; then type one of these commands on {0}: `virsh restore FILE` (only "
          "if the VM has not run since), or `virsh start --force-boot {1}` (boots it without that "
          "memory)",
          id.text, word);
    return fmt::format(
        "{0} has saved memory of it that may be old, and old memory can destroy its disks; type "
        "`nemuri wake {0}`; then, if the VM has run since it was saved, type `virsh "
        "managedsave-remove {1}` on {0}, and try again; "
        "if you are sure that it has not, type `virsh start {1}` on {0}",
        id.text, word);
  }
  return {};
}

}  // namespace actors
