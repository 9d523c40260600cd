// Somebody ends the VM, or moves it elsewhere, while nemuri migrates it.
#include "tests/actors/migration_fixture.h"
#include "tests/actors/snapshot.h"

TEST_CASE("migration: its guest shuts itself down: ended, and not started anew") {
  for (const auto& [begun, end] :
       {std::pair{copying_one(), kSource}, {switched_one(), kTarget}, {resumed_one(), kTarget}}) {
    MigrationFixture life = to_be_restarted(begun);
    life.on(EventReceived{end, DomainEvent::shut_down});
    life.on(CallEnded{kBroken});
    life.migration = restored(life.migration);
    poll_twice(life, DomainState::absent, DomainState::absent);
    CHECK(life.phase() == ended);
    CHECK(life.migration.over());
    CHECK(life.migration.reason().code == ReasonCode::ended_moving);
    CHECK(life.migration.reason().about == (end == kSource ? "wh1" : "s1"));
  }
}

TEST_CASE(
    "migration: its guest shut itself down on its target: what is left at its source is removed") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(EventReceived{kTarget, DomainEvent::shut_down});
  life.look(DomainState::paused_postcopy_failed, DomainState::absent);
  const auto effects = life.look(DomainState::paused_postcopy_failed, DomainState::absent).effects;
  CHECK(effects == std::vector{MigrationEffect::destroy_at_source});
  life.look(DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: ended by its owner, and the remains cannot be destroyed: tried again") {
  const auto look = [](MigrationFixture& life) {
    life.after(life.settings.poll_interval, Tick{});
    return life.look(DomainState::absent, DomainState::running_postcopy_failed).effects;
  };
  MigrationFixture life = resumed_one();
  life.on(EventReceived{kSource, DomainEvent::destroyed});
  look(life);
  CHECK(look(life) == std::vector{MigrationEffect::destroy_at_target});
  CHECK(look(life).empty());                 // libvirt still works on it
  life.now += life.settings.resume_timeout;  // does not count, as the call was never sent
  life.on(ActFailed{ports::DomainAct::destroy, "Redis does not answer", reactor::Errc::busy});
  CHECK(look(life) == std::vector{MigrationEffect::destroy_at_target});
  life.on(ActFailed{ports::DomainAct::destroy, "QEMU does not end", reactor::Errc::refused});
  CHECK(look(life) == std::vector{MigrationEffect::destroy_at_target});
  const ActFailed refused{ports::DomainAct::destroy, "no", reactor::Errc::refused};
  SUBCASE("libvirt never answers") {
    life.now += life.settings.resume_timeout;
  }
  SUBCASE("one more try at the time limit, as the cause may be gone") {
    life.on(refused);
    life.now += life.settings.resume_timeout;
    CHECK(look(life) == std::vector{MigrationEffect::destroy_at_target});
    life.on(refused);
  }
  CHECK(look(life).empty());
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: it runs on its source again: a part that has not failed is not destroyed") {
  MigrationFixture life = resumed_one();
  life.on(EventReceived{kSource, DomainEvent::started});
  CHECK(life.look(DomainState::running, DomainState::paused_migrating).effects.empty());
  CHECK(life.migration.taken_to() == HostId{"wh1"});
}

TEST_CASE("migration: destroyed and started on its source: the part on its target is removed") {
  MigrationFixture life = resumed_one();
  life.on(EventReceived{kSource, DomainEvent::destroyed});
  life.on(EventReceived{kSource, DomainEvent::started});
  const auto done = life.look(DomainState::running, DomainState::running_postcopy_failed);
  CHECK(done.effects == std::vector{MigrationEffect::destroy_at_target});
  CHECK(life.migration.taken_to() == HostId{"wh1"});
}

TEST_CASE(
    "migration: its source is destroyed after the switch: what is left at its target is removed") {
  constexpr auto kPart = DomainState::running_postcopy_failed;
  for (const bool heard : {true, false}) {
    MigrationFixture life = resumed_one();
    life.on(CallEnded{kBroken});
    if (heard) life.on(EventReceived{kSource, DomainEvent::destroyed});
    const Polled source =
        heard ? Polled{kSource, DomainState::absent}  // a transient VM
              : Polled{kSource, DomainState::shut_off, false, ports::ShutoffReason::destroyed};
    std::vector<MigrationEffect> effects;
    for (int look = 0; look < 2; ++look) {
      life.after(life.settings.poll_interval, Tick{});
      life.on(source);
      effects = life.on(Polled{kTarget, kPart}).effects;
    }
    CHECK(effects == std::vector{MigrationEffect::destroy_at_target});
    life.on(EventReceived{kTarget, DomainEvent::destroyed});
    life.look(*source.state, DomainState::shut_off);
    CHECK(life.migration.reason().code == ReasonCode::ended_moving);
    CHECK(life.migration.reason().about == "wh1");
  }
}

