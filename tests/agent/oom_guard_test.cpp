// The cases that no simulated guest or agent plays. The others are in tests/sim/memory_test.cpp.
#include "actors/agent/oom_guard.h"

#include <doctest/doctest.h>

#include "tests/vm_id.h"

namespace oom_guard_test {

using namespace std::chrono_literals;
using actors::Kib;

constexpr Kib kGib{1 << 20};

/// A guest of 16 GiB that has used 4 so far, on a host with room for 12.
struct TightHost {
  void run(reactor::Duration time) {
    for (const auto end = now + time; now < end; now += 1s) {
      guard.follow(excluded);
      if (!guest.paused_by_agent) guest.resident = std::min(guest.resident + growth, guest.size);
      for (const auto& action : guard.step(now, {kGib * 20, available(), swap}, {guest})) {
        guest.paused_by_agent = action.kind == actors::agent::PauseAction::Kind::pause;
        if (!guest.paused_by_agent) ++resumes;
      }
    }
  }
  Kib available() const { return kGib * 20 - others - guest.resident; }

  actors::agent::OomGuard guard;
  actors::agent::GuestReading guest{.vm = vm_id("a"), .size = kGib * 16, .resident = kGib * 4};
  std::optional<std::vector<actors::VmId>> excluded = std::vector<actors::VmId>{};
  reactor::Instant now{1h};
  Kib others = kGib * 8, growth = kGib / 2, swap{};
  int resumes = 0;
};

TEST_CASE_FIXTURE(TightHost, "OOM guard: a VM that would be killed is paused until there is room") {
  run(1h);
  REQUIRE(guest.paused_by_agent);
  CHECK(guest.resident < kGib * 12);
  SUBCASE("the agent goes on") {}
  SUBCASE("another agent follows") {
    guard = {};
  }
  run(1min);
  CHECK(resumes == 0);
  others = kGib;
  run(1s);
  CHECK_FALSE(guest.paused_by_agent);
}

TEST_CASE_FIXTURE(TightHost, "OOM guard: a paused VM needs room for the growth that it had") {
  others = kGib * 10;
  growth = kGib * 3 / 4;
  run(1min);
  REQUIRE(guest.paused_by_agent);
  REQUIRE(available() > kGib * 2);  // that is much for a guest that rests
  CHECK(resumes == 0);
  others -= kGib * 3 / 2;
  REQUIRE(available() < guest.size - guest.resident);
  run(1s);
  CHECK(resumes == 1);
  run(1min);
  CHECK(guest.paused_by_agent);
  CHECK(resumes == 1);
  CHECK(available() > kGib);
}

TEST_CASE_FIXTURE(TightHost, "OOM guard: memory that returns from a full swap is growth, too") {
  for (int second = 0; second < 60 && !guest.paused_by_agent; ++second) {
    guest.swapped = guest.size - guest.resident - growth;
    run(1s);
  }
  CHECK(guest.paused_by_agent);
  CHECK(available() > Kib{});
}

TEST_CASE_FIXTURE(TightHost, "OOM guard: a VM that grows is not paused") {
  SUBCASE("the host has swap space") {
    swap = kGib * 16;
  }
  SUBCASE("nemuri must leave it alone") {
    excluded = std::vector{guest.vm};
  }
  SUBCASE("a dry run allows no pause") {
    excluded.reset();
  }
  run(1min);
  CHECK_FALSE(guest.paused_by_agent);
}

}  // namespace oom_guard_test
