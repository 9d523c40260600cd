// A migration's record and the time it lives in, brought to where a test begins.
#pragma once

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <iterator>

#include "actors/migration/migration.h"
#include "tests/vm_id.h"

using namespace actors;
using namespace std::chrono_literals;
using enum Phase;
using ports::DomainEvent;
using ports::DomainState;
using reactor::Instant;
using reactor::Tick;

constexpr auto kSource = End::source, kTarget = End::target;
inline const reactor::Error kBroken{reactor::Errc::outcome_unknown, "client socket is closed"};
inline const std::vector<MigrationEffect> kPolls{MigrationEffect::poll_source,
                                                 MigrationEffect::poll_target};

inline MigrationPlan plan(ports::MigrationMode mode = ports::MigrationMode::postcopy) {
  return {.id = {"m1"},
          .vm = vm_id("v"),
          .source = {"wh1"},
          .target = {"s1"},
          .method = {mode},
          .memory = {2097152}};
}

/// A migration and the time it lives in.
struct MigrationFixture {
  Migration migration{plan()};
  MigrationSettings settings{};
  Instant now{1h};

  Searched elsewhere{};  ///< what the other hosts answer when they are asked for the VM

  MigrationOutcome on(const MigrationEvent& event) {
    MigrationOutcome out = migration.on(now, settings, event);
    if (std::erase(out.effects, MigrationEffect::search) == 0) return out;
    MigrationOutcome more = on(elsewhere);
    std::ranges::move(more.changes, std::back_inserter(out.changes));
    std::ranges::move(more.effects, std::back_inserter(out.effects));
    return out;
  }
  MigrationOutcome after(Duration time, const MigrationEvent& event) {
    now += time;
    return on(event);
  }
  /// Found there twice, as the events of its arrival may still come.
  void found_at_target() {
    look(DomainState::absent, DomainState::running_migrated);
    look(DomainState::absent, DomainState::running_migrated);
  }
  MigrationOutcome look(DomainState source, DomainState target) {
    const auto first = on(Polled{kSource, source}).effects;
    MigrationOutcome out = on(Polled{.end = kTarget, .state = target, .rebooted = target_rebooted});
    out.effects.insert(out.effects.begin(), first.begin(), first.end());
    return out;
  }
  Rebooted target_rebooted = Rebooted::no;  ///< what look() reports
  Phase phase() const { return migration.phase(); }
};

inline MigrationFixture copying_one() {
  MigrationFixture life;
  life.on(Begin{});
  life.on(DefinitionSaved{});
  REQUIRE(life.phase() == copying);
  return life;
}

inline MigrationFixture switched_one() {
  MigrationFixture life = copying_one();
  life.after(100ms, EventReceived{kSource, DomainEvent::suspended_postcopy});
  REQUIRE(life.phase() == switched);
  return life;
}

inline MigrationFixture resumed_one() {
  MigrationFixture life = switched_one();
  life.after(300ms, EventReceived{kTarget, DomainEvent::resumed_postcopy});
  REQUIRE(life.phase() == resumed);
  return life;
}

inline MigrationFixture stranded_one(MigrationFixture life) {
  life.on(CallEnded{kBroken});
  life.after(60s, Tick{});
  REQUIRE(life.phase() == stranded);
  return life;
}

/// Two pairs of looks, because one pair may mix two moments.
inline void poll_twice(MigrationFixture& life, DomainState source, DomainState target) {
  for (int i = 0; i < 2; ++i) {
    life.after(life.settings.poll_interval, Tick{});
    life.look(source, target);
  }
}

inline MigrationFixture to_be_restarted(MigrationFixture life) {
  life.settings.on_lost = OnLost::restart;
  return life;
}

/// A lost migration with remains on its source. nemuri checks that it has the VM's definition.
inline MigrationFixture unchecked_one() {
  MigrationFixture life = to_be_restarted(resumed_one());
  life.on(CallEnded{kBroken});
  poll_twice(life, DomainState::paused_postcopy_failed, DomainState::absent);
  REQUIRE(life.phase() == restarting);
  return life;
}

/// The same, and nemuri is about to destroy the remains.
inline MigrationFixture cleared_one() {
  MigrationFixture life = unchecked_one();
  life.on(DefinitionSaved{});
  return life;
}