// The owner may migrate the real VM between the honest host and one that nemuri cannot see.
TEST_CASE("migration: one host reports an end, but the part on the other host works: it stays") {
  using enum DomainState;
  for (const auto& [liar, source, target] : {std::tuple{kSource, absent, running_postcopy},
                                             std::tuple{kTarget, paused_postcopy, absent}}) {
    MigrationFixture life = to_be_restarted(resumed_one());
    life.on(EventReceived{liar, DomainEvent::shut_down});
    for (int look = 0; look < 3; ++look)
      CHECK(life.look(source, target).effects.empty());
    CHECK_FALSE(life.migration.over());
    life.now += life.settings.resume_timeout;
    CHECK(life.look(source, target).effects.empty());
    CHECK(life.phase() == lost);
  }
}

TEST_CASE(
    "migration: somebody else's postcopy came first: nemuri lets go, though it has switched") {
  for (const MigrationFixture& begun : {switched_one(), resumed_one()}) {
    MigrationFixture life = to_be_restarted(begun);
    CHECK(life.on(CallEnded{reactor::Error{reactor::Errc::busy, "migrates"}}).effects.empty());
    CHECK(life.phase() == ended);
    CHECK(life.migration.taken_to() == HostId{"wh1"});
  }
}

TEST_CASE("migration: the VM rests on its source, then its owner migrates it: nemuri lets go") {
  using enum DomainState;
  for (const int rests : {1, 2}) {
    MigrationFixture life = copying_one();
    life.on(CallEnded{kBroken});
    for (int i = 0; i < rests; ++i) {
      life.on(Polled{kSource, running_canceled});
      life.on(Polled{kTarget, std::nullopt});
    }
    life.on(Polled{kSource, running_canceled, true});
    life.on(Polled{kSource, paused_postcopy, true});
    CHECK(life.migration.over() == (rests == 2));
    CHECK(life.migration.taken_to().has_value() == (rests == 2));
  }
}

TEST_CASE("migration: destroyed by hand while all of it was at its source: ended") {
  MigrationFixture life = to_be_restarted(copying_one());
  life.on(EventReceived{kSource, DomainEvent::destroyed});
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == ended);
}

// The call may end late, or with an error that says nothing about the target.
TEST_CASE("migration: destroyed on the target before it ran there, and the source is reachable") {
  for (const bool call_ended : {true, false}) {
    MigrationFixture life = to_be_restarted(switched_one());
    life.on(EventReceived{kTarget, DomainEvent::destroyed});
    if (call_ended) life.on(CallEnded{kBroken});
    poll_twice(life, DomainState::paused_postcopy, DomainState::absent);
    CHECK(life.phase() == lost);
  }
}

// libvirt destroys the copy on the target, too, when it loses the source's libvirt.
TEST_CASE("migration: destroyed on the target before it ran there: by a person, or by libvirt") {
  MigrationFixture life = to_be_restarted(switched_one());
  life.on(EndDisconnected{kSource});
  life.on(EventReceived{kTarget, DomainEvent::destroyed});
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: its source crashed, and its remains vanished from a target that did not") {
  for (const Rebooted target : {Rebooted::no, Rebooted::yes}) {
    MigrationFixture life = to_be_restarted(switched_one());
    life.on(EndDisconnected{kTarget});
    life.on(CallEnded{kBroken});
    life.target_rebooted = target;
    MigrationFixture undefined = life;  // its owner may have done this after the reboot
    poll_twice(life, DomainState::shut_off, DomainState::shut_off);
    CHECK(life.phase() == (target == Rebooted::no ? lost : restarting));
    poll_twice(undefined, DomainState::shut_off, DomainState::absent);
    CHECK(undefined.phase() == lost);
  }
}

// libvirt forgets how a VM ended when the host loses power.
TEST_CASE("migration: ended on the target while nemuri did not reach it, then the host crashed") {
  for (const bool connected : {true, false}) {
    MigrationFixture life = to_be_restarted(resumed_one());
    life.on(CallEnded{connected ? reactor::Error{reactor::Errc::vanished, "no domain"} : kBroken});
    life.on(EndDisconnected{kTarget});
    life.target_rebooted = Rebooted::yes;
    poll_twice(life, DomainState::paused_postcopy_failed, DomainState::shut_off);
    CHECK(life.phase() == (connected ? lost : restarting));
  }
}

