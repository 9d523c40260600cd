// What a run tells those who listen, and that listening changes nothing.
#include "tools/sim/experiments/simulation.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/views/status.h"

using namespace experiments;

using namespace drivers::sim;

namespace {

using reactor::Instant;

// One VM too many for its warehouse node: one distribution, then it falls idle and returns.
constexpr const char* kOneDistribution = R"(
length: 120s
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 200ms}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB, overhead: 10%}
  - {name: s1, role: server, cores: 1, memory: 8GiB, overhead: 10%, asleep: true}
vms:
  - {name: busy, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 80%}, {at: 60s, cpu: 10%}]}
  - {name: calm, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}
)";

Scenario one_distribution() {
  return std::get<Scenario>(read_scenario(kOneDistribution));
}

struct Memory final : Observer {
  void second_over(const Second& second) override { seconds.push_back(second); }
  void migration_over(const MigrationRecord& over) override { migrations.push_back(over); }

  std::vector<Second> seconds;
  std::vector<MigrationRecord> migrations;
};

TEST_CASE("simulation: an observer hears each second, and each migration with its downtime") {
  Memory memory;
  const Scenario scenario = one_distribution();
  Simulation run{scenario, {.observer = &memory}};
  run.run_until(Instant{scenario.length});
  REQUIRE(memory.seconds.size() == 121);
  CHECK(memory.seconds[0].at == Duration{0});
  CHECK(memory.seconds[120].at == Duration{120'000});
  REQUIRE(memory.migrations.size() == 2);
  for (const MigrationRecord& each : memory.migrations) {
    CHECK(each.vm == 0);
    CHECK(each.completed);
    CHECK(each.downtime == Duration{200});
    CHECK(each.ended > each.began + Duration{10'000});
  }
  CHECK(memory.migrations[0].target == 1);
  CHECK(memory.migrations[1].target == 0);
}

TEST_CASE("simulation: a second says who got how much, who lacked it and which hosts were on") {
  Memory memory;
  const Scenario scenario = one_distribution();
  Simulation run{scenario, {.observer = &memory}};
  run.run_until(Instant{scenario.length});
  const Second& first = memory.seconds[1];
  CHECK(first.hosts_on == 1);
  CHECK(first.wanted == 1'100'000);
  CHECK(first.hosts[0].own == 100'000);
  CHECK(first.hosts[0].vms == std::vector<VmCpu>{{0, 600'000}, {1, 300'000}});
  CHECK(first.lost_ns == 200'000'000);
  CHECK(first.hosts[1].power == HostPower::asleep);
  const Second& apart = memory.seconds[50];
  CHECK(apart.hosts_on == 2);
  CHECK(apart.hosts[1].vms == std::vector<VmCpu>{{0, 800'000}});
  CHECK(apart.lost_ns == 0);
  CHECK(memory.seconds[120].hosts_on == 1);
}

TEST_CASE("simulation: status says which VM waits for CPU, and how much") {
  const Scenario scenario = one_distribution();
  Simulation run{scenario};
  const auto waits_at = [&](Duration at) {
    run.run_until(Instant{at});
    const actors::Json status = actors::to_json(actors::status_of(Instant{at}, run.reconciler()));
    std::vector<std::int64_t> waits;
    for (const char* list : {"hosts", "vms"})
      for (const actors::Json& one : status[list])
        waits.push_back(one["cpu_wait_mcores"].get<std::int64_t>());
    return waits;
  };
  CHECK(waits_at(Duration{9'000}) == std::vector<std::int64_t>{400, 0, 400, 0});
  CHECK(waits_at(Duration{50'000}) == std::vector<std::int64_t>{0, 0, 0, 0});
}

// Precopy ends fast here: `busy` still runs on its source in the very second in which it leaves it.
TEST_CASE("simulation: a VM's last part of a second on a host is not the host's own") {
  Scenario scenario = one_distribution();
  scenario.settings.migration.mode = actors::ports::MigrationMode::precopy;
  scenario.link.cpu_per_100mb_s = 0;
  scenario.link.setup = Duration{1'300};
  Memory memory;
  Simulation run{scenario, {.observer = &memory}};
  run.run_until(Instant{scenario.length});
  REQUIRE(memory.migrations.size() == 2);
  const Duration left = memory.migrations[0].ended;
  const Second& last = memory.seconds[static_cast<std::size_t>(left.count() / 1'000) + 1];
  REQUIRE(last.hosts[0].vms.size() == 2);
  CHECK(last.hosts[0].vms[0].vm == 0);
  CHECK(last.hosts[0].vms[0].got > 0);
  for (const Second& second : memory.seconds)
    for (const HostSecond& host : second.hosts)
      CHECK(host.own <= 100'002);  // two means that are rounded
}

TEST_CASE("simulation: without a journal the same happens, and nothing is kept") {
  Memory with, without;
  std::vector<std::string> lines_with, lines_without;
  const Scenario scenario = one_distribution();
  const auto into = [](std::vector<std::string>& lines) {
    return [&lines](const std::string& line) { lines.push_back(line); };
  };
  Simulation run{scenario, {.tail = into(lines_with), .observer = &with}};
  run.run_until(Instant{scenario.length});
  Simulation bare{scenario, {.journal = false, .tail = into(lines_without), .observer = &without}};
  bare.run_until(Instant{scenario.length});
  CHECK(lines_without == lines_with);
  CHECK(without.migrations.size() == with.migrations.size());
  CHECK(without.seconds.back().hosts[0].vms == with.seconds.back().hosts[0].vms);
  CHECK(!run.models().store().journal().empty());
  CHECK(bare.models().store().journal().empty());
  const actors::HostId& host = scenario.hosts[0].plan.name;
  CHECK(bare.models().store().samples(host, {"0-0"}, {"9999999999999-0"}).size() <= 2);
}

/// A controller whose turns the test makes.
struct Bare {
  reactor::VirtualLoop loop;
  const Scenario scenario = one_distribution();
  Models models{loop, scenario};
  actors::Controller controller{
      loop,
      {models.hypervisor(), models.wake(), models.commands(), models.store()},
      {.settings = scenario.settings,
       .version = "",
       .wall_clock = [] { return Duration{}; },
       .tail = {}}};
};

TEST_CASE_FIXTURE(Bare, "controller: a flood of events about one VM: two looks, not one for each") {
  models.store().tell(controller);
  loop.advance(Duration{100});
  for (int i = 0; i < 100; ++i) {
    controller.domain_event({{"wh"}, vm_id(0), actors::ports::DomainEvent::suspended});
    controller.end_turn();
  }
  for (int i = 0; i < 10; ++i) {
    loop.advance(Duration{100});
    controller.end_turn();
  }
  loop.advance(Duration{100});
  std::int64_t looks = 0;
  for (const auto& entry : models.store().journal())
    looks += std::ranges::count_if(actors::read_entry(entry.second).value().inputs, [](auto& in) {
      return std::holds_alternative<actors::input::StatusRead>(in);
    });
  CHECK(looks == 2);
}

// Redis is away, and each turn has 1 MiB of inputs for the journal.
TEST_CASE_FIXTURE(
    Bare,
    "journal: what waits for Redis is bounded in bytes; then the state stands for all of it") {
  const auto entries_after = [&](int turns) {
    controller.not_leading("gone");
    for (int i = 0; i < turns; ++i) {
      controller.stats({.host = {"wh"},
                        .first = {std::string(1 << 20, 'x')},
                        .last = {"1-0"},
                        .malformed = 0,
                        .samples = {}});
      controller.end_turn();
    }
    CHECK(models.store().journal().empty());
    models.store().tell(controller);
    loop.advance(Duration{100});
    return models.store().journal();
  };
  SUBCASE("little") {
    CHECK(entries_after(10).size() == 11);  // and the start
  }
  SUBCASE("too much") {
    const auto entries = entries_after(100);
    REQUIRE(entries.size() == 1);
    const auto gap = actors::read_entry(entries[0].second);
    CHECK(gap.value().kind == actors::EntryKind::gap);
    CHECK(gap.value().state);
  }
}

}  // namespace
