#include "actors/vm/vm_actor.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>

#include "tests/actors/dice.h"
#include "tests/actors/snapshot.h"

using namespace actors;
using namespace std::chrono_literals;
using enum VmState;
using reactor::Instant;
using reactor::Tick;

namespace {

const HostId kHome{"h1"}, kOther{"h2"}, kThird{"h3"};
const Reason kWhy{.code = ReasonCode::host_overloaded, .values = {95, 10'000, 90, 800}};
const Reason kUnmovable{.code = ReasonCode::unmovable, .detail = "has a host device"};
const StayTerms kAny{.hold = 20s};                                ///< a VM never asks to leave
const StayTerms kBusy{.hold = 20s, .returns = ReturnRule::asks};  ///< for VMs that need much

/// A VM actor and the time it lives in.
struct VmFixture {
  VmActor actor{};
  Settings settings{};
  Instant now{1h};

  std::optional<VmChanged> on(const VmEvent& event) { return actor.on(now, settings, event); }
  std::optional<VmChanged> after(Duration time, const VmEvent& event) {
    now += time;
    return on(event);
  }
  std::optional<VmChanged> uses(std::int64_t mcores) { return on(Measure{Mcores{mcores}, 1}); }
};

VmFixture running_vm(const HostId& host = kHome, const StayTerms& terms = kBusy) {
  VmFixture life;
  life.on(Placed{host, terms});
  life.on(Movable{});
  life.uses(800);
  REQUIRE(life.actor.state() == running);
  return life;
}

VmFixture pending_vm() {
  VmFixture life = running_vm();
  life.uses(499);
  REQUIRE(life.actor.state() == pending);
  return life;
}

/// Has a ticket for kOther.
VmFixture waiting_vm(Motive motive = Motive::overload) {
  VmFixture life = motive == Motive::idle ? pending_vm() : running_vm();
  life.on(Granted{kOther, motive, kWhy});
  REQUIRE(life.actor.state() == waiting);
  return life;
}

VmFixture moving_vm(Motive motive = Motive::overload) {
  VmFixture life = waiting_vm(motive);
  life.on(MigrationBegan{});
  REQUIRE(life.actor.state() == moving);
  return life;
}

VmFixture stranded_vm() {
  VmFixture life = moving_vm();
  life.on(Broke{});
  REQUIRE(life.actor.state() == stranded);
  return life;
}

VmState to(const std::optional<VmChanged>& change) {
  REQUIRE(change);
  return change->to;
}

ReasonCode why(const std::optional<VmChanged>& change) {
  REQUIRE(change);
  return change->reason.code;
}

}  // namespace

TEST_CASE("vm: unknown: waits for its place, its agent's word and its first window") {
  VmFixture life;
  CHECK_FALSE(life.uses(100));
  CHECK(why(life.on(Placed{kHome, kAny})) == ReasonCode::first_seen);
  CHECK(life.actor.state() == unknown);
  CHECK_FALSE(life.on(Measure{}));
  CHECK_FALSE(life.uses(100));
  CHECK(why(life.on(Movable{})) == ReasonCode::settled);
  CHECK(life.actor.state() == running);
}

TEST_CASE("vm: unknown: first seen where a migration brought it: held from then on") {
  VmFixture life;
  life.on(Placed{.host = kHome, .terms = kBusy, .moved = true});
  life.on(Movable{});
  life.uses(100);
  CHECK(life.actor.state() == running);
  CHECK_FALSE(life.uses(100));
  life.now += kBusy.hold;
  CHECK(to(life.uses(100)) == pending);
}

TEST_CASE("vm: unknown: seen on another host: stays unknown there") {
  VmFixture life;
  life.on(Placed{kHome, kAny});
  CHECK(to(life.on(Placed{kOther, kAny})) == unknown);
  CHECK(life.actor.host() == kOther);
}

TEST_CASE("vm: found on its way: moving, and then at rest where its migration ended") {
  const FoundMoving found{kHome, kAny, kOther, {.code = ReasonCode::adopted}};
  VmFixture life;
  CHECK(life.on(found)->to == moving);
  CHECK(life.actor.host() == kHome);
  CHECK(life.actor.target() == kOther);
  CHECK_FALSE(life.on(Placed{kOther, kAny}));

  VmFixture unlisted = life;
  CHECK(unlisted.on(CameTo{kOther, kAny, {}})->to == unknown);
  unlisted.uses(500);
  CHECK(unlisted.on(Movable{})->to == running);

  life.on(Movable{});
  VmFixture back = life;
  CHECK(back.on(MoveFailed{})->to == running);
  CHECK(back.actor.target().text.empty());
  CHECK(back.actor.fixed(back.now));  // held, and left alone
  VmFixture broken = life;
  CHECK(broken.on(Broke{})->to == stranded);
  CHECK(life.on(CameTo{kOther, kAny, {}})->to == running);
}

TEST_CASE("vm: running: a ticket that the policy asked for is followed") {
  const VmFixture life = waiting_vm();
  CHECK(life.actor.target() == kOther);
  CHECK(life.actor.motive() == Motive::overload);
}

TEST_CASE("vm: held after it arrived, till the hold is over") {
  VmFixture life = moving_vm();
  const auto came = life.on(CameTo{kOther, kBusy, {}});
  CHECK(to(came) == running);
  CHECK(came->reason.clears_at == life.now + 20s);
  CHECK(life.actor.host() == kOther);
  CHECK_FALSE(life.actor.average());
  life.now += 19'999ms;
  CHECK(life.actor.fixed(life.now)->code == ReasonCode::held);
  CHECK_FALSE(life.uses(10));
  life.now += 1ms;
  CHECK_FALSE(life.actor.fixed(life.now));
  CHECK(to(life.uses(10)) == pending);
}

TEST_CASE("vm: stayed: left alone, longer after each failure") {
  VmFixture life = running_vm();
  Duration expected = life.settings.migration.cool_down;
  for (int failure = 1; failure < 20; ++failure) {
    life.on(Granted{kOther, Motive::overload, kWhy});
    life.on(MigrationBegan{});
    REQUIRE(to(life.on(MoveFailed{})) == running);
    life.now += expected - 1ms;
    CHECK(life.actor.fixed(life.now)->code == ReasonCode::cooling_down);
    life.now += 1ms;
    CHECK_FALSE(life.actor.fixed(life.now));
    expected = std::min(expected * 2, life.settings.migration.max_cool_down);
  }
}

TEST_CASE("vm: broke in postcopy: stranded, till it heals or is found where it was") {
  VmFixture healed = stranded_vm();
  CHECK_FALSE(healed.on(Granted{kThird, Motive::overload, kWhy}));
  CHECK(to(healed.on(CameTo{kOther, kBusy, {}})) == running);
  CHECK(to(stranded_vm().on(MoveFailed{})) == running);
}

TEST_CASE("vm: below its host's threshold: asks to leave; at it, or not covered: stays") {
  VmFixture life = running_vm();
  CHECK_FALSE(life.uses(500));
  CHECK_FALSE(life.on(Measure{}));
  const auto asks = life.uses(499);
  CHECK(to(asks) == pending);
  CHECK(asks->reason.values == std::vector<std::int64_t>{499, 10'000, 500});
}

TEST_CASE("vm: the threshold is a share of its vCPUs") {
  VmFixture life = running_vm();
  CHECK_FALSE(life.on(Measure{Mcores{2'000}, 4}));
  CHECK(to(life.on(Measure{Mcores{1'999}, 4})) == pending);
}

TEST_CASE("vm: where no threshold is set, it never asks, until one is") {
  VmFixture life = running_vm(kHome, kAny);
  CHECK_FALSE(life.uses(1));
  CHECK_FALSE(life.actor.listens());
  CHECK_FALSE(life.on(kBusy));
  CHECK(to(life.uses(1)) == pending);
}

TEST_CASE("vm: pending: the host where it waits is remembered") {
  VmFixture life = pending_vm();
  CHECK(life.actor.asks_at());
  CHECK(to(life.on(Queued{kOther, Motive::idle, {}})) == pending);
  CHECK(life.actor.target() == kOther);
  CHECK_FALSE(life.actor.asks_at());
  CHECK_FALSE(life.on(Queued{kOther, Motive::idle, {}}));
}

TEST_CASE("vm: needs much again before it moves: stays, and not once it moves") {
  CHECK(why(pending_vm().uses(500)) == ReasonCode::above_return_threshold);
  CHECK(to(waiting_vm(Motive::idle).uses(500)) == running);
  CHECK_FALSE(moving_vm(Motive::idle).uses(500));
  CHECK_FALSE(waiting_vm(Motive::overload).uses(500));  // that is why it is to move
}

TEST_CASE("vm: pending: refused: says why once, asks again after a second") {
  VmFixture life = pending_vm();
  CHECK(to(life.on(Refused{{.code = ReasonCode::cpu_does_not_fit}})) == pending);
  CHECK(life.actor.asks_at() == life.now + 1s);
  life.now += 1s;
  CHECK_FALSE(life.on(Refused{{.code = ReasonCode::cpu_does_not_fit}}));
  CHECK(life.actor.asks_at() == life.now + 1s);
  CHECK(why(life.on(Refused{{.code = ReasonCode::no_window}})) == ReasonCode::no_window);
}

TEST_CASE("vm: waiting: refused before it moved: at rest; not once it moves") {
  for (const Motive motive : {Motive::overload, Motive::idle, Motive::drain}) {
    CHECK(to(waiting_vm(motive).on(Refused{})) == running);
    CHECK_FALSE(moving_vm(motive).on(Refused{}));
  }
}

TEST_CASE("vm: waiting: its ticket expires: it prefers other hosts, but not after other refusals") {
  for (const ReasonCode code : {ReasonCode::ticket_expired, ReasonCode::host_unusable}) {
    VmFixture life = waiting_vm();
    const HostId target = life.actor.target();
    life.on(Refused{{.code = code}});
    CHECK(life.actor.failed_to_reach(target) == (code == ReasonCode::ticket_expired));
  }
}

TEST_CASE("vm: in the queue for a move that the policy wants: refused: at rest") {
  VmFixture life = running_vm();
  CHECK(to(life.on(Queued{kOther, Motive::drain, kWhy})) == pending);
  CHECK(to(life.on(Refused{kWhy})) == running);
}

// libvirt's word on it is the only one there is: no migration of ours will correct it later.
TEST_CASE("vm: moved by somebody else: it is where libvirt says, and held there") {
  for (VmFixture life : {running_vm(), pending_vm(), waiting_vm()}) {
    CHECK(why(life.on(Placed{kThird, kAny})) == ReasonCode::moved_by_operator);
    CHECK(life.actor.state() == running);
    CHECK(life.actor.host() == kThird);
    CHECK(life.actor.target().text.empty());
    CHECK(life.actor.fixed(life.now)->code == ReasonCode::held);
  }
}

TEST_CASE("vm: seen on both ends of its own migration: no event") {
  VmFixture life = moving_vm();
  CHECK_FALSE(life.on(Placed{kOther, kAny}));
  CHECK(life.actor.host() == kHome);
}

TEST_CASE("vm: can't be moved: unmanaged in any state in which nothing moves it") {
  for (VmFixture life : {running_vm(), pending_vm(), waiting_vm()}) {
    CHECK(to(life.on(Movable{kUnmovable})) == unmanaged);
    CHECK(life.actor.waits(life.now) == kUnmovable);
    CHECK(to(life.on(Movable{})) == unknown);
  }
}

TEST_CASE("vm: can't be moved, says its agent while it moves: unmanaged once it arrived") {
  VmFixture life = moving_vm();
  CHECK_FALSE(life.on(Movable{kUnmovable}));
  life.on(CameTo{kOther, kAny, {}});
  CHECK(to(life.on(Tick{})) == unmanaged);
}

TEST_CASE("vm: unmanaged: moved by somebody else: stays so, on the other host") {
  VmFixture life = running_vm();
  life.on(Movable{kUnmovable});
  CHECK(to(life.on(Placed{kOther, kAny})) == unmanaged);
  CHECK(life.actor.host() == kOther);
}

TEST_CASE("vm: vanished: gone from any state, for good") {
  for (VmFixture life :
       {VmFixture{}, running_vm(), pending_vm(), waiting_vm(), moving_vm(), stranded_vm()}) {
    CHECK(to(life.on(Vanished{})) == gone);
    CHECK_FALSE(life.on(Vanished{}));
    CHECK_FALSE(life.on(Placed{kOther, kAny}));
  }
}

namespace {

std::optional<VmChanged> goes(VmFixture& life, const HostId& to, const StayTerms& terms,
                              Motive motive) {
  life.on(Granted{to, motive, kWhy});
  life.on(MigrationBegan{});
  return life.on(CameTo{to, terms, {}});
}

/// Out because of an overload, then back because it needs little.
void go_round(VmFixture& life) {
  goes(life, kOther, kBusy, Motive::overload);
  life.now = std::max(life.now, life.actor.free_at());
  life.on(Tick{});  // may say that it flaps
  life.uses(100);
  goes(life, kHome, kAny, Motive::idle);
  REQUIRE(life.actor.state() == running);
  life.now += 20s;  // its hold
}

}  // namespace

TEST_CASE("vm: out and back too often within the window: said once, and its end once") {
  VmFixture life = running_vm(kHome, kAny);
  for (int trip = 1; trip < 12; ++trip) {
    go_round(life);
    CHECK_FALSE(life.on(Tick{}));
  }
  go_round(life);
  const auto said = life.on(Tick{});
  CHECK(why(said) == ReasonCode::ping_pong);
  CHECK(said->reason.values == std::vector<std::int64_t>{12, 3'600'000});
  CHECK(life.actor.ping_pong());
  CHECK_FALSE(life.after(1s, Tick{}));
  CHECK_FALSE(life.after(51min, Tick{}));
  CHECK(why(life.after(2min, Tick{})) == ReasonCode::ping_pong_over);
  CHECK_FALSE(life.actor.ping_pong());
  CHECK_FALSE(life.after(1s, Tick{}));
}

TEST_CASE("vm: it flaps: stays on its server node for longer each time, up to the longest") {
  VmFixture life = running_vm(kHome, kAny);
  for (int trip = 1; trip <= 12; ++trip)
    go_round(life);
  REQUIRE(why(life.on(Tick{})) == ReasonCode::ping_pong);
  life.settings.flapping.window = 24h;  // so that it goes on to be too often
  Duration expected = 60s;
  for (int flap = 1; flap < 12; ++flap) {
    const auto came = goes(life, kOther, kBusy, Motive::overload);
    CHECK(came->reason.clears_at == life.now + expected);
    life.now += 20s;
    CHECK_FALSE(life.uses(100));  // it would ask to go back, were it not for this
    CHECK(life.actor.waits(life.now)->code == ReasonCode::flapping);
    CHECK(life.actor.waits(life.now)->values == std::vector<std::int64_t>{flap});
    life.now += expected - 20s;
    CHECK(to(life.uses(100)) == pending);
    goes(life, kHome, kAny, Motive::idle);
    life.now += 20s;
    expected = std::min<Duration>(2 * expected, 30min);
  }
  CHECK(expected == 30min);
}

TEST_CASE("vm: it flaps: what is longer ago than remembered counts no more") {
  VmFixture life = running_vm(kHome, kAny);
  life.settings.flapping = {.trips = 2, .window = 1h};
  for (int trip = 1; trip <= 5; ++trip)
    go_round(life);  // three of them too often
  life.now += 24h;
  for (int trip = 1; trip <= 2; ++trip)
    go_round(life);
  CHECK(goes(life, kOther, kBusy, Motive::overload)->reason.clears_at == life.now + 60s);
}

TEST_CASE("vm: out and back as often as it likes: not watched if conf.yaml says so") {
  VmFixture life = running_vm(kHome, kAny);
  life.settings.flapping.trips = 0;
  for (int trip = 1; trip <= 50; ++trip) {
    go_round(life);
    CHECK_FALSE(life.on(Tick{}));
  }
}

TEST_CASE("vm: moved to and fro by an operator, or a return that failed: no trip") {
  VmFixture life = running_vm(kHome, kAny);
  life.settings.flapping = {.trips = 2};
  for (int i = 0; i < 5; ++i) {
    life.on(Placed{kOther, kBusy});
    life.on(Placed{kHome, kAny});
  }
  CHECK_FALSE(life.on(Tick{}));
}

namespace {

Reason any_reason() {
  return {.code = ReasonCode::status_checked, .about = "s1", .detail = "something"};
}

Motive any_motive(Dice& dice) {
  return static_cast<Motive>(dice.roll(static_cast<std::int64_t>(names(Motive{}).size())));
}

VmEvent any_placing(Dice& dice) {
  static const std::vector<HostId> kHosts{kHome, kOther, kThird};
  const HostId& host = dice.pick(kHosts);
  const StayTerms& terms = dice.one_in(2) ? kAny : kBusy;
  if (dice.one_in(3)) return Placed{host, terms};
  return CameTo{host, terms, any_reason()};
}

VmEvent any_event(Dice& dice) {
  switch (dice.roll(15)) {
    case 0: return any_placing(dice);
    case 1: return Movable{dice.one_in(8) ? std::optional{kUnmovable} : std::nullopt};
    case 2: return Measure{std::nullopt, 1};
    case 3:
    case 4: return Measure{Mcores{dice.roll(1'000)}, 1 + dice.roll(2)};
    case 5: return Queued{kOther, any_motive(dice), any_reason()};
    case 6:
    case 7: return Granted{kOther, any_motive(dice), any_reason()};
    case 8: return Refused{any_reason()};
    case 9: return MigrationBegan{};
    case 10: return MoveFailed{any_reason()};
    case 11: return Broke{any_reason()};
    case 12: return FoundMoving{kHome, kAny, kOther, any_reason()};
    case 13: return dice.one_in(20) ? VmEvent{Vanished{any_reason()}} : VmEvent{kBusy};
    default: return Tick{};
  }
}

}  // namespace

TEST_CASE("vm: snapshot: from any of them the rest of the run comes out the same") {
  for (std::uint64_t seed = 0; seed < 20; ++seed) {
    Dice dice{seed};
    VmFixture live, again;
    for (int i = 0; i < 300; ++i) {
      again = live;
      again.actor = restored(live.actor);
      const Duration step{dice.roll(5'000)};
      const VmEvent event = any_event(dice);
      REQUIRE(live.after(step, event) == again.after(step, event));
      REQUIRE(to_json(live.actor) == to_json(again.actor));
    }
  }
}
