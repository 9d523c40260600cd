#include "drivers/libvirt/control_queue.h"

#include <doctest/doctest.h>

#include <atomic>
#include <latch>
#include <memory>
#include <thread>

#include "tests/libvirt/world.h"

using actors::HostId;
using drivers::LibvirtSettings;
using drivers::libvirt::ControlQueue;
using drivers::libvirt::Owner;
using drivers::libvirt::Scope;
using reactor::Errc;
using reactor::Result;
using tests::World;
using namespace std::chrono_literals;

namespace {

LibvirtSettings quick() {
  LibvirtSettings settings;
  settings.call_timeout = 100ms;
  return settings;
}

/// A call that hangs until it is let go.
class Hanging {
 public:
  ~Hanging() { end(); }
  void end() {
    if (!std::exchange(ended_, true)) latch_.count_down();
  }
  std::function<Result<int>(Owner)> call() {
    return [this](Owner) {
      latch_.wait();
      return Result<int>{1};
    };
  }

 private:
  std::latch latch_{1};
  bool ended_ = false;
};

struct Answers {
  std::vector<Result<int>> all;
  actors::ports::Done<int> done() {
    return [this](Result<int> result) { all.push_back(std::move(result)); };
  }
};

const ControlQueue::Line kSick{HostId{"sick"}, 5};
const ControlQueue::Line kWell{HostId{"well"}, 6};

Result<int> two(Owner /*connection*/) {
  return 2;
}

/// Calls to one of them hang.
struct TwoHosts {
  World world;
  Scope scope{world.loop};
  Answers sick, well;
  Hanging hanging;
  ControlQueue lane{scope, quick(), [](Owner) {}};
};

}  // namespace

TEST_CASE("control lane: a call: answers once, later, on the loop") {
  World world;
  Scope scope{world.loop};
  ControlQueue lane{scope, quick(), [](Owner) {}};
  Answers answers;
  lane.run<int>(kWell, "looking", Errc::unreachable, two, answers.done());
  CHECK(answers.all.empty());
  CHECK(world.until([&] { return answers.all.size() == 1; }));
  CHECK(answers.all[0].value() == 2);
  CHECK_FALSE(world.until([&] { return answers.all.size() > 1; }, 250ms));
}

TEST_CASE("control lane: a call that hangs: answers at its deadline, its thread is counted") {
  World world;
  Scope scope{world.loop};
  Answers answers;
  Hanging hanging;
  ControlQueue lane{scope, quick(), [](Owner) {}};
  lane.run<int>(kSick, "aborting", Errc::outcome_unknown, hanging.call(), answers.done());
  CHECK(world.until([&] { return answers.all.size() == 1; }));
  CHECK(answers.all[0].error().code == Errc::outcome_unknown);
  CHECK(answers.all[0].error().detail.find("aborting on sick, within 100 ms") == 0);
  CHECK(lane.hung() == 1);
  hanging.end();
  CHECK(world.until([&] { return lane.hung() == 0; }));
  CHECK(answers.all.size() == 1);
}

TEST_CASE_FIXTURE(TwoHosts, "control lane: a slow call whose caller waits: gets its real answer") {
  lane.run<int>(kSick, "destroying", std::nullopt, hanging.call(), sick.done());
  CHECK(world.until([&] { return lane.hung() == 1; }));
  CHECK(sick.all.empty());
  hanging.end();
  REQUIRE(world.until([&] { return sick.all.size() == 1; }));
  CHECK(sick.all[0].ok());
  CHECK(lane.hung() == 0);
}

TEST_CASE_FIXTURE(
    TwoHosts, "control lane: one connection hangs: it has one call at a time, others are served") {
  for (int i = 0; i < 10; ++i)
    lane.run<int>(kSick, "looking", Errc::unreachable, hanging.call(), sick.done());
  lane.run<int>(kWell, "looking", Errc::unreachable, two, well.done());
  CHECK(world.until([&] { return well.all.size() == 1; }, 90ms));
  CHECK(well.all[0].ok());
  CHECK(world.until([&] { return sick.all.size() == 10; }));
  CHECK(lane.hung() == 1);
  hanging.end();
  CHECK(world.until([&] { return lane.hung() == 0; }));
}

