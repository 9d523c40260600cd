// How `pack` moves VMs on simulated hosts: the method, the link, and the return threshold.
#include <doctest/doctest.h>

#include "drivers/sim/migration_loss.h"
#include "tools/sim/experiments/simulation.h"

namespace migration_test {

using namespace std::chrono_literals;
using namespace drivers::sim;

constexpr const char* kHosts = R"(
length: 100h
link: {bandwidth_mb_s: 125}
hosts:
  - {name: first, may_sleep: false, cores: 16, memory: 256GiB, watts: &watts {idle: 100W, full: 250W}}
  - {name: second, cores: 16, memory: 256GiB, watts: *watts}
vms:
)";

struct Pool final : experiments::Observer {
  explicit Pool(const std::string& vms, const std::vector<Override>& overrides = {})
      : sim(std::get<Scenario>(read_scenario(kHosts + vms, overrides)),
            {.journal = false, .observer = this, .changed = [this](const auto& line) {
               tail += to_text(line.reason) + '\n';
             }}) {}
  void second_over(const experiments::Second&) override {}
  void migration_over(const MigrationRecord& over) override { moves.push_back(over); }
  void run_until(Duration time) {
    sim.run_until(reactor::Instant{time});
    REQUIRE(sim.checker().broken().empty());
  }
  bool said(const char* text) const { return tail.contains(text); }

  std::string tail;
  std::vector<MigrationRecord> moves;
  experiments::Simulation sim;
};

// It uses a quarter of its vCPUs.
std::string writer(int dirty_mb_s, const std::string& label = "") {
  return "  - {name: db, on: second, vcpus: 4, memory: 8GiB, dirty_mb_s: " +
         std::to_string(dirty_mb_s) + ", labels: [" + label + "], load: [{at: 0s, cpu: 100%}]}\n";
}

