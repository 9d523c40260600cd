#include "tools/agent/sampler.h"

#include <algorithm>
#include <memory>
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

// If libvirt left out the VM's memory, the last known value stays.
DomainCounters completed(DomainCounters now, const DomainCounters& before) {
  if (now.memory.count == 0) now.memory = before.memory;
  return now;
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

std::optional<std::int64_t> spent(const std::optional<ProcessCpu>& before,
                                  const std::optional<ProcessCpu>& now) {
  if (!before || !now || before->started != now->started) return std::nullopt;
  return growth(before->cpu_us, now->cpu_us);
}

std::optional<ProcessCpu> find(const Reading& reading, const actors::VmId& vm) {
  const auto found = reading.processes.find(vm);
  return found == reading.processes.end() ? std::nullopt : std::optional{found->second};
}

// The sum jumps when a vCPU's thread is found.
actors::Mcores waited(const std::optional<ProcessCpu>& before, const std::optional<ProcessCpu>& now,
                      std::int32_t vcpus, Span dt) {
  if (!spent(before, now)) return {};
  return std::min(mcores(growth(before->wait_us, now->wait_us), dt), {vcpus * 1'000LL});
}

VmSample sample_of(const DomainCounters& now, std::int64_t cpu_us, Span dt) {
  VmSample sample;
  sample.vm = now.vm;
  sample.vcpus = std::max(now.vcpus, 1);
  sample.use.cpu = mcores(cpu_us, dt);
  // libvirt measures nothing while a VM arrives. Its memory must not count as that of programs.
  sample.use.memory = now.memory.count > 0 ? now.memory : now.max_memory;
  return sample;
}

}  // namespace

std::optional<HostSample> Sampler::take(const Reading& reading) {
  HostSample sample;
  if (reading.domains)
    see(reading, sample.vms);
  else
    see_late(reading, sample.vms);
  const auto before = std::exchange(last_, Reading{reading.t, reading.wall, reading.host, {}, {}});
  if (!before || reading.t <= before->t) return std::nullopt;
  sample.seq = ++seq_;
  sample.t = reading.t;
  sample.wall = reading.wall;
  sample.dt = reading.t - before->t;
  sample.use = used(before->host, reading.host, sample.dt);
  if (stalls(before->host, reading.host, sample.dt))
    sample.pressure = actors::ports::MemoryPressure::stalls;
  return sample;
}

void Sampler::meet(const DomainList& domains) {
  std::map<actors::VmId, Known> known;
  for (const DomainCounters& counters : domains) {
    const auto was = known_.find(counters.vm);
    known[counters.vm] = was == known_.end() ? Known{counters, false, std::nullopt}
                                             : Known{completed(counters, was->second.counters),
                                                     false, was->second.process};
  }
  known_ = std::move(known);
}

void Sampler::forget() {
  last_.reset();
  known_.clear();
}

// Returns the VM's CPU time since the last reading. Uses libvirt's counter if both readings have
// it, otherwise the counter of the process.
std::optional<std::int64_t> Sampler::spent(const Known& was, const DomainCounters& now,
                                           const std::optional<ProcessCpu>& process) {
  if (!was.fresh || !was.counters.cpu_us || !now.cpu_us) return agent::spent(was.process, process);
  const std::int64_t cpu_us = *now.cpu_us - *was.counters.cpu_us;
  return cpu_us < 0 ? std::nullopt : std::optional{cpu_us};
}

void Sampler::see(const Reading& reading, std::vector<VmSample>& samples) {
  const Span dt = last_ ? reading.t - last_->t : Span{0};
  std::map<actors::VmId, Known> known;
  for (const DomainCounters& counters : *reading.domains) {
    const auto before = known_.find(counters.vm);
    const bool seen = before != known_.end();
    const DomainCounters now = seen ? completed(counters, before->second.counters) : counters;
    const auto process = find(reading, now.vm);
    known.emplace(now.vm, Known{now, true, process});
    if (!seen || dt <= Span{0}) continue;
    const Known& was = before->second;
    const auto cpu_us = spent(was, now, process);
    if (!cpu_us) continue;
    VmSample& sample = samples.emplace_back(sample_of(now, *cpu_us, dt));
    sample.use.cpu_wait = waited(was.process, process, sample.vcpus, dt);
  }
  known_ = std::move(known);
}

void Sampler::see_late(const Reading& reading, std::vector<VmSample>& samples) {
  const Span dt = last_ ? reading.t - last_->t : Span{0};
  for (auto& [vm, known] : known_) {
    const auto process = find(reading, vm);
    const auto before = std::exchange(known.process, process);
    const auto cpu_us = agent::spent(before, process);
    known.fresh = false;
    if (!cpu_us || dt <= Span{0}) continue;
    VmSample& sample = samples.emplace_back(sample_of(known.counters, *cpu_us, dt));
    sample.use.cpu_wait = waited(before, process, sample.vcpus, dt);
  }
}

// ---- each second

Sampling::Sampling(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
                   SamplingEvents events)
    : loop_(loop),
      settings_(settings),
      libvirt_(libvirt),
      events_(std::move(events)),
      processes_(settings.proc, settings.pid_folder) {}

void Sampling::start() {
  ++run_;
  sampler_.forget();
  host_io_ = {};
  vm_io_.clear();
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
  const auto reading = std::make_shared<std::optional<Reading>>(
      Reading{boottime(), wall_clock(), host.value(), {}, processes_.read(domains_)});
  const auto answered = [this, run = run_, reading,
                         counters = host.value()](const reactor::Result<DomainList>& domains) {
    if (run != run_) return;
    if (domains.ok()) events_.memory(counters, domains.value());
    if (*reading) return finish(*std::exchange(*reading, std::nullopt), domains);
    if (domains.ok()) take_late(domains.value());
  };
  constexpr reactor::Duration kOutdated{10'000};
  libvirt_.counters(kOutdated, answered);
  const auto limit = settings_.interval * 2 / 5;
  loop_.after(limit, [answered, limit] {
    answered(reactor::Error{reactor::Errc::busy,
                            fmt::format("libvirt did not answer in {} ms", limit.count())});
  });
}

// With hundreds of VMs, every answer may be late. A late answer still tells which VMs there are.
void Sampling::take_late(const DomainList& domains) {
  domains_ = domains;
  sampler_.meet(domains_);
  events_.domains(domains_);
}

void Sampling::finish(Reading reading, const reactor::Result<DomainList>& domains) {
  if (domains.ok()) {
    reading.domains = domains.value();
    domains_ = domains.value();
    if (libvirt_late_) events_.back();
    events_.domains(domains_);
  }
  if (std::exchange(libvirt_late_, !domains.ok()) == domains.ok()) {
    if (domains.ok())
      drivers::log::info("libvirt answers again");
    else
      drivers::log::warn("VMs' CPU is read from /proc meanwhile: {}", domains.error().detail);
  }
  auto sample = sampler_.take(reading);
  if (!sample) return;
  if (sample->seq % kIoEvery == 1) read_io();
  add_io(*sample);
  events_.sample(std::move(*sample));
}

void Sampling::read_io() {
  host_io_.add(read_host_io(settings_.sys));
  libvirt_.io(settings_.interval * kIoEvery, [this, run = run_](const auto& vms) {
    if (run != run_ || !vms.ok()) return;
    std::erase_if(vm_io_, [&](const auto& known) { return !vms.value().contains(known.first); });
    for (const auto& [vm, counters] : vms.value())
      vm_io_[vm].add(counters);
  });
}

void Sampling::add_io(HostSample& sample) const {
  const Span oldest = sample.t - settings_.interval * kIoEvery * 3;
  sample.use.io = host_io_.if_newer_than(oldest);
  for (VmSample& vm : sample.vms)
    if (const auto rate = vm_io_.find(vm.vm); rate != vm_io_.end())
      vm.use.io = rate->second.if_newer_than(oldest);
}

}  // namespace tools::agent
