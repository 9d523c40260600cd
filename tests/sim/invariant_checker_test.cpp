#include <doctest/doctest.h>

#include "tools/dev/benchmarks/fleet.h"
#include "tools/sim/experiments/simulation.h"

TEST_CASE("checker: notices a host that gives more tickets than its limit") {
  const auto scenario = fleet::scenario("pack", 10, fleet::Duration{40'000}, 10);
  std::optional<experiments::Simulation> run;
  // The tail is written after a turn, and before the checker checks it.
  const auto lower_limits = [&](const std::string&) {
    for (auto& [name, host] : const_cast<actors::Pool&>(run->reconciler().pool()).hosts)
      if (!host.use.coming.empty()) host.terms.admission.tickets = 0;
  };
  run.emplace(scenario, experiments::SimulationOptions{.journal = false, .tail = lower_limits});
  run->run_until(reactor::Instant{scenario.length});
  REQUIRE_FALSE(run->checker().broken().empty());
  CHECK(run->checker().broken().front().contains("too many tickets"));
}
