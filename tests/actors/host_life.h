// A host's actor and the time it lives in, brought to where a test begins.
#pragma once

#include <doctest/doctest.h>

#include <chrono>

#include "actors/host/power_machine.h"

using namespace actors;
using namespace std::chrono_literals;
using enum HostState;
using ports::CommandKind;
using ports::Power;
using ports::RefusalKind;
using ports::ReplyKind;
using reactor::Instant;
using reactor::Tick;

inline constexpr Needed kNobody{0, true}, kOne{1, true};
inline const CommandAnswered kSuspendNotice{ReplyKind::going_down, RefusalKind::none, {}};

/// A host actor, its settings and the time it lives in.
struct HostFixture {
  PowerMachine actor{};
  PowerSettings settings{};
  PowerProfile plan = power_profile({}, {}, {}, settings);
  Instant now{1h};

  HostOutcome on(const HostEvent& event) { return actor.on(now, plan, settings, event); }
  HostOutcome after(Duration time, const HostEvent& event) {
    now += time;
    return on(event);
  }
};

inline HostFixture awake_host() {
  HostFixture life;
  life.on(Connected{true});
  life.on(Sampled{});
  REQUIRE(life.actor.state() == awake);
  return life;
}

inline HostFixture suspending_host() {
  HostFixture life = awake_host();
  life.on(kNobody);
  REQUIRE(life.actor.state() == suspending);
  return life;
}

inline HostFixture sleeping_host() {
  HostFixture life = suspending_host();
  life.on(kSuspendNotice);
  life.on(Connected{false});
  life.after(3s, Tick{});
  REQUIRE(life.actor.state() == asleep);
  return life;
}

inline HostFixture waking_host() {
  HostFixture life = sleeping_host();
  life.on(kOne);
  REQUIRE(life.actor.state() == waking);
  return life;
}

inline ReasonCode why(const HostOutcome& out) {
  REQUIRE(out.change);
  return out.change->reason.code;
}
