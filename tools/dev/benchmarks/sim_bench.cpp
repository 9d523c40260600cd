// What whole simulations cost, with their start: the models, the controller, the checker and the
// energy accounts. An item is one VM for one second. bench.md has the goals.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include <cstdlib>
#include <ctime>
#include <fstream>

#include "actors/controller/replay.h"
#include "drivers/redis/long_entries.h"
#include "tools/dev/benchmarks/fleet.h"
#include "tools/sim/experiments/experiment.h"

namespace {

using namespace std::chrono_literals;
using drivers::sim::Scenario;
using drivers::sim::SimStore;

void reset_peak_memory() {
  malloc_trim(0);
  std::ofstream{"/proc/self/clear_refs"} << 5;  // see proc(5)
}

double peak_mib() {
  std::ifstream status{"/proc/self/status"};
  for (std::string word; status >> word && word != "VmHWM:";) {
  }
  double kib = 0;
  status >> kib;
  return kib / 1'024;
}

void measure(benchmark::State& state, const Scenario& scenario,
             const experiments::RunOptions& options = {}) {
  reset_peak_memory();
  experiments::Outcome outcome;
  for ([[maybe_unused]] auto _ : state)
    outcome = experiments::run(scenario, drivers::sim::RunKind::automatic, options);
  if (!outcome.broken.empty()) return state.SkipWithError(outcome.broken.front().c_str());
  state.SetItemsProcessed(state.iterations() * std::ssize(scenario.vms) * (scenario.length / 1s));
  state.counters["peak_MiB"] = peak_mib();
  state.counters["migrations"] = static_cast<double>(outcome.summary.migrations);
}

void two_minutes(benchmark::State& state, const char* policy) {
  measure(state, fleet::scenario(policy, static_cast<int>(state.range(0)), 2min));
}
BENCHMARK_CAPTURE(two_minutes, pack, "pack")
    ->Arg(100)
    ->Arg(1'600)
    ->Arg(5'000)
    ->Unit(benchmark::kSecond);
BENCHMARK_CAPTURE(two_minutes, paper2011, "paper2011")
    ->Arg(100)
    ->Arg(1'600)
    ->Arg(5'000)
    ->Unit(benchmark::kSecond);

/// A journal entry as Redis has it, and the samples of its inputs.
struct Written {
  actors::ports::JournalFields fields;
  std::vector<std::vector<actors::ports::HostSample>> samples{};
};

void replay(benchmark::State& state, std::vector<Written> journal) {
  reset_peak_memory();
  const std::clock_t began = std::clock();
  actors::Replay again;
  for (Written& written : journal) {
    auto entry = actors::read_entry(written.fields).value();
    if (entry.state) entry.state = drivers::redis::expand_state(*entry.state).value();
    auto samples = written.samples.begin();
    for (actors::Input& input : entry.inputs)
      if (auto* stats = std::get_if<actors::input::Stats>(&input))
        stats->samples = std::move(*samples++);
    if (again.feed(entry).value()) return state.SkipWithError("the replay differs");
  }
  if (again.states() != 1 || again.holes() > 0) return state.SkipWithError("the replay has a hole");
  state.counters["replay_s"] = static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
  state.counters["replay_peak_MiB"] = peak_mib();
}

// Writes a journal with two snapshots, and then replays it from the first one to the second one.
void snapshots(benchmark::State& state) {
  Scenario scenario = fleet::scenario("pack", static_cast<int>(state.range(0)), 21s);
  scenario.settings.snapshot_every = 10s;
  std::vector<Written> journal;
  const auto keep = [&](const SimStore& stream, const actors::ports::JournalFields& stored) {
    const auto fields = drivers::redis::fit_entry(stored);
    const auto is = [&](const char* kind) {
      return std::ranges::count(fields, std::pair<std::string, std::string>{"kind", kind}) > 0;
    };
    state.counters["entries_too_long"] += is("gap") ? 1 : 0;
    if (journal.empty() && !is("snapshot")) return;
    journal.push_back({fields});
    if (is("snapshot"))
      state.counters["snapshot_bytes"] = static_cast<double>(fields.back().second.size());
    if (!is("turn")) return;
    const auto entry = actors::read_entry(fields).value();
    for (const actors::Input& input : entry.inputs)
      if (const auto* stats = std::get_if<actors::input::Stats>(&input))
        journal.back().samples.push_back(stream.samples(stats->host, stats->first, stats->last));
  };
  measure(state, scenario, {.on_entry = keep});
  replay(state, std::move(journal));
}
BENCHMARK(snapshots)->Arg(5'000)->Iterations(1)->Unit(benchmark::kSecond);

// Runs in the root of the repository.
void planetlab_day(benchmark::State& state) {
  const char* traces = std::getenv("NEMURI_TRACES");
  if (!traces) return state.SkipWithError("NEMURI_TRACES names no folder");
  const auto read =
      drivers::sim::load_scenario("tests/scenarios/planetlab_equal/scenario.yaml",
                                  {{"trace", traces + std::string{"/20110303.csv.gz"}}});
  if (const auto* scenario = std::get_if<Scenario>(&read)) return measure(state, *scenario);
  state.SkipWithError("the scenario or its trace cannot be read");
}
BENCHMARK(planetlab_day)->Iterations(1)->Unit(benchmark::kSecond);

}  // namespace

BENCHMARK_MAIN();
