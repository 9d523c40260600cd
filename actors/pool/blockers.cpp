#include "actors/pool/blockers.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/pool/inhibited.h"

namespace actors {

namespace {

/// True if the VM allocates the rest of its memory on its source when it migrates. Huge pages do
/// not count, because the host has set them aside.
bool grows(const Vm& vm) {
  return fills_memory(vm) && vm.ordinary_memory() == vm.max_memory;
}

// An agent reports exactly the maximum for a VM that it could not measure yet.
std::int64_t unused_kib(const Host& host, const VmId& vm, Kib maximum) {
  const Kib used = host.load.memory(vm);
  return used == maximum ? maximum.count : std::max<std::int64_t>(maximum.count - used.count, 0);
}

/// How many KiB stay free on the host when its other migrating VMs have grown. A VM of an unknown
/// kind may grow, too.
std::int64_t left_for(const Pool& pool, const Host& host, const VmId& vm) {
  // A VM grows by more than unused_kib(), because its measured memory includes that of QEMU itself.
  constexpr std::int64_t kForQemu = 128 << 10;
  constexpr Duration kSampleTakes{1'000};
  if (host.filled_at && host.load.sampled_at() < *host.filled_at + kSampleTakes) return 0;
  std::int64_t free = host.actor.info()->memory.count - host.load.memory().count - kForQemu;
  for (const VmId& id : host.use.residents) {
    const Vm& other = pool.vms.at(id);
    if (id != vm && (!other.requirements || grows(other)) && pool.migration_of(id))
      free -= unused_kib(host, id, other.max_memory);
  }
  for (const VmId& id : host.watched()) {
    const Copy& copy = pool.inventory.at(id).on(host.name());
    if (id != vm && copy.job == ports::Job::migration)
      free -= unused_kib(host, id, copy.max_memory);
  }
  return std::max<std::int64_t>(free, 0);
}

}  // namespace

// A VM is `stranded` while its migration is broken. There are few such VMs, so this check costs
// almost nothing.
std::optional<Reason> why_in_doubt(const Pool& pool, const HostId& host) {
  const auto& stranded = pool.in_state(VmState::stranded);
  const auto found = std::ranges::find_if(stranded, [&](const VmId& id) {
    const VmActor& vm = pool.vms.at(id).actor;
    return vm.host() == host || vm.target() == host;
  });
  if (found == stranded.end()) return std::nullopt;
  return Reason{.code = ReasonCode::end_in_doubt,
                .about = host.text,
                .detail = as_name(pool.name_of_vm(*found))};
}

std::optional<Reason> why_pinned(const Pool& pool, const VmId& vm) {
  if (!pool.settings.manager) return std::nullopt;  // saves two lookups for each placement
  const HostLimits& limits = pool.hosts.at(pool.vms.at(vm).actor.host()).limits;
  const auto listed = limits.foreign_vms.find(vm);
  auto why = listed == limits.foreign_vms.end() ? limits.pins_other_vms : listed->second;
  if (why) why->detail += " (" + as_name(pool.name_of_vm(vm)) + ")";
  return why;
}

// Linux would kill a VM on a host that runs out of memory.
std::optional<Reason> why_source_keeps(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  const HostId& here = known.actor.host();
  if (auto doubt = why_in_doubt(pool, here)) return doubt;
  if (auto pinned = why_pinned(pool, vm)) return pinned;
  if (!grows(known)) return std::nullopt;
  const auto host = pool.hosts.find(here);
  if (host == pool.hosts.end() || !host->second.actor.info()) return std::nullopt;
  const std::int64_t more = unused_kib(host->second, vm, known.max_memory);
  if (more == 0) return std::nullopt;
  const std::int64_t free = left_for(pool, host->second, vm);
  if (more <= free) return std::nullopt;
  return Reason{.code = ReasonCode::source_full,
                .values = {more, free},
                .about = here.text,
                .detail = as_name(pool.name_of_vm(vm))};
}

std::optional<Reason> why_none_leaves(const Pool& pool, const HostId& host) {
  const auto found = pool.hosts.find(host);
  if (found != pool.hosts.end() && found->second.actor.state() == HostState::awake)
    return std::nullopt;
  return Reason{.code = ReasonCode::source_away, .about = host.text};
}

std::optional<Reason> why_held(reactor::Instant now, const Pool& pool, const VmId& id) {
  const VmActor& vm = pool.vms.at(id).actor;
  const Inhibitor* inhibitor =
      vm.state() == VmState::running ? keeps_in_place(pool, id, Motive::overload) : nullptr;
  return inhibitor ? inhibitor->reason() : vm.waits(now);
}

std::optional<Reason> why_may_be_on(const Host& host) {
  if (host.actor.state() != HostState::asleep ||
      host.actor.record().last_power() != LastPower::may_be_on)
    return std::nullopt;
  return Reason{.code = ReasonCode::may_be_on,
                .about = host.name().text,
                .detail = host.actor.in_maintenance() ? "is in maintenance, and " : ""};
}

std::string why_stays_away(const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.answers() || (is_usable(actor.state()) && !actor.in_maintenance())) return {};
  return host.name().text + " is " +
         std::string{actor.in_maintenance() ? "in maintenance" : name_of(actor.state())} +
         "; see nemuri explain " + host.name().text;
}

std::string why_awake(const Pool& pool, PoolState pool_state, const Host& host) {
  if (pool.settings.dry_run) return "this is a dry run";
  if (pool_state != PoolState::leading)
    return "nothing is put to sleep while the pool is " + std::string{name_of(pool_state)};
  if (const std::string duties = host.actor.duties(); !host.actor.may_sleep() && !duties.empty())
    return "it is never put to sleep, because other machines need it: " + duties;
  if (!host.actor.may_sleep()) return "it is never put to sleep (may_sleep, power.never_sleep)";
  if (host.actor.in_maintenance()) return "it is in maintenance";
  if (const auto doubt = why_in_doubt(pool, host.name())) return to_text(*doubt);
  if (const auto& why = host.limits.why_never_sleeps()) return "it " + to_text(*why);
  if (const Inhibitor* one = keeps_awake(pool, host)) return to_text(one->reason());
  if (host.use.moves > 0) return "needed by a migration";
  if (!host.unsettled_disks.empty()) return "it has not finished the move of a VM's local disks";
  if (host.limits.allocated && host.use.residents.empty())
    return "the manager of the VMs has an allocation here";
  if (const auto vms = Pool::needed_by(host); vms > 0)
    return to_text({.code = ReasonCode::host_needed, .values = {vms}});
  const HostState state = host.actor.state();
  return is_usable(state) ? "" : "it is " + std::string{name_of(state)};
}

}  // namespace actors
