#include "tools/agent/sampler.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"
#include "reactor/invariant.h"
#include "tools/agent/files.h"
#include "tools/base/wall_clock.h"

namespace tools::agent {

namespace {

using actors::ports::HostSample;
using actors::ports::Use;
using actors::ports::VmSample;
using Span = reactor::Duration;

constexpr int kIoEvery = 5;  ///< samples

/// One microsecond of CPU time per millisecond is a thousandth of a core.
actors::Mcores mcores(std::int64_t cpu_us, Span dt) {
  const std::int64_t ms = dt.count();
  INVARIANT(ms > 0);
  return {cpu_us / ms};
}

// CPU counters may fall a little.
std::int64_t growth(std::int64_t before, std::int64_t now) {
  return std::max<std::int64_t>(now - before, 0);
}

Use used(const HostCounters& before, const HostCounters& now, Span dt) {
  Use use;
  use.cpu = mcores(growth(before.cpu_us, now.cpu_us), dt);
  use.memory = now.memory;
  return use;
}

// Programs wait for a twentieth of the time, or Linux swaps 4 MB each second.
bool stalls(const HostCounters& before, const HostCounters& now, Span dt) {
  return growth(before.memory_stall_us, now.memory_stall_us) > 50 * dt.count() ||
         growth(before.pages_swapped_out, now.pages_swapped_out) > dt.count();
}

// The sum of the waits jumps when a vCPU's thread is found.
VmSample sample_of(const ProcessCounters& before, const DomainCounters& now, Span dt) {
  const std::int32_t vcpus = std::max(now.vcpus, 1);
  const actors::Mcores waited = mcores(growth(before.wait_us, now.process->wait_us), dt);
  return {now.vm,
          {.cpu = mcores(growth(before.cpu_us, now.process->cpu_us), dt),
           .memory = now.process->resident,
           .cpu_wait = std::min(waited, {vcpus * 1'000LL}),
           .io = now.io},
          vcpus};
}

std::vector<VmSample> samples_of(const DomainList& before, const DomainList& now, Span dt) {
  std::vector<VmSample> out;
  for (const DomainCounters& domain : now) {
    const auto was = std::ranges::lower_bound(before, domain.vm, {}, &DomainCounters::vm);
    if (was != before.end() && was->vm == domain.vm && was->process && domain.process &&
        was->process->started == domain.process->started)
      out.push_back(sample_of(*was->process, domain, dt));
  }
  return out;
}

}  // namespace

std::optional<HostSample> Sampler::take(Reading reading) {
  const auto before = std::exchange(last_, std::move(reading));
  const Reading& now = *last_;
  if (!before || now.t <= before->t) return std::nullopt;
  HostSample sample;
  sample.seq = ++seq_;
  sample.t = now.t;
  sample.wall = now.wall;
  sample.dt = now.t - before->t;
  sample.use = used(before->host, now.host, sample.dt);
  sample.vms = samples_of(before->domains, now.domains, sample.dt);
  if (stalls(before->host, now.host, sample.dt))
    sample.pressure = actors::ports::MemoryPressure::stalls;
  return sample;
}

// ---- each second

Sampling::Sampling(reactor::Loop& loop, const AgentSettings& settings, DomainWatch& domains,
                   MemoryManager& memory, Receiver receiver)
    : loop_(loop),
      settings_(settings),
      domains_(domains),
      memory_(memory),
      receiver_(std::move(receiver)) {}

void Sampling::start() {
  ++run_;
  sampler_.forget();
  host_io_ = {};
  read();
  schedule(loop_.now() + settings_.interval);
}

void Sampling::stop() {
  ++run_;
}

void Sampling::schedule(reactor::Instant deadline) {
  loop_.after(deadline - loop_.now(), [this, deadline, run = run_] {
    if (run != run_) return;
    read();
    reactor::Instant next = deadline + settings_.interval;
    while (next <= loop_.now())
      next += settings_.interval;
    schedule(next);
  });
}

void Sampling::read() {
  const auto host = read_host(settings_);
  if (!std::exchange(host_unreadable_, !host.ok()) && !host.ok())
    drivers::log::error("no samples: {}", host.error().detail);
  if (!host.ok()) return;
  const Span t = boottime();
  domains_.read();
  if (domains_.has_listed()) memory_.take(host.value(), domains_.domains());
  HostCounters counters = host.value();
  if (memory_.reclaim().has_swap()) counters.pages_swapped_out = 0;  // that is normal here
  auto sample = sampler_.take({t, wall_clock(), counters, domains_.domains()});
  if (!sample) return;
  if (sample->seq % kIoEvery == 1) host_io_.add(read_host_io(settings_.sys));
  sample->use.io = host_io_.at(t);
  memory_.complete(*sample);
  receiver_(std::move(*sample));
}

}  // namespace tools::agent
