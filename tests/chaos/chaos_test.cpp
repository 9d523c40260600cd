// Seeds of chaos: no rule of design.md §8 broken, and all settled once the faults have stopped.
#include "tools/sim/experiments/chaos.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <set>

#include "reactor/fingerprint.h"
#include "tests/sim/replays.h"
#include "tools/sim/experiments/experiment.h"
#include "tools/sim/experiments/simulation.h"

using namespace experiments;

using namespace drivers::sim;

namespace {

constexpr std::int64_t kSeeds = 300, kRate = 12;

struct ChaosOutcome {
  std::vector<std::string> broken;     ///< violations of design.md §8, as "SECONDS what: who"
  std::vector<std::string> unsettled;  ///< what is still wrong at the end
  std::uint64_t journal_hash = 0;
  std::int64_t faults = 0, migrations = 0, suspends = 0, lost = 0;
  std::map<actors::ReasonCode, std::int64_t> said;
  std::map<Task, std::int64_t> tasks;
};

ChaosOutcome run_chaos(ChaosSeed seed) {
  const Scenario scenario = chaos_scenario(seed);
  ChaosOutcome out;
  Simulation run{scenario,
                 {.changed = [&](const actors::Change& line) { ++out.said[line.reason.code]; }}};
  reactor::Fingerprint hash;
  run.models().store().read_by([&](const actors::StreamId& id, const auto& entry) {
    hash.add(id.text);
    for (const auto& [name, value] : entry) {
      hash.add(name);
      hash.add(value);
    }
  });
  out.unsettled = come_to_rest(run, scenario);
  out.broken = run.checker().broken();
  if (run.workday() != nullptr) out.tasks = run.workday()->accepted();
  out.journal_hash = hash.value();
  out.faults = std::ssize(scenario.faults);
  out.migrations = run.checker().migrations();
  out.suspends = run.checker().suspends();
  out.lost = std::ranges::count(run.models().world().vms(), true, &Vm::lost);
  return out;
}

/// The command that repeats the run.
std::string chaos_command(ChaosSeed seed) {
  return "nemuri sim --chaos " + std::to_string(seed.rate) + " --seed " + std::to_string(seed.seed);
}

std::string joined(const std::vector<std::string>& lines) {
  std::string out;
  for (const std::string& line : lines)
    out += "\n" + line;
  return out;
}

TEST_CASE("chaos: 300 seeds: nothing broken, all settled") {
  std::int64_t migrations = 0, suspends = 0, lost = 0;
  std::map<actors::ReasonCode, std::int64_t> said;
  std::map<Task, std::int64_t> tasks;
  for (std::int64_t number = 1; number <= kSeeds; ++number) {
    const ChaosSeed seed{number, kRate};
    INFO("to repeat it: " << chaos_command(seed));
    const ChaosOutcome outcome = run_chaos(seed);
    CHECK(joined(outcome.broken) == "");
    CHECK(joined(outcome.unsettled) == "");
    for (const auto& [code, times] : outcome.said)
      said[code] += times;
    for (const auto& [task, times] : outcome.tasks)
      tasks[task] += times;
    migrations += outcome.migrations;
    suspends += outcome.suspends;
    lost += outcome.lost;
  }
  CHECK(migrations > kSeeds);  // else it was no test
  CHECK(suspends > kSeeds);
  CHECK(lost > 0);
  using actors::ReasonCode;
  CHECK(said[ReasonCode::repair_step_done] > kSeeds / 10);
  CHECK(said[ReasonCode::reboot_passed] > kSeeds / 10);
  CHECK(said[ReasonCode::failover_begun] > 1);
  CHECK(said[ReasonCode::host_fenced] > 1);
  CHECK(said[ReasonCode::not_fenced] > 1);
  for (int task = 0; task < kTasks; ++task) {
    CAPTURE(task);
    CHECK(tasks[static_cast<Task>(task)] > kSeeds / 20);
  }
}

TEST_CASE("chaos: the same seed: the same journal, to the byte; another one: another") {
  std::set<std::uint64_t> hashes;
  for (std::int64_t number = 1; number <= 10; ++number) {
    const ChaosSeed seed{number, kRate};
    INFO(chaos_command(seed));
    const std::uint64_t hash = run_chaos(seed).journal_hash;
    CHECK(hash == run_chaos(seed).journal_hash);
    hashes.insert(hash);
  }
  CHECK(hashes.size() == 10);
}

// Otherwise the journal of a seed would not show what broke a rule.
TEST_CASE("chaos: a seed runs the same with and without a journal") {
  for (const std::int64_t number : {1, 2, 3, 4, 5}) {
    INFO(chaos_command({number, kRate}));
    const auto energy = [&](const RunOptions& options) {
      return run(chaos_scenario({number, kRate}), RunKind::postcopy, options).summary.energy.mj;
    };
    CHECK(energy({}) == energy({.on_entry = [](const auto&, const auto&) {}}));
  }
}

TEST_CASE("chaos: a replay of the journal agrees, start by start") {
  for (std::int64_t number = 1; number <= 10; ++number) {
    const ChaosSeed seed{number, kRate};
    INFO(chaos_command(seed));
    const Scenario scenario = chaos_scenario(seed);
    Simulation run{scenario};
    run.run_until(Instant{scenario.length});
    tests::replay_everything(run.models().store());
  }
}

TEST_CASE("chaos: no faults: every pool settles by itself") {
  for (std::int64_t number = 1; number <= 10; ++number) {
    INFO(chaos_command({number, 0}));
    const ChaosOutcome outcome = run_chaos({number, 0});
    CHECK(outcome.faults == 0);
    CHECK(joined(outcome.broken) == "");
    CHECK(joined(outcome.unsettled) == "");
  }
}

Scenario paper_simple() {
  const std::string file = NEMURI_SOURCE_DIR "/tests/scenarios/paper_simple/scenario.yaml";
  return std::get<Scenario>(load_scenario(file));
}

TEST_CASE("chaos: on a scenario: its pool and loads, faults until its end, then loads stay") {
  Scenario given = paper_simple();
  const Duration calm = given.length;
  given.faults = {{FaultKind::wake_never, given.hosts[1].plan.name, Duration{0}, Duration::max()},
                  {FaultKind::redis_gone, {}, calm, calm + Duration{1}}};
  const Scenario out = with_chaos(given, {3, kRate});
  CHECK(out.seed == 3);
  CHECK(out.hosts.size() == given.hosts.size());
  CHECK(out.loads_end == calm);
  CHECK(out.length > calm + given.settings.power.max_backoff);
  CHECK(out.faults.size() > 20);
  for (const Fault& fault : out.faults) {
    CHECK(fault.at < calm);
    CHECK(fault.until <= calm);
  }
  CHECK(out.faults[0].kind == FaultKind::wake_never);
  const auto first_drawn = [&](std::int64_t seed) {
    return with_chaos(given, {seed, kRate}).faults[1].at;
  };
  CHECK(first_drawn(3) == out.faults[1].at);
  CHECK(first_drawn(4) != out.faults[1].at);
}

TEST_CASE("chaos: on the paper's simple scenario: nothing broken, all settled") {
  std::int64_t migrations = 0;
  for (std::int64_t number = 1; number <= 10; ++number) {
    CAPTURE(number);
    const Outcome outcome = run(with_chaos(paper_simple(), {number, kRate}), RunKind::postcopy,
                                {.on_entry = {}, .must_settle = true});
    CHECK(joined(outcome.broken) == "");
    migrations += outcome.summary.migrations;
  }
  CHECK(migrations > 10);
}

TEST_CASE("chaos: every kind of fault is drawn, and all that people do") {
  std::set<FaultKind> drawn;
  std::set<ManualActionKind> done;
  for (std::int64_t number = 1; number <= 100; ++number) {
    const Scenario scenario = chaos_scenario({number, kRate});
    for (const Fault& fault : scenario.faults)
      drawn.insert(fault.kind);
    for (const ManualAction& deed : scenario.deeds)
      done.insert(deed.kind);
  }
  CHECK(drawn.size() == names(FaultKind{}).size());
  CHECK(done.size() == names(ManualActionKind{}).size());
}

}  // namespace
