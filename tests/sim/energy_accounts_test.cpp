// The accounts of a running pool, against the energy that the simulated hosts really used.
#include <doctest/doctest.h>

#include "actors/energy/accounts.h"
#include "tools/daemon/power_fit.h"
#include "tools/sim/experiments/experiment.h"
#include "tools/sim/experiments/simulation.h"

using namespace drivers::sim;
namespace {

using actors::Duration;
using actors::EnergyAccounts;
using actors::ports::Joules;
using experiments::Simulation;
using reactor::Instant;

constexpr const char* kDay = R"(
length: 300s
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 200ms}
hosts:
  - {name: "h{n}", count: 3, cores: 2, memory: 16GiB, overhead: 5%}
vms:
  - {name: a, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 40%}, {at: 120s, cpu: 90%}]}
  - {name: b, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: c, on: h2, memory: 1GiB, load: [{at: 0s, cpu: 5%}]}
)";

constexpr const char* kSteps = R"(
length: 1800s
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 200ms}
hosts:
  - {name: "h{n}", count: 2, cores: 2, memory: 16GiB, overhead: 5%}
vms:
  - {name: a, on: h0, memory: 1GiB, vcpus: 2,
     load: [{at: 0s, cpu: 10%}, {at: 500s, cpu: 80%}, {at: 1000s, cpu: 40%}, {at: 1400s, cpu: 5%}]}
)";

