// What is special to each published planner, in small simulated pools.
#include "tools/sim/planners/planners.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tools/sim/experiments/experiment.h"
#include "tools/sim/table.h"

namespace {

using namespace std::chrono_literals;
using drivers::sim::MigrationRecord;
using Names = std::vector<std::string>;

struct Migrations final : experiments::Observer {
  void second_over(const experiments::Second& second) override {
    hosts_on = second.hosts_on;
    most_at_once = std::max(most_at_once, second.migrations);
  }
  void migration_over(const MigrationRecord& migration) override { all.push_back(migration); }

  std::vector<MigrationRecord> all;
  Names moves;  ///< each is "VM>HOST"
  std::int64_t hosts_on = 0, most_at_once = 0;
};

Migrations run(const std::string& policy, const std::string& yaml, std::int64_t seed = 1) {
  auto read = drivers::sim::read_scenario("link: {bandwidth_mb_s: 1000}\n" + yaml);
  if (const auto* faults = std::get_if<drivers::config::Faults>(&read))
    FAIL(drivers::config::to_text(*faults, "scenario"));
  auto scenario = std::get<drivers::sim::Scenario>(read);
  scenario.settings.policy = policy;
  Migrations out;
  const planners::Setup setup{seed, [](const std::string& why) { FAIL_CHECK(why); }};
  const auto outcome =
      experiments::run(scenario, drivers::sim::RunKind::postcopy,
                       {.on_entry = {}, .observers = {&out}, .policies = planners::factory(setup)});
  CHECK(outcome.broken.empty());
  for (const MigrationRecord& it : out.all)
    out.moves.push_back(scenario.vms[it.vm].name + ">" + scenario.hosts[it.target].plan.name.text);
  return out;
}

const std::string kThreeHosts = R"(
hosts: [{name: "h{n}", count: 3, cores: 1, memory: 16GiB, verify: command}]
)";

TEST_CASE("sandpiper: swaps two VMs if no host has room") {
  const std::string pool = R"(
length: 3m
hosts: [{name: "h{n}", count: 2, cores: 1, memory: 16GiB, verify: command}]
vms:
  - {name: big, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 45%}]}
  - {name: other, on: h0, memory: 2GiB, load: [{at: 0s, cpu: 48%}]}
  - {name: small, on: h1, memory: 2GiB, load: [{at: 0s, cpu: 22%}]}
  - {name: stays, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 20%}]}
)";
  CHECK(run("sandpiper", pool).moves == Names{"small>h0", "big>h1"});
}

TEST_CASE("threshold: the cheapest VM that ends the violation goes to the tightest host") {
  const std::string pool = kThreeHosts + R"(
length: 1m
vms:
  - {name: big, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 79%}]}
  - {name: enough, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 12%}]}
  - {name: tiny, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 3%}]}
  - {name: loose, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 45%}]}
  - {name: tight, on: h2, memory: 1GiB, load: [{at: 0s, cpu: 60%}]}
)";
  CHECK(run("threshold", pool).moves == Names{"enough>h2"});
}

TEST_CASE("trend: ignores a short peak, and answers a lasting rise") {
  const std::string pool = kThreeHosts + R"(
length: 10m
vms:
  - {name: calm, on: h0, memory: 1GiB, load: [{at: 0s, cpu: 40%}]}
  - {name: rises, on: h0, memory: 1GiB,
     load: [{at: 0s, cpu: 20%}, {at: 300s, cpu: 55%}, {at: 325s, cpu: 20%}, {at: 480s, cpu: 55%}]}
)";
  const Migrations trend = run("trend", pool);
  REQUIRE(trend.moves == Names{"rises>h1"});
  CHECK(trend.all[0].began > 480s);
  CHECK(run("threshold", pool).all.at(0).began < 330s);
}

TEST_CASE("turning_points: on the second day, repacks before the load rises") {
  const std::string pool = R"(
length: 26h
hosts: [{name: "h{n}", count: 2, cores: 1, memory: 16GiB, verify: command}]
vms:
  - {name: "vm{n}", count: 2, on: h0, memory: 1GiB,
     load: [{at: 0s, cpu: 10%}, {at: 92m, cpu: 55%}, {at: 3h, cpu: 10%}, {at: 1540m, cpu: 55%}]}
)";
  const Migrations found = run("turning_points", pool);
  REQUIRE(found.all.size() == 3);
  CHECK(found.all[2].began > 1'500min);
  CHECK(found.all[2].began < 1'540min);
}

// No host can be emptied into the other two, but 6 + 2 + 2 and 5 + 5 fit on two hosts.
const std::string kPuzzle = R"(
length: 3m
hosts: [{name: "h{n}", count: 3, cores: 4, memory: 11GiB, verify: command}]
vms:
  - {name: six, on: h0, memory: 6GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: "five{n}", count: 2, on: [h1, h2], memory: 5GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: "two{n}", count: 2, on: [h1, h2], memory: 2GiB, load: [{at: 0s, cpu: 10%}]}
)";

TEST_CASE("entropy: finds the fewest hosts, and an order in which each move has room") {
  const Migrations found = run("entropy", kPuzzle);
  CHECK(found.hosts_on == 2);
  REQUIRE(found.moves.size() == 3);
  CHECK(found.moves[2].starts_with("five"));
  CHECK(run("threshold", kPuzzle).hosts_on == 3);
}

TEST_CASE("genetic: finds the fewest hosts with few moves, and repeats itself for a seed") {
  for (std::int64_t seed = 1; seed <= 6; ++seed) {
    const Migrations found = run("genetic", kPuzzle, seed);
    CHECK(found.hosts_on == 2);
    CHECK(found.moves.size() == 3);
    CHECK(found.moves == run("genetic", kPuzzle, seed).moves);
  }
}

TEST_CASE("network_aware: the more urgent of two moves gets the link first, and has it alone") {
  const std::string pool = kThreeHosts + R"(
length: 2m
conf: {admission: {tickets: 3}}
vms:
  - {name: "big{n}", count: 2, on: [h0, h1], memory: 1GiB, load: [{at: 0s, cpu: 75%}]}
  - {name: later, on: h0, memory: 4GiB, load: [{at: 0s, cpu: 16%}]}
  - {name: urgent, on: h1, memory: 4GiB, load: [{at: 0s, cpu: 19%}]}
  - {name: calm, on: h2, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}
)";
  const Migrations found = run("network_aware", pool);
  CHECK(found.moves == Names{"urgent>h2", "later>h2"});
  CHECK(found.most_at_once == 1);
  CHECK(run("threshold", pool).most_at_once == 2);
}

experiments::RunSummary row(const char* policy, std::int64_t energy, std::int64_t lost,
                            std::int64_t migrations) {
  experiments::RunSummary out;
  out.policy = policy;
  out.energy.mj[0] = energy;
  out.lost_cpu_ms = lost;
  out.migrations = migrations;
  return out;
}

TEST_CASE("comparison: only a policy that is better in all three figures gets the mark") {
  const std::string table = tools::sim::table_of_policies(
      {row("pack", 5, 5, 5), row("hungry", 6, 4, 4), row("slow", 4, 6, 4), row("restless", 4, 4, 6),
       row("better", 4, 4, 4)});
  CHECK(table.contains("\nbetter *"));
  CHECK(table.contains("\n* beats pack"));
  CHECK(std::ranges::count(table, '*') == 2);
}

}  // namespace
