// What a migration's record does about a postcopy that broke, and about a VM that is lost.
#include "tests/actors/migration_fixture.h"
#include "tests/actors/snapshot.h"

TEST_CASE("migration: in doubt for a minute: stranded, looked at every ten seconds, may heal") {
  for (MigrationFixture life : {copying_one(), switched_one(), resumed_one()}) {
    life = stranded_one(life);
    CHECK(life.after(1s, Tick{}).effects == kPolls);
    CHECK(life.after(9'900ms, Tick{}).effects.empty());
    CHECK(life.after(100ms, Tick{}).effects == kPolls);
    MigrationFixture healed = life;
    healed.found_at_target();
    CHECK(healed.phase() == complete);
    life.look(DomainState::running, DomainState::absent);
    CHECK(life.phase() == failed);
  }
}

TEST_CASE("migration: stranded, and its owner starts it on the target: it has not arrived") {
  MigrationFixture life = stranded_one(switched_one());
  life.on(EventReceived{kTarget, DomainEvent::started});
  life.look(DomainState::shut_off, DomainState::running);
  CHECK(life.phase() == ended);
  CHECK(life.migration.taken_to().has_value());
}

TEST_CASE("migration: stranded, both ends failed: it is resumed, and completes") {
  MigrationFixture life = stranded_one(resumed_one());
  const auto out =
      life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy_failed);
  CHECK(out.effects == std::vector{MigrationEffect::resume});
  CHECK(life.phase() == recovering);
  life.after(10s, EventReceived{kTarget, DomainEvent::resumed_migrated});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  life.on(Counted{});
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: stranded, one end failed: its source is stopped first") {
  MigrationFixture life = stranded_one(resumed_one());
  const auto out = life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  CHECK(out.effects == std::vector{MigrationEffect::pause_source});
  CHECK(life.phase() == stranded);
  CHECK(life.after(1s, Tick{}).effects == kPolls);  // often, while something is tried
}

namespace {

std::vector<ReasonCode> codes_of(const MigrationOutcome& out) {
  std::vector<ReasonCode> codes;
  for (const PhaseChanged& change : out.changes)
    codes.push_back(change.reason.code);
  return codes;
}
using Codes = std::vector<ReasonCode>;

/// Its source has failed, its target still waits, and its agent has just been told.
MigrationFixture half_open_one() {
  MigrationFixture life = stranded_one(resumed_one());
  life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  life.after(life.settings.half_open_timeout, Tick{});
  const auto out = life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  CHECK(codes_of(out) == Codes{ReasonCode::half_open_ended});
  CHECK(out.effects == std::vector{MigrationEffect::end_incoming, MigrationEffect::pause_source});
  life.migration = restored(life.migration);  // what follows goes on from a snapshot
  return life;
}

}  // namespace

TEST_CASE("migration: half open: its agent ends the connection, said once, and it is resumed") {
  MigrationFixture life = half_open_one();
  CHECK(life.on(CloseAnswered{}).changes.empty());
  CHECK(life.on(Tick{}).effects == kPolls);
  life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy_failed);
  CHECK(life.phase() == recovering);
}

TEST_CASE("migration: after a failed resume, the target hides its failure: it is resumed again") {
  constexpr auto kFailed = DomainState::paused_postcopy_failed;
  MigrationFixture life = stranded_one(resumed_one());
  life.look(kFailed, DomainState::running_postcopy_failed);
  life.on(ResumeEnded{kBroken});
  for (const Duration time : {Duration{}, life.settings.half_open_timeout}) {
    life.after(time, Tick{});
    life.look(kFailed, DomainState::running_postcopy);
  }
  CHECK(life.phase() == stranded);
  life.on(CloseAnswered{"no connection"});
  life.on(Tick{});
  CHECK(life.look(kFailed, DomainState::running_postcopy).effects ==
        std::vector{MigrationEffect::resume});
}

TEST_CASE("migration: half open, and the agent says no: why, then a person is told") {
  MigrationFixture life = half_open_one();
  CHECK(codes_of(life.on(CloseAnswered{"no connection"})) == Codes{ReasonCode::not_ended});
  CHECK(life.migration.reason().detail == "no connection");
  CHECK(life.on(Tick{}).effects == kPolls);
  const auto out = life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  CHECK(codes_of(out) == Codes{ReasonCode::half_open});
  CHECK(life.migration.reason().about == "s1");
  life.after(life.settings.half_open_timeout, Tick{});
  const auto again = life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy);
  CHECK(again.changes.empty());
  CHECK(again.effects == std::vector{MigrationEffect::end_incoming, MigrationEffect::pause_source});
  CHECK(life.on(CloseAnswered{"no connection"}).changes.empty());
}

