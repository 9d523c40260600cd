#include "actors/migration/postcopy_resume.h"

#include <doctest/doctest.h>

#include <chrono>

using namespace actors;
using namespace std::chrono_literals;
using enum ResumeStep;
using ports::DomainState;
using reactor::Instant;

namespace {

constexpr auto kPaused = DomainState::paused_postcopy;
constexpr auto kSourceFailed = DomainState::paused_postcopy_failed;
constexpr auto kRuns = DomainState::running_postcopy;
constexpr auto kWaits = DomainState::paused_migrating;
constexpr auto kTargetFailed = DomainState::running_postcopy_failed;

struct ResumeFixture {
  PostcopyResume resume{};
  MigrationSettings settings{
      .resume_tries = 2, .resume_wait = 5s, .resume_timeout = 100s, .half_open_timeout = 20s};
  Instant now{1h};
  bool target_unsure = false;

  ResumeStep after(Duration time, DomainState source, DomainState target, bool job = false) {
    now += time;
    return resume.polled(now, settings, {source, target, job, target_unsure});
  }
  void fail() { resume.failed(now, settings, true); }
};

}  // namespace

TEST_CASE("recovery: both ends have failed: resumed at once") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  CHECK(life.resume.tries() == 1);
  CHECK(life.after(1s, kPaused, kRuns) == wait);
}

TEST_CASE(
    "recovery: the few attempts of an operator have failed: nemuri makes the rest of its own") {
  ResumeFixture life;
  life.settings.resume_tries = 1;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  life.fail();
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == give_up);
  CHECK(life.after(1min, kSourceFailed, kTargetFailed) == wait);
  life.settings.resume_tries = 2;
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == end_incoming);
  life.resume.answered(false);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
  life.fail();
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == give_up);
}

TEST_CASE("recovery: neither end has failed, or one has nothing: nothing is done") {
  ResumeFixture life;
  for (const DomainState source : {kPaused, DomainState::running, DomainState::absent})
    CHECK(life.after(19s, source, kRuns) == wait);
  CHECK(life.after(19s, kSourceFailed, DomainState::absent) == wait);
  CHECK(life.after(19s, DomainState::absent, kTargetFailed) == wait);
  CHECK_FALSE(life.resume.at_work());
}

TEST_CASE("recovery: two halves, none has failed, and nobody is at work: stopped, then resumed") {
  ResumeFixture life;
  CHECK(life.after(0s, kPaused, kRuns) == wait);
  CHECK(life.after(19s, kPaused, kRuns) == wait);
  CHECK(life.after(1s, kPaused, kRuns) == pause_source);
  CHECK(life.after(1s, kPaused, kRuns) == wait);
  CHECK(life.after(1s, kSourceFailed, kRuns) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: two halves that libvirt is at work on: given as long as a resume") {
  ResumeFixture life;
  CHECK(life.after(0s, kPaused, kRuns, true) == wait);
  CHECK(life.after(99s, kPaused, kRuns, true) == wait);
  CHECK(life.after(1s, kPaused, kRuns, true) == pause_source);
}

TEST_CASE(
    "recovery: stopping the source comes to nothing: tried again, and a person is told once") {
  ResumeFixture life;
  CHECK(life.after(0s, kPaused, kRuns) == wait);
  int told = 0, stopped = 0;
  for (int second = 0; second < 1000; ++second) {
    const ResumeStep step = life.after(1s, kPaused, kRuns);
    told += step == tell_waits ? 1 : 0;
    stopped += step == pause_source ? 1 : 0;
  }
  CHECK(told == 1);
  CHECK(stopped == 50);
}

TEST_CASE("recovery: an end that does not answer, or has what nobody can go on from: told, once") {
  ResumeFixture away, odd;
  CHECK(away.resume.waited(away.now, away.settings) == wait);
  CHECK(odd.after(0s, DomainState::running, kRuns) == wait);
  away.now += 100s;
  CHECK(away.resume.waited(away.now, away.settings) == tell_waits);
  CHECK(odd.after(100s, DomainState::running, kRuns) == tell_waits);
  away.now += 1h;
  CHECK(away.resume.waited(away.now, away.settings) == wait);
  CHECK(odd.after(1h, DomainState::running, kRuns) == wait);
}

TEST_CASE("recovery: a resume whose ends do not answer is stuck too") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  life.now += 99s;
  CHECK(life.resume.waited(life.now, life.settings) == wait);
  life.now += 1s;
  CHECK(life.resume.waited(life.now, life.settings) == tell_stuck);
}