TEST_CASE("migration: saved, destroyed or crashed before its switch: ended, and not started anew") {
  using enum ports::ShutoffReason;
  for (const ports::ShutoffReason ending :
       {saved, destroyed, crashed, ports::ShutoffReason::shut_down}) {
    MigrationFixture life = to_be_restarted(copying_one());
    life.on(CallEnded{kBroken});
    for (int i = 0; i < 2; ++i) {
      life.after(life.settings.poll_interval, Tick{});
      life.on(Polled{kSource, DomainState::shut_off, false, ending});
      life.on(Polled{kTarget, DomainState::absent});
    }
    CHECK(life.phase() == ended);
    CHECK(life.migration.reason().detail == words_of(ending));
  }
}

TEST_CASE("migration: on neither end, but another host has it: it is there, and not lost") {
  for (MigrationFixture life : {copying_one(), switched_one(), resumed_one()}) {
    life = to_be_restarted(life);
    life.elsewhere.found_on = HostId{"h9"};
    life.on(CallEnded{kBroken});
    poll_twice(life, DomainState::absent, DomainState::absent);
    CHECK(life.phase() == ended);
    CHECK(life.migration.taken_to() == HostId{"h9"});
  }
}

// libvirt destroys an arrival only before it runs.
TEST_CASE("migration: destroyed after it ran on its target: ended, and not started anew") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(EventReceived{kTarget, DomainEvent::destroyed});
  poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
  poll_twice(life, DomainState::shut_off, DomainState::absent);  // nemuri destroyed the remains
  CHECK(life.phase() == ended);
}

TEST_CASE("migration: broken, then destroyed on its target: not started anew") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(EventReceived{kTarget, DomainEvent::postcopy_failed_target});
  life.on(EventReceived{kTarget, DomainEvent::destroyed});
  poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
  CHECK(life.phase() == lost);
}

TEST_CASE("migration: on neither end, and somebody ended it on another host: not started anew") {
  MigrationFixture life = to_be_restarted(copying_one());
  life.elsewhere.ended_on = HostId{"h9"};
  life.elsewhere.shutoff = ports::ShutoffReason::shut_down;
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::absent, DomainState::absent);
  CHECK(life.phase() == ended);
  CHECK(life.migration.reason().about == "h9");
}

TEST_CASE(
    "migration: ended on another host, and the part on the source has not failed yet: waits") {
  MigrationFixture life = to_be_restarted(switched_one());
  life.elsewhere.ended_on = HostId{"h9"};
  life.elsewhere.shutoff = ports::ShutoffReason::shut_down;
  life.on(CallEnded{kBroken});
  for (int i = 0; i < 2; ++i)
    poll_twice(life, DomainState::paused_postcopy, DomainState::absent);
  CHECK(life.phase() == switched);
  poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
  poll_twice(life, DomainState::shut_off, DomainState::absent);  // nemuri destroyed the remains
  CHECK(life.phase() == ended);
}

// Looks are all that is known of what happened while nobody listened.
TEST_CASE("migration: ended at its target, and no event of it was heard: not started anew") {
  using ports::ShutoffReason;
  const auto found = [](MigrationFixture life, DomainState source, ShutoffReason at_target) {
    for (int i = 0; i < 2; ++i) {
      life.after(life.settings.poll_interval, Tick{});
      life.on(Polled{kSource, source});
      const auto done = life.on(Polled{kTarget, DomainState::shut_off, false, at_target});
      if (done.effects == std::vector{MigrationEffect::destroy_at_source})
        life.on(Polled{kSource, DomainState::shut_off, false, ShutoffReason::destroyed});
    }
    return life.phase();
  };
  MigrationFixture adopted;
  adopted.migration = Migration::adopted(plan(), Found::under_way, adopted.now);
  adopted = to_be_restarted(adopted);
  constexpr auto kHalf = DomainState::paused_postcopy_failed;
  CHECK(found(adopted, kHalf, ShutoffReason::shut_down) == ended);
  CHECK(found(adopted, kHalf, ShutoffReason::destroyed) == lost);      // by a person, or by libvirt
  CHECK(found(adopted, kHalf, ShutoffReason::unknown) == restarting);  // its host lost power
  MigrationFixture before_first_look = adopted;
  before_first_look.on(EventReceived{kTarget, DomainEvent::destroyed});
  CHECK(found(before_first_look, kHalf, ShutoffReason::destroyed) == lost);
  CHECK(found(adopted, DomainState::shut_off, ShutoffReason::shut_down) ==
        lost);  // the source lost power
  MigrationFixture moved = to_be_restarted(switched_one());
  moved.on(CallEnded{kBroken});
  CHECK(found(moved, DomainState::absent, ShutoffReason::unknown) == lost);
  MigrationFixture left =
      to_be_restarted(copying_one());  // somebody else has moved it to a third host
  left.on(CallEnded{kBroken});
  for (int i = 0; i < 2; ++i) {
    left.after(left.settings.poll_interval, Tick{});
    left.on(Polled{kSource, DomainState::shut_off, false, ShutoffReason::migrated});
    left.on(Polled{kTarget, DomainState::absent});
  }
  CHECK(left.phase() == lost);
  moved.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  CHECK(found(moved, DomainState::absent, ShutoffReason::destroyed) == ended);
}