std::int64_t mean_loss_pct(std::int64_t memory, std::int64_t working_set) {
  std::int64_t sum = 0;
  for (std::int64_t step = 0; step < 1'000; ++step)
    sum += postcopy_loss_pct({memory, working_set, memory, memory - memory * step / 1'000});
  return sum / 1'000;
}

TEST_CASE("migration: a simulated postcopy costs what it costs the real guest of libvirt.md") {
  CHECK(std::abs(mean_loss_pct(640 << 20, 640 << 20) - 93) <= 3);
  CHECK(std::abs(mean_loss_pct(640 << 20, 32 << 20) - 33) <= 5);
}

TEST_CASE("migration: a drain copies first, one VM after the other, and none is in danger") {
  Pool pool{
      "  - {name: 'vm{n}', count: 12, on: second, memory: 16GiB, dirty_mb_s: 20, load: [{at: 0s, "
      "cpu: 20%}]}\n"};
  pool.run_until(2h);
  REQUIRE(pool.moves.size() == 12);
  for (std::size_t i = 0; i < pool.moves.size(); ++i) {
    CHECK((pool.moves[i].completed && pool.moves[i].postcopy == 0s));
    if (i > 0) CHECK(pool.moves[i].began + 100ms >= pool.moves[i - 1].ended);
  }
  CHECK_FALSE(pool.said("no migration slot"));  // although the last has waited for over ten minutes
}

TEST_CASE("migration: a copy that would not end switches after its first pass") {
  Pool pool{writer(200)};
  pool.run_until(10min);
  REQUIRE(pool.moves.size() == 1);
  CHECK(pool.moves[0].completed);
  CHECK(pool.moves[0].postcopy > 0s);
  CHECK(pool.moves[0].postcopy < (pool.moves[0].ended - pool.moves[0].began) / 3);
}

TEST_CASE("migration: without postcopy, the downtime rises first, and then the guest is slowed") {
  for (const auto& [mode, label] : {std::pair{"precopy", ""}, std::pair{"auto", "postcopy=no"}}) {
    Pool pool{writer(100, label), {{"conf.migration.mode", mode}}};
    pool.run_until(1h);
    REQUIRE(pool.moves.size() == 1);
    CHECK((pool.moves[0].completed && pool.moves[0].postcopy == 0s));
    CHECK(pool.moves[0].downtime <= 1s);
    REQUIRE(pool.said("slower until it has arrived"));
    CHECK(pool.tail.find("a pause of 1.0 s") < pool.tail.find("slower until it has arrived"));
  }
}

TEST_CASE("migration: an overload does not wait for the long copy of a drain") {
  Pool pool{
      "  - {name: huge, on: second, memory: 128GiB, load: [{at: 0s, cpu: 1%}]}\n"
      "  - {name: 'vm{n}', count: 5, on: second, vcpus: 4, memory: 2GiB, load: [{at: 0s, cpu: 1%}, "
      "{at: 5m, cpu: 400%}]}\n",
      {{"conf.migration.mode", "precopy"}}};
  pool.run_until(8min);
  CHECK(std::ranges::count(pool.moves, true, &MigrationRecord::completed) >= 2);
  CHECK(pool.sim.models().migrator().migrating(0));
}

TEST_CASE("migration: no guest is slowed down by more than half only to save power") {
  Pool pool{writer(200), {{"conf.migration.mode", "precopy"}}};
  pool.run_until(1h);
  CHECK(pool.moves.empty());
}

TEST_CASE("migration: a drain is given up if its guest becomes so busy") {
  Pool pool{
      "  - {name: db, on: second, vcpus: 8, memory: 8GiB, dirty_mb_s: 100, load: [{at: 0s, cpu: "
      "1%}, {at: 1m, cpu: 800%}]}\n",
      {{"conf.migration.mode", "precopy"}}};
  pool.run_until(10min);
  CHECK(pool.said("too busy for a move that only saves power"));
  CHECK_FALSE(pool.said("80 % slower"));
  CHECK_FALSE(pool.moves.at(0).completed);
}

TEST_CASE("migration: an overload ends the drain of its host, and takes its link") {
  Pool pool{
      "  - {name: huge, on: second, memory: 128GiB, load: [{at: 0s, cpu: 1%}]}\n"
      "  - {name: 'vm{n}', count: 5, on: second, vcpus: 8, memory: 2GiB, dirty_mb_s: 20, load: "
      "[{at: "
      "0s, cpu: 1%}, {at: 215s, cpu: 800%}]}\n",
      {{"conf.migration.mode", "precopy"}}};
  pool.run_until(220s);
  CHECK(pool.said("no longer moves to save power: second is overloaded"));
  pool.run_until(7min);
  CHECK(pool.said("an overload needs its link"));
  CHECK(std::ranges::count(pool.moves, true, &MigrationRecord::completed) >= 2);
}

TEST_CASE("overload: small VMs leave only when a small overload has lasted, and the tail says so") {
  const auto peak = [](const std::string& end) {
    return "  - {name: db, on: first, vcpus: 12, memory: 128GiB, load: [{at: 0s, cpu: 100%}, {at: "
           "1m, cpu: 1100%}, {at: " +
           end +
           ", cpu: 100%}]}\n"
           "  - {name: 'web{n}', count: 10, on: first, vcpus: 2, memory: 4GiB, load: [{at: 0s, "
           "cpu: 60%}]}\n";
  };
  const std::vector<Override> fast{{"link.bandwidth_mb_s", "1250"},
                                   {"hosts.second.verify", "command"}};
  Pool passes{peak("105s"), fast}, lasts{peak("1h"), fast};
  passes.run_until(5min);
  CHECK(passes.moves.empty());
  CHECK(passes.said("VMs leave if it lasts for 1 min"));
  lasts.run_until(5min);
  CHECK(lasts.moves.at(0).began < 125s);
}

TEST_CASE("overload: two moves that end a small overload are made at once") {
  Pool pool{
      "  - {name: 'jump{n}', count: 3, on: first, vcpus: 4, memory: 8GiB,\n"
      "     load: [{at: 0s, cpu: 105%}, {at: 1m, cpu: 400%}]}\n"
      "  - {name: 'calm{n}', count: 21, on: first, vcpus: 4, memory: 8GiB,\n"
      "     load: [{at: 0s, cpu: 105%}]}\n",
      {{"hosts.first.cores", "32"}, {"hosts.second.may_sleep", "false"}}};
  pool.run_until(5min);
  CHECK(pool.moves.at(0).began < 65s);
}

TEST_CASE(
    "migration: after an upgrade of QEMU, the VMs of an overload copy in turn, in one stream") {
  const std::string vms =
      "  - {name: 'vm{n}', count: 12, on: first, vcpus: 4, memory: 8GiB, dirty_mb_s: 5, load: "
      "[{at: "
      "0s, cpu: 40%}, {at: 30s, cpu: 400%}]}\n";
  const std::vector<Override> fast{{"link.bandwidth_mb_s", "5000"},
                                   {"hosts.second.may_sleep", "false"}};
  Pool before{vms, fast};
  before.run_until(2min);
  REQUIRE(before.moves.at(1).began < before.moves.at(0).ended);

  Pool pool{vms + "faults: [{kind: qemu_upgraded, host: first, at: 0s}]\n", fast};
  pool.run_until(2min);
  REQUIRE(pool.moves.size() >= 2);
  for (std::size_t i = 0; i < pool.moves.size(); ++i) {
    CHECK((pool.moves[i].completed && pool.moves[i].postcopy == 0s));
    CHECK(pool.moves[i].ended - pool.moves[i].began > 6s);  // 8 GiB at 10 Gbit/s
    if (i > 0) CHECK(pool.moves[i].began + 100ms >= pool.moves[i - 1].ended);
  }
}

TEST_CASE("migration: a link that is faster than one stream gets several") {
  const auto takes = [](const char* mode) {
    Pool pool{writer(0), {{"link.bandwidth_mb_s", "5000"}, {"conf.migration.mode", mode}}};
    pool.run_until(5min);
    return pool.moves.at(0).ended - pool.moves.at(0).began;
  };
  CHECK(takes("precopy") <
        takes("auto") / 2);  // the simulated QEMU 7.2 has no postcopy with streams
}

TEST_CASE("return threshold: a VM refuses a drain during its burst") {
  const std::string vm =
      "  - {name: web, on: second, memory: 1GiB, load: [{at: 0s, cpu: 60%}, {at: 2m, cpu: 10%}]}\n";
  Pool pool{vm};
  pool.run_until(3min);
  CHECK(pool.said("used 0.10 cores over 10.0 s, below its return threshold of 0.50 cores"));
  CHECK(pool.moves.at(0).began > 2min);

  Pool tolerant{vm, {{"conf.return_threshold", "80%"}}};
  tolerant.run_until(3min);
  CHECK(tolerant.moves.at(0).began < 1min);
}

TEST_CASE("return threshold: a VM with a steady load agrees") {
  Pool pool{"  - {name: web, on: second, memory: 1GiB, load: [{at: 0s, cpu: 50%}]}\n"};
  pool.run_until(7min);
  CHECK(pool.said("that is no burst, so it asks to be consolidated"));
  CHECK(pool.moves.at(0).began > 4min);
}

TEST_CASE("pack.performance: a high value keeps a host awake that boots slowly") {
  for (const char* performance : {"25", "1000"}) {
    Pool pool{"  - {name: web, on: first, memory: 1GiB, load: [{at: 0s, cpu: 10%}]}\n",
              {{"conf.pack.performance", performance},
               {"hosts.second.s3", "false"},
               {"hosts.second.resume_takes", "240s"}}};
    pool.run_until(2h);
    CHECK((pool.sim.models().world().hosts()[1].power == HostPower::awake) ==
          (performance[0] == '1'));
  }
}

}  // namespace migration_test
