// Migrations that are in the middle when the reconciler comes: the controller before it was killed.
#include <doctest/doctest.h>

#include "actors/base/json.h"
#include "actors/controller/tables.h"
#include "actors/reconciler/reconciler.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

void save_migration(World& world, const std::string& from, const std::string& to,
                    ports::MigrationMode mode = ports::MigrationMode::postcopy) {
  world.models().store().apply(tables::save_migration({.vm = vm_id("a"),
                                                       .name = "a",
                                                       .vcpus = 1,
                                                       .max_memory = {1 << 20},
                                                       .source = {from},
                                                       .target = {to},
                                                       .method = {mode}},
                                                      ""));
}

/// No controller runs yet. An earlier one began to migrate `a` from `from` to `to`.
World met_under_way(const std::string& from, const std::string& to, Phase phase,
                    Duration copy_takes = 20s) {
  World world{pool_of(1, 2), copy_takes};
  save_migration(world, from, to);
  world.add("a", from, 300);
  world.add("b", "wh1", 80);
  using enum ports::MigrationMode;
  world.move("a", to, phase == Phase::copying ? automatic : postcopy);
  world.run_without_controller(phase == Phase::resumed ? 1s : 100ms);
  return world;
}

/// An earlier controller began a precopy of `a`, which takes an hour.
World met_copying(const Settings& settings) {
  World world{settings, 1h};
  save_migration(world, "wh1", "s1", ports::MigrationMode::precopy);
  world.add("a", "wh1", 300);
  world.move("a", "s1");
  world.run_without_controller(1s);
  return world;
}

const Migration* record(const World& world) {
  return world.pool().migration_of(vm_id("a"));
}

}  // namespace

TEST_CASE(
    "reconciler: a postcopy found under way: followed to its end, and held where it arrived") {
  for (const auto phase : {Phase::copying, Phase::switched, Phase::resumed}) {
    World world = met_under_way("wh1", "s1", phase);
    REQUIRE(world.run_until([&] { return record(world) != nullptr; }, 2s));
    CHECK(world.vm_state("a") == VmState::moving);
    CHECK(to_json(status_of(world.now(), world.reconciler()))["migrations"][0]["mode"] ==
          "postcopy");
    if (phase == Phase::copying)
      REQUIRE(world.models().migrator().switch_over(world.vm_at("a")).ok());
    REQUIRE(world.run_until([&] { return record(world)->phase() == Phase::resumed; }, 5s));
    world.run(10s);
    CHECK(world.vm_state("a") == VmState::moving);
    CHECK(world.state("s1") == HostState::awake);
    REQUIRE(world.run_until([&] { return world.out("a"); }, 20s));
    CHECK(record(world) == nullptr);
    CHECK(world.place("a") == "s1");
    CHECK(world.migrations().empty());
    world.run(60s);
    world.check_replays();
  }
}

TEST_CASE("reconciler: a return found under way: its target counts it, and it is parked there") {
  World world = met_under_way("s1", "wh1", Phase::resumed);
  REQUIRE(world.run_until([&] { return record(world) != nullptr; }, 2s));
  world.run(5s);
  CHECK(world.seen("wh1").admission.state_of(vm_id("a")) == RequestState::moving);
  REQUIRE(world.run_until([&] { return world.parked("a"); }, 30s));
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 30s));
  world.check_replays();
}

TEST_CASE("reconciler: one found under way that comes to nothing: stays, is settled, left alone") {
  World world = met_copying(pool_of(1, 1));
  REQUIRE(world.run_until([&] { return record(world) != nullptr; }, 2s));
  REQUIRE(world.models().migrator().abort(world.vm_at("a")).ok());
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::migration_failed) == 1; }, 5s));
  REQUIRE(world.run_until([&] { return world.parked("a"); }, 15s));
  CHECK(record(world) == nullptr);
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 15s));
  world.check_replays();
}

// libvirt says of it that it was migrated until it starts anew.
TEST_CASE("reconciler: one found while it is copied that had come by a migration before: adopted") {
  World world = met_copying(pool_of(1, 1));
  world.sim().set_state(world.host_at("wh1"), world.vm_at("a"),
                        ports::DomainState::running_migrated, true);
  REQUIRE(world.run_until([&] { return record(world) != nullptr; }, 2s));
  CHECK(record(world)->plan().source.text == "wh1");
  CHECK(record(world)->plan().target.text == "s1");
  world.check_replays();
}

TEST_CASE("reconciler: one found under way that takes long: never given up while both ends go on") {
  World world = met_under_way("wh1", "s1", Phase::resumed, 10min);
  world.run(9min);
  REQUIRE(record(world) != nullptr);
  CHECK(record(world)->phase() == Phase::resumed);
  CHECK(world.run_until([&] { return world.out("a"); }, 2min));
}

TEST_CASE(
    "reconciler: a VM that somebody moves later: his, not adopted; told where it is in the end") {
  World world{pool_of(1, 1)};
  world.add("a", "wh1", 80);
  world.add("b", "s1", 800);
  const auto settled = [&] { return world.parked("a"); };
  REQUIRE(world.run_until(settled, 30s));
  world.move("a", "s1", ports::MigrationMode::postcopy);
  world.run(1s);
  CHECK_FALSE(world.seen("wh1").watched().empty());
  CHECK(record(world) == nullptr);
  CHECK(world.run_until([&] { return world.count("a", ReasonCode::moved_by_operator) == 1; }, 5s));
  world.check_replays();
}