TEST_CASE("migration: its owner ended the VM, and his start failed: not started anew") {
  using enum DomainState;
  for (const auto& [end, domain_event] :
       {std::pair{kSource, DomainEvent::destroyed}, std::pair{kTarget, DomainEvent::shut_down}}) {
    MigrationFixture life = to_be_restarted(resumed_one());
    life.on(EventReceived{end, domain_event});
    life.on(CallEnded{kBroken});
    life.on(Polled{end, paused_migrating});  // this is how libvirt shows a VM that starts
    poll_twice(life, end == kSource ? shut_off : paused_postcopy_failed,
               end == kSource ? running_postcopy_failed : shut_off);
    CHECK(life.phase() == lost);
  }
}

// Its owner may have destroyed it, and then restarted libvirtd or failed to start it.
TEST_CASE("migration: a copy vanished unheard: started anew only if its host has rebooted") {
  using enum DomainState;
  for (const End end : {kSource, kTarget})
    for (const auto& [rebooted, then] :
         {std::pair{Rebooted::yes, restarting}, std::pair{Rebooted::no, lost},
          std::pair{Rebooted::unknown, resumed}}) {
      MigrationFixture life = to_be_restarted(resumed_one());
      life.on(EndDisconnected{end});
      life.on(CallEnded{kBroken});
      for (int i = 0; i < 2; ++i) {
        life.after(life.settings.poll_interval, Tick{});
        life.on(Polled{.end = end, .state = shut_off, .rebooted = rebooted});
        life.on(end == kSource ? Polled{kTarget, running_postcopy_failed}
                               : Polled{kSource, paused_postcopy_failed});
      }
      CHECK(life.phase() == then);
    }
}

TEST_CASE("migration: it was complete, and later both hosts show no VM: not started anew") {
  MigrationFixture life = to_be_restarted(switched_one());
  life.on(EndDisconnected{kTarget});
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  life.on(CallEnded{});
  // Meanwhile its owner moved it back and shut it down, and the source lost power.
  poll_twice(life, DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == lost);
}

// The target has an old definition that says destroyed. Before the switch, the VM's owner may have
// ended it while nemuri could not reach the source.
TEST_CASE("migration: both hosts crashed: started anew only if it had left its source") {
  for (const bool left : {true, false})
    for (const bool heard_all : {true, false}) {
      MigrationFixture life = to_be_restarted(left ? switched_one() : copying_one());
      if (!heard_all) life.on(EndDisconnected{kTarget});
      life.on(CallEnded{kBroken});
      for (int i = 0; i < 2; ++i) {
        life.after(life.settings.poll_interval, Tick{});
        life.on(Polled{kSource, DomainState::shut_off});
        life.on(Polled{kTarget, DomainState::shut_off, false, ports::ShutoffReason::destroyed});
      }
      CHECK(life.phase() == (left && heard_all ? restarting : lost));
      CHECK(life.migration.evidence().intervention == !(left && heard_all));
    }
}

