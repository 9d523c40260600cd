// A simulation must run the same with and without a journal. Otherwise the journal of a chaos seed
// would not show what broke a rule.
#include <doctest/doctest.h>

#include "tools/sim/experiments/simulation.h"

using namespace std::chrono_literals;
using namespace drivers::sim;

namespace {

// A new controller reads the samples of the last 10 s again, which is more than this window.
constexpr const char* kScenario = R"(
length: 1h
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: h1, cores: 4, memory: 8GiB, may_sleep: false}
vms:
  - {name: a, on: h1, memory: 2GiB, load: [{at: 0s, cpu: 10%}, {at: 25s, cpu: 70%}]}
faults:
  - {kind: controller_killed, at: 20s, until: 30s})";

std::string state_after_restart(bool journal) {
  Scenario scenario = std::get<Scenario>(read_scenario(kScenario));
  scenario.settings.window = 2s;
  experiments::Simulation run{scenario, {.journal = journal}};
  run.run_until(Instant{31s});
  const actors::Host& host = run.reconciler().pool().hosts.at({"h1"});
  REQUIRE(host.actor.since() >= Instant{30s});  // this is the second controller
  REQUIRE(host.load.sampled_at().has_value());
  return run.reconciler().snapshot();
}

}  // namespace

TEST_CASE("without a journal: a restarted controller gets into the same state as with one") {
  CHECK(state_after_restart(false) == state_after_restart(true));
}