TEST_CASE_FIXTURE(
    TwoHosts, "control lane: thousands of calls to one host: another one is served all the same") {
  constexpr std::size_t kCalls = drivers::libvirt::kMaxWaiting + 100;
  ControlQueue patient{scope, LibvirtSettings{}, [](Owner) {}};  // a busy machine misses 100 ms
  for (std::size_t i = 0; i < kCalls; ++i)
    patient.run<int>(kSick, "looking", Errc::unreachable, hanging.call(), sick.done());
  patient.run<int>(kWell, "looking", Errc::unreachable, two, well.done());
  CHECK(world.until([&] { return well.all.size() == 1; }));
  CHECK(well.all.at(0).ok());
  CHECK(sick.all.size() <= 100);  // the others still wait
  hanging.end();
  CHECK(world.until([&] { return sick.all.size() == kCalls; }));
}

TEST_CASE("control lane: a spare connection that hangs is cut, and the host's connection is not") {
  World world;
  Scope scope{world.loop};
  Answers answers;
  Hanging first, second;
  std::atomic<Owner> used = 0;
  std::vector<Owner> cut;
  LibvirtSettings settings;
  settings.call_timeout = 1s;  // the second call must begin within this time
  ControlQueue lane{scope, settings, [&](Owner owner) {
                      cut.push_back(owner);
                      second.end();
                    }};
  lane.run<int>({kSick.host, kSick.owner, {0, 1}, 7}, "pausing", Errc::unreachable, first.call(),
                answers.done());
  const auto overtake = [&, hang = second.call()](Owner owner) {
    used = owner;
    return hang(owner);
  };
  lane.run<int>({kSick.host, kSick.owner, {0, 2}, 8}, "pausing", Errc::unreachable, overtake,
                answers.done());
  CHECK(world.until([&] { return used != 0; }));
  first.end();
  CHECK(world.until([&] { return !cut.empty(); }));
  second.end();
  CHECK(used == 8);
  CHECK(cut == std::vector<Owner>{8});
}

TEST_CASE("control lane: a call that hangs on: its connection is cut, by its own number") {
  World world;
  Scope scope{world.loop};
  Answers answers;
  Hanging hanging;
  Owner cut = 0;
  ControlQueue lane{scope, quick(), [&](Owner owner) {
                      cut = owner;
                      hanging.end();  // as a call on a socket that was shut down ends
                    }};
  lane.run<int>(kSick, "looking", Errc::unreachable, hanging.call(), answers.done());
  CHECK(world.until([&] { return cut != 0; }, 2s));
  CHECK(cut == kSick.owner);
  CHECK(world.until([&] { return lane.hung() == 0; }));
}

TEST_CASE(
    "control lane: what a call holds is never let go of on the loop: closing it may take long") {
  struct Held {
    std::thread::id loop = std::this_thread::get_id();
    std::atomic<int>&gone, &gone_on_loop;
    ~Held() {
      if (std::this_thread::get_id() == loop) ++gone_on_loop;
      ++gone;
    }
  };
  World world;
  Scope scope{world.loop};
  Hanging hanging;
  Answers answers;
  std::atomic<int> gone = 0, gone_on_loop = 0;
  {
    ControlQueue lane{scope, quick(), [](Owner) {}};
    for (int i = 0; i < 10; ++i) {  // most are not begun before their deadline
      auto held = std::make_shared<Held>(std::this_thread::get_id(), gone, gone_on_loop);
      lane.run<int>(
          kSick, "looking", Errc::unreachable,
          [held = std::move(held), hang = hanging.call()](Owner owner) { return hang(owner); },
          answers.done());
    }
    CHECK(world.until([&] { return answers.all.size() == 10; }));
    hanging.end();
    CHECK(world.until([&] { return gone == 10; }));
  }
  CHECK(gone_on_loop == 0);
}

TEST_CASE("control lane: it ends with calls waiting: nothing is answered any more") {
  World world;
  Answers answers;
  {
    Scope scope{world.loop};
    ControlQueue lane{scope, quick(), [](Owner) {}};
    for (int i = 0; i < 20; ++i)
      lane.run<int>(kWell, "looking", Errc::unreachable, two, answers.done());
  }
  CHECK_FALSE(world.until([&] { return !answers.all.empty(); }, 250ms));
}
