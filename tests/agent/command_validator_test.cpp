#include <doctest/doctest.h>

#include "actors/agent/suspend_machine.h"

using actors::agent::CommandValidator;
using actors::ports::AgentCommand;
using actors::ports::CommandKind;
using reactor::Duration;

namespace {

AgentCommand command(std::int64_t epoch) {
  return AgentCommand{CommandKind::suspend, {"boot-a"}, epoch, Duration{10'000}, {}};
}

}  // namespace

TEST_CASE("command validator: this boot, in time, newest epoch: counts") {
  CommandValidator gate{{"boot-a"}};
  CHECK(!gate.check(command(3), Duration{10'000}));
  CHECK(gate.epoch() == 3);
}

TEST_CASE("command validator: another boot's: does not count") {
  CommandValidator gate{{"boot-b"}};
  CHECK(gate.check(command(3), Duration{0})->contains("boot-a"));
}

TEST_CASE("command validator: expired: does not count, but its epoch is remembered") {
  CommandValidator gate{{"boot-a"}};
  CHECK(gate.check(command(3), Duration{10'001}));
  CHECK(gate.epoch() == 3);
}

TEST_CASE("command validator: an older controller's: does not count") {
  CommandValidator gate{{"boot-a"}};
  gate.heard(7);
  CHECK(gate.check(command(6), Duration{0})->contains("newer controller"));
  CHECK(!gate.check(command(7), Duration{0}));
  gate.heard(2);
  CHECK(gate.epoch() == 7);
}
