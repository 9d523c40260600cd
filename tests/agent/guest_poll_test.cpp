#include "tools/agent/guest_poll.h"

#include <doctest/doctest.h>

using namespace std::chrono_literals;

namespace {

/// A guest of 4 GiB, whose reports are one second old when libvirt gives them.
struct PolledGuest {
  /// Lets it use so much CPU in each of these seconds. Returns how often it was asked.
  int run(int seconds, std::int64_t ms_each) {
    int asked = 0;
    for (int i = 0; i < seconds; ++i) {
      if (!poll.step(now += 1s, cpu_us += ms_each * 1'000, {4 << 20}, has_balloons)) continue;
      ++asked;
      if (answers) poll.answered(now, has_job ? std::nullopt : std::optional{1'000ms});
    }
    return asked;
  }

  tools::agent::GuestPoll poll;
  reactor::Instant now{1h};
  std::int64_t cpu_us = 0;
  bool has_balloons = true, answers = true, has_job = false;
};

}  // namespace

TEST_CASE_FIXTURE(PolledGuest, "guest poll: an idle guest is asked seldom, and its report lasts") {
  CHECK(run(600, 0) == 4);
  CHECK(poll.age() == 1s);
  CHECK(run(600, 5) < 35);
}

TEST_CASE_FIXTURE(PolledGuest,
                  "guest poll: a busy guest is asked each second if it has a balloon") {
  CHECK(run(10, 500) == 10);
  has_balloons = false;
  CHECK(run(20, 500) == 2);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: a guest's timers count only on a host with balloons") {
  has_balloons = false;
  CHECK(run(600, 25) == 4);
  has_balloons = true;
  CHECK(run(1, 25) == 1);
  CHECK(run(60, 25) > 10);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: it asks until a report can show a burst") {
  run(10, 0);
  CHECK(run(1, 300) == 1);
  CHECK(run(10, 0) == 2);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: after a change it asks for some seconds") {
  has_balloons = false;
  run(10, 0);
  poll.touch(now);
  CHECK(run(10, 0) == 4);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: without a new report, the old one grows older") {
  run(180, 0);
  SUBCASE("libvirt hangs") {
    answers = false;
  }
  SUBCASE("the domain has a job") {
    has_job = true;
  }
  CHECK(run(10, 0) == 10);
  CHECK(poll.age() == 11s);
}
