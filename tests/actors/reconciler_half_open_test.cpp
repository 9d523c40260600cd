// A migration whose target does not notice that its source is gone: the order to the target's
// agent, and what becomes of it.
#include <doctest/doctest.h>

#include "actors/reconciler/reconciler.h"
#include "tests/actors/pools.h"
#include "tests/vm_id.h"

using namespace actors;
using namespace std::chrono_literals;
using ports::DomainState;

namespace {

/// A reconciler that meets such a migration from wh1 to s1, and has told s1's agent.
struct HalfOpen {
  Reconciler reconciler{pool_of(1, 1)};
  reactor::Instant now{1h};
  std::vector<effect::SendCommand> commands;

  HalfOpen() {
    turn({input::Leading{
        7, {}, {{.vm = vm_id("a"), .name = "a", .source = {"wh1"}, .target = {"s1"}}}}});
    for (const char* host : {"wh1", "s1"}) {
      ports::HostInfo info;
      info.host.text = host;
      info.boot.text = std::string{"boot of "} + host;
      info.address = info.host.text + ".example";
      info.epoch = host == std::string_view{"s1"} ? 9 : kMaxAmount;  // that of wh1 is false
      turn({input::InfoRead{{host}, info}});
      turn({input::Connected{{host}, {here(host)}}});
    }
    for (int second = 0; second < 200 && commands.empty(); ++second)
      look();
    REQUIRE(commands.size() == 1);
  }

  static ports::DomainStatus here(const std::string& host) {
    const bool source = host == "wh1";
    return {.vm = vm_id("a"),
            .state = source ? DomainState::paused_postcopy_failed : DomainState::running_postcopy,
            .name = "a",
            .vcpus = 1};
  }

  /// What migrations say.
  std::vector<Reason> turn(const std::vector<Input>& inputs) {
    const Turn out = reconciler.turn(now, inputs);
    for (const Effect& effect : out.effects)
      if (const auto* command = std::get_if<effect::SendCommand>(&effect))
        commands.push_back(*command);
    std::vector<Reason> said;
    for (const Change& change : out.changes)
      if (change.kind == ActorKind::migration) said.push_back(change.reason);
    return said;
  }
  std::vector<Reason> look() {
    now += 1s;
    return turn({input::Ticked{}, input::StatusRead{{"wh1"}, vm_id("a"), here("wh1")},
                 input::StatusRead{{"s1"}, vm_id("a"), here("s1")}});
  }
};

}  // namespace

TEST_CASE(
    "reconciler: half open: the order is for that VM and boot, and holds for half of the time; its "
    "epoch is one that this agent takes, whatever other hosts say") {
  const HalfOpen life;
  const effect::SendCommand& command = life.commands.front();
  CHECK(command.host.text == "s1");
  CHECK(command.command.kind == ports::CommandKind::end_incoming);
  CHECK(command.command.vm == vm_id("a"));
  CHECK(command.command.boot.text == "boot of s1");
  CHECK(command.command.epoch == 9);
  CHECK(command.command.ttl == life.reconciler.pool().settings.migration.half_open_timeout / 2);
}

TEST_CASE("reconciler: half open: refused or lost: why, and then the command with what is known") {
  for (const bool refused : {true, false}) {
    HalfOpen life;
    ports::Reply reply;
    reply.host.text = "s1";
    reply.kind = ports::ReplyKind::refused;
    reply.detail = "it says no";
    reply.vm = vm_id("a");
    const Input lost =
        input::CommandSent{{"s1"}, ports::CommandKind::end_incoming, {}, "it says no", vm_id("a")};
    const auto said = life.turn({refused ? Input{input::AgentReply{reply}} : lost});
    REQUIRE(said.size() == 1);
    CHECK(to_text(said.front()) == "the agent of s1 did not close the connection: \"it says no\"");
    const auto told = life.look();
    REQUIRE(told.size() == 1);
    CHECK(to_text(told.front()).ends_with("is broken; NEEDS OPERATOR: nemuri recover a"));
  }
}

TEST_CASE(
    "reconciler: half open: its order stands in the stream, or is carried out: nothing is said") {
  HalfOpen life;
  CHECK(life.turn({input::CommandSent{
                      {"s1"}, ports::CommandKind::end_incoming, CommandId{"1-1"}, {}, vm_id("a")}})
            .empty());
  ports::Reply reply;
  reply.host.text = "s1";
  reply.vm = vm_id("a");
  reply.command.text = "1-1";
  CHECK(life.turn({input::AgentReply{reply}}).empty());
  CHECK(life.look().empty());
}

TEST_CASE("reconciler: half open: what the agent makes of an older order is not heeded") {
  HalfOpen life;
  life.turn({input::CommandSent{
      {"s1"}, ports::CommandKind::end_incoming, CommandId{"2-1"}, {}, vm_id("a")}});
  ports::Reply late;
  late.host.text = "s1";
  late.kind = ports::ReplyKind::refused;
  late.detail = "too late";
  late.vm = vm_id("a");
  late.command.text = "1-1";
  CHECK(life.turn({input::AgentReply{late}}).empty());
  late.command.text = "2-1";
  CHECK(life.turn({input::AgentReply{late}}).size() == 1);
}
