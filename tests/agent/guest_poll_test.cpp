#include "tools/agent/guest_poll.h"

#include <doctest/doctest.h>

using namespace std::chrono_literals;

namespace {

struct PolledGuest {
  /// Lets it use so much CPU in each of these seconds. Returns how often it was asked.
  int run(int seconds, std::int64_t ms_each) {
    int asked = 0;
    for (int i = 0; i < seconds; ++i)
      if (poll.step(now += 1s, cpu_us += ms_each * 1'000)) ++asked;
    return asked;
  }

  tools::agent::GuestPoll poll;
  reactor::Instant now{1h};
  std::int64_t cpu_us = 0;
};

}  // namespace

TEST_CASE_FIXTURE(PolledGuest, "guest poll: an idle guest is asked seldom, despite its timers") {
  CHECK(run(600, 25) == 4);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: a busy guest is asked every ten seconds") {
  CHECK(run(20, 500) == 2);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: a burst after a quiet time is seen at once") {
  run(20, 0);
  CHECK(run(1, 300) == 1);
}

TEST_CASE_FIXTURE(PolledGuest, "guest poll: after a change it asks for some seconds") {
  run(10, 0);
  poll.touch(now);
  CHECK(run(10, 0) == 4);
}
