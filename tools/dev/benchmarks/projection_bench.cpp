// Compares the projection of a dry run with what nemuri saves when it acts for the whole time. It
// makes one projection after two minutes, and one after each day. NEMURI_TRACES names the folder
// with the traces of docs/traces.md.
#include <fmt/format.h>

#include <cstdlib>
#include <ctime>

#include "tools/sim/experiments/experiment.h"
#include "tools/sim/experiments/simulation.h"
#include "tools/sim/plan/projection.h"

namespace {

using namespace std::chrono_literals;
using drivers::sim::RunKind;
using drivers::sim::Scenario;

double joules_of(const Scenario& scenario, RunKind kind) {
  return static_cast<double>(experiments::run(scenario, kind).summary.energy.total_mj()) / 1'000;
}

void compare(const std::string& name, const std::string& trace) {
  Scenario scenario = std::get<Scenario>(drivers::sim::load_scenario(
      "tests/scenarios/" + name + "/scenario.yaml", {{"trace", trace}, {"conf.policy", "pack"}}));
  const double all_awake = joules_of(scenario, RunKind::none);
  fmt::print("{}: nemuri saves {:.1f} %\n", name,
             100 - 100 * joules_of(scenario, RunKind::automatic) / all_awake);
  const double years = std::chrono::duration<double>{scenario.length} / std::chrono::days{365};
  const auto pct = [&](std::int64_t joules) {
    return 100 * static_cast<double>(joules) * years / all_awake;
  };

  scenario.settings.dry_run = true;
  experiments::Simulation dry_run{scenario, {.journal = false}};
  for (reactor::Duration time = 2min; time <= scenario.length; time = (time / 24h + 1) * 24h) {
    dry_run.run_until(reactor::Instant{time});
    const actors::Pool& pool = dry_run.reconciler().pool();
    const std::clock_t before = std::clock();
    planning::Picture picture =
        planning::picture_of(reactor::Instant{time}, pool, planning::LoadRecord{pool.history});
    picture.guessed_watts.clear();  // the office's real watts are the default ones
    const planning::Projection found = project(picture);
    fmt::print("  after {:>5} min: {:4.1f} to {:4.1f} %, {} to {} hosts, {:.2f} s of CPU\n",
               time / 1min, pct(found.least_saved_j), pct(found.most_saved_j), found.fewest_awake,
               found.most_awake, static_cast<double>(std::clock() - before) / CLOCKS_PER_SEC);
  }
}

}  // namespace

int main() {  // NOLINT(bugprone-exception-escape): a missing trace may end the benchmark
  const char* traces = std::getenv("NEMURI_TRACES");
  if (traces == nullptr) return std::fputs("NEMURI_TRACES names no folder\n", stderr) < 0 ? 2 : 1;
  const std::string folder{traces};
  compare("business_jul", folder + "/business_jul/cpu.csv.gz");
  compare("office", folder + "/rnd-2013-08-week1-100vm-cpu.csv.gz");
  compare("build_farm", folder + "/build_farm/cpu.csv.gz");
}
