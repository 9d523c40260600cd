#include "actors/pool/start_checks.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"

namespace actors {

namespace {

/// True if the last report of the host's agent lists the VM.
bool lists(const Host& host, const VmId& vm) {
  return host.actor.info() &&
         std::ranges::count(host.actor.info()->vms, vm, &ports::InventoryVm::vm) > 0;
}

// True if the VM (or any) may run on a host whose libvirt does not answer. A host that a person has
// woken counts as asleep until libvirt answers, but its agent already lists its VMs.
bool may_run_unseen(const Host& host, const std::optional<VmId>& vm) {
  const HostState state = host.actor.state();
  const bool sleeps =
      state == HostState::suspending || (state == HostState::asleep && !why_may_be_on(host));
  if (host.actor.connected()) return false;
  return !host.actor.info() || !sleeps ||
         (host.actor.info()->state == ports::AgentState::up && (!vm || lists(host, *vm)));
}

std::vector<const Host*> unseen_hosts(const Pool& pool) {
  std::vector<const Host*> out;
  for (const auto& [id, host] : pool.hosts)
    if (may_run_unseen(host, std::nullopt)) out.push_back(&host);
  return out;
}

// True if a VM's disks may be on storage whose locks do not stop a second copy on another host.
bool lacks_disk_locks(const Pool& pool) {
  return std::ranges::any_of(pool.hosts, [](const auto& named) {
    const auto& info = named.second.actor.info();
    return info && info->facts && info->facts->lockless_mounts;
  });
}

// True if nemuri assumes that the VM is not on this host, although it cannot ask the host. For an
// autostart, nobody has vouched for that. If the assumption is wrong, only QEMU's locks stop the
// second copy, so an autostart skips a silent host only where these locks work.
bool is_skipped(const Pool& pool, const Host& host, const VmId& vm,
                StartKind kind = StartKind::start) {
  const HostState state = host.actor.state();
  const bool away =
      state == HostState::unreachable || (state != HostState::awake && !host.actor.connected());
  if (!away || lists(host, vm)) return false;
  if (host.actor.in_maintenance() || state == HostState::switched_off) return true;
  if (kind == StartKind::autostart) return !lacks_disk_locks(pool);
  return kind == StartKind::create && host.actor.info();
}

std::optional<HostId> find_host(const Pool& pool, const VmId& id, StartKind kind,
                                const std::vector<const Host*>& unseen) {
  const VmEntry& vm = pool.inventory.at(id);
  if (vm.runs()) return vm.home;
  const auto counts = [&](const HostId& host) {
    return !is_skipped(pool, pool.hosts.at(host), id, kind);
  };
  for (const auto& [host, copy] : vm.copies)
    if (!is_gone(copy.state) && counts(host)) return host;
  for (const Host* host : unseen)
    if (may_run_unseen(*host, id) && counts(host->name())) return host->name();
  for (const HostId& host : vm.unverified)
    if (counts(host)) return host;
  if (!vm.is_inherited()) return std::nullopt;
  for (const HostId& end : {vm.operation->saved.source, vm.operation->saved.target})
    if (!pool.hosts.contains(end)) return end;
  return std::nullopt;
}

// True if saved memory on `host` forbids the start. On other hosts, `in_file` does not: somebody
// may have removed the memory, as nemuri advised. `outdated` does not on an unreachable host in
// maintenance, because nobody can remove the memory there.
bool keeps_from_starting(const Host& host, SavedMemory saved, bool starts_there) {
  using enum SavedMemory;
  if (starts_there) return saved != old_file;
  return saved == fresh ||
         (saved == outdated && (host.actor.connected() || !host.actor.in_maintenance()));
}

// Says why the definition on `host` may be old. nemuri never chooses between two definitions by
// itself: it may have missed a run, so it cannot know which one names the current disks.
std::optional<std::string> doubt_of_definition(const Pool& pool, const Host& host, const VmId& vm,
                                               StartKind kind = StartKind::start) {
  const VmEntry& entry = pool.inventory.at(vm);
  const Copy& copy = entry.on(host.name());
  if (!copy.is_shut_off()) return std::nullopt;
  if (copy.is_old() && entry.operation)
    return "it may have run elsewhere since, so this definition may name old disks";
  std::vector<std::string> others;
  for (const auto& [id, other] : entry.copies)
    if (id != host.name() && other.is_shut_off() &&
        !(kind == StartKind::autostart && other.is_old()))
      others.push_back(id.text);
  if (!others.empty())
    return fmt::format(
        "it is also defined on {}, and nemuri cannot tell which definition is current",
        fmt::join(others, " and "));
  if (!copy.is_old()) return std::nullopt;
  return "it has probably run on another host since, and may still run there";
}

// nemuri may have missed a run or a save. So it never loads saved memory, and never boots a VM
// while a host has saved memory of it. Only a person can know whether that memory is old.
std::string why_not_without_memory(const Pool& pool, const Host& starts, const VmId& vm) {
  for (const auto& [id, copy] : pool.inventory.at(vm).copies) {
    const auto saved = copy.saved;
    if (!saved || !keeps_from_starting(pool.hosts.at(id), *saved, id == starts.name())) continue;
    const std::string word = copy.is_shut_off() ? vm_word(copy.name, vm) : vm.text();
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

std::string why_hosts_forbid_start(const Pool& pool, const Host& host, const VmId& vm,
                                   const std::optional<HostId>& other) {
  if (host.limits.foreign_vms.contains(vm)) return to_text({ReasonCode::foreign_vm});
  if (pool.is_in_repair(vm)) return to_text({ReasonCode::in_repair});
  if (host.actor.in_maintenance() && !host.actor.connected())
    return fmt::format(
        "its host is in maintenance, and does not answer; type `nemuri wake {0}`, and try again "
        "when it is awake; if it is off for good, type `nemuri recover {0} --host-is-off`",
        host.name().text);
  if (host.actor.in_maintenance() && !moves_definitions(pool))
    return fmt::format(
        "its host is in maintenance; `nemuri maintenance --end {0}` ends that, and `nemuri recover "
        "{0}` moves its VMs that are shut off",
        host.name().text);
  if (host.starts.contains(vm) && host.starts.at(vm).phase() == StartPhase::late)
    return "libvirt has not answered the command to start it, and may still start it; nemuri "
           "waits two minutes; if libvirt hangs there, restart it";
  if (host.actor.connection().rejected)
    return "the name of its host leads to the wrong machine; see nemuri tail";
  if (!host.actor.connected() && host.actor.state() == HostState::unreachable)
    return "its host does not answer";
  if (host.actor.state() == HostState::switched_off)
    return "its host is switched off; type `nemuri wake " + host.name().text + "`";
  const bool is_woken = other == host.name() && host.actor.state() == HostState::asleep;
  if (other && !is_woken && !is_asked(pool, *other, vm)) return why_it_may_run(pool, vm, *other);
  return {};
}

}  // namespace

std::map<VmId, Defined> shut_off(const Pool& pool) {
  std::map<VmId, Defined> out;
  std::map<std::string, int> times;
  const auto unseen = unseen_hosts(pool);
  for (const auto& [id, vm] : pool.inventory.all())
    if (const auto last = last_host_of(vm); last && !vm.runs()) {
      out[id] = {.last = &pool.hosts.at(*last),
                 .may_run_on = find_host(pool, id, StartKind::start, unseen)};
      ++times[vm.on(*last).name];
    }
  for (auto& [id, known] : out)
    known.named = times[pool.name_of_vm(id)] == 1;
  return out;
}

std::string why_not_start(const Pool& pool, const VmId& vm, const Defined& defined) {
  const std::string why = why_hosts_forbid_start(pool, *defined.last, vm, defined.may_run_on);
  return why.empty() ? why_not_boot(pool, *defined.last, vm) : why;
}

bool may_try_start(const Pool& pool, const Host& host, const VmId& vm) {
  return why_hosts_forbid_start(pool, host, vm, may_run_on(pool, vm)).empty() &&
         !doubt_of_definition(pool, host, vm);
}

// If saved memory also forbids the start, the text names both reasons, but gives only the advice
// about saved memory. `nemuri recover` may delete that memory with its definition.
std::string why_not_boot(const Pool& pool, const Host& host, const VmId& vm, StartKind kind) {
  std::string memory = why_not_without_memory(pool, host, vm);
  const auto doubt = doubt_of_definition(pool, host, vm, kind);
  if (!doubt) return memory;
  if (!memory.empty()) return memory + "; besides, " + *doubt;
  return *doubt + type_recover(pool.name_of_vm(vm), vm);
}

bool moves_definitions(const Pool& pool) {
  return !pool.settings.dry_run && !pool.settings.manager && !pauses(pool);
}

// After a reboot, the host takes its VMs again.
std::vector<VmId> definitions_to_move(const Pool& pool, const Host& host) {
  std::vector<VmId> out;
  const bool is_emptied = host.actor.in_maintenance() && !pool.reboot.holds(host.name());
  if (!is_emptied || !host.actor.answers() || !moves_definitions(pool)) return out;
  for (const VmId& vm : host.copies->all)
    if (const VmEntry& entry = pool.inventory.at(vm);
        entry.on(host.name()).is_shut_off() && !entry.runs() && !host.offered.contains(vm) &&
        !keeps_definition(pool, vm, host.name(), false))
      out.push_back(vm);
  return out;
}

std::optional<HostId> may_run_on(const Pool& pool, const VmId& vm, StartKind kind) {
  return find_host(pool, vm, kind, unseen_hosts(pool));
}

bool may_hide(const Pool& pool, const Host& host, const VmId& vm) {
  if (host.actor.connected()) return false;
  const bool has_copy = !is_gone(pool.inventory.at(vm).on(host.name()).state);
  return has_copy || (may_run_unseen(host, vm) && !is_skipped(pool, host, vm));
}

std::string type_recover(const std::string& name, const VmId& vm) {
  return "; type `nemuri recover " + vm_word(name, vm) + "`";
}

std::string why_it_may_run(const Pool& pool, const VmId& vm, const HostId& on) {
  const std::string& name = on.text;
  if (!pool.hosts.contains(on))
    return "it may run on " + name + ", which conf.yaml no longer names" +
           type_recover(pool.name_of_vm(vm), vm);
  const Host& host = pool.hosts.at(on);
  const Copy& copy = pool.inventory.at(vm).on(on);
  if (is_part(copy.state))
    return name + " has a copy of it that is starting, migrating or incomplete" +
           type_recover(copy.name, vm);
  if (host.actor.in_maintenance() && lists(host, vm))
    return fmt::format(
        "it ran on {0} when that host last reported; if {0} is off, type `nemuri recover {0}`",
        name);
  if (host.actor.connection().rejected)
    return "it may run on " + name + ", whose name leads to the wrong machine; see nemuri tail";
  if (host.actor.connected()) return "it may run on " + name;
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
  const HostState state = host.actor.state();
  if (!host.watched().contains(vm)) return state == HostState::waking;
  const bool comes =
      state == HostState::asleep || state == HostState::waking || state == HostState::suspending;
  return is_gone(pool.inventory.at(vm).on(id).state) && (comes || host.actor.connected());
}

std::string why_not_stop(const Pool& pool, const VmId& vm, bool at_once) {
  if (pool.hosts.at(pool.vms.at(vm).actor.host()).limits.foreign_vms.contains(vm))
    return to_text({ReasonCode::foreign_vm});
  const HostId& here = pool.vms.at(vm).actor.host();
  if (const auto other = duplicate_on(pool.inventory.at(vm)))
    return "it runs on " + here.text + " and on " + other->text +
           type_recover(pool.name_of_vm(vm), vm);
  const Migration* own = pool.is_in_repair(vm) ? nullptr : pool.migration_of(vm);
  const std::string word = vm_word(pool.name_of_vm(vm), vm);
  if (own && !at_once)
    return "the VM migrates, or its migration broke; see nemuri explain " + word +
           "; `nemuri stop --now` ends the VM anyway";
  if (!own && (pool.migration_of(vm) || ends_of(pool.inventory.at(vm))))
    return "the VM migrates, or its migration broke; see nemuri explain " + word;
  if (own && !own->may_cancel() && !pool.connected(own->plan().target))
    return "it may run on " + own->plan().target.text + ", which does not answer";
  const auto host = pool.hosts.find(here);
  const bool answers = host != pool.hosts.end() && host->second.actor.connected();
  return answers ? "" : "its host " + here.text + " does not answer";
}

std::string why_not_create(const Pool& pool, const VmId& vm, const std::string& name) {
  for (const auto& [id, host] : pool.hosts) {
    std::map<VmId, std::string> there;
    for (const auto& [its_name, other] : host.use.names)
      there.emplace(other, its_name);
    for (const auto& [other, start] : host.starts)
      there.emplace(other, start.name());
    for (const VmId& other : host.copies->all)
      if (const Copy& copy = pool.inventory.at(other).on(id);
          copy.state != ports::DomainState::absent)
        there.emplace(other, copy.name);
    for (const auto& [other, its_name] : there)
      if (other == vm || its_name == name)
        return (its_name == name ? as_name(name) : "a VM with this UUID") + " exists already on " +
               id.text;
    const bool unseen =
        !host.actor.connected() && host.actor.state() != HostState::asleep && host.actor.info();
    if (unseen && std::ranges::count(host.actor.info()->vms, name, &ports::InventoryVm::name) > 0)
      return "a VM with this name ran on " + id.text + ", which does not answer any more";
  }
  return {};
}

std::optional<Twin> twin_of(reactor::Instant now, const Pool& pool, const HostId& here,
                            const ports::InventoryVm& vm) {
  const auto is_seen = [&](const VmId& id, const HostId& on) {
    const auto found = pool.hosts.find(on);
    if (on == here || found == pool.hosts.end()) return false;
    const Host& host = found->second;
    return host.actor.connected() || (pool.agent_reports(now, host) && host.load.names(id));
  };
  for (const auto& [id, copy] : pool.inventory.at(vm.vm).copies) {
    const bool may_run = runs_here(copy.state) || runs_in_part(copy.state);
    if (!may_run || copy.is_superseded() || id == here || !pool.hosts.contains(id)) continue;
    if (is_seen(vm.vm, id)) return Twin{vm.vm, id, "it already runs on " + id.text};
    // On a silent host, only QEMU's locks would stop a second copy.
    if (lacks_disk_locks(pool) && !pool.hosts.at(id).actor.record().is_dead())
      return Twin{vm.vm, id,
                  "it may still run on " + id.text +
                      ", which does not answer, and the storage has no locks; if that host is off, "
                      "type `nemuri recover " +
                      id.text + "`"};
  }
  for (const auto& [id, host] : pool.hosts) {
    const auto same = host.use.names.lower_bound({vm.name, {}});
    if (same != host.use.names.end() && same->first == vm.name && same->second != vm.vm &&
        is_seen(same->second, id))
      return Twin{same->second, id, "a VM with this name already runs on " + id.text};
  }
  for (const std::string& disk : vm.attachments.disks) {
    const auto other = pool.other_writer(disk, vm.vm);
    const HostId there = other ? pool.vms.at(*other).actor.host() : here;
    if (there != here)
      return Twin{*other, there,
                  as_name(pool.name_of_vm(*other)) + " on " + there.text +
                      " already writes to its disk " + in_quotes(disk)};
  }
  return std::nullopt;
}

Reason why_alone(const Pool& pool, const Host& host, const VmId& id) {
  using enum ReasonCode;
  const VmEntry& vm = pool.inventory.at(id);
  const HostId& here = host.name();
  const auto ends = ends_of(vm);
  if (const auto third = ends ? third_copy_on(vm, *ends) : std::nullopt)
    return {parts_and_copy, {}, ends->source.text, third->text};
  if (!vm.runs() || vm.home == here)
    return {other_end_missing, {}, here.text, std::string{name_of(vm.on(here).state)}};
  if (has_both_parts(vm)) return {parts_and_copy, {}, here.text, vm.home.text};
  return {incomplete_copy_left, {}, here.text};
}

}  // namespace actors
