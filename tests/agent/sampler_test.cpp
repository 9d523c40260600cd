#include "tools/agent/sampler.h"

#include <doctest/doctest.h>

#include "tests/vm_id.h"

using namespace tools::agent;
using actors::ports::HostSample;
using reactor::Duration;

namespace {

const actors::VmId kWeb = vm_id("web"), kDb = vm_id("db");

DomainCounters domain(const actors::VmId& vm, std::int64_t cpu_us) {
  DomainCounters counters;
  counters.vm = vm;
  counters.name = vm.text();
  counters.vcpus = 2;
  counters.memory = {1000};
  counters.cpu_us = cpu_us;
  return counters;
}

Reading reading(std::int64_t t_ms, std::int64_t cpu_us, std::optional<DomainList> domains) {
  Reading reading;
  reading.t = Duration{t_ms};
  reading.wall = Duration{1'700'000'000'000 + t_ms};
  reading.host.cpu_us = cpu_us;
  reading.host.memory = {5000};
  reading.domains = std::move(domains);
  return reading;
}

const actors::ports::VmSample* find(const HostSample& sample, const actors::VmId& vm) {
  for (const auto& one : sample.vms)
    if (one.vm == vm) return &one;
  return nullptr;
}

}  // namespace

TEST_CASE("sampler: the first reading: no sample") {
  Sampler sampler;
  CHECK(!sampler.take(reading(1'000, 0, DomainList{domain(kWeb, 0)})));
}

TEST_CASE("sampler: two readings: what was used in between, in thousandths of a core") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 100'000, DomainList{domain(kWeb, 7'000'000)}));
  const auto sample = sampler.take(reading(3'000, 1'700'000, DomainList{domain(kWeb, 8'000'000)}));
  REQUIRE(sample);
  CHECK(sample->seq == 1);
  CHECK(sample->t == Duration{3'000});
  CHECK(sample->dt == Duration{2'000});
  CHECK(sample->use.cpu.count == 800);
  CHECK(sample->use.memory.count == 5000);
  REQUIRE(find(*sample, kWeb) != nullptr);
  CHECK(find(*sample, kWeb)->use.cpu.count == 500);
  CHECK(find(*sample, kWeb)->vcpus == 2);
}

TEST_CASE("sampler: the CPU that a VM waits for comes from its process, also if libvirt is late") {
  Sampler sampler;
  std::int64_t t_ms = 0;
  const auto waits = [&](std::int64_t wait_us, bool late = false, std::int64_t started = 77) {
    const DomainCounters web = domain(kWeb, t_ms);
    Reading next = reading(t_ms += 1'000, 0, late ? std::nullopt : std::optional{DomainList{web}});
    next.processes[kWeb] = {started, t_ms, wait_us};
    const auto sample = sampler.take(next);
    return sample ? find(*sample, kWeb)->use.cpu_wait.count : -1;
  };
  CHECK(waits(5'000'000) == -1);
  CHECK(waits(5'300'000) == 300);
  CHECK(waits(6'000'000, true) == 700);
  CHECK(waits(6'100'000) == 100);
  CHECK(waits(90'000'000) == 2'000);  // it has two vCPUs
  CHECK(waits(91'000'000, false, 78) == 0);
}

TEST_CASE("sampler: a VM that is new: left out of its first second, so no burst of its arrival") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, DomainList{domain(kWeb, 0)}));
  const auto first =
      sampler.take(reading(2'000, 0, DomainList{domain(kWeb, 1), domain(kDb, 900'000)}));
  REQUIRE(first);
  CHECK(find(*first, kDb) == nullptr);
  const auto second =
      sampler.take(reading(3'000, 0, DomainList{domain(kWeb, 1), domain(kDb, 1'000'000)}));
  REQUIRE(find(*second, kDb) != nullptr);
  CHECK(find(*second, kDb)->use.cpu.count == 100);
}

TEST_CASE("sampler: a counter that went back: left out for one second") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, DomainList{domain(kWeb, 9'000'000)}));
  CHECK(sampler.take(reading(2'000, 0, DomainList{domain(kWeb, 50'000)}))->vms.empty());
  CHECK(find(*sampler.take(reading(3'000, 0, DomainList{domain(kWeb, 350'000)})), kWeb)
            ->use.cpu.count == 300);
}

