// What an agent decides about one guest. tests/sim/memory_test.cpp has whole pools.
#include "actors/agent/reclaimer.h"

#include <doctest/doctest.h>

#include "actors/agent/page_sample.h"
#include "tests/vm_id.h"

namespace reclaimer_test {

using namespace std::chrono_literals;
using actors::Kib;
using actors::agent::SwapAction;
using actors::ports::kMib;
using actors::ports::kQemuOverhead;

constexpr Kib kGib{1 << 20};

/// A guest of 16 GiB. The plan leaves it 10.
struct SwappingHost {
  void run(reactor::Duration time) {
    for (const auto end = now + time; now < end; now += 1s) {
      if (has_controller) reclaimer.follow(now, {{1h, {reservation}}});
      guest.stall_us += waits_us_each_s;
      guest.resident = guest.size + kQemuOverhead - guest.swapped;
      const Kib available = kGib * 64 - others - guest.resident;
      for (const SwapAction& action : reclaimer.step(now, {kGib * 64, available, {}}, {guest}))
        guest.swapped += action.amount * (action.kind == SwapAction::Kind::swap_out ? 1 : -1);
    }
  }
  void settle() {
    run(1h);
    REQUIRE(is_at_goal());
  }
  bool is_at_goal() const { return guest.swapped <= kGib * 6 && guest.swapped > kGib * 6 - kMib; }

  actors::agent::Reclaimer reclaimer;
  actors::agent::GuestReading guest{.vm = vm_id("a"), .size = kGib * 16};
  actors::ports::Reservation reservation{guest.vm, kGib * 8, kGib * 9, kGib * 10};
  reactor::Instant now{1h};
  Kib others = kGib * 30;
  std::int64_t waits_us_each_s = 0;
  bool has_controller = true;
};

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: it takes memory slowly, and only down to the goal") {
  run(15min);
  CHECK(guest.swapped > kGib);
  CHECK(guest.swapped <= kGib * 2);
  settle();
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: it never takes more than half of a guest") {
  reservation = {guest.vm, kGib, kGib, kGib};
  others = kGib * 56;
  run(3h);
  CHECK(guest.swapped > kGib * 7);
  CHECK(guest.swapped <= kGib * 8);
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: it hurries if the host's RAM is nearly full") {
  others = kGib * 47 + kGib / 2;
  run(20s);
  CHECK(guest.swapped > kGib / 2);
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: in a dry run it takes nothing, even on a full host") {
  reservation.reserved = reservation.goal = guest.size;
  others = kGib * 47 + kGib / 2;
  run(1h);
  CHECK(guest.swapped == Kib{});
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: a guest that waits gets memory back within seconds") {
  settle();
  SUBCASE("with a controller") {}
  SUBCASE("without a controller") {
    has_controller = false;
  }
  waits_us_each_s = 1'000'000;
  run(10s);
  CHECK(guest.swapped < kGib * 4);
  CHECK(reclaimer.has_pressure());
  waits_us_each_s = 0;
  const Kib left = guest.swapped;
  run(4min);
  CHECK(guest.swapped == left);
  CHECK_FALSE(reclaimer.has_pressure());
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: rare waits cost a guest nothing") {
  settle();
  waits_us_each_s = 1'000;
  run(2h);
  CHECK(is_at_goal());
}

TEST_CASE_FIXTURE(SwappingHost,
                  "reclaimer: lasting waits count as need, whatever the sample says") {
  settle();
  others = kGib * 53;  // nothing can come back
  waits_us_each_s = 500'000;
  run(15s);
  CHECK(reclaimer.need_of(guest.vm, kGib) == kGib);
  run(1min);
  CHECK(reclaimer.need_of(guest.vm, kGib) == guest.size);
  CHECK(guest.swapped > kGib * 5);
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: a migration's page faults are not the guest's") {
  settle();
  reservation.leaves = true;
  waits_us_each_s = 1'000'000;
  run(1min);
  CHECK(is_at_goal());
  CHECK_FALSE(reclaimer.cold_after(guest));
}

TEST_CASE_FIXTURE(SwappingHost, "reclaimer: without a controller, it gives back what fits") {
  settle();
  has_controller = false;
  others = kGib * 49;
  run(15min);
  CHECK(guest.swapped < kGib * 4);
  CHECK(guest.swapped > kGib * 2);
  others = kGib * 30;
  run(10s);
  CHECK(guest.swapped <= guest.size / 256);
}

/// The guest uses the first `used` pages of its sample all the time.
struct SampledGuest {
  void run(reactor::Duration time, std::size_t used) {
    for (const auto end = now + time; now < end; now += actors::agent::PageSample::kCheckEvery) {
      std::fill_n(is_in_ram.begin(), used, true);
      for (const std::size_t page : sample.check(now, is_in_ram)) {
        is_in_ram[page] = !can_swap;
        ++writes;
      }
    }
  }

  actors::agent::PageSample sample{kGib * 4, 1h};
  std::vector<bool> is_in_ram = std::vector<bool>(sample.pages(), true);
  reactor::Instant now{1h};
  std::size_t writes = 0;
  bool can_swap = true;
};

TEST_CASE_FIXTURE(SampledGuest, "page sample: a need rises at once, and falls after `cold_after`") {
  const std::size_t quarter = sample.pages() / 4;
  run(59min, quarter);
  CHECK(sample.need() == Kib{});
  run(2min, quarter);
  CHECK(sample.need() == kGib);
  CHECK(writes <= sample.pages() + quarter * 4);
  run(20s, quarter * 3);
  CHECK(sample.need() == kGib * 3);
  run(1h, quarter);
  CHECK(sample.need() == kGib * 3);
  run(20min, quarter);
  CHECK(sample.need() == kGib);
}

TEST_CASE_FIXTURE(SampledGuest, "page sample: pages that Linux cannot move to swap count as used") {
  can_swap = false;
  run(3h, 0);
  CHECK(sample.need() == kGib * 4);
}

}  // namespace reclaimer_test
