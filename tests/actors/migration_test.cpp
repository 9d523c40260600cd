#include "actors/migration/migration.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "tests/actors/dice.h"
#include "tests/actors/migration_fixture.h"
#include "tests/actors/snapshot.h"

TEST_CASE("migration: begins: its definition is kept first, the call follows") {
  MigrationFixture life;
  CHECK(life.on(Begin{}).effects == std::vector{MigrationEffect::save_definition});
  CHECK(life.on(DefinitionSaved{}).effects == std::vector{MigrationEffect::call});
  CHECK(life.phase() == copying);
}

TEST_CASE("migration: its definition can't be kept: it stays, and libvirt is not called") {
  MigrationFixture life;
  life.on(Begin{});
  CHECK(life.on(DefinitionSaved{"no space"}).effects.empty());
  CHECK(life.phase() == failed);
  CHECK(life.migration.reason().detail == "no space");
}

TEST_CASE(
    "migration: postcopy as libvirt.md saw it: switched, resumed, complete, with its downtime") {
  MigrationFixture life = resumed_one();
  life.after(2s, EventReceived{kTarget, DomainEvent::resumed_migrated});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  CHECK(life.phase() == resumed);
  life.on(Counted{{.source = {"wh1"}, .vm = vm_id("v"), .bytes = 2048, .page_requests = 7}});
  CHECK(life.phase() == complete);
  CHECK(life.migration.downtime() == 300ms);
  CHECK(life.migration.total() == 2'400ms);
  CHECK(life.migration.reason().values == std::vector<std::int64_t>{300, 2400, 2, 7, 0});
}

TEST_CASE("migration: precopy: complete from copying") {
  MigrationFixture life = copying_one();
  life.on(EventReceived{kSource, DomainEvent::suspended_migrating});
  life.after(280ms, EventReceived{kTarget, DomainEvent::resumed_migrated});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  life.on(CallEnded{});
  SUBCASE("with statistics") {
    life.on(Counted{});
  }
  SUBCASE("they never come") {
    life.found_at_target();
  }
  CHECK(life.phase() == complete);
  CHECK(life.migration.downtime() == 280ms);
}

TEST_CASE("migration: the source's last word is lost: a look a second later finds it complete") {
  MigrationFixture life = resumed_one();
  life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
  CHECK(life.after(900ms, Tick{}).effects.empty());
  CHECK(life.after(100ms, Tick{}).effects == kPolls);
  life.found_at_target();
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: found at its target before the events came: they are waited for") {
  MigrationFixture life = resumed_one();
  life.on(CallEnded{});
  life.look(DomainState::absent, DomainState::running_migrated);
  CHECK(life.phase() == resumed);
  CHECK(life.on(Tick{}).effects == kPolls);
  life.on(Counted{{.page_requests = 7}});
  life.look(DomainState::absent, DomainState::running_migrated);
  CHECK(life.migration.reason().code == ReasonCode::migration_complete);
}

TEST_CASE("migration: the call ends before the source's last events: the statistics still count") {
  MigrationFixture life = resumed_one();
  life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
  life.on(CallEnded{});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  life.on(Counted{{.page_requests = 7}});
  CHECK(life.migration.reason().code == ReasonCode::migration_complete);
}

TEST_CASE("migration: libvirt refuses: it stays, at once") {
  MigrationFixture life = copying_one();
  life.on(CallEnded{reactor::Error{reactor::Errc::refused, "unsafe migration"}});
  CHECK(life.phase() == failed);
  CHECK(life.migration.reason().detail == "unsafe migration");
}

TEST_CASE("migration: the call's error is not the truth: both ends are looked at") {
  MigrationFixture life = resumed_one();
  CHECK(life.on(CallEnded{kBroken}).changes.empty());
  CHECK(life.on(Tick{}).effects == kPolls);
  life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  CHECK(life.phase() == resumed);
  life.after(1s, Tick{});
  life.found_at_target();
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: found on its source only: stayed once the call is over, not before") {
  MigrationFixture life = copying_one();
  life.on(EndDisconnected{kTarget});
  life.look(DomainState::running, DomainState::absent);
  CHECK(life.phase() == copying);
  life.on(CallEnded{kBroken});
  life.look(DomainState::running, DomainState::absent);
  CHECK(life.phase() == failed);
}

// libvirt.md §2 C1, and hosts that crash: nobody can put the halves together.
TEST_CASE("migration: no end has the whole of it, and a second look agrees: lost") {
  const std::vector<std::pair<DomainState, DomainState>> halves{
      {DomainState::absent, DomainState::shut_off},
      {DomainState::absent, DomainState::running_postcopy},
      {DomainState::paused_postcopy_failed, DomainState::absent}};
  for (const auto& [source, target] : halves)
    for (MigrationFixture life :
         {copying_one(), switched_one(), resumed_one(), stranded_one(resumed_one())}) {
      life.on(CallEnded{kBroken});
      life.look(source, target);
      CHECK(life.phase() != lost);
      life.look(source, target);
      CHECK(life.phase() == lost);
    }
  MigrationFixture early;
  early.on(Begin{});
  early.look(DomainState::absent, DomainState::absent);
  CHECK(early.after(1s, Tick{}).effects == kPolls);
  early.look(DomainState::absent, DomainState::absent);
  CHECK(early.phase() == lost);
}

TEST_CASE("migration: the source went while the target was looked at: no verdict of two moments") {
  MigrationFixture life = resumed_one();
  life.on(CallEnded{kBroken});
  life.on(Polled{kTarget, DomainState::running_postcopy});
  life.on(Polled{kSource, DomainState::absent});
  CHECK(life.phase() == resumed);
  life.found_at_target();
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: an answer got lost: while its source has a job it has not stayed") {
  MigrationFixture life = copying_one();
  life.on(CallEnded{kBroken});
  for (int i = 0; i < 100; ++i) {
    life.after(1s, Tick{});
    life.on(Polled{kSource, DomainState::running, true});
    life.on(Polled{kTarget, DomainState::absent});
    REQUIRE(life.phase() == copying);
  }
  life.look(DomainState::running, DomainState::absent);
  CHECK(life.phase() == failed);
}

TEST_CASE("migration: one end does not answer: no verdict") {
  MigrationFixture life = resumed_one();
  life.on(CallEnded{kBroken});
  life.on(Polled{kSource, DomainState::absent});
  life.on(Polled{kTarget, std::nullopt});
  CHECK(life.phase() == resumed);
}

TEST_CASE("migration: a look after a doubt joins no older look") {
  MigrationFixture life = resumed_one();
  life.on(Polled{kSource, DomainState::absent});
  life.on(CallEnded{kBroken});
  life.on(Tick{});
  life.on(Polled{kTarget, DomainState::absent});
  CHECK(life.phase() == resumed);
}

TEST_CASE("migration: in doubt, but both ends say that it goes its way: never stranded") {
  MigrationFixture life = switched_one();
  life.on(EndDisconnected{kSource});
  for (int second = 0; second < 600; ++second) {
    CHECK(life.after(1s, Tick{}).effects == kPolls);
    life.look(DomainState::paused_postcopy, DomainState::running_postcopy);
  }
  CHECK(life.phase() == resumed);
}

TEST_CASE(
    "migration: switched, and its target does not let it run: stranded, so that people hear") {
  MigrationFixture life = switched_one();
  life.on(EndDisconnected{kTarget});
  for (int s = 0; s < 70 && life.phase() == switched; ++s) {
    life.after(1s, Tick{});
    life.look(DomainState::paused_postcopy, DomainState::paused_migrating);
  }
  CHECK(life.phase() == stranded);
  life.found_at_target();
  life.after(1s, Tick{});
  life.found_at_target();  // its statistics are waited for
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: phases that went by unheard are found by a look") {
  MigrationFixture life = copying_one();
  life.on(EndDisconnected{kSource});
  life.look(DomainState::paused_postcopy, DomainState::paused_migrating);
  CHECK(life.phase() == switched);
  life.look(DomainState::paused_postcopy, DomainState::running_postcopy);
  CHECK(life.phase() == resumed);
}

TEST_CASE("migration: postcopy: if the switch does not come, the tail says so once") {
  MigrationFixture life = copying_one();
  CHECK(life.after(59s, Tick{}).changes.empty());
  const auto late = life.after(1s, Tick{});
  REQUIRE(late.changes.size() == 1);
  CHECK(late.changes.front().reason.code == ReasonCode::switch_overdue);
  CHECK(late.effects.empty());
  CHECK(life.after(1h, Tick{}).changes.empty());
}

TEST_CASE("migration: the target is silent, and then libvirt refuses: the VM stays") {
  MigrationFixture life = copying_one();
  life.on(EndDisconnected{kTarget});
  life.after(70s, Tick{});
  REQUIRE(life.phase() == stranded);
  MigrationFixture resumed_there = life;
  resumed_there.on(EventReceived{kTarget, DomainEvent::resumed_postcopy});
  for (MigrationFixture* each : {&life, &resumed_there})
    each->on(CallEnded{reactor::Error{reactor::Errc::refused, "no answer"}});
  CHECK(life.phase() == failed);
  CHECK(resumed_there.phase() == stranded);
}

TEST_CASE("migration: postcopy: never aborted") {
  MigrationFixture life = resumed_one();
  CHECK(life.after(24h, Tick{}).effects.empty());
  CHECK(life.phase() == resumed);
}

TEST_CASE("migration: adopted: begins in doubt and finds out where it stands") {
  const Instant now{1h};
  MigrationFixture life;
  life.migration = Migration::adopted(plan(), Found::under_way, now);
  CHECK(life.on(Tick{}).effects == kPolls);
  life.look(DomainState::paused_postcopy, DomainState::running_postcopy);
  CHECK(life.phase() == resumed);
  life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: adopted: switched, and its target does not answer: not aborted") {
  MigrationFixture life;
  life.settings.status_timeout = 5s;
  life.migration =
      Migration::adopted(plan(ports::MigrationMode::precopy), Found::under_way, life.now);
  life.on(Polled{kSource, DomainState::paused_postcopy, true});
  for (int i = 0; i < 100; ++i) {
    const auto effects = life.after(1s, Tick{}).effects;
    CHECK(std::ranges::count(effects, MigrationEffect::abort) == 0);
    life.on(Polled{kSource, DomainState::paused_postcopy, true});
  }
}

TEST_CASE("migration: adopted: as long as libvirt has a job for it, it only takes its time") {
  MigrationFixture life;
  life.migration = Migration::adopted(plan(), Found::under_way, life.now);
  for (int i = 0; i < 100; ++i) {
    life.after(1s, Tick{});
    life.on(Polled{kSource, DomainState::paused_postcopy, true});
    life.on(Polled{kTarget, DomainState::running_postcopy, true});
  }
  CHECK(life.phase() == resumed);
  life.after(1s, Tick{});
  life.found_at_target();
  CHECK(life.phase() == complete);
  CHECK(life.migration.reason().code == ReasonCode::adopted_arrived);
}

TEST_CASE("migration: adopted: a half that is left over at its target, and no job: stranded") {
  MigrationFixture life;
  life.migration = Migration::adopted(plan(), Found::under_way, life.now);
  for (int i = 0; i < 61; ++i) {
    life.after(1s, Tick{});
    life.look(DomainState::running, DomainState::paused_migrating);
  }
  CHECK(life.phase() == stranded);
}

TEST_CASE("migration: QEMU hangs in the switch, and libvirt says nothing: an operator is told") {
  MigrationFixture life = switched_one();
  for (int second = 0; second < 600; ++second) {
    if (life.after(1s, Tick{}).effects != kPolls) continue;
    life.on(Polled{kSource, DomainState::paused_postcopy, true});
    life.on(Polled{kTarget, DomainState::paused_migrating, true});
  }
  CHECK(life.phase() == stranded);
  CHECK(life.migration.reason().code == ReasonCode::migration_hangs);
}

TEST_CASE("migration: adopted: a postcopy is switched, tried for a while") {
  for (const auto mode : {ports::MigrationMode::postcopy, ports::MigrationMode::precopy}) {
    MigrationFixture life;
    life.migration = Migration::adopted(plan(mode), Found::under_way, life.now);
    std::ptrdiff_t switches = 0;
    for (int i = 0; i < 100; ++i) {
      life.after(1s, Tick{});
      life.on(Polled{kSource, DomainState::running, true});
      const auto effects = life.on(Polled{kTarget, DomainState::paused_migrating, true}).effects;
      switches += std::ranges::count(effects, MigrationEffect::switch_over);
    }
    CHECK(switches == (mode == ports::MigrationMode::postcopy ? 10 : 0));
  }
}

TEST_CASE(
    "migration: adopted precopy: if the VM stops, the driver is asked at once who paused it") {
  MigrationFixture life;
  life.migration =
      Migration::adopted(plan(ports::MigrationMode::precopy), Found::under_way, life.now);
  life.on(Tick{});
  life.on(EventReceived{kSource, DomainEvent::suspended_migrating});
  CHECK(life.on(Tick{}).effects == kPolls);
  life.on(Polled{kSource, DomainState::paused_migrating, true});
  CHECK(life.on(Polled{kTarget, DomainState::paused_migrating, true}).effects ==
        std::vector{MigrationEffect::switch_over});
}

TEST_CASE("migration: adopted: it had broken already: not switched once more, stranded in time") {
  MigrationFixture life;
  life.migration = Migration::adopted(plan(), Found::under_way, life.now);
  for (int second = 0; second < 2; ++second) {
    CHECK(life.after(1s, Tick{}).effects == kPolls);
    life.on(Polled{kSource, DomainState::paused_postcopy_failed, true});
    CHECK(life.on(Polled{kTarget, DomainState::running_postcopy_failed}).effects.empty());
  }
  CHECK(life.phase() == resumed);
  life.after(60s, Tick{});
  CHECK(life.phase() == stranded);
}

TEST_CASE("migration: over: nothing changes it any more") {
  MigrationFixture life = copying_one();
  life.on(CallEnded{reactor::Error{reactor::Errc::busy, "full"}});
  REQUIRE(life.migration.over());
  CHECK(life.look(DomainState::absent, DomainState::running).changes.empty());
  CHECK(life.on(EventReceived{kTarget, DomainEvent::resumed_migrated}).changes.empty());
  CHECK(life.after(1h, Tick{}).effects.empty());
}

namespace {

std::optional<reactor::Error> any_error(Dice& dice) {
  if (dice.one_in(3)) return std::nullopt;
  return reactor::Error{static_cast<reactor::Errc>(dice.roll(5)), "an error"};
}

std::optional<DomainState> any_look(Dice& dice) {
  constexpr std::array kOfBroken{DomainState::paused_postcopy_failed,
                                 DomainState::running_postcopy_failed, DomainState::absent};
  if (dice.one_in(6)) return std::nullopt;
  if (dice.one_in(3)) return kOfBroken[static_cast<std::size_t>(dice.roll(3))];
  return static_cast<DomainState>(dice.roll(11));
}

// A guest that is shut down hides most of what else may happen to it.
DomainEvent any_domain_event(Dice& dice, bool shuts_down) {
  const auto domain_event = static_cast<DomainEvent>(dice.roll(16));
  if (shuts_down) return dice.one_in(6) ? DomainEvent::shut_down : domain_event;
  return domain_event == DomainEvent::shut_down ? DomainEvent::stopped : domain_event;
}

MigrationEvent any_event(Dice& dice, bool shuts_down) {
  const End end = dice.one_in(2) ? kSource : kTarget;
  switch (dice.roll(12)) {
    case 10:
      return Progressed{
          {{dice.roll(9), {dice.roll(9'000'000)}, {dice.roll(900'000)}, {dice.roll(900'000)}}}};
    case 0:
      return DefinitionSaved{dice.one_in(9) ? std::optional{std::string{"no"}} : std::nullopt};
    case 1: return dice.one_in(5) ? MigrationEvent{CallEnded{any_error(dice)}} : Tick{};
    case 8: return dice.one_in(5) ? MigrationEvent{ResumeEnded{any_error(dice)}} : Tick{};
    case 2:
    case 3: return EventReceived{end, any_domain_event(dice, shuts_down)};
    case 4:
    case 5: {
      const bool gone = shuts_down && dice.one_in(2);
      return Polled{end, gone ? DomainState::absent : any_look(dice), dice.one_in(2)};
    }
    case 6: return Counted{};
    case 7: return EndDisconnected{end};
    case 9:
      if (dice.one_in(3)) return Destroyed{};
      return ActFailed{dice.one_in(2) ? ports::DomainAct::start : ports::DomainAct::destroy, "no",
                       dice.one_in(2) ? reactor::Errc::refused : reactor::Errc::busy};
    default: return Tick{};
  }
}

MigrationFixture any_life(Dice& dice) {
  MigrationFixture life;
  MigrationPlan any = plan();
  any.method.mode = static_cast<ports::MigrationMode>(dice.roll(3));
  life.settings.on_lost = static_cast<OnLost>(dice.roll(2));
  life.settings.resume_tries = 2;
  life.migration = dice.one_in(5) ? Migration::adopted(any, Found::under_way, life.now)
                                  : Migration{std::move(any)};
  if (!life.migration.over()) life.on(Begin{});
  return life;
}

}  // namespace

TEST_CASE("migration: snapshot: from any of them the rest of the run comes out the same") {
  for (std::uint64_t seed = 0; seed < 60; ++seed) {
    Dice dice{seed};
    MigrationFixture live = any_life(dice);
    for (int i = 0; i < 60; ++i) {
      MigrationFixture again = live;
      again.migration = restored(live.migration);
      const Duration step{dice.roll(20'000)};
      const MigrationEvent event = any_event(dice, true);
      const MigrationOutcome one = live.after(step, event), other = again.after(step, event);
      REQUIRE(one.changes == other.changes);
      REQUIRE(one.effects == other.effects);
      REQUIRE(to_json(live.migration) == to_json(again.migration));
    }
  }
}
