// The past of the pool, a VM and a host, as the live page gets it from the tail.
#include "actors/views/activity.h"

#include <doctest/doctest.h>

#include "actors/controller/journal.h"
#include "tools/sim/experiments/simulation.h"

using namespace actors;
using namespace std::chrono_literals;

namespace {

struct RecordedTail {
  void add(const Change& change) {
    JournalEntry entry;
    entry.wall = 1s * std::ssize(lines);
    lines.push_back(api::answer_line(tail_line(entry, change)));
  }
  void add_of(const std::string& vm, const char* from, const char* to, const char* host,
              const Reason& reason = {.code = ReasonCode::first_seen}) {
    add({ActorKind::vm, vm, "web", from, to, reason, vm, host});
  }
  TailSource source() const {
    return {.begins = {}, .visit = [this](const auto& visitor) {
              std::ignore = std::all_of(lines.rbegin(), lines.rend(), visitor);
            }};
  }

  std::vector<std::string> lines;
};

constexpr const char* kWeb = "00000000-0000-4000-8000-000000000001";

std::vector<PastMove> moves_in(const Past& past) {
  std::vector<PastMove> out;
  for (const Activity& one : past.activities)
    if (one.move) out.push_back(*one.move);
  return out;
}

RecordedTail begun_move() {
  RecordedTail tail;
  tail.add_of(kWeb, "running", "pending", "h1", {.code = ReasonCode::host_drained, .about = "h1"});
  tail.add_of(kWeb, "pending", "waiting", "h1",
              {.code = ReasonCode::ticket_granted, .values = {1, 1}, .about = "h2"});
  tail.add_of(kWeb, "waiting", "moving", "h1", {.code = ReasonCode::postcopy_chosen});
  return tail;
}

TEST_CASE("activity: a simulated move has its reason, method and result in each view") {
  RecordedTail tail;
  experiments::Simulation run{std::get<drivers::sim::Scenario>(drivers::sim::read_scenario(R"(
length: 1h
link: {bandwidth_mb_s: 1000}
hosts: [{name: h1, cores: 4, memory: 8GiB}, {name: h2, cores: 4, memory: 8GiB, may_sleep: false}]
vms:
  - {name: web, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
  - {name: db, on: h2, memory: 4GiB, load: [{at: 0s, cpu: 1%}]})")),
                              {.changed = [&](const Change& line) { tail.add(line); }}};
  run.run_until(reactor::Instant{2min});

  const Past of_vm = past_of_vm(tail.source(), {.id = VmId::parse(kWeb).value_or(VmId{})});
  const Past of_source = past_of_host(tail.source(), {"h1"}, HostState::asleep);
  const Past of_target = past_of_host(tail.source(), {"h2"}, HostState::awake);
  for (const Past& past : {past_of_pool(tail.source()), of_vm, of_source, of_target}) {
    REQUIRE(moves_in(past).size() == 1);
    const PastMove move = moves_in(past).front();
    CHECK(move.state == MoveState::moved);
    CHECK(move.source == HostId{"h1"});
    CHECK(move.target == HostId{"h2"});
    CHECK(move.method.value_or("").starts_with("moves by precopy"));
    CHECK(move.last.starts_with("migrated to h2 in"));
    CHECK(std::ranges::count(past.activities, "leaves h1, so that the host can sleep",
                             &Activity::text) == 1);
  }
  REQUIRE(of_vm.stays.size() == 2);
  CHECK(of_vm.stays.back().where == "h2");
  CHECK(of_source.stays.back().where == "asleep");
  CHECK(of_target.stays.back().where == "awake");
}

TEST_CASE("activity: a move that breaks, and then fails, stays on its source") {
  RecordedTail tail = begun_move();
  CHECK(moves_in(past_of_pool(tail.source())).at(0).state == MoveState::moving);
  tail.add_of(kWeb, "moving", "stranded", "h1");
  CHECK(moves_in(past_of_pool(tail.source())).at(0).state == MoveState::stranded);
  tail.add_of(kWeb, "stranded", "running", "h1");
  CHECK(moves_in(past_of_host(tail.source(), {"h2"}, HostState::awake)).at(0).state ==
        MoveState::stayed);
  CHECK(moves_in(past_of_host(tail.source(), {"h3"}, HostState::awake)).empty());
}

TEST_CASE("activity: a move outlives its controller") {
  RecordedTail tail = begun_move();
  SUBCASE("the next one continues it") {
    tail.add_of(kWeb, "unknown", "moving", "h1");
    tail.add_of(kWeb, "moving", "running", "h2");
  }
  SUBCASE("the next one finds it done") {
    tail.add_of(kWeb, "unknown", "unknown", "h2");
    tail.add_of(kWeb, "unknown", "running", "h2");
  }
  const Past past = past_of_pool(tail.source());
  REQUIRE(past.activities.size() == 1);
  CHECK(past.activities[0].text == "leaves h1, so that the host can sleep");
  CHECK(moves_in(past).at(0).state == MoveState::moved);
}

TEST_CASE("activity: the start of a controller is no time in which a host did not answer") {
  RecordedTail tail;
  const auto add = [&](const char* from, const char* to) {
    tail.add({ActorKind::host, "h1", "h1", from, to, {.code = ReasonCode::first_seen}, {}, "h1"});
  };
  for (int start = 0; start < 2; ++start) {
    add("unreachable", "unreachable");
    add("unreachable", "awake");
  }
  add("awake", "unreachable");
  const auto stays = past_of_host(tail.source(), {"h1"}, HostState::unreachable).stays;
  REQUIRE(stays.size() == 2);
  CHECK(stays[0].where == "awake");
  CHECK(stays[1].where == "unreachable");
  CHECK(stays[1].from == 4s);
}

TEST_CASE("activity: the listing of many VMs after a restart pushes no move out") {
  RecordedTail tail = begun_move();
  for (int vm = 0; vm < 3'000; ++vm) {
    tail.add_of(std::to_string(vm), "unknown", "unknown", "h1");
    tail.add_of(std::to_string(vm), "unknown", "running", "h1");
  }
  CHECK(moves_in(past_of_pool(tail.source())).size() == 1);
}

TEST_CASE("activity: a move whose reason is no longer in the tail is left out") {
  RecordedTail tail = begun_move();
  tail.lines.erase(tail.lines.begin());
  tail.add_of(kWeb, "moving", "running", "h2");
  CHECK(past_of_pool(tail.source()).activities.empty());
}

}  // namespace
