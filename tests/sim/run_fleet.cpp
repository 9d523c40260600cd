// run_fleet POLICY HOSTS: simulates the first 20 seconds of a pool, for growth_test.py. Fails if no
// VM has migrated. `nemuri sim` could do this too, but valgrind needs seconds to load its
// libraries.
#include "tools/dev/benchmarks/fleet.h"
#include "tools/sim/experiments/experiment.h"

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  constexpr int kVmsPerHost = 5;
  auto scenario =
      fleet::scenario(argv[1], std::stoi(argv[2]), fleet::Duration{20'000}, kVmsPerHost);
  // All groups of ten hosts have the same loads, so that the work is proportional to the size of
  // the pool.
  for (std::size_t vm = 0; vm < scenario.vms.size(); ++vm)
    scenario.vms[vm].load =
        std::vector<drivers::sim::LoadStep>{{{}, vm % 50 < 4 ? 600'000 : 50'000}};
  const auto outcome = experiments::run(scenario, drivers::sim::RunKind::postcopy);
  return outcome.broken.empty() && outcome.summary.migrations > 0 ? 0 : 1;
}
