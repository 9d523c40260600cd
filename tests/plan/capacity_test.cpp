// What fits, against pools in which the VMs are really created, and the hosts really emptied.
#include "tools/sim/plan/capacity.h"

#include <fmt/format.h>

#include "tests/plan/pools.h"
#include "tools/sim/plan/cpu_needs.h"

namespace {

using namespace std::chrono_literals;
using namespace planning;
using tests::RealPool;

const std::string kPool = R"(
length: 24h
conf: {memory: {reclaim: false}}
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: "old{n}", count: 3, cores: 24, memory: 64GiB, s3: false, resume_takes: 4m}
  - {name: "new{n}", count: 2, cores: 32, memory: 128GiB, s3: false, resume_takes: 4m}
vms:
  - {name: "small{n}", count: 15, on: ["old{n}", "new{n}"], vcpus: 2, memory: 3GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: "large{n}", count: 5, on: ["old{n}", "new{n}"], vcpus: 8, memory: 22GiB, load: [{at: 0s, cpu: 50%}]}
)";

/// Types `nemuri create` once a minute, until nemuri refuses. Returns how many of these VMs run.
std::int64_t create_until_refused(RealPool& real, actors::Kib memory) {
  drivers::sim::World& world = real.simulation.models().world();
  const std::size_t before = world.vms().size();
  for (std::size_t place = before;; ++place) {
    const actors::VmId id = drivers::sim::vm_id(place);
    const drivers::sim::VmModel model{
        .name = fmt::format("created{}", place), .on = {}, .memory = memory, .load = {}};
    const auto decision =
        actors::commands::accept({real.simulation.loop().now(), real.simulation.reconciler()},
                                 actors::api::Create{}, requirements_of(id, model));
    if (!decision.ok()) break;
    world.add_vm(id, model);
    real.simulation.controller().keep_definition(summary_of(id, model),
                                                 drivers::sim::definition_of(id));
    real.simulation.controller().commands(decision.value().inputs);
    real.run(1min);
  }
  real.run(10min);
  return std::ssize(real.pool().vms) - static_cast<std::int64_t>(before);
}

TEST_CASE("capacity: all VMs that are said to fit do start, and hardly more") {
  for (const reactor::Duration age : {2min, 60min})
    for (const std::int64_t gib : {2, 7, 16, 40}) {
      CAPTURE(gib);
      CAPTURE(age.count());
      RealPool real{kPool};
      real.run(age);
      const Picture picture = real.picture();
      const std::int64_t said = room_for(picture, {1, {gib << 20}}).vms();
      const std::int64_t started = create_until_refused(real, {gib << 20});
      CHECK(said <= started);
      CHECK(said * 10 >= started * 9);
    }
}

