// A VM that libvirt lets run at both ends of its migration (libvirt.md has no such run; a soak
// found it).
#include "tests/actors/migration_fixture.h"

namespace {

constexpr auto kWhole = DomainState::running, kCame = DomainState::running_migrated;

/// Both ends run it, and the call came back with an error.
MigrationFixture twice() {
  MigrationFixture life = copying_one();
  life.on(EventReceived{kTarget, DomainEvent::arriving});
  life.on(CallEnded{kBroken});
  life.look(kWhole, kCame);
  REQUIRE(life.phase() == copying);  // the looks were not of one moment
  return life;
}

}  // namespace

TEST_CASE(
    "migration: whole at both ends, and a second look agrees: told, the target's is suspended") {
  MigrationFixture life = twice();
  CHECK(life.on(Tick{}).effects == kPolls);
  const auto outcome = life.look(kWhole, kCame);
  CHECK(outcome.effects == std::vector{MigrationEffect::suspend_target});
  REQUIRE(outcome.changes.size() == 1);
  CHECK(life.phase() == stranded);
  CHECK(life.migration.reason().code == ReasonCode::runs_twice);
}

TEST_CASE("migration: whole at both ends: looked at until a person has decided, and told once") {
  MigrationFixture life = twice();
  life.look(kWhole, kCame);
  for (int i = 0; i < 100; ++i) {
    CHECK(life.after(10s, Tick{}).changes.empty());
    CHECK(life.look(kWhole, DomainState::paused).changes.empty());
  }
  life.after(10s, Tick{});
  life.look(kWhole, DomainState::absent);
  CHECK(life.phase() == failed);
}

TEST_CASE("migration: whole at both ends: the target's is kept, if that is what a person wants") {
  MigrationFixture life = twice();
  life.look(kWhole, kCame);
  life.look(kWhole, DomainState::paused);
  CHECK(life.look(kWhole, kWhole).effects.empty());         // he knows why
  life.on(EventReceived{kSource, DomainEvent::suspended});  // before he destroys it
  life.look(DomainState::absent, kWhole);
  CHECK(life.look(DomainState::absent, kWhole).effects.empty());
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: whole at both ends: suspended again as long as it was not seen suspended") {
  MigrationFixture life = twice();
  life.look(kWhole, kCame);
  CHECK(life.on(Polled{kTarget, kCame}).effects == std::vector{MigrationEffect::suspend_target});
}

TEST_CASE("migration: whole at both ends for a moment: it came while its source was looked at") {
  MigrationFixture life = twice();
  life.found_at_target();
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: its source has a job: it is on its way, whatever the target says") {
  MigrationFixture life = copying_one();
  for (int i = 0; i < 3; ++i) {
    life.on(Polled{kSource, kWhole, true});
    CHECK(life.on(Polled{kTarget, kCame}).effects.empty());
  }
  CHECK(life.phase() == copying);
}

TEST_CASE("migration: whole at both ends before it has begun") {
  MigrationFixture life;
  life.on(Begin{});
  life.on(EndDisconnected{kTarget});
  for (int i = 0; i < 2; ++i)
    life.look(kWhole, kCame);
  CHECK(life.phase() == stranded);
}

TEST_CASE("migration: the VM on its target was booted while nemuri did not watch: not suspended") {
  for (const DomainState there : {kWhole, DomainState::paused}) {
    MigrationFixture life = copying_one();
    life.on(EndDisconnected{kTarget});
    life.on(CallEnded{kBroken});
    life.look(kWhole, there);
    CHECK(life.look(kWhole, there).effects.empty());
    CHECK(life.phase() == ended);
  }
}

TEST_CASE("migration: its source claims a pause and an arrival, but nothing came: not suspended") {
  MigrationFixture life = copying_one();
  life.on(EventReceived{kSource, DomainEvent::suspended});
  life.on(CallEnded{kBroken});
  life.look(DomainState::absent, kCame);
  CHECK(life.look(DomainState::absent, kCame).effects.empty());
  CHECK(life.phase() == complete);
}

TEST_CASE("migration: whole at both ends, but not by our precopy: no copy is suspended") {
  MigrationFixture started = copying_one();
  started.on(EventReceived{kTarget, DomainEvent::started});
  const MigrationFixture nothing_came =
      copying_one();  // a lying source; the target has always run the VM
  for (MigrationFixture life : {resumed_one(), started, nothing_came}) {
    life.on(CallEnded{kBroken});
    life.look(kWhole, kCame);
    CHECK(life.look(kWhole, kCame).effects.empty());
    CHECK(life.phase() == ended);
  }
}
