#include "tools/agent/sampler.h"

#include <doctest/doctest.h>

#include "tests/vm_id.h"

using namespace tools::agent;
using actors::ports::HostSample;
using reactor::Duration;

namespace {

const actors::VmId kWeb = vm_id("web"), kDb = vm_id("db");

DomainCounters domain(const actors::VmId& vm, std::int64_t cpu_us, std::int64_t started = 77) {
  return {.vm = vm,
          .name = vm.text(),
          .vcpus = 2,
          .process = ProcessCounters{.started = started, .cpu_us = cpu_us, .resident = {1000}}};
}

Reading reading(std::int64_t t_ms, std::int64_t cpu_us, DomainList domains) {
  std::ranges::sort(domains, {}, &DomainCounters::vm);
  return {Duration{t_ms}, Duration{1'700'000'000'000 + t_ms}, {cpu_us, {5000}}, std::move(domains)};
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

TEST_CASE("sampler: the CPU that a VM waits for is at most that of its vCPUs") {
  Sampler sampler;
  std::int64_t t_ms = 0;
  const auto waits = [&](std::int64_t wait_us) {
    DomainCounters web = domain(kWeb, t_ms);
    web.process->wait_us = wait_us;
    const auto sample = sampler.take(reading(t_ms += 1'000, 0, {web}));
    return sample ? find(*sample, kWeb)->use.cpu_wait.count : -1;
  };
  CHECK(waits(5'000'000) == -1);
  CHECK(waits(5'300'000) == 300);
  CHECK(waits(90'000'000) == 2'000);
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

TEST_CASE("sampler: a VM whose process is another one, or is gone, is left out") {
  Sampler sampler;
  (void)sampler.take(reading(1'000, 0, {domain(kWeb, 9'000'000)}));
  CHECK(sampler.take(reading(2'000, 0, {domain(kWeb, 50'000, 78)}))->vms.empty());
  const auto again = sampler.take(reading(3'000, 0, {domain(kWeb, 350'000, 78)}));
  CHECK(again->vms.at(0).use.cpu.count == 300);
  CHECK(again->vms.at(0).use.memory.count == 1000);
  CHECK(sampler.take(reading(4'000, 0, {{.vm = kWeb, .name = "web"}}))->vms.empty());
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