TEST_CASE(
    "migration: its source gave up before it ran: never stopped; once its end is gone: lost") {
  MigrationFixture life = stranded_one(switched_one());
  const auto look = [&](DomainState target) {
    return life.look(DomainState::paused_postcopy_failed, target);
  };
  CHECK(look(DomainState::paused_migrating).effects.empty());
  life.after(life.settings.resume_timeout, Tick{});
  CHECK(look(DomainState::paused_migrating).effects == std::vector{MigrationEffect::end_incoming});
  life.on(CloseAnswered{});
  for (int i = 0; i < 2; ++i) {
    life.after(1s, Tick{});
    look(DomainState::absent);
  }
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: resuming fails: stranded again, until the operator is asked for") {
  MigrationFixture life = stranded_one(resumed_one());
  life.settings.resume_tries = 1;
  life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy_failed);
  const auto out = life.on(ResumeEnded{kBroken});
  REQUIRE(out.changes.size() == 1);
  CHECK(out.changes.front().reason.code == ReasonCode::resume_failed);
  CHECK(life.phase() == stranded);
  CHECK(life.after(1s, Tick{}).effects == kPolls);
  const auto end =
      life.look(DomainState::paused_postcopy_failed, DomainState::running_postcopy_failed);
  REQUIRE(end.changes.size() == 1);
  CHECK(end.changes.front().reason.code == ReasonCode::needs_operator);
  CHECK(life.after(10s, Tick{}).effects == kPolls);
  life.found_at_target();  // he did it
  CHECK(life.phase() == complete);
}

namespace {

/// A lost migration whose remains nemuri destroys just now.
MigrationFixture restarting_one() {
  MigrationFixture life = cleared_one();
  CHECK(life.on(Tick{}).effects == kPolls);
  CHECK(life.look(DomainState::paused_postcopy_failed, DomainState::absent).effects ==
        std::vector{MigrationEffect::destroy_at_source});
  life.on(Destroyed{});
  return life;
}

}  // namespace

TEST_CASE("migration: lost, and to be started anew: what is left is destroyed, then it starts") {
  MigrationFixture life = restarting_one();
  CHECK(life.after(10s, Tick{}).effects == kPolls);
  const auto out = life.look(DomainState::absent, DomainState::absent);
  CHECK(out.effects == std::vector{MigrationEffect::start_at_source});
  CHECK(life.after(10s, Tick{}).effects == kPolls);
  life.look(DomainState::running, DomainState::absent);
  CHECK(life.phase() == failed);
  CHECK(life.migration.reason().code == ReasonCode::vm_restarted);
}

TEST_CASE("migration: lost, and Redis does not answer: nothing is destroyed until it does") {
  MigrationFixture life = unchecked_one();
  for (int i = 0; i < 20; ++i) {
    life.on(DefinitionSaved{"Redis does not answer"});
    CHECK(life.after(10s, Tick{}).effects == kPolls);
    CHECK(life.look(DomainState::paused_postcopy_failed, DomainState::absent).effects ==
          std::vector{MigrationEffect::save_definition});
  }
  CHECK(life.phase() == restarting);
}

// Its owner may have changed a disk just after the definition was saved.
TEST_CASE(
    "migration: lost: the saved definition is used only if the source has no remains to ask") {
  for (const DomainState source : {DomainState::paused_postcopy_failed, DomainState::shut_off}) {
    MigrationFixture life = unchecked_one();
    life.on(DefinitionSaved{"Redis does not answer"});
    life.after(10s, Tick{});
    const auto effects = life.look(source, DomainState::absent).effects;
    CHECK(std::ranges::count(effects, MigrationEffect::save_definition) ==
          (source == DomainState::shut_off ? 0 : 1));
  }
}

TEST_CASE("migration: lost, and no definition is saved: what can't be started is not destroyed") {
  MigrationFixture life = unchecked_one();
  CHECK(life.on(DefinitionSaved{"no definition is saved", true}).effects.empty());
  CHECK(life.phase() == lost);
  CHECK(life.migration.reason().detail == "no definition is saved");
}

