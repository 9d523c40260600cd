// memory.reclaim on simulated rack servers, with the bad cases. Hosts have no swap space.
#include <doctest/doctest.h>

#include "tools/sim/experiments/simulation.h"

namespace memory_test {

using namespace std::chrono_literals;
using namespace drivers::sim;

constexpr Kib kGib{1 << 20};

// 13 VMs of 16 GiB need two hosts, or one with balloons.
constexpr const char* kPool = R"(
length: 100h
conf: {memory: {reclaim: true}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: first, may_sleep: false, cores: 24, memory: 128GiB}
  - {name: "h{n}", count: 2, cores: 24, memory: 128GiB, s3: false, suspend_takes: 30s, resume_takes: 240s}
vms:
  - {name: "vm{n}", count: 13, on: [first, h0], memory: 16GiB, load: [{at: 0s, cpu: 10%}]}
)";

struct Pool {
  void run(Duration time) {
    if (!sim)
      sim.emplace(scenario, experiments::SimulationOptions{.journal = false,
                                                           .changed = [this](const auto& line) {
                                                             tail += to_text(line.reason) + '\n';
                                                           }});
    sim->run_until(reactor::Instant{now += time});
    REQUIRE(sla().killed == 0);
  }
  void pack() {
    run(20min);
    REQUIRE(hosts_in_use() == 1);
  }
  World& world() { return sim->models().world(); }
  const Sla& sla() { return world().totals().sla; }
  Kib actual(std::size_t vm) { return world().vms()[vm].memory.actual(); }
  std::ptrdiff_t hosts_in_use() {
    return std::ranges::count_if(world().hosts(),
                                 [](const Host& host) { return !host.domains.empty(); });
  }
  bool all_have(Kib memory) {
    return std::ranges::all_of(world().vms(),
                               [&](const Vm& vm) { return vm.memory.actual() >= memory; });
  }
  bool all_run() {
    return std::ranges::all_of(world().hosts(), [](const Host& host) {
      return std::ranges::none_of(host.domains, &Domain::lacks_memory);
    });
  }
  bool said(const char* text) const { return tail.find(text) != std::string::npos; }

  Scenario scenario = std::get<Scenario>(read_scenario(kPool));
  std::string tail;
  std::optional<experiments::Simulation> sim;
  Duration now{};
};

TEST_CASE_FIXTURE(Pool, "a host that lacks both memory and CPU does not fill the tail") {
  scenario.settings.rules = {{.vms = {"*"}, .hosts = {"first"}}};
  scenario.settings.reclaim = false;
  scenario.settings.memory_reserve = kGib * 20;
  scenario.vms.resize(7);
  for (VmModel& vm : scenario.vms) {
    vm.on = {"first"};
    vm.vcpus = 4;
    vm.load = std::vector<LoadStep>{{0s, 4'000'000}};
  }
  run(10min);
  CHECK(said("is short of memory"));
  tail.clear();
  run(1min);
  CHECK_FALSE(said("is short of memory"));
}

TEST_CASE_FIXTURE(Pool, "reclaim: guests keep their minimum, and a VM shrinks before it moves") {
  scenario.vms[0].labels = {"reclaim=no"};
  scenario.vms[2].labels = {"min_memory=11GiB"};
  do
    run(1s);
  while (!sim->models().migrator().migrating(1) && now < 20min);
  CHECK(actual(1) < kGib * 10);
  pack();
  CHECK(actual(0) == kGib * 16);
  CHECK(actual(2) >= kGib * 11);
  CHECK(all_have(kGib * 8));
  CHECK(sla().shortages == 0);
}

TEST_CASE_FIXTURE(Pool, "reclaim: no guest loses memory if no host can sleep for it") {
  SUBCASE("the host never sleeps") {
    scenario.settings.power.never_sleep = {"h0"};
  }
  SUBCASE("a dry run") {
    scenario.settings.dry_run = true;
  }
  SUBCASE("too few guests have a balloon") {
    for (VmModel& vm : std::span{scenario.vms}.first(4))
      vm.balloon = BalloonModel::none;
  }
  run(1h);
  CHECK(all_have(kGib * 16));
}

TEST_CASE_FIXTURE(Pool,
                  "reclaim: a guest gets more within two seconds, also without a controller") {
  SUBCASE("with") {}
  SUBCASE("without") {
    scenario.faults = {{FaultKind::controller_killed, {}, 15min, 1h}};
  }
  SUBCASE("with a new agent") {
    scenario.faults = {{FaultKind::controller_killed, {}, 15min, 1h},
                       {FaultKind::agent_dead, {"first"}, 16min, 17min}};
  }
  pack();
  world().need(3, {.need = kGib * 13});
  run(1min);
  CHECK(actual(3) >= kGib * 13);
  CHECK(sla().guests_short <= 2s);
}

