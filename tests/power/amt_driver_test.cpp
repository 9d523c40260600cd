// Intel AMT against a double of its firmware, which amt_double_test.py checks by others' messages.
#include "tests/power/http_fixture.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;
using Fixture = AmtFixture;

namespace {
constexpr int kAttempts = 6;
}

TEST_CASE("amt: wake: from S3, off and hibernation the host comes up by PowerState 2") {
  for (const char* state : {"4", "3", "8", "6", "7"}) {
    const Double firmware{"amt_double.py", {"--state", state}};
    Fixture fixture{firmware};
    CHECK(fixture.wake().ok());
    CHECK(fixture.read().value() == Power::on);
    const auto changes = firmware.log("change");
    REQUIRE(changes.size() == 1);
    CHECK(changes.front()["state"] == 2);
  }
}

TEST_CASE("amt: read: on, asleep, off") {
  for (const auto& [state, power] :
       {std::pair{"2", Power::on}, std::pair{"4", Power::asleep}, std::pair{"8", Power::off}}) {
    const Double firmware{"amt_double.py", {"--state", state}};
    Fixture fixture{firmware};
    CHECK(fixture.driver().reads());
    CHECK(fixture.read().value() == power);
    CHECK(firmware.log("change").empty());
  }
}

TEST_CASE("amt: connections kept open by the firmware do as well") {
  const Double firmware{"amt_double.py", {"--keep-open"}};
  CHECK(Fixture{firmware}.wake().ok());
}

TEST_CASE("amt: the management engine sleeps and ignores the first seconds: it is asked again") {
  const Double firmware{"amt_double.py", {"--state", "4", "--silent", "1.5"}};
  Fixture fixture{firmware, 6s};
  CHECK(fixture.wake().ok());
  CHECK(firmware.log("change").size() == 1);
  CHECK(firmware.log("connection").size() >= 3);
  CHECK(firmware.log("connection").size() <= kAttempts + 2);
}

TEST_CASE("amt: it never answers: unreachable, within the limit") {
  const Double firmware{"amt_double.py", {"--silent", "60"}};
  Fixture fixture{firmware, 1200ms};
  const Stopwatch watch;
  const auto result = fixture.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::unreachable);
  CHECK(watch.had() < 1200ms + 500ms);
  CHECK(firmware.log("connection").size() <= kAttempts);
}

TEST_CASE("amt: nobody there: asked until the limit") {
  Fixture fixture{"http://127.0.0.1:1", 600ms};
  const auto begin = fixture.running.loop.now();
  CHECK(fixture.read().error().code == Errc::unreachable);
  CHECK(fixture.running.loop.now() - begin >= 400ms);  // the first try ends at once
}

TEST_CASE("amt: heard, and not answered: it may have worked") {
  const Double firmware{"amt_double.py", {"--fault", "hang_after_body"}};
  Fixture fixture{firmware, 3s};
  CHECK(fixture.wake().error().code == Errc::outcome_unknown);
  CHECK(fixture.read().error().code == Errc::unreachable);  // a look changes nothing
}

TEST_CASE("amt: done, but its answer was lost: the refusal of the second is no refusal") {
  const Double firmware{"amt_double.py", {"--state", "4", "--lose-answers", "1"}};
  CHECK(Fixture{firmware, 12s}.wake().ok());
  CHECK(firmware.log("change").back()["returned"] == 4097);
}

TEST_CASE("amt: no answer ever comes back: asked a few times, not in a storm") {
  const Double firmware{"amt_double.py", {"--state", "4", "--lose-answers", "99"}};
  CHECK(Fixture{firmware, 3s}.wake().error().code == Errc::outcome_unknown);
  CHECK(firmware.log("request").size() >= 2);
  CHECK(firmware.log("request").size() <= kAttempts);
}

TEST_CASE("amt: a wrong password: tried once, and nothing tells it") {
  const Double firmware{"amt_double.py"};
  Fixture fixture{firmware, 20s, "not-the-one"};
  const auto result = fixture.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  CHECK(has(result.error().detail, "AMT " + firmware.url() + ": login refused: check `user`"));
  CHECK_FALSE(has(result.error().detail, "not-the-one"));
  int tried = 0;
  for (const auto& entry : firmware.log("unauthorized"))
    tried += entry["tried"] == true ? 1 : 0;
  CHECK(tried == 1);
}

TEST_CASE("amt: 4097 is a success if the host is on, and an error if it sleeps") {
  const Double on{"amt_double.py", {"--state", "2"}};
  CHECK(Fixture{on}.wake().ok());
  const Double asleep{"amt_double.py", {"--state", "4", "--always-return", "4097"}};
  const auto result = Fixture{asleep, 4s}.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  CHECK(has(result.error().detail, "ReturnValue 4097, invalid state transition"));
}

TEST_CASE("amt: 4097 while the host is still going down: asked again") {
  const Double firmware{"amt_double.py", {"--state", "4", "--refusals", "2"}};
  Fixture fixture{firmware, 6s};
  CHECK(fixture.wake().ok());
  CHECK(fixture.read().value() == Power::on);
  CHECK(firmware.log("change").size() == 3);
}

TEST_CASE("amt: one login serves many requests") {
  const Double firmware{"amt_double.py"};
  Fixture fixture{firmware};
  CHECK(fixture.read().value() == Power::off);
  CHECK(fixture.wake().ok());
  CHECK(fixture.read().value() == Power::on);
  CHECK(firmware.log("unauthorized").size() == 1);
}

TEST_CASE("amt: other ReturnValues: refused, once") {
  const Double firmware{"amt_double.py", {"--always-return", "2"}};
  const auto result = Fixture{firmware}.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(has(result.error().detail, "ReturnValue 2, unknown error"));
  CHECK(firmware.log("change").size() == 1);
}

TEST_CASE("amt: what answers is no firmware") {
  const Double other{"redfish_double.py"};
  const auto result = Fixture{other}.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  const Double garbage{"amt_double.py", {"--fault", "garbage"}};
  CHECK(Fixture{garbage}.read().error().code == Errc::malformed);
}
