// A pool whose VMs belong to a cloud: design.md §10.
#include <doctest/doctest.h>

#include "actors/pool/blockers.h"
#include "actors/pool/start_checks.h"
#include "tests/actors/dice.h"
#include "tests/actors/pools.h"

using namespace actors;
using ports::Scheduling;

namespace {

Settings cloud_of(int hosts, bool postcopy = true) {
  Settings out = pool_of(0, hosts);
  out.manager = {postcopy};
  return out;
}

/// One idle VM on each of s1 and s2. s3 is empty.
World spread_world(const Settings& settings = cloud_of(3)) {
  World world{settings};
  world.add("a", "s1");
  world.add("b", "s2");
  return world;
}

Scheduling& scheduling(World& world, const std::string& host) {
  return world.cloud().nodes[{host}].facts.scheduling;
}

int asleep(const World& world) {
  return static_cast<int>(std::ranges::count_if(world.pool().in_order(), [](const Host* host) {
    return host->actor.state() == HostState::asleep;
  }));
}

/// Like World::run_until(), but fails if a host that the cloud may use is not up.
bool run_safely(World& world, const std::function<bool()>& reached, Duration limit = 10min) {
  return world.run_until(
      [&] {
        for (const auto& [host, node] : world.cloud().nodes)
          if (node.facts.scheduling == Scheduling::open && !world.up(host.text))
            FAIL(host.text << " sleeps, but the cloud would start a VM there");
        return reached();
      },
      limit);
}

World packed_world() {
  World world = spread_world();
  REQUIRE(run_safely(world, [&] { return asleep(world) == 2; }));
  return world;
}

void check_stays_spread(World& world) {
  world.run(10min);
  CHECK(world.migrations().empty());
  CHECK(world.state("s3") == HostState::asleep);
}

std::string why_s3_is_awake(World& world) {
  world.run(5min);
  CHECK(world.commands("s3").empty());
  return why_awake(world.pool(), PoolState::leading, world.seen("s3"));
}

/// Servers of two generations without S3, which boot for four minutes. Each has small, idle VMs.
World rack_world(int hosts, int vms_each) {
  Settings settings = cloud_of(hosts, false);
  for (HostConfig& host : settings.hosts) {
    host.wake_methods = {"ipmi"};
    host.reads_power = true;
  }
  World world{settings};
  const auto memory_of = [](int host) { return Kib{(host % 2 == 0 ? 32 : 16) << 20}; };
  for (int host = 1; host <= hosts; ++host) {
    auto& hardware = world.hardware("s" + std::to_string(host));
    hardware.s3 = false;
    hardware.cores = 4;
    hardware.memory = memory_of(host) + Kib{4 << 20};
    hardware.suspend_takes = 30s;
    hardware.resume_takes = 4min;
  }
  for (int host = 1; host <= hosts; ++host) {
    const std::string name = "s" + std::to_string(host);
    world.cloud().nodes[{name}].capacity.memory = memory_of(host);
    for (int vm = 0; vm < vms_each; ++vm)
      world.add(name + '-' + std::to_string(vm), name);
  }
  world.cloud().opens_after = 30s;
  return world;
}

/// Starts a VM on the emptiest open host, as Nova does. False: "No valid host".
bool create(World& world, const std::string& vm) {
  std::pair<Kib, std::string> best;
  for (const HostConfig& host : world.settings().hosts)
    if (const auto books = world.cloud().books_of(host.name); books.scheduling == Scheduling::open)
      best = std::max(best, {books.free.memory, host.name.text});
  if (best.first < Kib{2 << 20}) return false;
  world.add(vm, best.second);
  return true;
}

bool never() {
  return false;
}

/// Users, guests, the cloud and the controller each do something at random.
void disturb(World& world, Dice& dice, const std::string& new_vm) {
  auto& cloud = world.cloud();
  const std::string vm = dice.pick(world.sim().vms()).id.text();
  if (dice.one_in(4)) create(world, new_vm);
  if (dice.one_in(6) && !world.migrating(vm)) world.stop(vm);
  if (dice.one_in(6)) world.load_all(dice.one_in(2) ? 900 : 50);
  if (dice.one_in(8)) world.run_without_controller(dice.roll(60) * 1s);
  cloud.is_down = dice.one_in(8);
  cloud.refuses_migrations = dice.one_in(10);
  cloud.fails_after_migrations = dice.one_in(20);
  cloud.answers_after = dice.one_in(8) ? dice.roll(50) * 1s : 200ms;
}

void had_a_burst(World& world, std::int64_t vms) {
  for (std::int64_t vm = 0; vm < vms; ++vm)
    world.cloud().creations.push_back({vm_id("old" + std::to_string(vm)),
                                       {},
                                       world.cloud().largest_vm,
                                       world.settings().hosts[0].name});
}

}  // namespace

