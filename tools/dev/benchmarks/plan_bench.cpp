// What `pack` needs to plan for 1 000 equal hosts with 10 000 VMs, when 1 % of the hosts are full.
//
// An item is one plan, of process CPU. "relieve" is the plan of a turn in which these hosts
// changed. "empty" also looks for hosts whose VMs all fit elsewhere, which happens once a minute.
// "explain" is what `nemuri explain VM` asks for. Goal: 10 ms, 100 ms and 50 ms (bench.md).
#include <benchmark/benchmark.h>

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/policy/policy.h"
#include "actors/views/explanation.h"
#include "tools/dev/benchmarks/fleet.h"
#include "tools/sim/experiments/simulation.h"

namespace {

constexpr int kHosts = 1'000, kVmsPerHost = 10, kFullOneIn = 100;
constexpr reactor::Instant kWarm{reactor::Duration{20'000}};

drivers::sim::Scenario equal_hosts() {
  drivers::sim::Scenario out;
  out.length = kWarm.time_since_epoch();
  for (char digit = '0'; digit <= '9'; ++digit)  // each VM has a rule
    out.settings.rules.push_back({.vms = {std::string{"vm*"} + digit}, .at_most = 2});
  for (int place = 0; place < kHosts; ++place) {
    drivers::sim::HostModel& host = out.hosts.emplace_back();
    host.plan.name = {"host" + std::to_string(place)};
    host.cores = 4;
    host.capacity = {host.cores * 1'000};
    host.memory = {16 * fleet::kGib};
    out.settings.hosts.push_back(host.plan);
    drivers::sim::LoadModes load = fleet::load();
    if (place % kFullOneIn == 0) load.active_pct = 100;
    for (int vm = 0; vm < kVmsPerHost; ++vm)
      out.vms.push_back({.name = "vm" + std::to_string(out.vms.size()),
                         .on = host.plan.name,
                         .memory = {fleet::kGib},
                         .load = load});
  }
  // nemuri waits for this host, and plans nothing itself meanwhile.
  out.settings.hosts.emplace_back().name = {"missing"};
  out.settings.startup_timeout = out.length * 2;
  return out;
}

const actors::Reconciler& warm() {
  static experiments::Simulation simulation{equal_hosts(), {.journal = false}};
  simulation.run_until(kWarm);
  return simulation.reconciler();
}

void plan(benchmark::State& state, bool empties) {
  const actors::Pool& pool = warm().pool();
  actors::Scope scope;
  for (const actors::Host* host : pool.in_order())
    if (!empties && *host->position % kFullOneIn == 0) scope.hosts.push_back(host);
  std::size_t proposals = 0;
  for ([[maybe_unused]] auto _ : state) {
    actors::ClusterView cluster{kWarm, pool, scope};
    proposals = actors::make_policy("pack")->plan(cluster).moves.size();
  }
  if (proposals == 0) return state.SkipWithError("nothing was planned");
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK_CAPTURE(plan, relieve, false)->Unit(benchmark::kMillisecond);
BENCHMARK_CAPTURE(plan, empty, true)->Unit(benchmark::kMillisecond);

void explain(benchmark::State& state) {
  const actors::Reconciler& reconciler = warm();
  for ([[maybe_unused]] auto _ : state)
    if (!actors::explanation_of(kWarm, reconciler, "vm77").ok())
      return state.SkipWithError("no VM");
  state.SetItemsProcessed(state.iterations());
}
BENCHMARK(explain)->Unit(benchmark::kMillisecond);

}  // namespace

BENCHMARK_MAIN();
