// What runs are held against, and how a run is summed up.
#include "tools/sim/experiments/baselines.h"

#include <doctest/doctest.h>

#include "reactor/random.h"
#include "tools/sim/experiments/experiment.h"
#include "tools/sim/experiments/power_floor.h"

using namespace experiments;

using namespace drivers::sim;

namespace {

// The paper's host (Table II, III, footnote 1) and two switches; VMs of 80 % and 30 %, later 10 %.
constexpr const char* kTwoVms = R"(
length: 100s
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 200ms}
switches:
  - {name: sw0, watts: 10W}
  - {name: sw1, watts: 5W}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB}
  - {name: s1, role: server, cores: 1, memory: 8GiB, asleep: true}
  - {name: s2, role: server, cores: 1, memory: 8GiB, asleep: true}
vms:
  - {name: busy, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 80%}, {at: 50s, cpu: 10%}]}
  - {name: calm, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}
)";

Scenario two_vms(const std::vector<Override>& overrides = {}) {
  return std::get<Scenario>(read_scenario(kTwoVms, overrides));
}

const Override kAsInThePaper{"baseline", "paper"};

constexpr const char* kFourOnEight = R"(
length: 10s
link: {bandwidth_mb_s: 100}
hosts:
  - {name: "h{n}", count: 8, cores: 4, memory: 7GiB}
vms:
  - {name: "vm{n}", count: 4, on: "h{n}", memory: 4GiB, resident: 25%, load: [{at: 0s, cpu: 10%}]}
)";

Scenario four_on_eight(const std::vector<Override>& overrides = {}) {
  return std::get<Scenario>(read_scenario(kFourOnEight, overrides));
}

struct Last final : Observer {
  void second_over(const Second& second) override { seconds.push_back(second); }
  void migration_over(const MigrationRecord&) override {}
  std::vector<Second> seconds;
};

Second ideal_of(const Scenario& scenario) {
  Last heard;
  run_ideal(scenario, heard);
  return heard.seconds.back();
}

TEST_CASE("baseline none: the same hosts, all awake, with every policy") {
  for (const char* policy : {"pack", "paper2011"}) {
    Last heard;
    run_none(four_on_eight({{"conf.policy", policy}}), heard);
    CHECK(heard.seconds.back().milliwatts == 8 * 53'000 + 47'000 / 10);
    run_none(two_vms({{"conf.policy", policy}}), heard);
    CHECK(heard.seconds.back().hosts_on == 3);
  }
}

