// memory.reclaim on simulated rack servers, with the bad cases.
#include <doctest/doctest.h>

#include "actors/views/status.h"
#include "tools/sim/experiments/simulation.h"

namespace memory_test {

using namespace std::chrono_literals;
using namespace drivers::sim;

constexpr Kib kGib{1 << 20};

// 13 VMs of 16 GiB need two hosts, or one with swap. Each needs 4 GiB. The short `cold_after`
// keeps the tests quick.
constexpr const char* kPool = R"(
length: 100h
conf: {memory: {reclaim: true, cold_after: 5m}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: first, may_sleep: false, cores: 24, memory: 128GiB, swap: 128GiB}
  - {name: "h{n}", count: 2, cores: 24, memory: 128GiB, swap: 128GiB, s3: false,
     suspend_takes: 30s, resume_takes: 240s}
vms:
  - {name: "vm{n}", count: 13, on: [first, h0], memory: 16GiB, load: [{at: 0s, cpu: 10%}]}
)";

struct Pool {
  void run(Duration time) {
    if (!sim)
      sim.emplace(scenario, experiments::SimulationOptions{.journal = false,
                                                           .changed = [this](const auto& line) {
                                                             tail += to_text(line.reason) + '\n';
                                                           }});
    sim->run_until(reactor::Instant{now += time});
    REQUIRE(sla().killed == 0);
  }
  void pack() {
    run(40min);
    REQUIRE(hosts_in_use() == 1);
  }
  World& world() { return sim->models().world(); }
  const Sla& sla() { return world().totals().sla; }
  Kib swapped(std::size_t vm) { return world().swapped(0, vm) + world().swapped(1, vm); }
  Kib swapped() { return world().swap_in_use(0) + world().swap_in_use(1) + world().swap_in_use(2); }
  void grow_all(Kib need) {
    for (std::size_t vm = 0; vm < scenario.vms.size(); ++vm)
      world().need(vm, {.need = need});
  }
  std::ptrdiff_t hosts_in_use() {
    return std::ranges::count_if(world().hosts(),
                                 [](const Host& host) { return !host.domains.empty(); });
  }
  /// True if no guest waits for swap within the next minute.
  bool runs_freely() {
    const Duration before = sla().guests_short;
    run(1min);
    return sla().guests_short - before < 1s;
  }
  bool said(const char* text) const { return tail.contains(text); }

  Scenario scenario = std::get<Scenario>(read_scenario(kPool));
  std::string tail;
  std::optional<experiments::Simulation> sim;
  Duration now{};
};

TEST_CASE_FIXTURE(Pool, "a host that lacks both memory and CPU does not fill the tail") {
  scenario.settings.rules = {{.vms = {"*"}, .hosts = {"first"}}};
  scenario.settings.reclaim = false;
  scenario.settings.memory_reserve = kGib * 20;
  scenario.vms.resize(7);
  for (VmModel& vm : scenario.vms) {
    vm.on = {"first"};
    vm.vcpus = 4;
    vm.load = std::vector<LoadStep>{{0s, 4'000'000}};
  }
  run(10min);
  CHECK(said("is short of memory"));
  tail.clear();
  run(1min);
  CHECK_FALSE(said("is short of memory"));
}

TEST_CASE_FIXTURE(Pool, "reclaim: a host sleeps, and each guest keeps its minimum") {
  scenario.vms.resize(11);
  scenario.vms[0].labels = {"reclaim=no"};
  scenario.vms[2].labels = {"min_memory=12GiB"};
  scenario.vms[4].pins_memory = true;
  pack();
  CHECK(said("is emptied step by step"));
  CHECK(swapped(0) == Kib{});
  CHECK(swapped(2) <= kGib * 4);
  CHECK(swapped(4) == Kib{});
  for (std::size_t vm = 0; vm < scenario.vms.size(); ++vm)
    CHECK(swapped(vm) <= kGib * 8);
  CHECK(sla().shortages == 0);
}

TEST_CASE_FIXTURE(Pool, "reclaim: the status shows what the guests need, when that is measured") {
  const auto needed_gib = [this] {
    Kib all;
    for (const auto& host : actors::status_of(reactor::Instant{now}, sim->reconciler()).hosts)
      all += host.memory_needed;
    return all.count / kGib.count;
  };
  run(1min);
  CHECK(needed_gib() >= 16 * 13);
  pack();
  run(10min);  // the sample begins again for a VM that has moved
  CHECK(needed_gib() > 3 * 13);
  CHECK(needed_gib() < 6 * 13);
}

TEST_CASE_FIXTURE(Pool, "reclaim: the tail says when a host cannot be emptied after all") {
  while (!said("is emptied step by step") && now < 20min)
    run(10s);
  grow_all(kGib * 13);
  run(25min);
  CHECK(said("is no longer being emptied"));
  CHECK(hosts_in_use() >= 2);
}

TEST_CASE_FIXTURE(Pool, "reclaim: no memory goes to swap if no host can sleep for it") {
  SUBCASE("the host never sleeps") {
    scenario.settings.power.never_sleep = {"h0"};
  }
  SUBCASE("a dry run") {
    scenario.settings.dry_run = true;
  }
  SUBCASE("reclaim is off") {
    scenario.settings.reclaim = false;
  }
  SUBCASE("too many guests are exempt") {
    for (VmModel& vm : std::span{scenario.vms}.first(4))
      vm.labels = {"reclaim=no"};
  }
  SUBCASE("the guests use their memory") {
    for (VmModel& vm : scenario.vms)
      vm.needs = {{0s, kGib * 12}};
  }
  SUBCASE("the VMs do not fit into RAM and swap at their full size") {
    scenario.hosts[0].swap = kGib * 64;
  }
  SUBCASE("it would take more writes than a day allows") {
    scenario.settings.swap_writes_pct = 10;
  }
  SUBCASE("the budget covers the memory, but not all that Linux writes for it") {
    scenario.settings.swap_writes_pct = 75;
  }
  run(1h);
  CHECK(hosts_in_use() == 2);
  CHECK(sla().swap_written == Kib{});
}