struct Day {
  explicit Day(bool metered) {
    if (metered) run.models().meter().watch(accounts);
    for (Duration at{1'000}; at <= Duration{300'000}; at += Duration{1'000}) {
      run.run_until(Instant{at});
      accounts.book(Instant{at}, run.reconciler().pool());
      if (at == Duration{150'000}) sum();
    }
    sum();
  }
  void sum() {
    for (const auto& minute : accounts.close(Duration{0}))
      joules += minute.joules;
  }
  std::int64_t really_used() {
    std::int64_t uj = 0;
    for (std::size_t host = 0; host < 3; ++host)
      uj += run.models().world().counted(host).energy_uj;
    return uj / 1'000'000;
  }

  Simulation run{std::get<Scenario>(read_scenario(kDay))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  Joules joules;
};

bool within(std::int64_t value, std::int64_t of, std::int64_t percent) {
  return std::abs(value - of) * 100 <= of * percent;
}

TEST_CASE("energy accounts: by meter: within 2 % of what the hosts used, and two of them slept") {
  Day day{true};
  CHECK(within(day.joules.total(), day.really_used(), 2));
  CHECK(day.joules.metered_ms >= day.joules.covered_ms * 95 / 100);
  CHECK(day.joules.used[static_cast<std::size_t>(actors::Cause::sleep)] > 0);
  CHECK(day.joules.ideal <= day.joules.total());
  CHECK(day.joules.total() < day.joules.all_awake);
}

// h1 is off for most of the time. Its alarm rings twice, and no VM needs it.
constexpr const char* kServers = R"(
length: 1800s
conf: {power: {max_sleep: 10m}}
link: {bandwidth_mb_s: 100}
hosts:
  - {name: "h{n}", count: 2, cores: 2, memory: 16GiB, s3: false, suspend_takes: 30s, resume_takes: 60s}
vms:
  - {name: a, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 40%}]}
)";

TEST_CASE("energy accounts: the estimate knows hosts that are off or boot") {
  Simulation run{std::get<Scenario>(read_scenario(kServers))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  for (Duration at{1'000}; at <= Duration{1'800'000}; at += Duration{1'000}) {
    run.run_until(Instant{at});
    accounts.book(Instant{at}, run.reconciler().pool());
    const auto state = run.reconciler().pool().hosts.at({"h1"}).actor.state();
    if (state == actors::HostState::asleep) CHECK(accounts.power_of({"h1"}) == 10'000);
    if (state == actors::HostState::waking) CHECK(accounts.power_of({"h1"}) == 68'900);
  }
  CHECK(accounts.sum().used[static_cast<std::size_t>(actors::Cause::transition)] > 3 * 30 * 53);
}

TEST_CASE("summary: it counts wakes, useless wakes and cycles") {
  const auto run =
      experiments::run(std::get<Scenario>(read_scenario(kServers)), RunKind::postcopy, {});
  CHECK(run.summary.wakes == 2);
  CHECK(run.summary.useless_wakes == 2);
  CHECK(run.summary.max_cycles_per_day == 3);
}

TEST_CASE("energy accounts: estimated: within 5 %, and nothing counts as measured") {
  Day day{false};
  CHECK(within(day.joules.total(), day.really_used(), 5));
  CHECK(day.joules.metered_ms == 0);
}

TEST_CASE("energy accounts: by VM: together what the hosts spent on VMs, the busiest most") {
  Day day{true};
  std::map<std::string, std::int64_t> vms;
  for (const auto& hour : day.accounts.close_vms(Duration{0}, day.run.reconciler().pool()))
    vms[hour.name] = hour.joules.total();
  REQUIRE(vms.size() == 3);
  const std::int64_t all = day.joules.used[static_cast<std::size_t>(actors::Cause::vms)];
  CHECK(std::abs(vms["a"] + vms["b"] + vms["c"] - all) <= 6);  // each sum is rounded down
  CHECK(vms["a"] > vms["b"]);
  CHECK(vms["b"] > vms["c"]);
  CHECK(day.accounts.close_vms(Duration{0}, day.run.reconciler().pool()).empty());
}

TEST_CASE("energy accounts: nothing is booked for a time in which nobody looked") {
  Simulation run{std::get<Scenario>(read_scenario(kDay))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  for (const std::int64_t second : {10, 11, 100, 101}) {
    run.run_until(Instant{Duration{second * 1'000}});
    accounts.book(Instant{Duration{second * 1'000}}, run.reconciler().pool());
  }
  for (const auto& minute : accounts.close(Duration{0}))
    CHECK(minute.joules.covered_ms == 2'000);
}

TEST_CASE("energy accounts: the time that VMs wait for CPU is summed up") {
  Simulation run{std::get<Scenario>(read_scenario(R"(
length: 60s
link: {bandwidth_mb_s: 100}
hosts: [{name: h, cores: 1, memory: 16GiB}]
vms: [{name: "vm{n}", count: 2, on: h, memory: 1GiB, load: [{at: 0s, cpu: 100%}]}]
)"))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  for (Duration at{40'000}; at <= Duration{50'000}; at += Duration{1'000}) {
    run.run_until(Instant{at});
    accounts.book(Instant{at}, run.reconciler().pool());
  }
  CHECK(within(accounts.sum().waited_ms, 10'000, 2));  // each VM waits half of the time
}

TEST_CASE("energy accounts: a dead host with S3 saves nothing while nemuri tries to wake it") {
  for (const bool metered : {true, false}) {
    Simulation run{std::get<Scenario>(read_scenario(R"(
length: 20m
link: {bandwidth_mb_s: 100}
hosts: [{name: h, cores: 1, memory: 16GiB}]
vms: [{name: vm, on: h, memory: 1GiB, load: [{at: 0s, cpu: 10%}]}]
faults: [{kind: host_dead, host: h, at: 30s}]
)"))};
    EnergyAccounts accounts{actors::ports::PowerModel{}};
    if (metered) run.models().meter().watch(accounts);
    bool was_woken = false;
    for (Duration at{1'000}; at <= Duration{600'000}; at += Duration{1'000}) {
      run.run_until(Instant{at});
      const actors::Pool& pool = run.reconciler().pool();
      accounts.book(Instant{at}, pool);
      was_woken |= pool.hosts.at({"h"}).actor.state() == actors::HostState::waking;
    }
    REQUIRE(was_woken);
    CHECK(within(accounts.sum().all_awake, accounts.sum().total(), 1));
    CHECK(accounts.sum().asleep_ms == 0);
  }
}

TEST_CASE("energy accounts: random gaps and impossible readings never count as measured") {
  Simulation run{std::get<Scenario>(read_scenario(kSteps))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  reactor::Random dice{7};
  std::int64_t good_until = 0, measured = 0;
  for (std::int64_t second = 10; second <= 1'800; ++second) {
    const Instant now{Duration{second * 1'000}};
    run.run_until(now);
    if (second > 10 && dice.chance(200)) {
      const std::int64_t bad =
          std::array{-1L, 0L, 200'000'000L}[static_cast<std::size_t>(second % 3)];
      const bool good = dice.chance(700);
      accounts.read({{"h0"}, now, {good ? 60'000 : bad}});
      good_until = good ? second + 5 : 0;
    }
    accounts.book(now, run.reconciler().pool());
    REQUIRE(accounts.is_metered({"h0"}) == (second <= good_until));
    measured += second <= good_until ? 1'000 : 0;
  }
  CHECK(accounts.sum().metered_ms == measured);
}

TEST_CASE("energy accounts: a switch saves nothing, and a sleeping host saves by its own model") {
  Simulation run{std::get<Scenario>(read_scenario(kSteps))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  accounts.calibrate({"h1"}, {{300'000, 400'000}, 10'000, 300'000});
  for (std::int64_t second = 200; second <= 210; ++second) {
    const Instant now{Duration{second * 1'000}};
    run.run_until(now);
    accounts.read({{"lan"}, now, {20'000}, {.source = "http", .of_switch = true}});
    accounts.book(now, run.reconciler().pool());
  }
  CHECK(accounts.sum().used[static_cast<std::size_t>(actors::Cause::network)] == 200);
  CHECK(accounts.power().all_awake - accounts.power().now == 290'000);
}

TEST_CASE("energy accounts: with a model that is far off, the meter still shows what sleep saves") {
  Simulation run{std::get<Scenario>(read_scenario(kDay))};
  const actors::ports::PowerModel guess{{400'000, 1'000'000}, 5'000, 400'000};
  EnergyAccounts accounts{guess};
  run.models().meter().watch(accounts);
  for (Instant now{Duration{1'000}}; now <= Instant{Duration{300'000}}; now += Duration{1'000}) {
    run.run_until(now);
    accounts.book(now, run.reconciler().pool());
  }
  CHECK(within(accounts.power().all_awake - accounts.power().now, 2 * (53'000 - 7'000), 15));
  CHECK(within(accounts.power().ideal, accounts.power().now, 8));  // one host is the least
}

// Table II of the paper is the power of the simulated hosts: 53 W idle, 100 W busy, 7 W asleep.
TEST_CASE("power fit: finds the power of a host again from what its meter said") {
  Simulation run{std::get<Scenario>(read_scenario(kSteps))};
  EnergyAccounts accounts{actors::ports::PowerModel{}};
  run.models().meter().watch(accounts);
  std::map<std::string, tools::daemon::PowerFit> fits;
  for (std::int64_t second = 1; second <= 1'800; ++second) {
    const Instant now{Duration{second * 1'000}};
    run.run_until(now);
    accounts.book(now, run.reconciler().pool());
    if (second % 60 == 0)
      for (const auto& minute : accounts.close(now.time_since_epoch()))
        fits[minute.name].add(minute.joules);
  }
  Joules old;  // of a version that did not count the CPU use
  old.used[static_cast<std::size_t>(actors::Cause::idle)] = 60 * 90;
  old.covered_ms = old.metered_ms = 60'000;
  for (int minute = 0; minute < 30; ++minute)
    fits["h0"].add(old);
  const auto line = fits["h0"].line();
  REQUIRE(line);
  CHECK(line->idle == doctest::Approx(53).epsilon(0.02));
  CHECK(line->full == doctest::Approx(100).epsilon(0.02));
  CHECK(line->error < 2);
  const actors::ports::PowerModel guess{{100'000, 250'000}, 5'000, 100'000};
  CHECK(within(fits["h0"].model(guess).awake.back(), 100'000, 2));
  CHECK(within(fits["h1"].model(guess).asleep, 7'000, 2));
  CHECK_FALSE(fits["h1"].line());  // it slept
  CHECK(fits["h1"].minutes() < 10);
}

}  // namespace