TEST_CASE(
    "cloud: VMs are packed, hosts sleep cordoned, and load opens a host before its VM comes") {
  World world = packed_world();
  CHECK(world.place("a") == world.place("b"));
  world.cloud().opens_after = 90s;  // longer than a ticket lasts
  world.load_all(900);
  REQUIRE(run_safely(world, [&] { return world.place("a") != world.place("b"); }, 130s));
  CHECK(world.migrations().size() == 2);
  CHECK(world.migrations().back().call.method.mode == ports::MigrationMode::postcopy);
  world.check_replays();
}

TEST_CASE("cloud: an unchanged host is not written to the journal again") {
  World world = packed_world();
  world.run(20s);
  const auto before = world.cloud_hosts_journaled();
  world.run(60s);
  CHECK(before >= 3);
  CHECK(world.cloud_hosts_journaled() == before);
}

TEST_CASE("cloud: postcopy needs the operator's word, and no switch is asked without it") {
  Settings settings = cloud_of(3, false);
  settings.migration.mode = ports::MigrationMode::automatic;
  World world{settings, 60s};
  world.add("a", "s1");
  world.add("b", "s2");
  REQUIRE(world.run_until([&] { return world.migrating("a") || world.migrating("b"); }));
  CHECK(world.migrations().front().call.method.mode == ports::MigrationMode::precopy);
  settings.migration.mode = ports::MigrationMode::postcopy;
  world.run_without_controller(1s);
  world.set(settings);
  REQUIRE(world.run_until([&] { return world.place("a") == world.place("b"); }));
  CHECK(world.acts(ports::DomainAct::switch_over) == 0);
}

TEST_CASE("cloud: a host's own configuration can forbid postcopy") {
  const auto source = [](std::optional<bool> permits) {
    return ports::HostInfo{.facts = ports::HostFacts{.manager_postcopy = permits}};
  };
  CHECK(usual_mode(cloud_of(1), source(false)) == ports::MigrationMode::precopy);
  CHECK(usual_mode(cloud_of(1), source({})) == ports::MigrationMode::automatic);
  CHECK(usual_mode(cloud_of(1, false), source(true)) == ports::MigrationMode::precopy);
  CHECK(usual_mode(pool_of(1, 1), source(false)) == ports::MigrationMode::automatic);
}

TEST_CASE("cloud: VMs move only where the cloud would allow it") {
  World world = spread_world();
  auto& cloud = world.cloud();
  SUBCASE("zones") {
    cloud.nodes[{"s2"}].facts.zone = "other";
  }
  SUBCASE("its books") {
    cloud.largest_vm = {};
    cloud.nodes[{"s1"}].capacity.vcpus = cloud.nodes[{"s2"}].capacity.vcpus = 1;
  }
  SUBCASE("anti-affinity") {
    cloud.vms[vm_id("a")] = cloud.vms[vm_id("b")] = {.group = "web", .at_most = 1};
  }
  SUBCASE("pinned VMs") {
    cloud.vms[vm_id("a")] = cloud.vms[vm_id("b")] = {.pinned = "it is locked"};
  }
  SUBCASE("the emptied host would have to stay awake for new VMs") {
    cloud.largest_vm.memory = {14 << 20};
  }
  check_stays_spread(world);
}