TEST_CASE("recovery: with no tries allowed nothing is stopped either, only told") {
  ResumeFixture life;
  life.settings.resume_tries = 0;
  CHECK(life.after(0s, kPaused, kRuns) == wait);
  CHECK(life.after(99s, kPaused, kRuns) == wait);
  CHECK(life.after(1s, kPaused, kRuns) == tell_waits);
}

TEST_CASE("recovery: one end has failed: the source is stopped, and the other waited for") {
  for (const auto& [source, target] : {std::pair{kSourceFailed, kRuns}, {kPaused, kTargetFailed}}) {
    ResumeFixture life;
    CHECK(life.after(0s, source, target) == pause_source);
    CHECK(life.resume.at_work());
    CHECK(life.after(1s, source, target) == wait);
    CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
  }
}

TEST_CASE("recovery: a target that does not notice: its agent ends the connection, then resumed") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kRuns) == pause_source);
  CHECK(life.after(19s, kSourceFailed, kRuns) == wait);
  CHECK(life.after(1s, kSourceFailed, kRuns) == pause_and_end);
  CHECK(life.resume.half_open_for(life.now) == 20s);
  life.resume.answered(true);
  CHECK(life.after(1s, kSourceFailed, kRuns) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: the agent's end of the connection helps nothing: a person is told, once") {
  ResumeFixture life;
  life.after(0s, kSourceFailed, kRuns);
  CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
  CHECK(life.after(19s, kSourceFailed, kRuns) == wait);
  CHECK(life.after(1s, kSourceFailed, kRuns) == tell_half_open);
  CHECK(life.after(0s, kSourceFailed, kRuns) == pause_and_end);  // it may have been away
  CHECK(life.resume.commands() == 2);
  CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
  CHECK(life.after(3s, kSourceFailed, kTargetFailed) == wait);
  life.resume.answered(true);
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: the agent refuses, or its order is lost: a person is told at the next look") {
  for (const bool lost : {false, true}) {
    ResumeFixture life;
    life.after(0s, kSourceFailed, kRuns);
    CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
    if (lost) {
      life.resume.command_not_sent();
    } else {
      life.resume.answered(false);
    }
    CHECK(life.after(1s, kSourceFailed, kRuns) == tell_half_open);
    CHECK(life.after(18s, kSourceFailed, kRuns) == wait);
    CHECK(life.after(1s, kSourceFailed, kRuns) == pause_and_end);
  }
}

TEST_CASE("recovery: the target's libvirtd has restarted, and shows no failure: resumed once") {
  ResumeFixture life{.target_unsure = true};
  life.after(0s, kSourceFailed, kRuns);
  CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
  CHECK(life.after(1s, kSourceFailed, kRuns) == wait);
  life.resume.answered(false);
  SUBCASE("but not with the last attempt") {
    life.settings.resume_tries = 1;
  }
  SUBCASE("libvirt refuses, as the target still waits") {
    life.settings.resume_tries = 5;
    CHECK(life.after(1s, kSourceFailed, kRuns) == resume);
    life.fail();
    CHECK(life.after(10s, kSourceFailed, kRuns) == pause_source);
  }
  CHECK(life.after(1s, kSourceFailed, kRuns) == tell_half_open);
}

TEST_CASE("recovery: the agent refuses, as the target has noticed by itself: nobody is told") {
  ResumeFixture life;
  life.after(0s, kSourceFailed, kRuns);
  CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
  life.resume.answered(false);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: an order that may still be carried out: not resumed till it is void") {
  ResumeFixture life;
  life.after(0s, kSourceFailed, kRuns);
  CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
  CHECK(PostcopyResume::command_ttl(life.settings) < 20s);
  life.resume.command_not_sent();  // or stands there, in mid-command
  CHECK(life.after(19s, kSourceFailed, kTargetFailed) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: half open once more after a resume: all of it once more") {
  ResumeFixture life;
  for (int i = 0; i < 2; ++i) {
    CHECK(life.after(20s, kSourceFailed, kRuns) == pause_source);
    CHECK(life.after(20s, kSourceFailed, kRuns) == pause_and_end);
    CHECK(life.resume.commands() == 1);
    CHECK(life.after(20s, kSourceFailed, kRuns) == tell_half_open);
    CHECK(life.after(20s, kSourceFailed, kTargetFailed) == resume);
    life.fail();
  }
}

TEST_CASE(
    "recovery: the source gave up before it ever ran: not stopped, its end after resume_limit") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kWaits) == wait);
  CHECK(life.after(99s, kSourceFailed, kWaits) == wait);
  CHECK_FALSE(life.resume.at_work());
  CHECK(life.after(1s, kSourceFailed, kWaits) == end_incoming);
  CHECK(life.resume.at_work());
  CHECK(life.after(19s, kSourceFailed, kWaits) == wait);
  CHECK(life.after(1s, kSourceFailed, kWaits) == tell_half_open);
  CHECK(life.after(1s, kSourceFailed, kWaits) == end_incoming);
  CHECK(life.after(1s, kSourceFailed, DomainState::absent) == wait);
}