TEST_CASE("reconciler: dry run: one found under way that never ends is not aborted") {
  for (const bool dry : {false, true}) {
    Settings settings = pool_of(1, 1);
    settings.dry_run = dry;
    settings.migration.status_timeout = 20s;
    World world = met_copying(settings);
    world.fail("s1", FaultKind::migration_stalled);
    world.run(1min);
    CHECK((record(world) && record(world)->phase() == Phase::copying) == dry);
    CHECK((world.acts(ports::DomainAct::abort) == 0) == dry);
  }
}

TEST_CASE("reconciler: somebody else's migration, found under way, is never given up by nemuri") {
  Settings settings = pool_of(1, 1);
  settings.migration.status_timeout = 20s;
  World world = met_copying(settings);
  world.fail("s1", FaultKind::migration_stalled);
  world.models().store().apply(tables::drop_migration(vm_id("a")));
  world.run(1min);
  CHECK(world.acts(ports::DomainAct::abort) == 0);
  CHECK(world.state("s1") == HostState::awake);
  const Json status = to_json(status_of(world.now(), world.reconciler()));
  CHECK(status["migrations"].at(0)["id"] == "manual");
  CHECK(status["shut_off"].empty());
}

namespace {

/// A reconciler that meets a broken postcopy of `a`, which then looks so at its target, for 2 min.
template <class Note>
void meet_broken(ports::DomainState at_target, const Settings& settings, const Note& note) {
  using ports::DomainState;
  Reconciler reconciler{settings};
  reactor::Instant now{1h};
  std::vector<Input> answers;
  const auto turn = [&](std::vector<Input> inputs) {
    inputs.insert(inputs.end(), answers.begin(), answers.end());
    answers.clear();
    for (const Effect& effect : reconciler.turn(now, inputs).effects) {
      std::visit(note, effect);
      if (const auto* keep = std::get_if<effect::SaveDefinition>(&effect))
        answers.emplace_back(input::DefinitionDone{keep->migration, std::nullopt});
      if (const auto* search = std::get_if<effect::Search>(&effect))
        answers.emplace_back(input::Searched{search->migration, {}});  // there is no third host
    }
  };
  const auto look = [](DomainState state) {
    return ports::DomainStatus{.vm = vm_id("a"),
                               .domain_id = is_gone(state) ? 0 : 7,
                               .state = state,
                               .name = "a",
                               .vcpus = 1};
  };
  const auto left = look(DomainState::paused_postcopy_failed);
  turn({input::Leading{
      1, {}, {{.vm = vm_id("a"), .name = "a", .source = {"wh1"}, .target = {"s1"}}}}});
  for (const auto& [host, here] :
       {std::pair{"wh1", left}, {"s1", look(DomainState::running_postcopy_failed)}}) {
    turn({input::InfoRead{{host}, ports::HostInfo{.host = {host}, .boot = {host}}}});
    turn({input::Connected{{host}, {here}}});
  }
  for (int second = 0; second < 120; ++second, now += 1s)
    turn({input::Ticked{}, input::StatusRead{{"wh1"}, vm_id("a"), left},
          input::StatusRead{{"s1"}, vm_id("a"), look(at_target)}});
}

std::set<std::string> changes_to_broken(ports::DomainState at_target, bool dry) {
  Settings settings = pool_of(1, 1);
  settings.dry_run = dry;
  settings.migration.on_lost = OnLost::restart;
  std::set<std::string> out;
  meet_broken(at_target, settings, [&](const auto& effect) {
    if (effect.kConsequences) out.emplace(effect.kKind);
  });
  return out;
}

/// Texts of the alerts, in their order.
std::vector<std::string> alerts_of_broken(ports::DomainState at_target, Settings settings) {
  std::vector<std::string> out;
  meet_broken(at_target, settings, [&](const auto& effect) {
    if constexpr (std::is_same_v<std::decay_t<decltype(effect)>, effect::SendAlert>)
      out.push_back(std::string{name_of(effect.alert.kind)} + ": " + to_text(effect.alert.reason));
  });
  return out;
}

}  // namespace

TEST_CASE("reconciler: a VM that is lost: the alert has the command that recovers it") {
  const auto said = alerts_of_broken(ports::DomainState::absent, pool_of(1, 1));
  const auto lost =
      std::ranges::find_if(said, [](const auto& it) { return it.starts_with("lost: "); });
  REQUIRE(lost != said.end());
  CHECK(lost->contains("type `nemuri recover a`"));
}

TEST_CASE("reconciler: dry run: one found broken, or lost, is left as it is") {
  using Changes = std::set<std::string>;
  constexpr auto kBroken = ports::DomainState::running_postcopy_failed;
  CHECK(changes_to_broken(kBroken, false).contains("resume_postcopy"));
  CHECK(changes_to_broken(kBroken, true) == Changes{});
  CHECK(changes_to_broken(ports::DomainState::absent, false).contains("act"));
  CHECK(changes_to_broken(ports::DomainState::absent, true) == Changes{});
}
