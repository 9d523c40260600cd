// During a migration, a host does not answer, or its events come late or twice.
#include "tests/actors/migration_fixture.h"
#include "tests/actors/snapshot.h"

TEST_CASE("migration: on neither end, and another host is silent: not lost before it answers") {
  MigrationFixture life = resumed_one();
  life.elsewhere.unreachable = HostId{"h9"};
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == stranded);
  CHECK(life.migration.reason().code == ReasonCode::may_run_elsewhere);
  life.migration = restored(life.migration);
  life.elsewhere = {};
  for (int i = 0; i < 20; ++i)
    poll_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: nobody answers for long before its switch: says where all of it is") {
  MigrationFixture life = stranded_one(copying_one());
  CHECK(life.migration.reason().code == ReasonCode::in_doubt);
  CHECK(life.migration.reason().about == "wh1");
  CHECK(stranded_one(switched_one()).migration.reason().code == ReasonCode::broken_in_postcopy);
}

TEST_CASE("migration: nobody answered for long, and it has gone on copying: so does its record") {
  for (const auto whole : {DomainState::running, DomainState::running_migrated}) {
    MigrationFixture life = stranded_one(copying_one());
    life.on(Polled{kSource, whole, true});
    life.on(Polled{kTarget, DomainState::paused_migrating});
    CHECK(life.phase() == copying);
    life.on(EventReceived{kSource, DomainEvent::suspended_postcopy});
    CHECK(life.phase() == switched);
  }
}

TEST_CASE("migration: its last words come twice, and in any order: complete, once") {
  for (const bool source_first : {false, true}) {
    MigrationFixture life = resumed_one();
    life.on(Counted{});
    int completed = 0;
    for (int i = 0; i < 4; ++i) {
      const bool of_source = (i % 2 == 0) == source_first;
      const auto out = of_source ? life.on(EventReceived{kSource, DomainEvent::stopped_migrated})
                                 : life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
      completed += static_cast<int>(out.changes.size());
    }
    CHECK(completed == 1);
    CHECK(life.phase() == complete);
  }
}

TEST_CASE("migration: words that come late do not undo what was heard since") {
  MigrationFixture life = resumed_one();
  for (const DomainEvent late : {DomainEvent::suspended_migrating, DomainEvent::suspended_postcopy})
    CHECK(life.on(EventReceived{kSource, late}).changes.empty());
  CHECK(life.on(EventReceived{kTarget, DomainEvent::arriving}).changes.empty());
  CHECK(life.phase() == resumed);
  CHECK(life.migration.downtime() == 300ms);
}

TEST_CASE("migration: a word on an earlier VM of its name: looked at, and nothing comes of it") {
  for (const DomainEvent old :
       {DomainEvent::stopped, DomainEvent::shut_down, DomainEvent::destroyed}) {
    MigrationFixture life = to_be_restarted(copying_one());
    life.on(EventReceived{kSource, old});
    CHECK(life.on(Tick{}).effects == kPolls);
    life.on(Polled{kSource, DomainState::running, true});
    life.on(Polled{kTarget, DomainState::paused_migrating});
    CHECK(life.phase() == copying);
    life.on(EventReceived{kSource, DomainEvent::suspended_postcopy});
    life.on(CallEnded{kBroken});
    poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
    CHECK(life.phase() == restarting);  // lost, and nobody meant it
  }
}

TEST_CASE(
    "migration: all of it has come, and its guest ends before the source says its last word") {
  for (const DomainEvent domain_event : {DomainEvent::shut_down, DomainEvent::destroyed}) {
    MigrationFixture life = to_be_restarted(resumed_one());
    life.on(EventReceived{kTarget, DomainEvent::resumed_migrated});
    life.on(EventReceived{kTarget, domain_event});
    life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
    life.on(CallEnded{});
    CHECK(life.phase() == resumed);
    poll_twice(life, DomainState::absent, DomainState::absent);
    CHECK(life.phase() == ended);
  }
}