TEST_CASE("migration: broken, and somebody destroys what is left of it: not started anew") {
  const auto looks = [](MigrationFixture& life, DomainState target,
                        ports::ShutoffReason at_source) {
    for (int i = 0; i < 2; ++i) {
      life.after(life.settings.poll_interval, Tick{});
      life.on(Polled{kSource, DomainState::shut_off, false, at_source});
      life.on(Polled{kTarget, target, false, ports::ShutoffReason::unknown});
    }
  };
  MigrationFixture at_source = to_be_restarted(switched_one());
  at_source.on(CallEnded{kBroken});
  looks(at_source, DomainState::absent, ports::ShutoffReason::destroyed);
  CHECK(at_source.phase() == lost);
  // The source loses power after this controller has found the migration.
  MigrationFixture at_target;
  at_target.migration = Migration::adopted(plan(), Found::under_way, at_target.now);
  at_target = to_be_restarted(at_target);
  at_target.look(DomainState::paused_postcopy, DomainState::running_postcopy);
  looks(at_target, DomainState::running_postcopy, ports::ShutoffReason::unknown);
  at_target.on(EventReceived{kTarget, DomainEvent::destroyed});
  looks(at_target, DomainState::shut_off, ports::ShutoffReason::unknown);
  CHECK(at_target.phase() == ended);
}

TEST_CASE("migration: lost, and somebody ends what runs of it before nemuri does: not started") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::shut_off, DomainState::running_postcopy);
  REQUIRE(life.phase() == restarting);
  MigrationFixture unheard = life;  // its guest shuts down while libvirtd is dead
  unheard.on(Polled{kSource, DomainState::shut_off});
  unheard.on(Polled{kTarget, DomainState::shut_off, false, ports::ShutoffReason::shut_down});
  CHECK(unheard.phase() == ended);
  life.on(EventReceived{kTarget, DomainEvent::destroyed});
  life.look(DomainState::shut_off, DomainState::shut_off);
  CHECK(life.phase() == ended);
}

TEST_CASE(
    "migration: broke, and its owner started the VM again on one host: over, and it is there") {
  for (const bool heard : {true, false})
    for (const End end : {kSource, kTarget}) {
      MigrationFixture life = stranded_one(resumed_one());
      const auto look = [&](DomainState source, DomainState target, std::int64_t run) {
        life.on(Polled{kSource, source, false, {}, end == kSource ? run : 1});
        life.on(Polled{kTarget, target, false, {}, end == kTarget ? run : 1});
      };
      look(DomainState::paused_postcopy_failed, DomainState::running_postcopy, 1);
      CHECK(life.phase() == stranded);
      if (heard) life.on(EventReceived{end, DomainEvent::started});
      if (end == kSource) look(DomainState::running, DomainState::running_postcopy_failed, 2);
      if (end == kTarget) look(DomainState::paused_postcopy_failed, DomainState::running, 2);
      CHECK(life.phase() == ended);
      CHECK(life.migration.taken_to() == HostId{end == kSource ? "wh1" : "s1"});
    }
}

// It ran on its target, so it was defined there. The source's libvirtd died before it could remove
// its own definition.
TEST_CASE("migration: ended and undefined on its target unseen: not started anew on its source") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::shut_off, DomainState::absent);
  CHECK(life.phase() == lost);
  CHECK(life.migration.evidence().intervention);
}

TEST_CASE(
    "migration: its owner moved it on from its target, and ended it there: not started anew") {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(CallEnded{kBroken});
  for (int i = 0; i < 2; ++i) {
    life.after(life.settings.poll_interval, Tick{});
    life.on(Polled{kSource, DomainState::shut_off});
    life.on(Polled{kTarget, DomainState::shut_off, false, ports::ShutoffReason::migrated});
  }
  CHECK(life.phase() == lost);
  CHECK(life.migration.evidence().intervention);
}

TEST_CASE("migration: the VM never ran on the target: an old definition there does not count") {
  for (const DomainState source : {DomainState::absent, DomainState::shut_off}) {
    MigrationFixture life = to_be_restarted(copying_one());
    life.on(CallEnded{kBroken});
    poll_twice(life, source, DomainState::shut_off);
    REQUIRE(life.migration.over());
    CHECK_FALSE(life.migration.ended_on_target());
  }
}

TEST_CASE("migration: only its source says that it arrived: an old definition does not count") {
  MigrationFixture life = switched_one();
  life.on(EventReceived{kSource, DomainEvent::stopped_migrated});
  life.on(CallEnded{});
  for (int i = 0; i < 2; ++i) {
    life.after(life.settings.poll_interval, Tick{});
    life.on(Polled{kSource, DomainState::absent});
    life.on(Polled{kTarget, DomainState::shut_off, false, ports::ShutoffReason::destroyed});
  }
  REQUIRE(life.migration.over());
  CHECK_FALSE(life.migration.ended_on_target());
}
