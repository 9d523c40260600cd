// `on_lost: restart`: what may happen while nemuri destroys the remains of a lost VM and starts it.
#include "tests/actors/migration_fixture.h"

TEST_CASE(
    "migration: being cleared away, and somebody started the VM elsewhere: not started again") {
  MigrationFixture life = cleared_one();
  life.elsewhere.found_on = HostId{"h9"};
  life.look(DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: started anew, and then its guest shuts down: not started again") {
  MigrationFixture life = cleared_one();
  life.look(DomainState::shut_off, DomainState::absent);
  life.on(EventReceived{kSource, DomainEvent::started});
  life.on(EventReceived{kSource, DomainEvent::shut_down});
  life.look(DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: cleared away: what the controller could not order does not count") {
  MigrationFixture life = cleared_one();
  life.after(10s, Tick{});
  for (int i = 0; i < 20; ++i) {
    for (int part = 0; part < 2; ++part)  // each part of it says so
      life.on(ActFailed{ports::DomainAct::start, "the journal can't be written now",
                        reactor::Errc::busy});
    life.after(10s, Tick{});
    CHECK(life.look(DomainState::shut_off, DomainState::absent).effects ==
          std::vector{MigrationEffect::start_at_source});
  }
  CHECK(life.phase() == restarting);
}

TEST_CASE("migration: cleared away, and then its owner undefined it: not started") {
  MigrationFixture life = cleared_one();
  life.look(DomainState::shut_off, DomainState::absent);
  life.after(10s, Tick{});
  CHECK(life.look(DomainState::absent, DomainState::absent).effects.empty());
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: cleared away, then started and destroyed on the target: not started anew") {
  MigrationFixture life = cleared_one();
  life.on(EventReceived{kTarget,
                        DomainEvent::postcopy_failed_target});  // the old copy no longer runs there
  life.on(EventReceived{kTarget, DomainEvent::started});
  life.on(EventReceived{kTarget, DomainEvent::destroyed});
  poll_twice(life, DomainState::shut_off, DomainState::shut_off);
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: cleared away, and the storage keeps a lock for 200 s: started after that") {
  MigrationFixture life = cleared_one();
  life.look(DomainState::shut_off, DomainState::absent);
  for (int i = 0; i < 10; ++i) {
    life.on(ActFailed{ports::DomainAct::start, "locked", reactor::Errc::locked});
    CHECK(life.migration.reason().code == ReasonCode::start_locked);
    life.after(20s, Tick{});
    CHECK(life.look(DomainState::shut_off, DomainState::absent).effects ==
          std::vector{MigrationEffect::start_at_source});
  }
  CHECK(life.phase() == restarting);
}

TEST_CASE("migration: cleared away, and it can't be started: lost, and why") {
  MigrationFixture life = cleared_one();
  for (int i = 0; i < 6; ++i) {
    life.after(10s, Tick{});
    life.look(DomainState::shut_off, DomainState::absent);
    life.on(ActFailed{ports::DomainAct::start, "no disk"});
  }
  CHECK(life.phase() == lost);
  CHECK(life.migration.reason().detail == "no disk");
}

TEST_CASE("migration: started anew, and it takes its time to come up: not destroyed again") {
  MigrationFixture life = cleared_one();
  life.after(10s, Tick{});
  life.look(DomainState::shut_off, DomainState::absent);
  life.after(10s, Tick{});
  CHECK(life.look(DomainState::paused_migrating, DomainState::absent).effects.empty());
  life.after(10s, Tick{});
  life.look(DomainState::running, DomainState::absent);
  CHECK(life.phase() == failed);
  CHECK(life.migration.reason().code == ReasonCode::vm_restarted);
}

TEST_CASE("migration: started anew, and its owner already migrates it: nothing is destroyed") {
  using enum DomainState;
  const auto lets_be = [](MigrationFixture life, DomainState source, DomainState target) {
    life.after(10s, Tick{});
    life.on(Polled{kSource, source, !is_gone(source)});
    return life.on(Polled{kTarget, target, !is_gone(target)}).effects.empty() &&
           life.migration.taken_to();
  };
  CHECK(lets_be(cleared_one(), running, paused_migrating));
  CHECK(lets_be(cleared_one(), paused_postcopy, running_postcopy));
  CHECK(lets_be(cleared_one(), running_postcopy, paused_postcopy));
  CHECK(lets_be(cleared_one(), shut_off, paused_postcopy));
  CHECK(lets_be(cleared_one(), shut_off, paused_migrating));  // the target had no remains
  MigrationFixture started = cleared_one();
  started.after(10s, Tick{});
  started.look(shut_off, absent);
  CHECK(lets_be(started, paused_postcopy, absent));
  CHECK(lets_be(started, shut_off, running_postcopy));
}

TEST_CASE("migration: started anew, and its host crashes at once: started once more") {
  MigrationFixture life = cleared_one();
  life.after(10s, Tick{});
  life.look(DomainState::shut_off, DomainState::absent);
  life.on(EndDisconnected{kSource});
  CHECK(life.look(DomainState::shut_off, DomainState::absent).effects ==
        std::vector{MigrationEffect::start_at_source});
}

TEST_CASE("migration: cleared away, and destroyed while its host was not connected: not started") {
  using ports::ShutoffReason;
  for (const End end : {kSource, kTarget})
    for (const bool disconnected : {false, true}) {
      MigrationFixture life = cleared_one();
      life.look(DomainState::paused_postcopy_failed, DomainState::absent);
      life.on(Destroyed{});
      life.after(1s, Tick{});
      if (disconnected) life.on(EndDisconnected{end});
      life.on(Polled{kSource, DomainState::shut_off, false, ShutoffReason::destroyed});
      const auto out =
          life.on(Polled{kTarget, DomainState::shut_off, false, ShutoffReason::destroyed});
      CHECK(out.effects.empty() == disconnected);
      CHECK(life.phase() == (disconnected ? lost : restarting));
    }
}

TEST_CASE("migration: the remains are destroyed: started again only if nemuri's call did it") {
  const auto finds_them_destroyed = [](MigrationFixture& life) {
    life.on(Polled{kSource, DomainState::shut_off, false, ports::ShutoffReason::destroyed});
    return life.on(Polled{kTarget, DomainState::absent}).effects;
  };
  MigrationFixture early = unchecked_one();  // Redis does not answer, so nemuri has not asked yet
  CHECK(finds_them_destroyed(early).empty());
  CHECK(early.phase() == lost);

  MigrationFixture asked = cleared_one();
  asked.look(DomainState::paused_postcopy_failed, DomainState::absent);
  CHECK(finds_them_destroyed(asked).empty());
  CHECK(asked.phase() == restarting);
  MigrationFixture late = asked;
  late.on(ActFailed{ports::DomainAct::destroy, "domain is not running"});
  late.after(1s, Tick{});
  CHECK(finds_them_destroyed(late).empty());
  CHECK(late.phase() == lost);
  asked.on(Destroyed{});
  CHECK(finds_them_destroyed(asked).empty());  // the owner's `virsh undefine` may be next
  asked.after(1s, Tick{});
  CHECK(finds_them_destroyed(asked) == std::vector{MigrationEffect::start_at_source});
}

TEST_CASE("migration: a destroy that fails also delays the owner's commands, so nemuri waits") {
  const auto finds_them_crashed = [](MigrationFixture& life) {
    life.on(Polled{kSource, DomainState::shut_off, false, ports::ShutoffReason::crashed});
    return life.on(Polled{kTarget, DomainState::absent}).effects;
  };
  MigrationFixture life = cleared_one();
  life.look(DomainState::paused_postcopy_failed, DomainState::absent);
  life.on(ActFailed{ports::DomainAct::destroy, "domain is not running"});
  CHECK(finds_them_crashed(life).empty());
  life.after(1s, Tick{});
  CHECK(finds_them_crashed(life) == std::vector{MigrationEffect::start_at_source});
}

TEST_CASE("migration: cleared away, and its owner starts it on the target: the remains go") {
  MigrationFixture life = cleared_one();
  CHECK(life.look(DomainState::paused_postcopy_failed, DomainState::paused_migrating).effects ==
        std::vector{MigrationEffect::destroy_at_source});
  life.look(DomainState::running, DomainState::running);  // nemuri was a moment too late
  CHECK(life.migration.taken_to() == HostId{"s1"});
}

TEST_CASE("migration: cleared away, and its owner is starting it: not destroyed") {
  MigrationFixture life = cleared_one();
  CHECK(life.look(DomainState::paused_migrating, DomainState::absent).effects.empty());
}