TEST_CASE("cloud: one plan does not book the same room twice") {
  World world{cloud_of(4)};
  world.cloud().largest_vm = {};
  for (const char* host : {"s1", "s2", "s3", "s4"}) {
    world.add(std::string{"on-"} + host, host);
    world.cloud().nodes[{host}].capacity.vcpus = 2;
  }
  world.run(20min);
  CHECK(asleep(world) == 2);
  CHECK(world.migrations().size() == 2);
}

TEST_CASE("cloud: each zone keeps room for a new VM, and wakes a host when that room is used") {
  World world = spread_world();
  world.cloud().nodes[{"s3"}].facts.zone = "empty zone";
  world.cloud().largest_vm.memory = {11 << 20};
  REQUIRE(run_safely(world, [&] { return asleep(world) == 1; }));
  world.run(1min);
  CHECK(scheduling(world, "s3") == Scheduling::open);
  const std::string other = world.place("a") == "s1" ? "s2" : "s1";
  world.add("new", world.place("a"));
  CHECK(run_safely(world, [&] { return scheduling(world, other) == Scheduling::open; }, 30s));
}

TEST_CASE("cloud: on rack servers, a burst of new VMs finds room while the next host boots") {
  World world = rack_world(10, 3);
  had_a_burst(world, 10);
  run_safely(world, never, 20min);
  REQUIRE(asleep(world) >= 6);
  CHECK(world.effects<effect::WakeHost>().empty());
  for (int vm = 0; vm < 24; ++vm) {
    REQUIRE_MESSAGE(create(world, "new" + std::to_string(vm)), vm);
    run_safely(world, never, 30s);
  }
  const auto boots = [](const Change& one) { return one.from == "asleep" && one.to == "waking"; };
  CHECK(std::ranges::count_if(world.changes(), boots) <= 3);  // three small hosts hold 24 VMs
}

TEST_CASE("cloud: after a new VM has found no host, a spare wakes for its next try") {
  World world = packed_world();
  world.cloud().creations = {{.vm = vm_id("new"), .failed = true}};
  REQUIRE(run_safely(world, [&] { return asleep(world) == 1; }, 30s));
  run_safely(world, never, 5min);
  CHECK(asleep(world) == 1);
  world.cloud().time = 31min;
  CHECK(run_safely(world, [&] { return asleep(world) == 2; }));
}

TEST_CASE("cloud: after random faults, exactly the sleeping hosts are cordoned") {
  const char* seeds = std::getenv("NEMURI_CLOUD_SEEDS");
  for (int seed = 1; seed <= (seeds ? std::stoi(seeds) : 2); ++seed) {
    CAPTURE(seed);
    Dice dice{static_cast<std::uint64_t>(seed)};
    World world = rack_world(4, 2);
    auto& cloud = world.cloud();
    had_a_burst(world, dice.roll(8));
    for (int step = 0; step < 40; ++step) {
      run_safely(world, never, (1 + dice.roll(90)) * 1s);
      disturb(world, dice, "new" + std::to_string(step));
    }
    cloud.is_down = cloud.refuses_migrations = cloud.fails_after_migrations = false;
    cloud.answers_after = 200ms;
    world.load_all(50);
    const auto in_step = [&](const Host* host) {
      const HostState state = host->actor.state();
      return scheduling(world, host->name().text) == Scheduling::open ? state == HostState::awake
                                                                      : state == HostState::asleep;
    };
    CHECK(run_safely(
        world,
        [&] {
          return asleep(world) >= 1 && world.pool().migrations.empty() &&
                 std::ranges::all_of(world.pool().in_order(), in_step);
        },
        3h));
  }
}

TEST_CASE("cloud: a VM that is placed just before the cordon keeps its host awake") {
  World world = spread_world();
  REQUIRE(world.run_until([&] { return scheduling(world, "s3") == Scheduling::cordoned; }));
  world.run(2s);
  world.cloud().nodes[{"s3"}].facts.allocated = true;
  CHECK(why_s3_is_awake(world).ends_with("has an allocation here"));
  CHECK(scheduling(world, "s3") == Scheduling::open);
}

