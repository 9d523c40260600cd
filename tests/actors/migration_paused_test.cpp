// The owner pauses the VM while nemuri migrates it.
#include "tests/actors/migration_fixture.h"

// libvirt lets it run again at either end.
TEST_CASE("migration: its owner pauses it on its way: given up, and paused where it ends") {
  const auto has = [](const MigrationOutcome& outcome, MigrationEffect effect) {
    return std::ranges::count(outcome.effects, effect) == 1;
  };
  MigrationFixture life = copying_one();
  life.on(EventReceived{kSource, DomainEvent::suspended_migrating});  // libvirt says both
  CHECK(has(life.on(EventReceived{kSource, DomainEvent::suspended}), MigrationEffect::abort));
  SUBCASE("in time") {
    life.on(CallEnded{kBroken});
    CHECK(has(life.look(DomainState::running_canceled, DomainState::absent),
              MigrationEffect::suspend_source));
    CHECK(life.phase() == failed);
  }
  SUBCASE("in time, and the target does not answer") {
    life = stranded_one(life);
    CHECK(life.migration.reason().code == ReasonCode::in_doubt);
    CHECK(has(life.on(Polled{kSource, DomainState::running_canceled}),
              MigrationEffect::suspend_source));
  }
  SUBCASE("too late") {
    life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
    life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
    CHECK(has(life.on(Counted{}), MigrationEffect::suspend_target));
    CHECK(life.phase() == complete);
  }
  SUBCASE("too late, and he resumes it on the target") {
    life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
    life.on(EventReceived{kTarget, DomainEvent::resumed});
    life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
    CHECK_FALSE(has(life.on(Counted{}), MigrationEffect::suspend_target));
  }
  SUBCASE("nobody heard that he thought better of it") {
    life.on(CallEnded{kBroken});
    CHECK_FALSE(
        has(life.look(DomainState::running, DomainState::absent), MigrationEffect::suspend_source));
  }
  SUBCASE("he thinks better of it") {
    life.on(EventReceived{kSource, DomainEvent::resumed});
    life.on(CallEnded{kBroken});
    CHECK_FALSE(has(life.look(DomainState::running_canceled, DomainState::absent),
                    MigrationEffect::suspend_source));
  }
}

TEST_CASE("migration: paused by its owner, and its call failed: it stays as it is") {
  MigrationFixture life = copying_one();
  life.on(CallEnded{kBroken});
  life.look(DomainState::paused, DomainState::absent);
  CHECK(life.phase() == failed);
}

// libvirt pauses a VM to save it, but its owner wants it to run.
TEST_CASE("migration: its owner saves it, and restores it on the target: not paused there") {
  MigrationFixture life = copying_one();
  life.on(CallEnded{kBroken});
  life.on(EventReceived{kSource, DomainEvent::suspended});
  life.on(EventReceived{kSource, DomainEvent::saved});
  std::int64_t pauses = 0;
  for (int i = 0; i < 20 && !life.migration.over(); ++i) {
    life.after(1s, Tick{});
    pauses += std::ranges::count(life.look(DomainState::absent, DomainState::running).effects,
                                 MigrationEffect::suspend_target);
  }
  CHECK(life.phase() == complete);
  CHECK(pauses == 0);
}

TEST_CASE("migration: lost while its owner had paused it: not started anew") {
  for (const bool heard : {true, false}) {
    MigrationFixture life = to_be_restarted(copying_one());
    if (heard) life.on(EventReceived{kSource, DomainEvent::suspended});
    life.on(CallEnded{kBroken});
    if (!heard) life.on(Polled{kSource, DomainState::paused});
    poll_twice(life, DomainState::shut_off, DomainState::absent);
    CHECK(life.phase() == lost);
    CHECK(life.migration.evidence().intervention);
  }
}

TEST_CASE("migration: its owner pauses it on the target, which then crashes: not started anew") {
  for (const bool resumes : {false, true}) {
    MigrationFixture life = to_be_restarted(resumed_one());
    life.on(CallEnded{kBroken});
    life.on(EventReceived{kTarget, DomainEvent::suspended});
    if (resumes) life.on(EventReceived{kTarget, DomainEvent::resumed});
    poll_twice(life, DomainState::paused_postcopy_failed, DomainState::shut_off);
    CHECK(life.phase() == (resumes ? restarting : lost));
  }
}

TEST_CASE("migration: it stops, perhaps for its owner, and its source crashes: not started anew") {
  MigrationFixture life = to_be_restarted(copying_one());
  life.on(EventReceived{kSource, DomainEvent::suspended_migrating});
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == lost);
}
