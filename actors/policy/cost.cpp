#include "actors/policy/cost.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "actors/pool/local_disks.h"

namespace actors {

namespace {

// These limits keep all sums within 64 bits, whatever a host reports.
constexpr std::int64_t kMaxMcores = 4'000'000;
constexpr Milliwatts kMaxPrice{100'000'000};

std::int64_t root_of(std::int64_t square) {
  if (square <= 0) return 0;
  std::int64_t root = std::int64_t{1} << (std::bit_width(static_cast<std::uint64_t>(square)) / 2);
  for (int step = 0; step < 2; ++step)
    root = (root + square / root) / 2;
  return root;
}

// The mean of max(load - limit, 0) for a normal distribution. The table has it for a limit of 0 to
// 4 standard deviations above the mean, in steps of a quarter, as a part of 100 000 deviations.
std::int64_t expected_excess(std::int64_t mean, std::int64_t variance, std::int64_t limit) {
  constexpr std::array<std::int64_t, 17> kLoss{39'894, 28'634, 19'780, 13'117, 8'332, 5'059,
                                               2'931,  1'617,  849,    423,    200,   90,
                                               38,     15,     6,      2,      0};
  constexpr std::int64_t kFine = 256;
  const std::int64_t sure = std::max<std::int64_t>(mean - limit, 0) * 1'000;
  const std::int64_t distance = std::min(std::abs(limit - mean), kMaxMcores);
  if (distance * distance >= 16 * variance) return sure;
  const std::int64_t deviation = std::max<std::int64_t>(root_of(variance), 1);
  const std::int64_t place = std::min(distance * 4 * kFine / deviation, 16 * kFine - 1);
  const auto step = static_cast<std::size_t>(place / kFine);
  const std::int64_t loss = kLoss[step] - (kLoss[step] - kLoss[step + 1]) * (place % kFine) / kFine;
  return sure + deviation * loss / 100;
}

std::int64_t slowness_of(const HostView& host) {
  return 2 * host.slow_vms > host.vms ? tuning::kSlowRiskFactor : 1;
}

}  // namespace

// Peaks that repeat count with their average, but without the largest. A single peak counts less if
// it was shorter than the horizon.
Peaks peaks_of(const Series& series, Mcores limit) {
  std::int32_t top = 0;
  for (const std::int32_t load : series)  // most series have no peak, and this loop is vectorized
    top = std::max(top, load);
  if (top <= limit.count) return {};
  std::int64_t sum = 0, peak = 0, largest = 0, pause = 0, longest = 0, slots = 0;
  std::int64_t recorded = series.front() > 0 ? tuning::kBootSlots : 0, highest = 0;
  for (const std::int64_t load : series) {
    if (recorded > 0 || load > 0) ++recorded;
    if (const std::int64_t excess = load - limit.count; excess > 0) {
      if (pause > 0) peak = 0;
      if (slots > 0) longest = std::max(longest, pause);
      if (recorded > tuning::kBootSlots) highest = std::max(highest, excess);
      pause = 0;
      sum += excess;
      largest = std::max(largest, peak += excess);
    } else {
      ++pause;
    }
    if (sum > 0) ++slots;
  }
  const bool goes_on =
      longest > 0 && pause <= longest * tuning::kPeaksStoppedPct / 100 + tuning::kPeaksStoppedSlots;
  return {
      {goes_on ? (sum - largest) / slots : 0},
      {std::min(highest, largest / (tuning::kPeakHorizon / kSlot)) * tuning::kSinglePeakPct / 100},
      goes_on,
      longest > 0 || (sum > 0 && pause > 0)};
}

std::optional<Duration> usual_peak_length(const Series& series, Mcores limit) {
  std::int64_t peaks = 0, slots = 0, present = 0;
  for (const std::int64_t load : series) {
    if (load > limit.count) {
      ++present;
    } else if (present > 0) {
      ++peaks;
      slots += std::exchange(present, 0);
    }
  }
  if (peaks == 0) return std::nullopt;
  return kSlot * slots / peaks;
}

CostModel::CostModel(ClusterView& cluster, Shortage shortage)
    : cluster_(cluster), shortage_(shortage) {
  Milliwatts full;
  std::int64_t mcores = 0, hosts = 0;
  bool slow = false;
  for (const HostView& host : cluster.hosts()) {
    if (host.capacity <= Mcores{}) continue;
    full += host.watts.full;
    idle_ += host.watts.idle;
    mcores += host.capacity.count;
    slow = slow || (host.may_sleep && host.host->actor.profile().is_slow());
    ++hosts;
  }
  if (hosts == 0) return;
  idle_ = std::max(idle_ / hosts, {1'000});
  const Milliwatts of_core = std::max(full, idle_ * hosts) * 1'000 / mcores;
  core_ = std::min(of_core * cluster.settings().pack_performance, kMaxPrice);
  risk_pct_ = slow ? 100 : tuning::kFastWakeRiskPct;
  peak_pct_ = slow ? 100 : tuning::kFastWakePeakPct;
}

Mcores CostModel::overload_limit(const HostView& host) const {
  return {host.capacity.count * cluster_.settings().pack_overload_now_pct / 100};
}

Peaks CostModel::peaks(const HostView& host) const {
  return peaks_of(cluster_.series(host), overload_limit(host));
}

Milliwatts CostModel::price(std::int64_t lacking_mcores) const {
  return core_ * std::clamp<std::int64_t>(lacking_mcores, 0, kMaxMcores) / 1'000;
}

Cost CostModel::smooth(const HostView& host, const CpuDemand& cpu) const {
  const std::int64_t capacity = std::max<std::int64_t>(host.capacity.count, 1);
  const std::int64_t load = std::min(cpu.usual.count, kMaxMcores);
  Cost out{.power = std::min((host.watts.full - host.watts.idle) * load / capacity, kMaxPrice)};
  const std::int64_t limit = overload_limit(host).count;
  const std::int64_t relieved =
      (host.max.cpu.count + (tuning::kHysteresisDivisor - 1) * limit) / tuning::kHysteresisDivisor;
  if (shortage_ != Shortage::expected)
    out.shortage += price(cpu.now.count - std::min(relieved, limit));
  if (shortage_ == Shortage::present) return out;
  const std::int64_t ucores = expected_excess(load + cpu.rise.count, cpu.variance, limit);
  out.shortage += core_ * risk_pct_ / 100 *
                  std::min(ucores * slowness_of(host), kMaxMcores * 1'000) / 1'000'000;
  return out;
}

Milliwatts CostModel::estimate(const HostView& host, const CpuDemand& cpu) const {
  return smooth(host, cpu).rate();
}

Cost CostModel::of(const HostView& host, std::span<VmView* const> vms, std::int64_t times) const {
  CpuDemand cpu = host.cpu;
  for (const VmView* vm : vms)
    cpu.add(vm->cpu, times);
  Cost out = smooth(host, cpu);
  if (shortage_ == Shortage::present || cpu.peak <= overload_limit(host)) return out;
  Series sum = cluster_.series(host);
  for (const VmView* vm : vms) {
    const Series& own = cluster_.series(*vm);
    for (std::size_t slot = 0; slot < sum.size(); ++slot)
      sum[slot] += own[slot] * static_cast<std::int32_t>(times);
  }
  const Peaks peaks = peaks_of(sum, overload_limit(host));
  out.shortage +=
      price((peaks.expected.count * peak_pct_ / 100 + peaks.possible.count * risk_pct_ / 100) *
            slowness_of(host));
  return out;
}

Milliwatts CostModel::to_keep_on(const HostView& host) {
  return host.may_sleep || !host.awake ? host.watts.idle - host.watts.asleep : Milliwatts{};
}

Millijoules CostModel::migration(const VmView& vm) const {
  const Transfer& transfer = cluster_.transfer(vm);
  const Mcores lack = vm.from->host->load.demand().lack;
  const bool at_once = postcopy_pays(transfer, vm.cpu.now, lack);
  const MigrationCost cost =
      cost_of(transfer, at_once ? ports::MigrationMode::postcopy : transfer.mode);
  return migration(cost.takes - transfer.disk_time()) + of_disks(transfer) +
         Millijoules{core_.count * (cost.loss(vm.cpu.now, lack) / 10) / 100};
}

// The source stays on for the copy, and the target's SSD wears.
Millijoules CostModel::of_disks(const Transfer& transfer) const {
  return idle_ * transfer.disk_time() +
         tuning::kWearOfGib * (transfer.disks_sent.count / 1'024) / 1'024;
}

Millijoules CostModel::surcharge(const VmView& vm, const HostView& to) const {
  const Transfer& at_best = cluster_.transfer(vm);
  if (at_best.disks_sent == at_best.disks || has_old_copy(*to.host, vm.id)) return {};
  Transfer whole = at_best;
  whole.disks_sent = whole.disks;
  const MigrationCost delay{.until_switch = whole.disk_time() - at_best.disk_time()};
  const std::int64_t loss = delay.loss(vm.cpu.now, vm.from->host->load.demand().lack);
  return of_disks(whole) - of_disks(at_best) + Millijoules{core_.count * (loss / 10) / 100};
}

// Both hosts are busy with the migration.
Millijoules CostModel::migration(Duration takes) const {
  return idle_ * tuning::kMigrationPenalty + idle_ * 2 * takes;
}

bool CostModel::spare_pays(const HostView& spare) const {
  return price(spare.capacity.count) * spare.host->actor.profile().up_takes >
         (spare.watts.idle - spare.watts.asleep) * std::chrono::days{1};
}

}  // namespace actors