TEST_CASE("cloud: nemuri refuses at once to stop its VMs") {
  const World world = packed_world();
  CHECK(why_not_stop(world.pool(), vm_id("a"), false).starts_with("the VM belongs to the cloud"));
}

TEST_CASE("cloud: a host with a duty stays awake and open") {
  World world = spread_world();
  world.cloud().nodes[{"s3"}].facts.duty = "it runs routers";
  CHECK(why_s3_is_awake(world).ends_with("it runs routers"));
  CHECK(world.effects<effect::Cordon>("s3").empty());
}

TEST_CASE("cloud: a host that somebody else has closed is left as it is") {
  World world = spread_world();
  world.cloud().nodes[{"s3"}].facts = {.scheduling = Scheduling::closed, .why_closed = "new disks"};
  world.add("c", "s1", 900);
  world.add("d", "s2", 900);
  world.load_all(900);
  CHECK(why_s3_is_awake(world).ends_with("new disks"));
  CHECK(world.effects<effect::Cordon>("s3").empty());
  CHECK(world.seen("s3").use.residents.empty());
}

TEST_CASE("cloud: a sleeping host that somebody opens is cordoned again") {
  World world = packed_world();
  scheduling(world, "s3") = Scheduling::down;
  CHECK(world.run_until([&] { return scheduling(world, "s3") == Scheduling::cordoned; }, 10s));
}

TEST_CASE("cloud: the next controller ends a cordon that is no longer needed") {
  World world = spread_world();
  REQUIRE(world.run_until([&] { return scheduling(world, "s3") == Scheduling::cordoned; }));
  world.run_without_controller(10s);
  REQUIRE(world.up("s3"));
  Settings settings = world.settings();
  SUBCASE("the host may not sleep") {
    settings.hosts.back().may_sleep = false;
  }
  SUBCASE("a dry run") {
    settings.dry_run = true;
  }
  world.set(settings);
  CHECK(run_safely(world, [&] { return scheduling(world, "s3") == Scheduling::open; }, 30s));
  world.run(5min);
  CHECK(world.effects<effect::Cordon>("s3").size() == 1);
}

TEST_CASE("cloud: a maintenance cordons the host until its end") {
  Settings settings = cloud_of(3);
  settings.hosts.back().may_sleep = false;
  World world = spread_world(settings);
  world.run(10s);
  for (const bool on : {true, false}) {
    world.give(input::MaintenanceAsked{{"s3"}, on});
    world.run(15s);
    CHECK(scheduling(world, "s3") == (on ? Scheduling::cordoned : Scheduling::open));
  }
}

TEST_CASE("cloud: while it is down or slow, no VM moves and no host falls asleep") {
  World world = spread_world();
  auto& cloud = world.cloud();
  REQUIRE(world.run_until([&] { return scheduling(world, "s3") == Scheduling::cordoned; }));
  SUBCASE("down") {
    cloud.is_down = true;
  }
  SUBCASE("slow") {
    cloud.answers_after = 4min;
  }
  world.run(3min);
  CHECK(world.reconciler().pool_state() == PoolState::held);
  CHECK(world.count("default", ReasonCode::cloud_silent) == 1);
  CHECK(world.place("a") + world.place("b") == "s1s2");
  CHECK(asleep(world) == 0);
  cloud.is_down = false;
  cloud.answers_after = 200ms;
  CHECK(run_safely(world, [&] { return asleep(world) == 2; }));
  world.check_replays();
}

TEST_CASE("cloud: a migration that it accepts and then refuses leaves the VM where it is") {
  World world = spread_world();
  world.cloud().refuses_migrations = true;
  world.run(10min);
  CHECK(world.place("a") + world.place("b") == "s1s2");
  CHECK(world.count("m1", ReasonCode::migration_failed) == 1);
  CHECK(world.migrations().size() <= 8);
}