TEST_CASE("baseline ideal: as many hosts as the memory needs, also with reclaim") {
  CHECK(ideal_of(four_on_eight()).milliwatts == 3 * 53'000 + 5 * 7'000 + 47'000 / 10);
  CHECK(ideal_of(four_on_eight({{"conf.memory.reclaim", "true"}})).hosts_on == 2);
}

TEST_CASE("baseline ideal: a host may keep more VMs than it would accept") {
  CHECK(ideal_of(four_on_eight({{"vms.vm{n}.on", "h0"}})).hosts_on == 1);
}

TEST_CASE("baseline ideal: the host with the least power runs the VMs, unless another must be on") {
  const Override frugal{"hosts.s2.watts.idle", "20W"}, flat{"hosts.s2.watts.full", "20W"};
  CHECK(ideal_of(two_vms({frugal, flat})).milliwatts == 20'000 + 2 * 7'000 + 15'000);
  const Second second =
      ideal_of(two_vms({{"hosts.wh.may_sleep", "false"}, {"hosts.wh.watts.idle", "100W"}}));
  CHECK(second.milliwatts == 100'000 + 2 * 7'000 + 15'000);
  CHECK(second.hosts_on == 1);
}

// VM n runs on the host that digit n of `placement` names. None: the VMs do not fit.
std::optional<std::int64_t> power_of(const Scenario& pool, const std::vector<Ucores>& wanted,
                                     std::size_t placement) {
  std::vector<Ucores> cpu(pool.hosts.size()), memory(pool.hosts.size());
  for (std::size_t vm = 0; vm < wanted.size(); ++vm, placement /= cpu.size()) {
    cpu[placement % cpu.size()] += wanted[vm];
    memory[placement % cpu.size()] += pool.vms[vm].memory.count;
  }
  std::int64_t sum = 0;
  for (std::size_t n = 0; n < cpu.size(); ++n) {
    const HostModel& host = pool.hosts[n];
    const Ucores used = cpu[n] + host.overhead, all = host.cores * 1'000'000;
    if (used > all || memory[n] > host.memory.count - pool.settings.memory_reserve.count) return {};
    const bool on = memory[n] > 0 || !host.plan.may_sleep;
    sum += (on ? awake_power(host.power, used, all) : host.power.asleep) - host.power.asleep;
  }
  return sum;
}

TEST_CASE("baseline ideal: no placement on unequal hosts needs less power") {
  reactor::Random random{1};
  Scenario pool = four_on_eight();
  pool.hosts.resize(4);
  for (int round = 0; round < 100; ++round) {
    std::vector<Ucores> wanted;
    for (HostModel& host : pool.hosts) {
      host.cores = random.between(2, 4);
      host.capacity = {host.cores * 1'000};
      host.memory = {random.between(5, 20) << 20};
      host.overhead = random.between(0, 300'000);
      host.plan.may_sleep = random.chance(800);
      host.power.awake = {random.between(30'000, 200'000)};
      while (host.power.awake.size() < 4)
        host.power.awake.push_back(host.power.awake.back() + random.between(0, 50'000));
      wanted.push_back(random.between(0, 1'500'000));
    }
    std::int64_t best = INT64_MAX;
    for (std::size_t placement = 0; placement < 256; ++placement)
      best = std::min(best, power_of(pool, wanted, placement).value_or(best));
    const PowerFloor::Least min = PowerFloor{pool}.at(wanted);
    CHECK(min.awake_mw + min.load_mw <= best + 5);  // each host's power is rounded down
  }
}

TEST_CASE("the paper's none: a server node each, no warehouse node, nobody moves") {
  Last heard;
  run_none(two_vms({kAsInThePaper}), heard);
  REQUIRE(heard.seconds.size() == 101);
  const Second& busy = heard.seconds[10];
  CHECK(busy.hosts_on == 2);
  CHECK(busy.hosts[0].milliwatts == 53'000 + 47'000 * 80 / 100);
  CHECK(busy.milliwatts == 2 * 53'000 + 47'000 * 110 / 100 + 15'000);
  CHECK(busy.lost_ns == 0);
}

TEST_CASE("the paper's ideal: First Fit each second; a host without VMs sleeps") {
  Last heard;
  run_ideal(two_vms({kAsInThePaper}), heard);
  REQUIRE(heard.seconds.size() == 101);
  const Second& busy = heard.seconds[50];
  CHECK(busy.hosts_on == 2);
  CHECK(busy.hosts[0].vms == std::vector<VmCpu>{{0, 800'000}});
  CHECK(busy.hosts[1].vms == std::vector<VmCpu>{{1, 300'000}});
  CHECK(busy.milliwatts == 2 * 53'000 + 47'000 * 110 / 100 + 7'000 + 15'000);
  const Second& calm = heard.seconds[51];
  CHECK(calm.hosts_on == 1);
  CHECK(calm.hosts[0].milliwatts == 53'000 + 47'000 * 40 / 100);
  CHECK(calm.hosts[1].milliwatts == 7'000);
  CHECK(calm.lost_ns == 0);
}

TEST_CASE("baseline ideal: more than there is room for: CPU is lost, and said so") {
  Scenario scenario = two_vms();
  scenario.hosts.resize(1);
  Last heard;
  run_ideal(scenario, heard);
  CHECK(heard.seconds[10].lost_ns == 100'000'000);
  CHECK(heard.seconds[10].hosts[0].milliwatts == 100'000);
}

TEST_CASE("baseline ideal: what a host itself uses takes room and draws power") {
  Scenario scenario = two_vms();
  for (HostModel& host : scenario.hosts)
    host.overhead = 200'000;
  Last heard;
  run_ideal(scenario, heard);
  const Second& calm = heard.seconds[60];
  CHECK(calm.hosts_on == 1);
  CHECK(calm.hosts[0].milliwatts == 53'000 + 47'000 * 60 / 100);
}

TEST_CASE("experiment: energy lies between the ideal and none, and its causes add up") {
  const Outcome none = run(two_vms(), RunKind::none), ideal = run(two_vms(), RunKind::ideal);
  const Outcome real = run(two_vms(), RunKind::postcopy);
  CHECK(real.broken.empty());
  CHECK(none.summary.energy.total_mj() > real.summary.energy.total_mj());
  CHECK(real.summary.energy.total_mj() > ideal.summary.energy.total_mj());
  for (const Outcome* each : {&none, &ideal, &real}) {
    const actors::Energy& energy = each->summary.energy;
    CHECK(energy.of(actors::Cause::network) == 1'500'000);
    CHECK(energy.of(actors::Cause::vms) > 0);
  }
  CHECK(none.summary.energy.of(actors::Cause::sleep) == 0);
  CHECK(real.summary.energy.of(actors::Cause::transition) > 0);
  CHECK(real.summary.energy.of(actors::Cause::migration) > 0);
  CHECK(none.summary.energy.of(actors::Cause::migration) == 0);
  CHECK(none.summary.policy.empty());
  CHECK(real.summary.policy == "paper2011");
  CHECK(real.summary.migrations == 2);
  CHECK(real.summary.downtime_ms_p99 == 200);
}

TEST_CASE("experiment: the migration mode is that of the kind, whatever the settings say") {
  const Outcome pre = run(two_vms(), RunKind::precopy);
  REQUIRE(pre.summary.downtime_ms_p99);
  CHECK(*pre.summary.downtime_ms_p99 != 200);
  CHECK(pre.summary.kind == RunKind::precopy);
}

}  // namespace
