#include <algorithm>
#include <nlohmann/json.hpp>

#include "tests/actors/dice.h"
#include "tests/actors/host_life.h"
#include "tests/actors/snapshot.h"

TEST_CASE("host: heard first: awake only when libvirt answers too") {
  HostFixture life;
  CHECK_FALSE(life.on(Sampled{}).change);
  CHECK(why(life.on(Connected{true})) == ReasonCode::host_answered);
  CHECK(life.actor.state() == awake);
}

TEST_CASE("host: silent: its hash says that it went down: asleep") {
  HostFixture life;
  CHECK(why(life.on(ReportedDown{})) == ReasonCode::reported_down);
  CHECK(life.actor.state() == asleep);
}

TEST_CASE("host: silent: its power says that it sleeps: asleep; its hash may be lost") {
  HostFixture life;
  life.on(Tick{});
  CHECK(life.after(9s, Tick{}).effects.empty());
  CHECK(life.after(1s, Tick{}).effects == std::vector<HostEffect>{AskPower{}});
  CHECK_FALSE(life.on(PowerRead{ports::Power::on}).change);
  CHECK(life.after(9s, Tick{}).effects.empty());
  CHECK(life.after(1s, Tick{}).effects == std::vector<HostEffect>{AskPower{}});
  CHECK(life.on(PowerRead{ports::Power::asleep}).change->to == asleep);
}

TEST_CASE("host: silent: nobody can tell whether it sleeps: each wake method is tried once") {
  HostFixture life;
  life.plan.wake_methods = {"wol", "ipmi"};
  life.after(10s, Tick{});
  const HostOutcome out = life.on(PowerRead{});
  CHECK(why(out) == ReasonCode::host_unseen);
  CHECK(out.effects == std::vector<HostEffect>{Wake{0, 0}});
  CHECK(life.after(10s, PowerRead{}).effects == std::vector<HostEffect>{Wake{1, 1}});
  CHECK(life.after(10s, PowerRead{}).effects.empty());
}

TEST_CASE("host: asleep: one that was never heard is woken to say what it has") {
  HostFixture life;
  life.after(10s, Tick{});
  life.on(PowerRead{ports::Power::asleep});
  CHECK_FALSE(life.on(Needed{.vms = 0}).change);
  CHECK(life.on(Needed{.vms = 0, .unknown = true}).change->to == waking);
}