TEST_CASE_FIXTURE(Pool,
                  "reclaim: a guest that grows waits only briefly, also without a controller") {
  SUBCASE("with") {}
  SUBCASE("without") {
    scenario.faults = {{FaultKind::controller_killed, {}, 39min, 2h}};
  }
  SUBCASE("with a new agent") {
    scenario.faults = {{FaultKind::controller_killed, {}, 37min, 2h},
                       {FaultKind::agent_dead, {"first"}, 38min, 39min}};
  }
  pack();
  REQUIRE(swapped(2) > kGib * 4);
  const Duration before = sla().guests_short;
  world().need(2, {.need = kGib * 13});
  run(1min);
  CHECK(swapped(2) <= kGib * 3);
  CHECK(sla().guests_short - before < 36s);  // 1 % of an hour
}

TEST_CASE_FIXTURE(Pool, "reclaim: all guests grow at once, so a host wakes and none is killed") {
  SUBCASE("on a good SSD") {}
  SUBCASE("another program has filled the swap") {
    scenario.faults = {{FaultKind::swap_full, {"first"}, 39min, 5h}};
  }
  pack();
  grow_all(kGib * 13);
  run(30min);
  CAPTURE(tail);
  CHECK(hosts_in_use() >= 2);
  CHECK(runs_freely());
}

// Reads memory back from swap each second, and checks that the bookings follow. If they lag, the
// host admits a VM into RAM that is taken, and Linux must swap in haste, or kill.
TEST_CASE_FIXTURE(Pool, "reclaim: memory that returns from swap is booked with the next sample") {
  pack();
  const auto booked_as_away = [this] {
    return sim->reconciler().pool().hosts.at({"first"}).use.away;
  };
  const Kib at_first = swapped();
  for (std::size_t vm = 0; vm < 12; ++vm) {
    const Kib before = swapped();
    world().swap_in(0, vm, kGib);
    run(1s);
    CHECK(booked_as_away() <= before + kGib * 2);  // the bookings are rounded to 1/128
  }
  CHECK(swapped() < at_first - kGib * 4);
}

TEST_CASE_FIXTURE(Pool, "Linux swaps until an overfull host fits, with the pool of zswap") {
  scenario.faults = {{FaultKind::controller_killed, {}, 1ms, 1h},
                     {FaultKind::agent_dead, {"first"}, 1ms, 1h}};
  scenario.vms.resize(8);
  for (VmModel& vm : scenario.vms) {
    vm.on = {"first"};
    vm.needs = {{.need = vm.memory}};
  }
  for (int second = 0; second < 60; ++second) {
    run(1s);
    REQUIRE(world().used_memory(0) <= scenario.hosts[0].memory);
  }
  CHECK(swapped() > Kib{});
}

TEST_CASE_FIXTURE(Pool, "reclaim: lasting waits for a slow disk are an overload") {
  scenario.faults = {{FaultKind::swap_slow, {"first"}, 40min, 100h}};
  for (VmModel& vm : scenario.vms)
    vm.churn_pct = 5;
  pack();
  run(2h);
  CHECK(hosts_in_use() >= 2);
}

TEST_CASE_FIXTURE(Pool, "reclaim: guests reboot, and write to all their memory") {
  pack();
  for (std::size_t vm = 0; vm < 3; ++vm)
    world().need(vm, {.need = kGib * 4, .reboots = true});
  run(12min);
  CHECK(runs_freely());
}

TEST_CASE_FIXTURE(Pool,
                  "reclaim: a VM that its owner starts gets room, and a restart moves nothing") {
  scenario.vms.resize(12);
  scenario.deeds = {{ManualActionKind::shut_down, 0, 0, 1min, 45min}};
  scenario.faults = {{FaultKind::controller_killed, {}, 80min, 81min}};
  pack();
  run(39min);
  REQUIRE(hosts_in_use() == 1);
  tail.clear();
  run(1h);
  CHECK_FALSE(said("migrated"));
}

TEST_CASE_FIXTURE(Pool, "reclaim: switched off, it wakes a host and brings all memory back") {
  pack();
  actors::Settings settings = scenario.settings;
  settings.reclaim = false;
  sim->controller().command(actors::input::NewSettings{settings, {}});
  run(20min);
  CHECK(hosts_in_use() == 2);
  CHECK(swapped() < kGib);
}

TEST_CASE_FIXTURE(Pool, "reclaim: the memory is back in RAM before the second morning") {
  scenario.settings.swap_writes_pct = 300;  // for two drains in a day
  for (VmModel& vm : scenario.vms)
    vm.needs = {{2h, kGib * 12}, {3h, kGib * 4}, {26h, kGib * 12}};
  run(24h);
  CHECK(hosts_in_use() == 1);
  REQUIRE(sla().shortages > 0);
  run(119min);
  CHECK(hosts_in_use() == 2);
  const std::int64_t before = sla().shortages;
  run(10min);
  CHECK(sla().shortages == before);
}

}  // namespace memory_test