TEST_CASE("cloud: a failure after libvirt has finished is reported, and spares the next VM") {
  World world = spread_world();
  world.cloud().fails_after_migrations = true;
  REQUIRE(world.run_until([&] { return world.place("a") == world.place("b"); }));
  world.run(10s);
  CHECK(world.count("a", ReasonCode::cloud_failed_late) +
            world.count("b", ReasonCode::cloud_failed_late) ==
        1);
  CHECK(world.seen(world.place("a")).actor.quarantined_until());
}

TEST_CASE("cloud: a drain makes room for a large flavor, one migration at a time") {
  World world{cloud_of(3), 20s};
  world.cloud().largest_vm.memory = {15 << 20};
  for (const char* vm : {"a", "b"})
    for (const char* host : {"s1", "s2", "s3"})
      world.add(std::string{vm} + host, host);
  Settings settings = world.settings();
  settings.tickets = 4;
  world.set(settings);
  REQUIRE(world.run_until(
      [&] {
        std::set<HostId> sources;
        for (const auto& [id, migration] : world.pool().migrations)
          if (!sources.insert(migration.plan().source).second) FAIL("two migrations from one host");
        return asleep(world) == 1;
      },
      30min));
  world.run(10min);
  CHECK(asleep(world) == 1);
  CHECK(world.migrations().size() == 4);
}

TEST_CASE("cloud: a host that refuses to sleep is opened again") {
  World world = spread_world();
  world.host("s3").refuses = ports::RefusalKind::unable;
  REQUIRE(world.run_until([&] { return world.state("s3") == HostState::faulty; }));
  CHECK(world.run_until([&] { return scheduling(world, "s3") == Scheduling::open; }, 15s));
}

TEST_CASE("cloud: a woken host that does not report stays awake, and the VM takes another one") {
  World world = packed_world();
  const std::string home = world.place("a");
  world.load_all(900);
  REQUIRE(world.run_until([&] { return asleep(world) == 1; }));
  const std::string other = home == "s1" ? "s2" : "s1";
  const std::string first = world.state(other) == HostState::asleep ? "s3" : other;
  world.cloud().nodes[{first}].reports = false;
  REQUIRE(run_safely(world, [&] { return world.place("a") != world.place("b"); }, 3min));
  world.run(5min);
  CHECK(world.seen(first).use.residents.empty());
  CHECK(world.state(first) == HostState::awake);
  CHECK(world.count(first, ReasonCode::uncordon_failed) == 1);
  CHECK(world.reconciler().alerts().open().size() == 1);
  world.cloud().nodes[{first}].reports = true;
  CHECK(run_safely(world, [&] { return world.state(first) == HostState::asleep; }));
  CHECK(world.reconciler().alerts().open().empty());
}

TEST_CASE("cloud: a broken postcopy is resumed through libvirt") {
  World world = spread_world(by_postcopy(cloud_of(3)));
  REQUIRE(world.run_until([&] { return !world.migrations().empty(); }));
  const ports::MigrateCall call = world.migrations().front().call;
  world.break_postcopy(call.vm == vm_id("a") ? "a" : "b");
  world.mend(call.source.text, FaultKind::postcopy_broken);
  REQUIRE(world.run_until([&] { return asleep(world) == 2; }));
  CHECK(world.effects<effect::ResumePostcopy>().size() == 1);
}

TEST_CASE("cloud: a host that still looks down just after its uncordon gets time to open") {
  CloudNode node;
  const auto read = [&](Duration at, Scheduling state) {
    const ports::CloudHost host{.host = {"h"}, .scheduling = state};
    node.read(reactor::Instant{at}, reactor::Instant{at}, &host);
  };
  read(1s, Scheduling::cordoned);
  REQUIRE(node.want(false));
  read(2s, Scheduling::down);
  CHECK_FALSE(node.why_closed());
  node.call_ended(reactor::Instant{3s}, {});
  read(4s, Scheduling::down);
  CHECK_FALSE(node.why_closed());
  CHECK_FALSE(node.is_open());
  read(30s, Scheduling::down);
  CHECK(node.why_closed());
}
