// A VM keeps its snapshots, however its migration ends and whenever the controller is killed.
#include <doctest/doctest.h>

#include "tools/sim/experiments/simulation.h"

using namespace experiments;
using namespace drivers::sim;
using namespace std::chrono_literals;

namespace {

// The VM migrates from about 9 s to 14 s.
Scenario with_snapshot() {
  Scenario out = std::get<Scenario>(read_scenario(R"(
length: 60s
conf: {migration: {on_lost: restart, cool_down: 100s}}
link: {bandwidth_mb_s: 100}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB, may_sleep: false}
  - {name: srv, role: server, cores: 1, memory: 4GiB, may_sleep: false}
vms:
  - {name: it, on: srv, memory: 512MiB, load: [{at: 0s, cpu: 10%}]}
)"));
  out.vms[0].has_snapshot = true;
  return out;
}

/// The times at which the snapshot appears or disappears, in libvirt or in Redis.
std::vector<Duration> steps_of(const Scenario& scenario) {
  Simulation run{scenario, {.journal = false}};
  const auto& vm = run.models().world().vms()[0];
  std::vector<Duration> out;
  std::pair before{true, false};
  for (Duration now{}; now < scenario.length; ++now) {
    run.run_until(Instant{now});
    const std::pair copies{!vm.snapshots.empty(), run.models().store().has_snapshots(vm.id)};
    if (std::exchange(before, copies) != copies) out.push_back(now);
  }
  return out;
}

/// Checks that the VM has its snapshot at the end, and returns its host.
std::string last_host(const Scenario& scenario) {
  Simulation run{scenario, {.journal = false}};
  run.run_until(Instant{scenario.length});
  const auto& vm = run.models().world().vms()[0];
  CHECK(vm.snapshots.size() == 1);
  CHECK_FALSE(run.models().store().has_snapshots(vm.id));
  return vm.on.empty() ? "none" : scenario.hosts[vm.on[0]].plan.name.text;
}

TEST_CASE("snapshots: the controller or Redis fails at each step: the VM keeps them") {
  Scenario scenario = with_snapshot();
  SUBCASE("the VM moves") {
    CHECK(last_host(scenario) == "wh");
  }
  SUBCASE("the migration fails") {
    scenario.faults = {{FaultKind::migration_refused, {"srv"}, 0s, 60s}};
    CHECK(last_host(scenario) == "srv");
  }
  SUBCASE("the VM is lost, and starts again") {
    scenario.faults = {{FaultKind::host_crash, {"wh"}, 12s, 20s}};
    CHECK(last_host(scenario) == "srv");
  }
  SUBCASE("the guest shuts down on its way") {
    scenario.faults = {{FaultKind::guest_off, {"srv"}, steps_of(scenario).at(1) + 10ms, 20s}};
    CHECK(last_host(scenario) == "none");
  }
  const std::vector<Duration> steps = steps_of(scenario);
  REQUIRE(steps.size() == 3);  // saved, removed, restored
  for (const FaultKind kind : {FaultKind::controller_killed, FaultKind::redis_gone})
    for (const Duration step : steps)
      for (const Duration at : {step - 1ms, step + 1ms}) {
        INFO(std::string{actors::name_of(kind)}, " at ", at.count());
        Scenario broken = scenario;
        broken.faults.push_back({kind, {}, at, at + 2s});
        last_host(broken);
      }
}

}  // namespace
