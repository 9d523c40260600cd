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
                    .use = {.cpu = mcores(spent, dt_ms),
                            .memory = shared_.world.own_memory(host_) - breath(seq_)},
                    .vms = std::move(vms)};
  for (const VmSample& vm : sample.vms)
    sample.use.memory += vm.use.memory;
  sample.use.memory = std::max(sample.use.memory, breath(seq_));
  if (std::ranges::any_of(host.domains,
                          [this](const Domain& one) { return one.paused_on == host_; }))
    sample.pressure = actors::ports::MemoryPressure::exhausted;
  else if (reclaimer_.has_pressure())
    sample.pressure = actors::ports::MemoryPressure::stalls;
  // The real agent notices as often that a VM of its autostart list was undefined.
  const auto is_gone = [this](std::size_t vm) {
    return !shared_.world.hosts()[host_].defined.contains(vm);
  };
  if (seq_ % actors::ports::kInfoEvery == 0) {
    const bool swap_has_changed = std::exchange(swap_, swap_space()) != swap_space();
    if (std::erase_if(autostart_, is_gone) > 0 || swap_has_changed)
      send_info(false);
    else
      put_info();
  }
  hand_over(std::move(sample));
  if (model().layout && seq_ % actors::ports::kLayoutEvery == 0) look_at_nodes();
}

void SimAgent::look_at_nodes() {
  actors::ports::MemoryLayout now = shared_.world.node_use(host_).layout;
  if (!now.has_several_nodes() || (layout_ && is_about_the_same(now, *layout_))) return;
  layout_ = std::move(now);
  send_info(false);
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
  const auto is_same = [&](const Counter& one) { return host.domains[one.place].vm == one.vm; };
  if (counters_.size() != host.domains.size() || !std::ranges::all_of(counters_, is_same))
    list_domains(host);
  manage_memory(host);
  const Instant now = shared_.loop.now();
  std::vector<VmSample> out;
  out.reserve(counters_.size());
  for (Counter& counter : counters_) {
    const Domain& domain = host.domains[counter.place];
    const std::int64_t ran = domain.cpu_ns - std::exchange(counter.cpu_ns, domain.cpu_ns);
    const std::int64_t waited = domain.wait_ns - std::exchange(counter.wait_ns, domain.wait_ns);
    if (ran < 0) continue;
    const Mcores cpu = mcores(ran, dt_ms);
    if (!counter.meter.rests(now, cpu) && domain.swap.size() == Kib{})
      measure_writes(counter, domain, cpu);
    out.push_back({counter.id,
                   {.cpu = cpu,
                    .memory = counter.memory,
                    .cpu_wait = waited > 0 ? mcores(waited, dt_ms) : Mcores{}},
                   counter.vcpus,
                   counter.guest,
                   counter.meter.writes()});
  }
  return out;
}

// Each page that QEMU compares stands for 2 MiB.
void SimAgent::measure_writes(Counter& counter, const Domain& domain, Mcores cpu) {
  using Action = actors::agent::DirtyMeter::Action;
  constexpr std::int64_t kKibOfSample = 2'048;
  actors::agent::DirtyMeter& meter = counter.meter;
  const Instant now = shared_.loop.now();
  const auto action = meter.step(now, cpu);
  if (action == Action::start && domain.job) meter.take(now, std::nullopt);
  if (action != Action::read) return;
  const std::int64_t cpu_ns = meter.cpu().count * meter.period().count() * kNsPerUs;
  const std::int64_t kib = shared_.world.vms()[counter.vm].changes_in(cpu_ns) / 1'024;
  meter.take(now, Kib{kib / kKibOfSample * kKibOfSample});
}

void SimAgent::list_domains(const Host& host) {
  quiet_s_ = 0;
  std::vector<Counter> before = std::exchange(counters_, {});
  counters_.reserve(host.domains.size());
  for (const Domain& domain : host.domains) {
    const Vm& vm = shared_.world.vms()[domain.vm];
    const auto known = std::ranges::lower_bound(before, vm.id, {}, &Counter::id);
    Counter counter{
        .id = vm.id, .vm = domain.vm, .vcpus = static_cast<std::int32_t>(vm.model.vcpus)};
    if (known != before.end() && known->id == vm.id) {
      counter.cpu_ns = known->cpu_ns;
      counter.wait_ns = known->wait_ns;
      counter.meter = known->meter;
      counter.sample = std::move(known->sample);
      counter.sampled_places = std::move(known->sampled_places);
    }
    counter.place = counters_.size();
    counters_.push_back(std::move(counter));
  }
  std::ranges::sort(counters_, {}, &Counter::id);
}

}  // namespace drivers::sim
