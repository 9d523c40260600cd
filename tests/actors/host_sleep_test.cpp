// A host falls asleep, and is woken.
#include "tests/actors/host_life.h"

TEST_CASE("host: suspending: goodbye is acknowledged, and silence after it proves sleep") {
  HostFixture life = suspending_host();
  CHECK(life.on(kSuspendNotice).effects == std::vector<HostEffect>{TellAgent{CommandKind::ack}});
  CHECK_FALSE(life.after(2'999ms, Tick{}).change);
  CHECK(why(life.after(1ms, Tick{})) == ReasonCode::confirmed_asleep);
  CHECK(life.actor.state() == asleep);
}

TEST_CASE("host: asleep: its agent says much later that it could not sleep: no proof of a sleep") {
  HostFixture life = suspending_host();
  life.on(kSuspendNotice);
  life.after(3s, Tick{});
  REQUIRE(life.actor.state() == asleep);
  CHECK_FALSE(life.actor.refused_sleep());
  life.on(CommandAnswered{ReplyKind::refused, ports::RefusalKind::unable, "frozen"});
  CHECK(life.actor.refused_sleep());
}

TEST_CASE("host: suspending: verified by a command: its power is asked once a second till asleep") {
  HostFixture life = suspending_host();
  life.plan.verify = SuspendCheck::command;
  life.on(kSuspendNotice);
  CHECK(life.after(3s, Tick{}).effects == std::vector<HostEffect>{AskPower{}});
  CHECK(life.after(900ms, Tick{}).effects.empty());
  CHECK_FALSE(life.on(PowerRead{Power::on}).change);
  CHECK(life.after(100ms, Tick{}).effects == std::vector<HostEffect>{AskPower{}});
  CHECK(why(life.on(PowerRead{Power::asleep})) == ReasonCode::confirmed_asleep);
}

TEST_CASE("host: suspending: off is a BMC's word for S3, but not a command's") {
  for (const SuspendCheck verify : {SuspendCheck::command, SuspendCheck::s3}) {
    HostFixture life = suspending_host();
    life.plan.verify = verify;
    life.on(kSuspendNotice);
    life.after(3s, Tick{});
    CHECK(life.on(PowerRead{Power::off}).change.has_value() == (verify == SuspendCheck::s3));
  }
}

TEST_CASE("host: silent: it is off: as good as asleep, it may be woken") {
  HostFixture life;
  life.after(10s, Tick{});
  CHECK(life.on(PowerRead{Power::off}).change->to == asleep);
}

TEST_CASE("host: suspending: a power read without goodbye proves nothing") {
  HostFixture life = suspending_host();
  CHECK_FALSE(life.on(PowerRead{Power::asleep}).change);
}

TEST_CASE("host: suspending: in use after all, or nobody can tell: awake, asked again after 10 s") {
  for (const auto& [refusal, code] :
       {std::pair{RefusalKind::in_use, ReasonCode::suspend_in_use},
        std::pair{RefusalKind::not_now, ReasonCode::suspend_not_now}}) {
    HostFixture life = suspending_host();
    CHECK(why(life.on(CommandAnswered{ReplyKind::refused, refusal, "its words"})) == code);
    CHECK(life.actor.state() == awake);
    CHECK_FALSE(life.on(kNobody).change);
    for (int i = 0; i < 9; ++i)
      life.after(1s, Sampled{});
    CHECK_FALSE(life.on(kNobody).change);
    life.after(1s, Sampled{});
    CHECK(life.on(kNobody).change);
  }
}

TEST_CASE("host: suspending: the order was lost, or it is up again at once: awake") {
  HostFixture lost = suspending_host();
  CHECK(why(lost.on(CommandLost{"connection refused"})) == ReasonCode::command_not_sent);
  CHECK(lost.actor.state() == awake);

  HostFixture up_again = suspending_host();
  up_again.on(kSuspendNotice);
  const HostOutcome woke = up_again.after(1s, Sampled{});
  CHECK(why(woke) == ReasonCode::host_answered);
  CHECK(up_again.actor.state() == awake);
  CHECK(std::get<ManualUse>(woke.effects.at(0)).until ==
        up_again.now + up_again.settings.manual_grace);
}

TEST_CASE("host: suspending: a VM came too late for the agent to stop: woken once it sleeps") {
  HostFixture life = suspending_host();
  life.on(kSuspendNotice);
  life.on(CommandAnswered{ReplyKind::refused, RefusalKind::too_late, "a"});
  life.on(Connected{false});
  CHECK(life.after(3s, Tick{}).change->to == asleep);
  CHECK(life.on(kNobody).change->to == waking);
}

TEST_CASE("host: suspending: an operator wants it on the way down: woken once it sleeps") {
  HostFixture life = suspending_host();
  life.on(ManualUse{.how = "nemuri wake", .wake = true});
  life.on(kSuspendNotice);
  life.on(Connected{false});
  CHECK(life.after(3s, Tick{}).change->to == asleep);
  CHECK(life.on(kNobody).effects == std::vector<HostEffect>{Wake{0, 0}});
  life.on(Connected{true});
  CHECK(life.after(5s, Sampled{}).change->to == awake);
}

TEST_CASE("host: asleep: an operator wants it: woken") {
  HostFixture life = suspending_host();
  life.on(kSuspendNotice);
  life.on(Connected{false});
  REQUIRE(life.after(3s, Tick{}).change->to == asleep);
  CHECK(life.on(ManualUse{.how = "nemuri wake", .wake = true}).change->to == waking);
}

TEST_CASE("host: suspending: refused as unable: faulty for the back-off") {
  HostFixture life = suspending_host();
  const HostOutcome out =
      life.on(CommandAnswered{ReplyKind::refused, RefusalKind::unable, "no S3 here"});
  CHECK(why(out) == ReasonCode::suspend_refused);
  CHECK(life.actor.state() == faulty);
  CHECK(out.change->reason.clears_at == life.now + life.settings.min_backoff);
}

TEST_CASE("host: suspending: not down in time: faulty, and the order is taken back") {
  HostFixture life = suspending_host();
  CHECK_FALSE(life.after(29'999ms, Tick{}).change);
  const HostOutcome out = life.after(1ms, Tick{});
  CHECK(why(out) == ReasonCode::suspend_timed_out);
  CHECK(out.effects == std::vector<HostEffect>{TellAgent{CommandKind::cancel}});
}

TEST_CASE("host: suspending: demand on the way down wakes it once it is down") {
  HostFixture life = suspending_host();
  CHECK_FALSE(life.on(kOne).change);
  life.on(kSuspendNotice);
  life.on(Connected{false});
  CHECK(life.after(3s, Tick{}).change->to == asleep);
  const HostOutcome out = life.on(Tick{});
  CHECK(why(out) == ReasonCode::host_needed);
  CHECK(out.effects == std::vector<HostEffect>{Wake{0, 0}});
}

TEST_CASE("host: asleep: nobody needs it: left alone; switched on by hand: awake for a while") {
  HostFixture life = sleeping_host();
  CHECK_FALSE(life.after(1h, kNobody).change);
  life.on(Connected{true});
  const HostOutcome woke = life.on(Sampled{});
  CHECK(why(woke) == ReasonCode::woke_unexpectedly);
  life.on(Inhibited{Reason{.code = ReasonCode::manual_use,
                           .clears_at = std::get<ManualUse>(woke.effects.at(0)).until}});
  life.after(life.settings.manual_grace - 1s, Sampled{});
  CHECK_FALSE(life.on(kNobody).change);
  life.after(1s, Sampled{});
  CHECK(life.on(kNobody).change->to == suspending);
}

TEST_CASE("host: asleep: woken by its own clock: that was no person") {
  HostFixture life = sleeping_host();
  life.after(12h - 5s, Connected{true});
  life.on(Sampled{});
  CHECK(life.on(kNobody).change->to == suspending);
}
