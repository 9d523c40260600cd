// The samples of a simulated agent, and the faults that can change or delay them.
#include <algorithm>
#include <utility>

#include "drivers/sim/sim_agent.h"

namespace drivers::sim {

using actors::Mcores;
using actors::ports::HostSample;
using actors::ports::VmSample;

namespace {

constexpr Duration kInterval{1'000};
// Each host sends its samples a little later than the one before it, so that they do not coincide.
constexpr Duration kPhase{7};
constexpr actors::Kib kHostUses{256LL * 1024};
constexpr std::int64_t kHostBreathes = 251;  // KiB: the memory in use always changes a little
constexpr std::int64_t kNsPerUs = 1'000;

// Converts `cpu_ns` of CPU time used in `dt_ms` to thousandths of a core.
Mcores mcores(std::int64_t cpu_ns, std::int64_t dt_ms) {
  return {(cpu_ns / kNsPerUs + dt_ms / 2) / dt_ms};
}

actors::Kib breath(std::int64_t seq) {
  return {seq % kHostBreathes};
}

}  // namespace

void SimAgent::begin_samples() {
  counted_.reset();
  counters_.clear();
  const int serial = ++samples_;
  const Duration phase = kPhase * static_cast<std::int64_t>(host_ % 100);
  shared_.loop.after(phase, [this, serial] { sample_again(serial); });
}

void SimAgent::sample_again(int serial) {
  if (serial != samples_) return;
  shared_.loop.after(kInterval, [this, serial] { sample_again(serial); });
  if (!silent()) send_sample();
}

Duration SimAgent::wall_clock() const {
  const HostId& name = model().plan.name;
  return shared_.wall + shared_.loop.now().time_since_epoch() +
         shared_.faults.by(FaultKind::clock_ahead, name) -
         shared_.faults.by(FaultKind::clock_back, name);
}

void SimAgent::send_sample() {
  const Host& host = shared_.world.counted(host_);
  const Instant now = shared_.loop.now();
  const std::int64_t spent = host.cpu_ns - std::exchange(host_cpu_ns_, host.cpu_ns);
  const auto before = std::exchange(counted_, now);
  const std::int64_t dt_ms = before ? (now - *before).count() : 1;
  std::vector<VmSample> vms = vm_samples(host, dt_ms);
  if (!before) return;
  HostSample sample{.host = name(),
                    .boot = boot_,
                    .seq = ++seq_,
                    .revision = revision_,
                    .t = boottime(),
                    .wall = wall_clock(),
                    .dt = Duration{dt_ms},
                    .use = {.cpu = mcores(spent, dt_ms), .memory = kHostUses + breath(seq_)},
                    .vms = std::move(vms)};
  for (const VmSample& vm : sample.vms)
    sample.use.memory = sample.use.memory + vm.use.memory;
  if (seq_ % actors::ports::kHelloEvery == 0) put_hello();
  hand_over(std::move(sample));
}

void SimAgent::hand_over(HostSample sample) {
  spoil(sample);
  if (meets(FaultKind::samples_lost)) return;
  if (meets(FaultKind::samples_twice)) shared_.outlet.add(sample);
  const Duration late = shared_.faults.by(FaultKind::samples_late, model().plan.name);
  if (late == Duration{0}) return shared_.outlet.add(std::move(sample));
  shared_.loop.after(late, [this, sample = std::move(sample)] { shared_.outlet.add(sample); });
}

// Applies samples_frozen and samples_zero. They change the measured values, not the times.
void SimAgent::spoil(HostSample& sample) {
  if (!meets(FaultKind::samples_frozen)) {
    frozen_.reset();
  } else if (frozen_) {
    sample.use = frozen_->use;
    sample.vms = frozen_->vms;
  } else {
    frozen_ = sample;
  }
  if (!meets(FaultKind::samples_zero)) return;
  sample.use = {};
  for (VmSample& vm : sample.vms)
    vm.use = {};
}

// Like the real agent, this leaves out a VM in the second in which it first appears.
std::vector<VmSample> SimAgent::vm_samples(const Host& host, std::int64_t dt_ms) {
  std::vector<VmSample> out;
  out.reserve(host.domains.size());
  before_.swap(counters_);
  counters_.clear();
  for (const Domain& domain : host.domains) {
    const Counter* before = counter_before(domain.vm, counters_.size());
    counters_.push_back({domain.vm, domain.cpu_ns, domain.wait_ns});
    if (!before || before->cpu_ns > domain.cpu_ns) continue;
    const Vm& vm = shared_.world.vms()[domain.vm];
    out.push_back(
        {vm.id,
         {.cpu = mcores(domain.cpu_ns - before->cpu_ns, dt_ms),
          .memory = {vm.model.memory.count * vm.model.resident_pct / 100},
          .cpu_wait = mcores(std::max(domain.wait_ns - before->wait_ns, std::int64_t{0}), dt_ms)},
         static_cast<std::int32_t>(vm.model.vcpus)});
  }
  std::ranges::sort(out, {}, &VmSample::vm);  // the same order as in the stream `stats`
  return out;
}

// The counter is usually at the same index as a second ago. If a domain before it has gone, this
// searches for it.
const SimAgent::Counter* SimAgent::counter_before(std::size_t vm, std::size_t place) const {
  if (place < before_.size() && before_[place].vm == vm) return &before_[place];
  const auto found = std::ranges::find(before_, vm, &Counter::vm);
  return found == before_.end() ? nullptr : &*found;
}

}  // namespace drivers::sim