TEST_CASE_FIXTURE(Pool, "reclaim: all guests grow at once, while the next host boots") {
  SUBCASE("plain") {}
  SUBCASE("autodeflate") {
    for (VmModel& vm : scenario.vms)
      vm.balloon = BalloonModel::autodeflate;
  }
  pack();
  for (std::size_t vm = 1; vm < scenario.vms.size(); ++vm)
    world().need(vm, {.need = kGib * 13});
  run(2min);
  CHECK(all_have(kGib * 8));
  CHECK_FALSE(all_run());
  run(10min);
  CAPTURE(tail);
  CHECK(all_run());
}

TEST_CASE_FIXTURE(Pool,
                  "reclaim: guests grow during their backups, and a host is ready when those end") {
  for (std::size_t vm = 0; vm < scenario.vms.size(); ++vm) {
    scenario.deeds.push_back({ManualActionKind::job, vm, 0, 21min, 60min});
    scenario.vms[vm].needs = {{25min, kGib * 11}};
  }
  pack();
  run(42min);
  CHECK(all_run());
}

TEST_CASE_FIXTURE(Pool, "reclaim: guests reboot, and write to all their memory") {
  pack();
  for (std::size_t vm = 0; vm < 3; ++vm)
    world().need(vm, {.need = kGib * 4, .reboots = true});
  run(12min);
  CHECK(all_run());
}

TEST_CASE_FIXTURE(
    Pool, "reclaim: a balloon is released while its guest reboots, and QEMU shows the old size") {
  pack();
  world().need(0, {.need = kGib * 4, .reboots = true});
  for (std::size_t vm = 5; vm < scenario.vms.size(); ++vm) {
    world().wish(vm, Wish::off);
    world().end(0, vm, actors::ports::ShutoffReason::crashed);
  }
  run(1min);
  CHECK(world().vms()[0].memory.shown() == kGib * 16);
}

TEST_CASE_FIXTURE(Pool, "reclaim: a guest that keeps its memory counts in full") {
  SUBCASE("it ignores the balloon") {
    scenario.vms[0].balloon = BalloonModel::ignores;
  }
  SUBCASE("it lies") {
    scenario.vms[0].balloon = BalloonModel::lies;
  }
  pack();
  CHECK(sim->reconciler().pool().memory_of(vm_id(0)) > kGib * 16);
}

TEST_CASE_FIXTURE(Pool, "reclaim: a guest that its owner pauses keeps its reservation") {
  scenario.deeds = {{ManualActionKind::pause, 0, 0, 21min, 40min}};
  pack();
  run(10min);
  CHECK(sim->reconciler().pool().memory_of(vm_id(0)) < kGib * 9);
}

TEST_CASE_FIXTURE(Pool, "reclaim: a size that an operator has set stays") {
  pack();
  world().set_balloon(0, kGib * 6);
  world().set_balloon(1, kGib * 12);
  run(2h);
  CHECK(actual(0) == kGib * 6);
  CHECK(actual(1) == kGib * 12);
}

TEST_CASE_FIXTURE(Pool, "reclaim: a precopy is cancelled if its guest runs short") {
  scenario.settings.migration.mode = actors::ports::MigrationMode::precopy;
  scenario.link.bytes_s /= 8;
  do
    run(1s);
  while (!sim->models().migrator().migrating(1) && now < 20min);
  world().need(1, {.need = kGib * 12});
  run(20s);
  CHECK(said("its guest needs more memory"));
  CHECK(all_run());
}

TEST_CASE_FIXTURE(Pool,
                  "reclaim: a VM that its owner starts gets room, and a restart moves nothing") {
  scenario.deeds = {{ManualActionKind::shut_down, 0, 0, 1min, 25min}};
  scenario.faults = {{FaultKind::controller_killed, {}, 40min, 41min}};
  pack();
  tail.clear();
  run(1h);
  CHECK_FALSE(said("migrated"));
  CHECK(sla().guests_short == 0s);
}

TEST_CASE_FIXTURE(Pool, "reclaim: switched off, it wakes a host and releases all balloons") {
  pack();
  actors::Settings settings = scenario.settings;
  settings.reclaim = false;
  sim->controller().command(actors::input::NewSettings{settings, {}});
  run(10min);
  CHECK(all_have(kGib * 16));
}

TEST_CASE_FIXTURE(Pool, "reclaim: a host wakes before the second morning") {
  for (VmModel& vm : scenario.vms)
    vm.needs = {{2h, kGib * 12}, {3h, kGib * 4}, {26h, kGib * 12}};
  run(24h);
  CHECK(hosts_in_use() == 1);
  const Duration before = sla().guests_short;
  run(2h + 10min);
  CHECK(before > 0s);
  CHECK(sla().guests_short == before);
}

}  // namespace memory_test
