// The cases that no simulated guest or agent plays. The others are in tests/sim/memory_test.cpp.
#include "actors/agent/memory_manager.h"

#include <doctest/doctest.h>

#include "tests/vm_id.h"

using namespace std::chrono_literals;
using actors::Kib;
using actors::agent::MemoryAction;

namespace {

constexpr Kib kGib{1 << 20};

/// A guest of 16 GiB that needs 2, on a host with room for 12.
struct TightHost {
  void run(reactor::Duration time) {
    for (const auto end = now + time; now < end; now += 1s) {
      if (has_controller) manager.follow(now, plan);
      guest.usable = guest.actual - kGib * 2;
      if (!guest.paused_by_agent) guest.resident = std::min(guest.resident + growth, guest.actual);
      obey(manager.step(now, {kGib * 20, kGib * 20 - others - guest.resident, swap}, {guest}));
    }
  }
  void obey(const actors::agent::MemoryActions& actions) {
    using enum MemoryAction::Kind;
    for (const MemoryAction& action : actions) {
      if (action.kind == set_size && !hangs)
        migrates ? manager.refused(guest.vm) : void(guest.actual = action.size);
      if (action.kind == set_period) period = action.period;
      if (action.kind == pause || action.kind == resume)
        guest.paused_by_agent = action.kind == pause;
      if (action.kind == resume) ++resumes;
    }
  }

  actors::agent::MemoryManager manager;
  actors::agent::GuestReading guest{vm_id("a"), kGib * 16, kGib * 16, kGib * 4};
  actors::ports::MemoryPlan plan{kGib * 12, {}, {{guest.vm, kGib * 8, kGib * 8}}};
  reactor::Instant now{1h};
  reactor::Duration period{};
  Kib others = kGib * 8, growth{}, swap{};
  int resumes = 0;
  bool has_controller = true, migrates = false, hangs = false;
};

}  // namespace

TEST_CASE_FIXTURE(TightHost, "memory manager: it takes small steps, and only what the host lacks") {
  run(3s);
  CHECK(guest.actual > kGib * 13);
  run(1min);
  CHECK(guest.actual < kGib * 12);
  CHECK(guest.actual > kGib * 10);
}

TEST_CASE_FIXTURE(TightHost,
                  "memory manager: a guest with old reports keeps all, and is asked for new ones") {
  guest.age = 1min;
  run(1min);
  CHECK(guest.actual == guest.size);
  CHECK(manager.report(guest.vm).need == Kib{});
  CHECK(period == 1s);
}

TEST_CASE_FIXTURE(TightHost,
                  "memory manager: a step that libvirt refuses is not the guest's fault") {
  SUBCASE("a migration") {
    migrates = true;
    run(1min);
  }
  SUBCASE("libvirt hangs for a moment") {
    hangs = true;
    run(12s);
  }
  migrates = hangs = false;
  run(20s);
  CHECK(guest.actual < kGib * 12);
}

TEST_CASE_FIXTURE(TightHost, "memory manager: a new agent finds a balloon that still moves") {
  run(1min);
  manager = {};
  run(1s);
  guest.actual += kGib;
  run(20s);
  CHECK(manager.report(guest.vm).need == kGib * 2);
}

TEST_CASE_FIXTURE(TightHost, "memory manager: without nemuri, the guest gets all that is free") {
  run(1min);
  others = kGib;
  run(1s);
  REQUIRE(guest.actual < guest.size);
  has_controller = false;
  SUBCASE("the controller is gone") {
    run(4min);
  }
  SUBCASE("the agent ends") {
    obey(manager.hand_back());
  }
  CHECK(guest.actual == guest.size);
}

TEST_CASE_FIXTURE(TightHost,
                  "memory manager: a VM that would be killed is paused until there is room") {
  plan.guests.clear();
  growth = kGib / 2;
  run(1h);
  REQUIRE(guest.paused_by_agent);
  CHECK(guest.resident < kGib * 12);
  SUBCASE("the agent goes on") {}
  SUBCASE("another agent follows") {
    obey(manager.hand_back());
    manager = {};
  }
  run(1min);
  CHECK(resumes == 0);
  others = kGib;
  run(1s);
  CHECK_FALSE(guest.paused_by_agent);
}

TEST_CASE_FIXTURE(TightHost, "memory manager: a paused VM needs room for the growth that it had") {
  plan.guests.clear();
  others = kGib * 10;
  growth = kGib * 3 / 4;
  run(1min);
  REQUIRE(guest.paused_by_agent);
  const auto available = [&] { return kGib * 20 - others - guest.resident; };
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

TEST_CASE_FIXTURE(TightHost, "memory manager: a VM that grows is not paused") {
  plan.guests.clear();
  growth = kGib / 2;
  SUBCASE("the host has swap space") {
    swap = kGib * 16;
  }
  SUBCASE("nemuri must leave it alone") {
    plan.excluded = {guest.vm};
  }
  SUBCASE("a dry run sends no plan") {
    has_controller = false;
  }
  run(1min);
  CHECK_FALSE(guest.paused_by_agent);
}