TEST_CASE("sampler: libvirt late: CPU by the process, and nothing is counted twice after") {
  Sampler sampler;
  const auto with_process = [](Reading reading, std::int64_t cpu_us) {
    reading.processes[kWeb] = {77, cpu_us};
    return reading;
  };
  (void)sampler.take(with_process(reading(1'000, 0, DomainList{domain(kWeb, 1'000'000)}), 500'000));
  const auto late = sampler.take(with_process(reading(2'000, 0, {}), 900'000));
  REQUIRE(find(*late, kWeb) != nullptr);
  CHECK(find(*late, kWeb)->use.cpu.count == 400);
  CHECK(find(*late, kWeb)->use.memory.count == 1000);
  const auto back =
      sampler.take(with_process(reading(3'000, 0, DomainList{domain(kWeb, 1'700'000)}), 1'200'000));
  CHECK(find(*back, kWeb)->use.cpu.count == 300);  // the process's third second, not libvirt's two
  const auto after =
      sampler.take(with_process(reading(4'000, 0, DomainList{domain(kWeb, 1'900'000)}), 9'000'000));
  CHECK(find(*after, kWeb)->use.cpu.count == 200);  // libvirt's again
}

TEST_CASE("sampler: libvirt late: a VM whose process is gone or another one is left out") {
  Sampler sampler;
  Reading first = reading(1'000, 0, DomainList{domain(kWeb, 0)});
  first.processes[kWeb] = {77, 0};
  (void)sampler.take(first);
  Reading second = reading(2'000, 0, {});
  second.processes[kWeb] = {78, 100'000};
  CHECK(sampler.take(second)->vms.empty());
  CHECK(sampler.take(reading(3'000, 0, {}))->vms.empty());
}

TEST_CASE("sampler: a domain busy with a job: its memory is what it was before") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, DomainList{domain(kWeb, 1'000)}));
  DomainCounters busy = domain(kWeb, 2'000);
  busy.memory = {};
  busy.max_memory = {4'096};
  const auto without = sampler.take(reading(2'000, 0, DomainList{busy}));
  CHECK(find(*without, kWeb)->use.memory.count == 1000);
}

TEST_CASE("sampler: a domain whose memory was never measured counts with its maximum") {
  Sampler sampler;
  DomainCounters arriving = domain(kWeb, 0);
  arriving.memory = {};
  arriving.max_memory = {4'096};
  (void)sampler.take(reading(1'000, 0, DomainList{arriving}));
  const auto sample = sampler.take(reading(2'000, 0, DomainList{arriving}));
  CHECK(find(*sample, kWeb)->use.memory.count == 4'096);
}

TEST_CASE("sampler: forget: what was before a sleep is not compared; seq goes on") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, DomainList{}));
  CHECK(sampler.take(reading(2'000, 0, DomainList{}))->seq == 1);
  sampler.forget();
  CHECK(!sampler.take(reading(900'000, 5'000, DomainList{})));
  CHECK(sampler.take(reading(901'000, 6'000, DomainList{}))->seq == 2);
}

TEST_CASE("sampler: a reading in the same millisecond: no sample") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, DomainList{}));
  CHECK(!sampler.take(reading(1'000, 10, DomainList{})));
}

TEST_CASE("sampler: libvirt is always late: its VMs are measured by their processes") {
  Sampler sampler;
  std::optional<HostSample> sample;
  for (std::int64_t second = 1; second <= 3; ++second) {
    Reading late = reading(second * 1'000, 0, std::nullopt);
    late.processes[kWeb] = {77, second * 250'000};
    sample = sampler.take(late);
    sampler.meet({domain(kWeb, 0)});
  }
  REQUIRE(find(*sample, kWeb) != nullptr);
  CHECK(find(*sample, kWeb)->use.cpu.count == 250);
}

TEST_CASE("sampler: a host stalls if it swaps much, or if programs wait long for memory") {
  const auto stalls = [](std::int64_t waited_us, std::int64_t pages) {
    Sampler sampler;
    (void)sampler.take(reading(1'000, 0, DomainList{}));
    Reading next = reading(2'000, 0, DomainList{});
    next.host.memory_stall_us = waited_us;
    next.host.pages_swapped_out = pages;
    return sampler.take(next).value().pressure == actors::ports::MemoryPressure::stalls;
  };
  CHECK_FALSE(stalls(5'000, 100));
  CHECK(stalls(200'000, 0));
  CHECK(stalls(0, 10'000));
}