TEST_CASE("recovery: the source gave up before it ever ran, and no tries are allowed: only told") {
  ResumeFixture life;
  life.settings.resume_tries = 0;
  CHECK(life.after(0s, kSourceFailed, kWaits) == wait);
  CHECK(life.after(99s, kSourceFailed, kWaits) == wait);
  CHECK(life.after(1s, kSourceFailed, kWaits) == tell_half_open);
  CHECK(life.after(1h, kSourceFailed, kWaits) == wait);
}

TEST_CASE("recovery: half open, and then nobody answers any more: a person is told of that too") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kWaits) == wait);
  CHECK(life.resume.waited(life.now + 1s, life.settings) == wait);
  CHECK(life.resume.waited(life.now + 101s, life.settings) == tell_waits);
}

TEST_CASE(
    "recovery: the target failed, and its source can't be made to: stopped, then told, once") {
  ResumeFixture life;
  int told = 0, stopped = 0;
  for (int second = 0; second < 1000; ++second) {
    const ResumeStep step = life.after(1s, kPaused, kTargetFailed);
    told += step == tell_waits ? 1 : 0;
    stopped += step == pause_source ? 1 : 0;
  }
  CHECK(told == 1);
  CHECK(stopped == 50);
}

TEST_CASE("recovery: tries have growing pauses and an end") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  life.fail();
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == end_incoming);
  life.resume.answered(false);
  CHECK(life.after(3s, kSourceFailed, kTargetFailed) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
  life.fail();
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == give_up);
  CHECK(life.after(1h, kSourceFailed, kTargetFailed) == wait);
  CHECK_FALSE(life.resume.at_work());
}

TEST_CASE("recovery: a resume is refused: the agent ends what the target holds on to, then again") {
  for (const bool ended : {true, false}) {
    ResumeFixture life;
    CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
    life.fail();
    CHECK(life.after(1s, kSourceFailed, kTargetFailed) == end_incoming);
    CHECK(life.resume.commands() == 0);  // nothing is wrong with it that anybody knows
    CHECK(life.after(18s, kSourceFailed, kTargetFailed) == wait);
    life.resume.answered(ended);
    CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  }
}

TEST_CASE(
    "recovery: a resume is refused, and the agent does not answer: again, once its order is void") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  life.fail();
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == end_incoming);
  life.resume.command_not_sent();
  CHECK(life.after(19s, kSourceFailed, kTargetFailed) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == resume);
}

TEST_CASE("recovery: a try that never reached libvirt does not count") {
  ResumeFixture life;
  for (int i = 0; i < 10; ++i) {
    CHECK(life.after(5s, kSourceFailed, kTargetFailed) == resume);
    life.resume.failed(life.now, life.settings, false);
  }
  CHECK(life.resume.tries() == 0);
}

TEST_CASE("recovery: a resume that never begins (libvirt.md C6): a person is told, once") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  CHECK(life.after(99s, kSourceFailed, kTargetFailed) == wait);
  CHECK(life.after(1s, kSourceFailed, kTargetFailed) == tell_stuck);
  CHECK_FALSE(life.resume.at_work());
  CHECK(life.after(1h, kSourceFailed, kTargetFailed) == wait);
  life.fail();  // it has come back after all
  CHECK(life.after(1h, kSourceFailed, kTargetFailed) == end_incoming);
}

TEST_CASE("recovery: a resume that goes on takes its time: told once, and nobody is asked") {
  ResumeFixture life;
  CHECK(life.after(0s, kSourceFailed, kTargetFailed) == resume);
  CHECK(life.after(99s, kPaused, kRuns) == wait);
  CHECK(life.after(1s, kPaused, kRuns) == tell_slow);
  CHECK(life.after(1h, kPaused, kRuns) == wait);
  life.fail();  // it broke once more
  CHECK(life.after(1h, kSourceFailed, kTargetFailed) == end_incoming);
}

TEST_CASE("recovery: with no tries allowed it is the operator's from the first look on") {
  ResumeFixture life;
  life.settings.resume_tries = 0;
  CHECK(life.after(0s, kSourceFailed, kRuns) == give_up);
}
