// An attacker controls the source or the target of a migration, and lies about it.
#include "tests/actors/migration_fixture.h"

TEST_CASE("migration: only the source says that the VM is lost: the target is not blamed") {
  const auto quarantines = [](MigrationFixture life) {
    life.on(CallEnded{kBroken});
    life.look(DomainState::paused_postcopy_failed, DomainState::absent);
    const auto outcome = life.look(DomainState::paused_postcopy_failed, DomainState::absent);
    return std::ranges::count(outcome.effects, MigrationEffect::quarantine_target);
  };
  CHECK(quarantines(switched_one()) == 0);
  CHECK(quarantines(resumed_one()) == 1);
}

TEST_CASE("migration: started on the target: a start and a pause on the source do not pause it") {
  MigrationFixture life = copying_one();
  life.on(EventReceived{kTarget, DomainEvent::started});
  for (const DomainEvent domain_event :
       {DomainEvent::started, DomainEvent::suspended, DomainEvent::destroyed})
    life.on(EventReceived{kSource, domain_event});
  for (int i = 0; i < 2; ++i)
    CHECK(life.look(DomainState::absent, DomainState::running).effects.empty());
  CHECK(life.phase() == ended);
}

TEST_CASE(
    "migration: only the target says that the VM has switched: the owner's pause still counts") {
  MigrationFixture life = copying_one();
  life.on(EventReceived{kTarget, DomainEvent::resumed_postcopy});
  life.on(EventReceived{kSource, DomainEvent::suspended_migrating});
  CHECK(life.on(EventReceived{kSource, DomainEvent::suspended}).effects ==
        std::vector{MigrationEffect::abort});
  life.on(CallEnded{kBroken});
  CHECK(life.look(DomainState::running_canceled, DomainState::absent).effects ==
        std::vector{MigrationEffect::suspend_source});
}

// The owner has destroyed the VM on its source. libvirtd has restarted since, and forgot that.
TEST_CASE("migration: only the target says that the VM has switched: it is not started again") {
  MigrationFixture life = to_be_restarted(copying_one());
  SUBCASE("by an event") {
    life.on(EventReceived{kTarget, DomainEvent::resumed_postcopy});
    life.on(CallEnded{kBroken});
  }
  SUBCASE("to the next controller") {
    life.migration = Migration::adopted(plan(), Found::under_way, life.now);
  }
  poll_twice(life, DomainState::shut_off, DomainState::running_postcopy);
  CHECK(life.phase() == lost);
  CHECK(life.migration.evidence().intervention);
}

TEST_CASE("migration: lost, started and destroyed by its owner: the target cannot get it started") {
  MigrationFixture life = cleared_one();
  life.on(EventReceived{kSource, DomainEvent::started});
  life.on(EventReceived{kTarget, DomainEvent::resumed_postcopy});
  life.on(EventReceived{kSource, DomainEvent::destroyed});
  for (int i = 0; i < 3; ++i)
    CHECK(life.look(DomainState::shut_off, DomainState::absent).effects.empty());
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: a third host receives the VM: it ends only if the job may be another one") {
  const Polled leaves{
      .end = kSource, .state = DomainState::paused_postcopy, .job = true, .rest_on = HostId{"s2"}};
  const auto ends = [](MigrationFixture life, const std::vector<MigrationEvent>& events) {
    for (const MigrationEvent& event : events)
      life.on(event);
    return life.migration.taken_to() == HostId{"s2"};
  };
  CHECK(ends(copying_one(), {CallEnded{kBroken}, leaves}));
  CHECK(ends(resumed_one(),
             {CallEnded{kBroken}, EventReceived{kSource, DomainEvent::started}, leaves}));
  CHECK_FALSE(ends(copying_one(), {leaves}));
  CHECK_FALSE(ends(resumed_one(), {CallEnded{kBroken}, leaves}));
  const Polled rests{.end = kSource, .state = DomainState::running, .rest_on = HostId{"s2"}};
  CHECK_FALSE(ends(copying_one(), {CallEnded{kBroken}, rests}));
}
