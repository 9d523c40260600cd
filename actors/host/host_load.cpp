#include "actors/host/host_load.h"

#include <algorithm>
#include <utility>

namespace actors {

using reactor::Duration;
using reactor::Instant;

namespace {

// Clocks of two machines drift apart. Up to 200 ppm more delay counts as drift.
constexpr Duration kDriftStep{5'000};

constexpr std::int64_t kSaturatedPct = 95;

Duration drift(Duration from, Duration to) {
  return Duration{to / kDriftStep - from / kDriftStep};
}

}  // namespace

void CpuDemand::add(const CpuDemand& other, std::int64_t times) {
  now.count += other.now.count * times;
  lack.count += other.lack.count * times;
  usual.count += other.usual.count * times;
  rise.count += other.rise.count * times;
  peak.count += other.peak.count * times;
  variance += other.variance * times;
}

void HostLoad::Window::add(Duration dt, Mcores cpu) {
  covered += dt;
  mcore_ms += cpu.count * dt.count();
}

Mcores HostLoad::Window::mean(Duration time) const {
  return {mcore_ms / std::max({time, covered, Duration{1}}).count()};
}

std::optional<Mcores> HostLoad::Window::average(const Settings& settings) const {
  if (covered <= Duration{} || covered * 100 < settings.window * kWindowCoverPct)
    return std::nullopt;
  return mean();
}

bool HostLoad::take(Instant now, const ports::HostSample& sample, const Settings& settings,
                    std::optional<Mcores> capacity) {
  if (sample.boot != boot_) {
    *this = {};
    boot_ = sample.boot;
  }
  if (offset_ && sample.t <= t_) return false;
  if (offset_ && sample.t - sample.dt - t_ >= settings.power.unreachable_after) {
    window_ = {};  // samples from before the gap are outdated
    vms_.clear();
  }
  const auto rest_before = offset_ ? std::optional{memory_without_vms()} : std::nullopt;
  const Duration delay = now.time_since_epoch() - sample.t;
  offset_ = offset_ ? std::min(*offset_ + drift(t_, sample.t), delay) : delay;
  t_ = sample.t;
  revision_ = sample.revision;
  latest_ = sample.use.cpu;
  memory_ = sample.use.memory;
  pressure_ = sample.pressure;
  io_ = sample.use.io;
  std::vector<Mcores> unused;
  while (!slots_.empty() && slots_.front().t <= sample.t - settings.window)
    unused = drop_oldest();
  slots_.push_back({sample.t, sample.dt, latest_, std::move(unused)});
  window_.add(sample.dt, latest_);
  saturated_ = capacity > Mcores{} && latest_.count * 100 >= capacity->count * kSaturatedPct;
  take_vms(sample);
  const Kib rest = memory_without_vms();
  programs_ = std::min(rest, rest_before.value_or(rest));
  return true;
}

// A window contains the oldest slot only if it covers all slots. Returns the slot's list, so that
// the next one needs no new memory.
std::vector<Mcores> HostLoad::drop_oldest() {
  Duration all{};
  for (const Slot& slot : slots_)
    all += slot.dt;
  Slot old = std::move(slots_.front());
  slots_.erase(slots_.begin());
  if (window_.covered == all) window_.add(-old.dt, old.cpu);
  for (std::size_t i = 0; i < std::min(vms_.size(), old.vms.size()); ++i)
    if (vms_[i].window.covered == all) vms_[i].window.add(-old.dt, old.vms[i]);
  return std::move(old.vms);
}

// Keeps vms_ sorted, so that find() is fast even if a host reports thousands of VMs.
//
// A VM that waits for CPU lacks some, unless a quota is the cause. But the wait is only an upper
// bound, because on a saturated host each vCPU is always ready to run. So we guess that the VM
// wants a third more than it gets.
void HostLoad::take_vms(const ports::HostSample& sample) {
  constexpr auto kId = &ports::VmSample::vm;
  std::vector<ports::VmSample> sorted;
  if (!std::ranges::equal(vms_, sample.vms, {}, &VmLoad::vm, kId)) {
    sorted = sample.vms;
    std::ranges::stable_sort(sorted, {}, kId);
    line_up(sorted);
  }
  const std::vector<ports::VmSample>& vms = sorted.empty() ? sample.vms : sorted;
  slots_.back().vms.resize(vms.size());
  swapped_ = {};
  latest_wait_ = {};
  for (std::size_t i = 0; i < vms.size(); ++i) {
    VmLoad& load = vms_[i];
    load.latest = slots_.back().vms[i] = vms[i].use.cpu;
    load.memory = vms[i].use.memory;
    load.guest = vms[i].guest;
    need_rose_ |= load.guest.need > load.peak_need;
    load.peak_need = std::max(load.peak_need, load.guest.need);
    swapped_ = std::min(swapped_ + load.guest.swapped, {kMaxAmount});
    load.writes = vms[i].writes;
    load.io = vms[i].use.io;
    latest_wait_ += vms[i].use.cpu_wait;
    load.window.add(sample.dt, load.latest);
    load.lack = saturated_ ? std::min(vms[i].use.cpu_wait, {load.latest.count / 3}) : Mcores{};
    load.slot.add(sample.dt, load.latest + load.lack);
    load.learn_wait(sample.dt, vms[i].use.cpu_wait);
  }
  demand_.reset();
}

// Makes vms_ list the same VMs as the sample. If a VM leaves and comes back, its average starts
// again. Each sample may list different VMs, so this must be fast for thousands of them.
void HostLoad::line_up(const std::vector<ports::VmSample>& vms) {
  std::vector<VmLoad> next;
  std::vector<std::size_t> old_places;
  next.reserve(vms.size());
  for (const ports::VmSample& sample : vms) {
    const VmLoad* known = find(sample.vm);
    next.push_back(known ? *known : VmLoad{sample.vm, {}, {}, {}});
    old_places.push_back(known ? static_cast<std::size_t>(known - vms_.data()) : SIZE_MAX);
  }
  for (Slot& slot : slots_) {
    const auto old = std::exchange(slot.vms, std::vector<Mcores>(vms.size()));
    for (std::size_t i = 0; i < vms.size(); ++i)
      if (old_places[i] < old.size()) slot.vms[i] = old[old_places[i]];
  }
  vms_ = std::move(next);
}

std::optional<Instant> HostLoad::sampled_at() const {
  if (!offset_) return std::nullopt;
  return Instant{t_ + *offset_};
}

std::optional<Mcores> HostLoad::average(const Settings& settings) const {
  return window_.average(settings);
}

std::optional<Mcores> HostLoad::average(const VmId& vm, const Settings& settings) const {
  const VmLoad* load = find(vm);
  return load ? load->window.average(settings) : std::nullopt;
}

std::vector<VmId> HostLoad::vms_from(Mcores limit) const {
  std::vector<VmId> out;
  for (const VmLoad& load : vms_)
    if (load.window.mcore_ms >= limit.count * load.window.covered.count()) out.push_back(load.vm);
  return out;
}

Mcores HostLoad::recent() const {
  Window all;
  for (const Slot& slot : slots_)
    all.add(slot.dt, slot.cpu);
  return all.mean();
}

Mcores HostLoad::own() const {
  std::int64_t rest = latest_.count;
  for (const VmLoad& load : vms_)
    rest -= load.latest.count;
  return {std::max<std::int64_t>(rest, 0)};
}

HostLoad::Share HostLoad::share(const VmId& vm, const Settings& settings) const {
  const VmLoad* load = find(vm);
  if (!load) return {};
  const bool known = average(settings) && average(vm, settings);
  return {load->window.mean(window_.covered), known && load->window.covered >= window_.covered};
}

Mcores HostLoad::latest(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->latest : Mcores{};
}

Kib HostLoad::memory_without_vms() const {
  std::int64_t rest = memory_.count;
  for (const VmLoad& load : vms_)
    rest -= load.memory.count;
  return {std::max<std::int64_t>(rest, 0)};
}

Kib HostLoad::memory(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->memory : Kib{};
}

Kib HostLoad::memory_with_swapped(const std::vector<VmId>& sorted) const {
  Kib sum;
  auto load = vms_.begin();
  for (const VmId& vm : sorted) {
    while (load != vms_.end() && load->vm < vm)
      ++load;
    if (load != vms_.end() && load->vm == vm) sum += load->memory + load->guest.swapped;
  }
  return sum;
}

ports::GuestMemory HostLoad::guest(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->guest : ports::GuestMemory{};
}

ports::GuestWrites HostLoad::writes(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->writes : ports::GuestWrites{};
}

Kib HostLoad::peak_need(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->peak_need : Kib{};
}

Kib HostLoad::take_peak_need(const VmId& vm) {
  VmLoad* load = edit(vm);
  return load ? std::exchange(load->peak_need, load->guest.need) : Kib{};
}

// A moving average over about the window's length. It needs no second list of samples.
void HostLoad::VmLoad::learn_wait(Duration dt, Mcores latest_wait) {
  if (window.covered > Duration{} && (wait_ucores != 0 || latest_wait > Mcores{}))
    wait_ucores +=
        (latest_wait.count * kUcoresPerMcore - wait_ucores) * dt.count() / window.covered.count();
}

// The usual load is three quarters history and one quarter current load. Where the history is too
// short, the current load replaces it, and is assumed to vary like a count of random events.
CpuDemand HostLoad::VmLoad::demand(bool saturated) const {
  constexpr std::int64_t kAll = Outlook::kAll, kMcoresOfEvent = 30;
  const Mcores now = saturated || window.covered <= Duration{} ? latest + lack : window.mean();
  const std::int64_t known = outlook.known, trusted = known * 3 / 4;
  return {now,
          lack,
          {(outlook.usual.count * trusted + now.count * (kAll - trusted)) / kAll},
          outlook.rise,
          outlook.peak,
          (outlook.variance * known + now.count * kMcoresOfEvent * (kAll - known)) / kAll};
}

CpuDemand HostLoad::demand(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->demand(saturated_) : CpuDemand{};
}

// Averages lag behind a load that has just risen, so the last sample is a lower limit.
CpuDemand HostLoad::sum_up() const {
  CpuDemand out;
  for (const VmLoad& load : vms_)
    out.add(load.demand(saturated_));
  out.add({.now = own(), .lack = {}, .usual = own(), .rise = {}, .peak = {}});
  out.now = std::max(out.now, latest_);
  return out;
}

Mcores HostLoad::cpu_wait(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? Mcores{load->wait_ucores / kUcoresPerMcore} : Mcores{};
}

Mcores HostLoad::cpu_wait() const {
  std::int64_t ucores = 0;
  for (const VmLoad& load : vms_)
    ucores += load.wait_ucores;
  return {ucores / kUcoresPerMcore};
}

ports::Io HostLoad::io(const VmId& vm) const {
  const VmLoad* load = find(vm);
  return load ? load->io : ports::Io{};
}

void HostLoad::came(const VmId& vm, const Outlook& outlook) {
  VmLoad* load = edit(vm);
  if (!load) return;
  load->window = load->slot = {};
  load->outlook = outlook;
  demand_.reset();
}

std::optional<Mcores> HostLoad::end_slot(const VmId& vm) {
  VmLoad* load = edit(vm);
  if (!load || load->slot.covered <= Duration{}) return std::nullopt;
  return std::exchange(load->slot, {}).mean();
}

void HostLoad::expect(const VmId& vm, const Outlook& outlook) {
  VmLoad* load = edit(vm);
  if (!load) return;
  load->outlook = outlook;
  demand_.reset();
}

HostLoad::VmLoad* HostLoad::edit(const VmId& vm) {
  const VmLoad* found = find(vm);
  return found ? &vms_[static_cast<std::size_t>(found - vms_.data())] : nullptr;
}

const HostLoad::VmLoad* HostLoad::find(const VmId& vm) const {
  const auto found = std::ranges::lower_bound(vms_, vm, {}, &VmLoad::vm);
  return found != vms_.end() && found->vm == vm ? &*found : nullptr;
}

}  // namespace actors