TEST_CASE("host: awake: no sample for three seconds, or no libvirt: silent") {
  HostFixture deaf = awake_host();
  CHECK_FALSE(deaf.after(2'999ms, Tick{}).change);
  CHECK(why(deaf.after(1ms, Tick{})) == ReasonCode::no_sample);
  CHECK(deaf.actor.state() == unreachable);

  HostFixture disconnected = awake_host();
  disconnected.on(Connected{false});
  disconnected.after(2s, Sampled{});
  CHECK(why(disconnected.after(1s, Sampled{})) == ReasonCode::no_libvirt);
}

TEST_CASE("host: awake: its samples are not believed: silent in its time, and why") {
  HostFixture life = awake_host();
  const Reason zero{.code = ReasonCode::samples_zero};
  CHECK_FALSE(life.on(SamplesIgnored{zero}).change);
  CHECK_FALSE(life.after(2'999ms, Tick{}).change);
  CHECK(life.after(1ms, Tick{}).change->reason == zero);
  CHECK_FALSE(life.on(SamplesIgnored{}).change);
  CHECK(life.on(Sampled{}).change->to == awake);
  CHECK(why(life.after(3s, Tick{})) == ReasonCode::no_sample);
}

TEST_CASE("host: awake: the last sample is said again and again: its age counts, not the word's") {
  HostFixture life = awake_host();
  const Sampled last{life.now};
  CHECK_FALSE(life.after(2'900ms, last).change);
  CHECK(why(life.after(100ms, last)) == ReasonCode::no_sample);
}

TEST_CASE("host: awake: empty: told to sleep, with its deadline") {
  HostFixture life = awake_host();
  const HostOutcome out = life.on(kNobody);
  CHECK(why(out) == ReasonCode::host_empty);
  CHECK(out.change->reason.clears_at == life.now + life.settings.suspend_timeout);
  CHECK(out.effects == std::vector<HostEffect>{TellAgent{CommandKind::suspend}});
}

TEST_CASE("host: awake: needed, not leading or not allowed to sleep: it is not told to") {
  HostFixture life = awake_host();
  CHECK(life.on(kOne).effects.empty());
  CHECK(life.on(Needed{0, false}).effects.empty());
  life.plan.may_sleep = false;
  CHECK(life.on(kNobody).effects.empty());
}

TEST_CASE("host: awake: sleeps only after it was empty for idle_before_sleep") {
  HostFixture life = awake_host();
  life.settings.idle_before_sleep = 2s;
  life.on(kOne);
  life.after(2s, Sampled{});
  CHECK_FALSE(life.on(kNobody).change);
  life.after(1'999ms, Sampled{});
  CHECK_FALSE(life.on(kNobody).change);
  CHECK(life.after(1ms, kNobody).change);
}

// A need of this very turn may not have reached it when it hears of something else.
TEST_CASE("host: awake: empty for long enough: waits for the turn's word on its VMs") {
  HostFixture life = awake_host();
  life.settings.idle_before_sleep = 2s;
  life.on(kNobody);
  CHECK(life.after(2s, Sampled{}).effects.empty());
  CHECK(life.on(Connected{true}).effects.empty());
  CHECK(life.on(PowerRead{}).effects.empty());
  CHECK(life.on(Tick{}).effects.empty());
  CHECK(life.on(kOne).effects.empty());
}

TEST_CASE(
    "host: waking: sent again, then the next way, and faulty at its end with what was tried") {
  HostFixture life = waking_host();
  life.plan.wake_methods = {"wol", "ipmi"};
  CHECK_FALSE(life.after(9'999ms, Tick{}).change);
  CHECK(life.after(1ms, Tick{}).effects == std::vector<HostEffect>{Wake{0, 1}});
  CHECK(life.after(50s, Tick{}).effects == std::vector<HostEffect>{Wake{1, 2}});
  const HostOutcome late = life.after(120s, Tick{});
  CHECK(why(late) == ReasonCode::wake_timed_out);
  CHECK(late.change->reason.detail == "nemuri sent 3 requests, the last by ipmi");
  CHECK(life.actor.state() == faulty);
}

TEST_CASE(
    "host: waking: a request that failed: the next way at once; after the last one, in its time") {
  HostFixture life = waking_host();
  life.plan.wake_methods = {"ipmi", "wol"};
  CHECK(life.on(WakeFailed{0}).effects == std::vector<HostEffect>{Wake{1, 1}});
  CHECK(life.on(WakeFailed{0}).effects.empty());  // said again
  CHECK(life.on(WakeFailed{1}).effects.empty());
  CHECK(life.after(10s, Tick{}).effects == std::vector<HostEffect>{Wake{1, 2}});
}

TEST_CASE("host: waking: a BMC says on, another one off: only its agent's info counts") {
  HostFixture life = waking_host();
  CHECK_FALSE(life.after(5s, PowerRead{Power::on}).change);
  CHECK_FALSE(life.on(PowerRead{Power::off}).change);
  CHECK(why(life.after(175s, PowerRead{Power::on})) == ReasonCode::wake_timed_out);
}

TEST_CASE(
    "host: faulty: it comes just after it was given up: nothing is sent, awake when its time is "
    "over") {
  HostFixture life = waking_host();
  REQUIRE(life.after(180s, Tick{}).change->to == faulty);
  life.on(Connected{true});
  for (int i = 1; i < 60; ++i) {
    const HostOutcome out = life.after(1s, Sampled{});
    REQUIRE_FALSE(out.change);
    REQUIRE(out.effects.empty());
  }
  CHECK(life.after(1s, Sampled{}).change->to == awake);
}

TEST_CASE("host: wake test: empty: sleeps for its sleep time, is woken, and is awake") {
  constexpr Needed kWakeTest{.vms = 0, .may_suspend = true, .test_sleep = 10s};
  HostFixture life = awake_host();
  CHECK(why(life.on(kWakeTest)) == ReasonCode::wake_test_started);
  life.on(kSuspendNotice);
  life.on(Connected{false});
  REQUIRE(life.after(3s, Tick{}).change->to == asleep);
  CHECK(life.actor.due(life.plan, life.settings) == life.now + 10s);
  CHECK_FALSE(life.after(9'999ms, kWakeTest).change);
  CHECK(why(life.after(1ms, kWakeTest)) == ReasonCode::wake_test_waking);
  life.on(Connected{true});
  CHECK(life.after(1s, Sampled{}).change->to == awake);
}

TEST_CASE("host: reserve: it stays awake though it is empty; one that sleeps is woken") {
  constexpr Needed kReserve{.vms = 0, .may_suspend = true, .reserve = true};
  HostFixture life = awake_host();
  CHECK_FALSE(life.on(kReserve).change);
  CHECK(life.on(kNobody).change->to == suspending);
  life.on(kSuspendNotice);
  life.on(Connected{false});
  REQUIRE(life.after(3s, Tick{}).change->to == asleep);
  CHECK(why(life.on(kReserve)) == ReasonCode::reserve_wanted);
}

TEST_CASE("host: a reboot needs no wake, and fails if the host stays away") {
  HostFixture life = awake_host();
  CHECK(why(life.on(Needed{.reboot = true})) == ReasonCode::host_reboots);
  CHECK(life.on(kSuspendNotice).change->to == waking);
  CHECK(life.after(kRebootTimeout - 1s, Tick{}).effects.empty());
  CHECK(why(life.after(1s, Tick{})) == ReasonCode::boot_timed_out);
}

TEST_CASE("host: awake: not put to sleep again before min_awake") {
  HostFixture life = awake_host();
  life.settings.min_awake = 60s;
  for (int i = 0; i < 59; ++i) {
    life.after(1s, Sampled{});
    CHECK_FALSE(life.on(kNobody).change);
  }
  CHECK(life.actor.due(life.plan, life.settings) == life.now + 1s);
  life.after(1s, Sampled{});
  CHECK(life.on(kNobody).change);
}

TEST_CASE("host: waking: not needed any more: it is driven to its end all the same") {
  HostFixture life = waking_host();
  CHECK_FALSE(life.on(kNobody).change);
  life.on(Connected{true});
  CHECK(life.after(5s, Sampled{}).change->to == awake);
}

TEST_CASE("host: faulty: left alone till its back-off is over, then looked at") {
  SUBCASE("heard: awake") {
    HostFixture life = suspending_host();
    life.on(CommandAnswered{ReplyKind::refused, RefusalKind::unable, {}});
    CHECK_FALSE(life.after(59'999ms, Sampled{}).change);
    CHECK(life.after(1ms, Sampled{}).change->to == awake);
  }
  SUBCASE("heard, and its BMC says that it is on: awake") {
    HostFixture life = suspending_host();
    life.plan.mode = ports::SleepMode::poweroff;
    life.plan.verify = SuspendCheck::s3;
    life.on(CommandAnswered{ReplyKind::refused, RefusalKind::unable, {}});
    life.on(PowerRead{ports::Power::on});
    life.after(60s, Sampled{});
    CHECK(life.actor.state() == awake);
  }
  SUBCASE("it did not wake: asleep, may be tried again") {
    HostFixture life = waking_host();
    life.after(180s, Tick{});
    CHECK(life.after(60s, Tick{}).change->to == asleep);
  }
  SUBCASE("it said goodbye and was not proven asleep: a wake tells") {
    HostFixture life = suspending_host();
    life.plan.verify = SuspendCheck::command;
    life.on(kSuspendNotice);
    life.after(30s, Tick{});
    REQUIRE(life.actor.state() == faulty);
    const HostOutcome out = life.after(60s, Tick{});
    CHECK(out.change->to == waking);
    CHECK(out.effects == std::vector<HostEffect>{Wake{0, 0}});
  }
  SUBCASE("neither heard nor gone: silent") {
    HostFixture life = suspending_host();
    life.after(30s, Tick{});
    REQUIRE(life.actor.state() == faulty);
    CHECK(life.after(60s, Tick{}).change->to == unreachable);
  }
}

TEST_CASE("host: faulty: each failure doubles the back-off, up to its limit") {
  HostFixture life = waking_host();
  Duration expected = life.settings.min_backoff;
  for (int failure = 1; failure < 20; ++failure) {
    const HostOutcome late = life.after(180s, Tick{});
    REQUIRE(life.actor.state() == faulty);
    CHECK(*late.change->reason.clears_at - life.now == expected);
    life.after(expected, Tick{});
    REQUIRE(life.actor.state() == asleep);
    life.on(kOne);
    expected = std::min(expected * 2, life.settings.max_backoff);
  }
}

namespace {

HostEvent any_event(Dice& dice) {
  switch (dice.roll(15)) {
    case 0:
      return Needed{dice.roll(2), dice.one_in(2), false,
                    dice.one_in(4) ? std::optional{10s} : std::nullopt, dice.one_in(4)};
    case 10: return WakeFailed{dice.roll(3)};
    case 1: return kNobody;
    case 2: return Connected{dice.one_in(2)};
    case 3: return Sampled{};
    case 4: return ReportedDown{};
    case 5: return kSuspendNotice;
    case 6:
      return CommandAnswered{
          static_cast<ReplyKind>(dice.roll(4)), static_cast<RefusalKind>(dice.roll(6)), {}};
    case 7: return CommandLost{"gone"};
    case 8: return PowerRead{static_cast<Power>(dice.roll(3))};
    case 11: return PowerRead{};
    case 13: return Recorded{LastPower::switched_off};
    case 12: return ManualUse{"by a test"};
    case 9:
      return SamplesIgnored{dice.one_in(2) ? std::optional{Reason{.code = ReasonCode::samples_zero}}
                                           : std::nullopt};
    default: return Tick{};
  }
}

}  // namespace

TEST_CASE("host: snapshot: from any of them the rest of the run comes out the same") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    Dice dice{seed};
    HostFixture live;
    HostFixture again;
    if (seed % 2 == 1) live.plan.mode = ports::SleepMode::poweroff;
    if (seed % 4 == 3) live.plan.verify = SuspendCheck::s3;
    for (int i = 0; i < 300; ++i) {
      again = live;
      again.actor = restored(live.actor);
      const HostEvent event = any_event(dice);
      const Duration step{dice.one_in(20) ? 31'000 : 100};
      REQUIRE(live.after(step, event) == again.after(step, event));
      REQUIRE(to_json(live.actor) == to_json(again.actor));
    }
  }
}
