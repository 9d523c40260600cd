// What fits, against pools in which the VMs are really created, and the hosts really emptied.
#include "tools/sim/plan/capacity.h"

#include <fmt/format.h>

#include "tests/plan/pools.h"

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
      const std::int64_t said = room_for(picture, {1, {gib << 20}}, levels_of(picture).peak).vms();
      const std::int64_t started = create_until_refused(real, {gib << 20});
      CHECK(said <= started);
      CHECK(said * 10 >= started * 9);
    }
}

TEST_CASE("capacity: CPU limits the count, and a spare for a failed host lowers it") {
  RealPool real{kPool, {{"conf.dry_run", "true"}}};
  real.run(2min);
  const Picture picture = real.picture();
  const Level peak = levels_of(picture).peak;
  const Room wide = room_for(picture, {64, {1 << 20}}, peak);
  CHECK(wide.vms() == (136'000 * 85 / 100 - peak.load_of(picture).count) / wide.cpu_of_each.count);
  CHECK(wide.by_memory > wide.vms());
  const Room room = room_for(picture, {1, {8 << 20}}, peak);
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
    return fatal_losses(picture, levels_of(picture).usual);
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

TEST_CASE("capacity: hosts can retire if and only if a maintenance empties them") {
  for (const auto& [hosts, expected] : std::vector<std::pair<std::vector<actors::HostId>, bool>>{
           {{{"new0"}, {"old1"}}, true}, {{{"new0"}, {"new1"}, {"old0"}}, false}}) {
    RealPool real{kPool};
    real.run(2min);
    Picture picture = real.picture();
    CHECK(retire(picture, hosts, levels_of(picture).usual).is_survived() == expected);
    CHECK(picture.scenario.hosts.size() == (expected ? 3 : 5));
    REQUIRE(real.simulation.command(actors::api::Maintenance{{}, hosts}).ok());
    real.run(30min);
    CHECK(expected == std::ranges::all_of(hosts, [&](const actors::HostId& host) {
            return real.pool().hosts.at(host).use.residents.empty();
          }));
  }
}

}  // namespace