TEST_CASE("migration: only its saved definition tells of it: lost, and not started anew") {
  MigrationFixture life;
  life.settings.on_lost = OnLost::restart;
  life.migration = Migration::adopted(plan(), Found::nowhere, life.now);
  for (int i = 0; i < 2; ++i) {
    CHECK(life.after(1s, Tick{}).effects == kPolls);
    CHECK(life.look(DomainState::absent, DomainState::absent).effects.empty());
  }
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: only its saved definition tells of it, then a part shows: started anew") {
  MigrationFixture life;
  life.settings.on_lost = OnLost::restart;
  life.migration = Migration::adopted(plan(), Found::nowhere, life.now);
  life.after(1s, Tick{});
  life.look(DomainState::paused_postcopy, DomainState::running_postcopy);
  life.target_rebooted = Rebooted::yes;
  for (int i = 0; i < 2; ++i) {
    life.after(1s, Tick{});
    life.look(DomainState::paused_postcopy, DomainState::absent);
  }
  CHECK(life.phase() == restarting);
}

TEST_CASE("migration: to be started anew, but its owner saved it meanwhile: ended") {
  MigrationFixture life = restarting_one();
  life.after(1s, Tick{});
  life.on(Polled{kSource, DomainState::shut_off, false, ports::ShutoffReason::saved});
  life.on(Polled{kTarget, DomainState::absent});
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: started anew, and then its owner destroyed it: ended") {
  MigrationFixture life = restarting_one();
  life.after(1s, Tick{});
  life.look(DomainState::shut_off, DomainState::absent);
  life.on(EventReceived{kSource, DomainEvent::started});
  life.on(EventReceived{kSource, DomainEvent::destroyed});
  life.after(1s, Tick{});
  life.look(DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: started anew before our call came back: it is left running") {
  MigrationFixture life = resumed_one();
  life.settings.on_lost = OnLost::restart;
  life.on(EndDisconnected{kTarget});
  life.target_rebooted = Rebooted::yes;
  for (int i = 0; i < 2; ++i) {
    life.after(1s, Tick{});
    life.look(DomainState::paused_postcopy, DomainState::absent);
  }
  REQUIRE(life.phase() == restarting);
  life.on(DefinitionSaved{});
  life.after(10s, Tick{});
  life.look(DomainState::shut_off, DomainState::absent);
  life.after(10s, Tick{});
  CHECK(life.look(DomainState::running, DomainState::absent).effects.empty());
  CHECK(life.phase() == failed);
}

TEST_CASE("migration: lost, and then an end has the whole of it: only the other one is cleared") {
  MigrationFixture life = restarting_one();
  life.after(10s, Tick{});
  CHECK(life.look(DomainState::paused_postcopy_failed, DomainState::running).effects ==
        std::vector{MigrationEffect::destroy_at_source});
  life.after(10s, Tick{});
  life.found_at_target();
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: lost, and to be started anew: an end that does not answer is waited for") {
  MigrationFixture life = restarting_one();
  life.after(10s, Tick{});
  CHECK(life.on(Polled{kSource, DomainState::absent}).effects.empty());
  CHECK(life.on(Polled{kTarget, std::nullopt}).effects.empty());
  CHECK(life.phase() == restarting);
}

TEST_CASE("migration: lost, and an end does not answer: waited for, and a person is told once") {
  MigrationFixture life = restarting_one();
  int told = 0;
  for (int second = 0; second < 1000; ++second)
    for (const PhaseChanged& change : life.after(1s, Tick{}).changes)
      told += change.reason.code == ReasonCode::migration_hangs ? 1 : 0;
  CHECK(told == 1);
  CHECK(life.phase() == restarting);
}

TEST_CASE("migration: lost, and it can't be started: after some tries it is the operator's") {
  MigrationFixture life = restarting_one();
  for (int i = 1; i < 5; ++i) {
    life.after(10s, Tick{});
    CHECK(life.look(DomainState::absent, DomainState::absent).effects.size() == 1);
    life.on(ActFailed{ports::DomainAct::start, "no answer", reactor::Errc::unreachable});
  }
  life.after(10s, Tick{});
  life.look(DomainState::absent, DomainState::absent);
  CHECK(life.phase() == lost);
}