TEST_CASE("capacity: CPU limits the count, and a spare for a failed host lowers it") {
  RealPool real{kPool, {{"conf.dry_run", "true"}}};
  real.run(2min);
  const Picture picture = real.picture();
  const actors::Mcores peak = cpu_needs_of(picture).front().peak;
  const Room wide = room_for(picture, {64, {1 << 20}});
  CHECK(wide.vms() == (136'000 * 85 / 100 - peak.count) / wide.cpu_of_each.count);
  CHECK(wide.by_memory > wide.vms());
  const Room room = room_for(picture, {1, {8 << 20}});
  REQUIRE(room.with_spare);
  CHECK(room.vms() - *room.with_spare >= 128 / 8 - 4);  // small VMs can use the gaps of four hosts
  CHECK(*room.with_spare > 0);
}

TEST_CASE("capacity: the loss of a host is fatal if memory, CPU or a rule is in the way") {
  const auto fatal = [](std::vector<drivers::sim::Override> changes) {
    changes.push_back({"conf.dry_run", "true"});
    RealPool real{kPool, changes};
    real.run(2min);
    const Picture picture = real.picture();
    return fatal_losses(picture);
  };
  CHECK(fatal({}).empty());
  CHECK(fatal({{"hosts.old{n}.cpu_generation", "1"},
               {"hosts.new{n}.cpu_generation", "2"},
               {"vms.large{n}.memory", "40GiB"}})
            .empty());
  const auto by_memory =
      fatal({{"vms.large{n}.memory", "54GiB"}, {"hosts.new{n}.memory", "100GiB"}});
  REQUIRE(by_memory.size() == 5);
  CHECK(by_memory[0].stranded.at(0).vm == "large0");
  const auto by_rule = fatal({{"conf.rules", "[{vms: [small0], hosts: [old0]}]"}});
  REQUIRE(by_rule.size() == 1);
  CHECK(by_rule[0].hosts == std::vector<actors::HostId>{{"old0"}});
  const auto by_cpu = fatal({{"hosts.old{n}.cores", "1"}, {"hosts.new{n}.cores", "1"}});
  REQUIRE(by_cpu.size() == 5);
  CHECK(by_cpu[0].lacks_cpu() > actors::Mcores{});
}

TEST_CASE("capacity: new VMs get the rules of their example") {
  RealPool real{
      kPool, {{"conf.dry_run", "true"}, {"conf.rules", "[{vms: [small0, small1], at_most: 1}]"}}};
  real.run(2min);
  const Picture picture = real.picture();
  const auto& example = *std::ranges::find(picture.scenario.vms, "small0", &sim::VmModel::name);
  const Room room = room_for(picture, {1, {1 << 20}, example});
  CHECK(room.vms() == 3);
  CHECK(room.with_spare == 2);
}

TEST_CASE("capacity: only the cores count that a VM can get") {
  RealPool real{kPool,
                {{"conf.dry_run", "true"},
                 {"vms.large{n}.on", "[\"new{n}\"]"},
                 {"vms.large{n}.memory", "2GiB"},
                 {"vms.large{n}.load", "[{at: 0s, cpu: 800%}]"}}};
  real.run(2min);
  Picture picture = real.picture();
  const auto without_new0 = [](Picture copy) { return retire(copy, {{"new0"}}); };
  REQUIRE(without_new0(picture).is_survived());

  SUBCASE("its CPU model keeps it on two hosts") {
    for (std::size_t place = 0; place < picture.barriers.size(); ++place)
      if (picture.scenario.vms[place].name.starts_with("large"))
        picture.barriers[place] = {{Tie::cpu_model, "", false, {{"old0"}, {"old1"}, {"old2"}}}};
    const Loss loss = without_new0(picture);
    CHECK(loss.confined_to == std::vector<actors::HostId>{{"new1"}});
    CHECK(loss.peak_load.count == doctest::Approx(5 * 8'000).epsilon(0.07));  // the history rounds
    CHECK(loss.admitted_cpu.count == doctest::Approx(32'000 * 0.85).epsilon(0.01));
  }
  SUBCASE("no other host is large enough") {
    for (sim::HostModel& host : picture.scenario.hosts)
      if (host.plan.name.text != "new0") host.capacity = {7'000};
    CHECK(without_new0(picture).stranded.at(0).why.contains("too few cores"));
  }
}

TEST_CASE("capacity: a host that has fallen silent gets no VMs") {
  RealPool real{kPool + "faults: [{kind: agent_silent, host: new1, at: 2m, until: 1h}]",
                {{"conf.dry_run", "true"}}};
  real.run(1min);
  const std::int64_t before = room_for(real.picture(), {1, {70 << 20}}).vms();
  real.run(5min);
  Picture picture = real.picture();
  CHECK(before == 2);
  CHECK(room_for(picture, {1, {70 << 20}}).vms() == 1);
  CHECK_FALSE(retire(picture, {{"new0"}, {"old0"}, {"old1"}}).is_survived());
}

TEST_CASE("capacity: a host that has failed a target check gets no VMs") {
  RealPool real{kPool + "faults: [{kind: storage_lost, host: new1, at: 0s, until: 10h}]",
                {{"conf.power.never_sleep", "[new1]"}}};
  real.run(1min);
  const std::vector<actors::HostId> others{{"new0"}, {"old0"}};
  REQUIRE(real.simulation.command(actors::api::Maintenance{{}, others}).ok());
  real.run(10min);
  Picture picture = real.picture();
  const Loss loss = retire(picture, {{"new0"}, {"old0"}, {"old1"}, {"old2"}});
  REQUIRE_FALSE(loss.stranded.empty());
  CHECK(loss.stranded[0].why.contains("new1"));
}

TEST_CASE("capacity: a host that sleeps counts only if its CPU is known to fit") {
  RealPool real{R"(
length: 24h
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: new, cores: 8, memory: 32GiB, cpu_generation: 2}
  - {name: old, cores: 8, memory: 32GiB, cpu_generation: 1}
vms: [{name: web, on: new, memory: 2GiB, cpu: common, load: [{at: 0s, cpu: 10%}]}]
)"};
  const auto without_new = [&] {
    Picture picture = real.picture();
    return retire(picture, {{"new"}});
  };
  real.run(30min);
  REQUIRE(real.hosts_awake() == 1);
  CHECK(without_new().is_survived());
  real.simulation.restart(real.pool().settings);
  real.run(5min);
  CHECK(without_new().stranded.at(0).why.contains("type `nemuri wake old`"));
}

TEST_CASE("capacity: hosts can retire if and only if a maintenance empties them") {
  for (const auto& [hosts, expected] : std::vector<std::pair<std::vector<actors::HostId>, bool>>{
           {{{"new0"}, {"old1"}}, true}, {{{"new0"}, {"new1"}, {"old0"}}, false}}) {
    RealPool real{kPool};
    real.run(2min);
    Picture picture = real.picture();
    CHECK(retire(picture, hosts).is_survived() == expected);
    CHECK(picture.scenario.hosts.size() == (expected ? 3 : 5));
    REQUIRE(real.simulation.command(actors::api::Maintenance{{}, hosts}).ok());
    real.run(30min);
    CHECK(expected == std::ranges::all_of(hosts, [&](const actors::HostId& host) {
            return real.pool().hosts.at(host).use.residents.empty();
          }));
  }
}

}  // namespace
