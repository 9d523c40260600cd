#include "actors/pool/migration_cost.h"

#include "actors/pool/local_disks.h"

namespace actors {

using ports::MigrationMode;

namespace {

// For guests that no agent has measured yet.
constexpr Kib kUsualDirtyPerCore{20 << 10};
constexpr std::int64_t kMinWorkingSetPct = 5;
// After a switch, a guest loses the first share of its work until its working set has arrived, and
// then the second. The working set arrives at a third of the link's speed.
constexpr std::int64_t kHotLossPct = 90, kColdLossPct = 20, kWorkingSetTakes = 3;
constexpr std::int64_t kCopyLossPct = 5;  // QEMU tracks each page that the guest writes
constexpr std::int64_t kThrottledPasses = 4;
constexpr std::int64_t kMinThrottlePct = 20, kMaxFirstThrottlePct = 80;  // the rate may be outdated
constexpr std::int64_t kMaxStreams = 8;
constexpr Kib kSwapReadS{200 << 10};  // by QEMU's page faults; swap.md
// An SSD is read at this speed. So much of a disk changes between two moves; a guess.
constexpr Kib kDiskReadS{1 << 20};
constexpr std::int64_t kChangedDiskPct = 3;
constexpr Duration kMaxTime = std::chrono::hours{24};
constexpr Kib kMaxSize{std::int64_t{1} << 36};  // a host can report any number
constexpr Mcores kMaxCpu{4'000'000};

Duration time_for(const Transfer& transfer, Kib memory) {
  return std::min(Duration{memory.count * 1'000 / transfer.link_s.count}, kMaxTime);
}

Duration first_pass(const Transfer& transfer) {
  const Duration reads{transfer.swapped.count * 1'000 / kSwapReadS.count};
  return std::min(time_for(transfer, transfer.memory) + reads, kMaxTime);
}

// After this, the guest changes half of what the link sends.
std::int64_t throttle_pct(const Transfer& transfer) {
  return std::max<std::int64_t>(
      100 - transfer.link_s.count * 50 / std::max<std::int64_t>(transfer.dirty_s.count, 1), 0);
}

MigrationCost by_postcopy(const Transfer& transfer) {
  const Duration all = first_pass(transfer);
  const Duration hot = std::min(time_for(transfer, transfer.working_set) * kWorkingSetTakes, all);
  return {all, {}, (hot * kHotLossPct + (all - hot) * kColdLossPct) / 100};
}

MigrationCost by_copy(const Transfer& transfer, MigrationMode mode) {
  const Duration first = first_pass(transfer);
  const Duration hot = time_for(transfer, transfer.working_set);
  const Duration tracked = first * kCopyLossPct / 100;
  if (transfer.converges()) {
    const std::int64_t pct = transfer.dirty_s.count * 100 / transfer.link_s.count;
    const Duration all = first + std::min(first * pct / 100, hot) * 100 / (100 - pct);
    return {all, all, all * kCopyLossPct / 100};
  }
  if (may_be_postcopy(mode)) return {first + hot, first, tracked + hot * kHotLossPct / 100};
  const Duration more = hot * kThrottledPasses;
  return {first + more, first + more, tracked + more * throttle_pct(transfer) / 100};
}

void add_local_disks(const Pool& pool, const VmId& vm, const Host* target, Transfer& out) {
  const auto& disks = pool.vms.at(vm).attachments.local_disks;
  if (!disks || !copies_disks(pool, vm)) return;
  out.disks = std::min(disks->size, kMaxSize);
  const auto kept_on = [&](const Host* host) {
    return has_old_copy(*host, vm) ? disk_record(*host, vm)->copy_size : Kib{};
  };
  Kib kept = target ? kept_on(target) : Kib{};
  for (const Host* host : target ? std::span<const Host* const>{} : pool.in_order())
    kept = std::max(kept, kept_on(host));
  out.disks_sent = out.disks - std::min(kept, out.disks) * (100 - kChangedDiskPct) / 100;
}

}  // namespace

Duration Transfer::disk_time() const {
  return std::max(time_for(*this, disks_sent),
                  std::min(Duration{disks.count * 1'000 / kDiskReadS.count}, kMaxTime));
}

bool Transfer::converges() const {
  return dirty_s * 100 < link_s * kConvergesBelowPct;
}

bool Transfer::arrives(Motive motive) const {
  const std::int64_t max_pct = saves_power(motive) ? kMaxThrottleToSavePct : ports::kMaxThrottlePct;
  return may_be_postcopy(mode) || converges() || (is_tuned && throttle_pct(*this) <= max_pct);
}

// An agent measures only what a guest writes. So the working set may be larger.
Transfer transfer_of(const Pool& pool, const VmId& vm, const Host* target) {
  const Host& source = pool.hosts.at(pool.vms.at(vm).actor.host());
  const Host& to = target ? *target : source;
  const ports::GuestWrites writes = source.load.writes(vm);
  const Kib memory = std::min(pool.memory_to_copy(vm), kMaxSize);
  const Kib per_core = writes.per_core_s > Kib{} ? writes.per_core_s : kUsualDirtyPerCore;
  const Mcores cpu = std::min(source.load.demand(vm).now, kMaxCpu);
  const auto move = pool.move_to(to, vm);
  const MigrationMode mode = pool.vms.at(vm).qemu_differs ? MigrationMode::precopy
                             : move                       ? safe_mode(*move)
                                                          : pool.mode_of(vm);
  const Kib link_s = pool.speed.between(source, to);
  const Kib max_s = ports::kMib * pool.settings.migration.bandwidth_mib_s;
  Transfer out{memory,
               std::clamp(writes.working_set, memory * kMinWorkingSetPct / 100, memory),
               std::min(std::min(per_core, kMaxSize) * cpu.count / 1'000, memory),
               max_s > Kib{} && mode != MigrationMode::postcopy ? std::min(link_s, max_s) : link_s,
               mode,
               !pool.settings.manager && !follows_paper(pool.settings),
               std::min(source.load.guest(vm).swapped, memory)};
  add_local_disks(pool, vm, target, out);
  return out;
}

std::int64_t MigrationCost::loss(Mcores cpu, Mcores lack) const {
  cpu = std::min(cpu, kMaxCpu);
  return (cpu * stalls.count() + std::min(cpu, lack) * until_switch.count()).count / 1'000;
}

MigrationCost cost_of(const Transfer& transfer, MigrationMode mode) {
  if (mode == MigrationMode::postcopy) return by_postcopy(transfer);
  MigrationCost out = by_copy(transfer, mode);
  out.takes += transfer.disk_time();
  out.until_switch += transfer.disk_time();
  return out;
}

bool postcopy_pays(const Transfer& transfer, Mcores cpu, Mcores lack) {
  return may_be_postcopy(transfer.mode) &&
         by_postcopy(transfer).loss(cpu, lack) < cost_of(transfer, transfer.mode).loss(cpu, lack);
}

// The others are assumed to be like this VM. Each of them makes it slower, and it makes each
// slower. If the overload ends while the VM waits, its move is called off.
bool sharing_pays(const Transfer& transfer, Mcores cpu, Mcores lack, std::int64_t others,
                  Duration rest) {
  const MigrationCost alone = by_postcopy(transfer);
  const MigrationCost shared{.stalls = alone.stalls * (1 + 2 * others)};
  const Duration wait = alone.takes * others;
  const MigrationCost later{.until_switch = std::min(wait, rest),
                            .stalls = wait < rest ? alone.stalls : Duration{}};
  return may_be_postcopy(transfer.mode) && shared.loss(cpu, lack) < later.loss(cpu, lack);
}

// With streams and postcopy together, the target allocates even the pages that the guest does not
// have.
//
// Where QEMU may crash at a rekey, a migration that copies first is a precopy with at least two
// streams. Its memory then avoids the main connection, however many passes it takes.
ports::MigrationMethod method_for(const Pool& pool, const VmId& vm, const Host& target,
                                  MigrationMode mode) {
  const auto move = pool.move_to(target, vm);
  const bool needs_streams = mode != MigrationMode::postcopy && move && may_crash_at_rekey(*move);
  if (needs_streams) mode = MigrationMode::precopy;
  ports::MigrationMethod out{mode};
  if (needs_streams) out.streams = 2;
  if (waits_for_memory(pool.vms.at(vm))) out.paused = true;
  const Transfer transfer = transfer_of(pool, vm, &target);
  if (!transfer.is_tuned) return out;
  if (mode == MigrationMode::precopy)
    out.throttle_pct = std::clamp(throttle_pct(transfer), kMinThrottlePct, kMaxFirstThrottlePct);
  const Vm& known = pool.vms.at(vm);
  const bool may_grow = may_be_postcopy(mode) && transfer.memory < known.max_memory;
  const Host& source = pool.hosts.at(known.actor.host());
  if (const auto mbit = link_mbit(source, target);
      mbit && move && !may_grow && !known.qemu_differs && allows_streams(*move, mode))
    out.streams =
        std::clamp((*mbit - 1) / stream_mbit(source, target) + 1, out.streams, kMaxStreams);
  return out;
}

}  // namespace actors
