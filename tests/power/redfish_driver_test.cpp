// Redfish against a double of a BMC, which redfish_double_test.py checks by a client of others.
#include "tests/power/http_fixture.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;

namespace {

using Options = std::vector<std::string>;
using Fixture = RedfishFixture;

/// A request is tried again after a sixth of it.
constexpr auto kLimit = 9s;

/// Which ResetTypes came to it, one after the other.
Options resets(const Double& bmc) {
  Options out;
  for (const auto& entry : bmc.log("reset"))
    out.push_back(entry["kind"]);
  return out;
}

/// As many sessions ended as begun.
bool left_no_session(const Double& bmc) {
  std::size_t begun = 0;
  for (const auto& entry : bmc.log("login"))
    begun += entry["good"] == true ? 1U : 0U;
  const auto ended = bmc.log("logout");
  return begun == ended.size() &&
         std::ranges::all_of(ended, [](const auto& entry) { return entry["known"] == true; });
}

}  // namespace

TEST_CASE("redfish: wake, read and measure share one session, which ends with the driver") {
  for (const Options& options :
       {Options{"--sessions", "201"}, Options{"--sessions", "204"}, Options{"--no-location"}}) {
    const Double bmc{"redfish_double.py", options};
    {
      Fixture fixture{bmc, kLimit};
      CHECK(fixture.wake().ok());
      CHECK(fixture.read().value() == Power::on);
      CHECK(fixture.measure().ok());
      CHECK(fixture.measure().ok());
    }
    CHECK(resets(bmc) == Options{"On"});
    CHECK(bmc.log("reset").front()["token"] == true);
    CHECK(bmc.log("basic").empty());
    CHECK(left_no_session(bmc));
    CHECK(bmc.log("login").size() == 1);
    CHECK(bmc.log("connection").size() == 1);
  }
}

TEST_CASE("redfish: a session that has expired is renewed within the call") {
  const Double bmc{"redfish_double.py", {"--session-uses", "3"}};
  Fixture fixture{bmc, kLimit};
  CHECK(fixture.read().ok());
  CHECK(fixture.read().ok());
  CHECK(fixture.wake().ok());  // its request is the first that gets 401
  CHECK(resets(bmc) == Options{"On"});
  CHECK(bmc.log("login").size() == 2);
}

TEST_CASE("redfish: one request may take most of the timeout") {
  const Double bmc{"redfish_double.py", {"--slow", "4"}};
  CHECK(Fixture{bmc, 8s}.wake().ok());
  CHECK(resets(bmc) == Options{"On"});
}

TEST_CASE("redfish: power off") {
  const Double bmc{"redfish_double.py", {"--state", "On"}};
  Fixture fixture{bmc, kLimit};
  CHECK(answer_of<reactor::Unit>(fixture.running, [&](auto done) {
          fixture.driver().power_off(done);
        }).ok());
  CHECK(resets(bmc) == Options{"ForceOff"});
  fixture.way_.reset();
  CHECK(fixture.running.until([&] { return left_no_session(bmc); }));
}

TEST_CASE("redfish: the system's UUID") {
  const Double bmc{"redfish_double.py", {"--state", "On"}};
  Fixture fixture{bmc, kLimit};
  const auto uuid =
      answer_of<std::string>(fixture.running, [&](auto done) { fixture.driver().read_uuid(done); });
  CHECK(uuid.value() == "7d3a9c50-11e2-4b8f-9a06-5c1f2e8d4b77");
  fixture.way_.reset();
  CHECK(fixture.running.until([&] { return left_no_session(bmc); }));
}

TEST_CASE("redfish: read: on, off, asleep; none that we know") {
  for (const auto& [state, power] :
       {std::pair{"On", Power::on}, std::pair{"PoweringOn", Power::on},
        std::pair{"PoweringOff", Power::on}, std::pair{"Off", Power::off},
        std::pair{"Paused", Power::asleep}}) {
    const Double bmc{"redfish_double.py", {"--state", state}};
    CHECK(Fixture{bmc}.read().value() == power);
    CHECK(resets(bmc).empty());
    CHECK(left_no_session(bmc));
  }
  for (const char* state : {"Dreaming", "-"}) {
    const Double bmc{"redfish_double.py", {"--state", state}};
    CHECK(Fixture{bmc}.read().error().code == Errc::malformed);
  }
}

TEST_CASE("redfish: power reading: from the new resource or the old one") {
  for (const char* resource : {"EnvironmentMetrics", "Power"}) {
    const Double bmc{"redfish_double.py", {"--watts-in", resource}};
    CHECK(Fixture{bmc}.measure().value().count == 142'500);
    CHECK(bmc.log("basic").empty());
  }
  const Double bmc{"redfish_double.py"};
  CHECK(Fixture{bmc, 30s, "not-the-one"}.measure().error().code == Errc::refused);
  CHECK(bmc.log("login").size() + bmc.log("basic").size() == 1);
}

TEST_CASE("redfish: no sessions, or none left: basic authentication") {
  for (const char* sessions : {"404", "405", "501", "full"}) {
    const Double bmc{"redfish_double.py", {"--sessions", sessions}};
    Fixture fixture{bmc, kLimit};
    CHECK(fixture.wake().ok());
    CHECK(resets(bmc) == Options{"On"});
    CHECK_FALSE(bmc.log("basic").empty());
    CHECK(bmc.log("logout").empty());
    const std::size_t requests = bmc.log("asked").size();
    CHECK(fixture.read().ok());
    CHECK(bmc.log("asked").size() == requests + 1);  // it does not ask for a session again
  }
}

TEST_CASE("redfish: links as whole URLs of another host: only we are asked") {
  const Double bmc{"redfish_double.py", {"--absolute-links"}};
  CHECK(Fixture{bmc, kLimit}.wake().ok());
  CHECK(left_no_session(bmc));
}

TEST_CASE("redfish: a wrong password: tried once, not by basic either, and nothing tells it") {
  for (const char* sessions : {"201", "404"}) {
    const Double bmc{"redfish_double.py", {"--sessions", sessions}};
    const auto result = Fixture{bmc, 30s, "not-the-one"}.wake();
    REQUIRE_FALSE(result.ok());
    CHECK(result.error().code == Errc::refused);
    CHECK(has(result.error().detail, "login refused (HTTP status 401): check `user`"));
    CHECK_FALSE(has(result.error().detail, "not-the-one"));
    CHECK(bmc.log("login").size() + bmc.log("basic").size() == 1);
  }
}

// wake_command_test.py shows that the caller then reads the state, and repeats the request.
TEST_CASE("redfish: an accepted On is a success, also if the state shows it late or never") {
  for (const Options& options : {Options{"--late", "70"}, Options{"--drops", "99"}}) {
    const Double bmc{"redfish_double.py", options};
    Fixture fixture{bmc, kLimit};
    CHECK(fixture.wake().ok());
    CHECK(fixture.read().value() == Power::off);
    CHECK(resets(bmc) == Options{"On"});
  }
}

TEST_CASE("redfish: a host that is going down: On is repeated, whether ignored or refused") {
  for (const char* fault : {"--drops", "--busy"}) {
    const Double bmc{"redfish_double.py",
                     {"--state", "PoweringOff", fault, "1", "--busy-status", "400"}};
    CHECK(Fixture{bmc, kLimit}.wake().ok());
    CHECK(resets(bmc).size() >= 2);
  }
  const Double deaf{"redfish_double.py", {"--state", "PoweringOff", "--drops", "99"}};
  const reactor::Error error = Fixture{deaf, 4s}.wake().error();
  CHECK(error.code == Errc::outcome_unknown);
  CHECK(has(error.detail, "still reads 'PoweringOff'"));
}

TEST_CASE("redfish: it tells no state: that it took the request is all there is to know") {
  const Double bmc{"redfish_double.py", {"--state", "-", "--drops", "99"}};
  CHECK(Fixture{bmc, kLimit}.wake().ok());
}

TEST_CASE("redfish: a host that reads On is asked all the same: S3 reads On on some boards") {
  const Double bmc{"redfish_double.py", {"--state", "On"}};
  CHECK(Fixture{bmc, kLimit}.wake().ok());
  CHECK(resets(bmc) == Options{"On"});
}

TEST_CASE("redfish: a host that reads PoweringOn needs no request") {
  const Double bmc{"redfish_double.py", {"--state", "PoweringOn"}};
  CHECK(Fixture{bmc}.wake().ok());
  CHECK(resets(bmc).empty());
}

TEST_CASE("redfish: the state decides: a wake has worked, although On was answered with an error") {
  for (const char* status : {"400", "409", "501"}) {
    const Double bmc{"redfish_double.py", {"--false-errors", status}};
    CHECK(Fixture{bmc, kLimit}.wake().ok());
    CHECK(resets(bmc) == Options{"On"});
  }
}

TEST_CASE("redfish: a refused repeat of On does not hide that the first one works") {
  const Double bmc{"redfish_double.py", {"--refuses-repeats"}};
  Fixture fixture{bmc, kLimit};
  CHECK(fixture.wake().ok());
  CHECK(fixture.wake().ok());
  CHECK(resets(bmc) == Options{"On", "On"});
}

TEST_CASE("redfish: busy: asked again; refused: not") {
  for (const char* status : {"400", "409", "429", "503"}) {
    const Double busy{"redfish_double.py", {"--busy", "1", "--busy-status", status}};
    CHECK(Fixture{busy, kLimit}.wake().ok());
    CHECK(resets(busy) == Options{"On", "On"});
  }
  const Double always{"redfish_double.py", {"--busy", "99"}};
  const auto still = Fixture{always, 4s}.wake();
  REQUIRE_FALSE(still.ok());
  CHECK(still.error().code == Errc::unreachable);
  CHECK(has(still.error().detail, "HTTP status 503: On is not possible."));
  const Double refusing{"redfish_double.py", {"--on-status", "501"}};
  const auto refused = Fixture{refusing, kLimit}.wake();
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == Errc::refused);
  CHECK(has(refused.error().detail, "HTTP status 501: On is not possible."));
  CHECK(resets(refusing) == Options{"On"});
  CHECK(left_no_session(refusing));
}

TEST_CASE("redfish: no On: the button, on a host that reads Off, once") {
  const Double bmc{"redfish_double.py", {"--allowed", "ForceOff,PushPowerButton", "--late", "70"}};
  Fixture fixture{bmc, kLimit};
  for (int i = 0; i < 3; ++i)
    CHECK(fixture.wake().ok());
  CHECK(resets(bmc) == Options{"PushPowerButton"});
  const Double erring{"redfish_double.py",
                      {"--allowed", "PushPowerButton", "--false-errors", "503", "--late", "1.5"}};
  CHECK(Fixture{erring, 4s}.wake().ok());
  CHECK(resets(erring) == Options{"PushPowerButton"});
}

TEST_CASE("redfish: no On: the button is pushed again after the host has been on") {
  const Double bmc{"redfish_double.py", {"--allowed", "ForceOff,PushPowerButton"}};
  Fixture fixture{bmc, kLimit};
  CHECK(fixture.wake().ok());
  CHECK(answer_of<reactor::Unit>(fixture.running, [&](auto done) {
          fixture.driver().power_off(done);
        }).ok());
  CHECK(fixture.wake().ok());
  CHECK(resets(bmc) == Options{"PushPowerButton", "ForceOff", "PushPowerButton"});
}

TEST_CASE("redfish: no On: the button is not touched unless the host reads Off") {
  for (const auto& [state, is_woken] : {std::pair{"On", true}, std::pair{"PoweringOn", true},
                                        std::pair{"PoweringOff", false}, std::pair{"-", false}}) {
    const Double bmc{"redfish_double.py", {"--allowed", "PushPowerButton", "--state", state}};
    CHECK(Fixture{bmc, kLimit}.wake().ok() == is_woken);
    CHECK(resets(bmc).empty());
    CHECK(left_no_session(bmc));
  }
}

TEST_CASE("redfish: what is allowed stands in an ActionInfo") {
  const Double bmc{"redfish_double.py", {"--allowed", "PushPowerButton,ForceOff", "--action-info"}};
  CHECK(Fixture{bmc, kLimit}.wake().ok());
  CHECK(resets(bmc) == Options{"PushPowerButton"});
}

TEST_CASE("redfish: nothing that wakes is allowed") {
  for (const char* allowed : {"ForceOff,ForceRestart,ForceOn,PowerCycle", ""}) {
    const Double bmc{"redfish_double.py", {"--allowed", allowed}};
    CHECK(Fixture{bmc, kLimit}.wake().error().code == Errc::refused);
    CHECK(resets(bmc).empty());
  }
}

TEST_CASE("redfish: without `system`, the host is the only system of the BMC") {
  const Double bmc{"redfish_double.py"};
  Fixture fixture{bmc, kLimit};
  fixture.settings.system.clear();
  CHECK(fixture.wake().ok());
  CHECK(fixture.read().value() == Power::on);
  CHECK(fixture.measure().value().count == 142'500);
  const auto lists = [](const auto& entry) {
    return entry["request"] == "GET /redfish/v1/Systems";
  };
  CHECK(std::ranges::count_if(bmc.log("asked"), lists) == 1);
}

TEST_CASE("redfish: no such system: said with its path") {
  const Double bmc{"redfish_double.py"};
  Fixture fixture{bmc};
  fixture.settings.system = "/redfish/v1/Systems/2";
  const auto result = fixture.read();
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail ==
        "Redfish " + bmc.url() + "/redfish/v1/Systems/2: HTTP status 404: No such resource.");
  CHECK(left_no_session(bmc));
}

TEST_CASE("redfish: nobody there, silent, stalled, sent elsewhere") {
  CHECK(Fixture{"http://127.0.0.1:1", 900ms}.wake().error().code == Errc::unreachable);
  for (const Options& options : {Options{"--silent", "60"}, Options{"--fault", "stall"},
                                 Options{"--fault", "hang_after_body"}}) {
    const Double bmc{"redfish_double.py", options};
    Fixture fixture{bmc, 900ms};
    const Stopwatch watch;
    CHECK(fixture.wake().error().code == Errc::unreachable);
    CHECK(watch.had() < 900ms + 300ms);
  }
  const Double moved{"redfish_double.py", {"--fault", "redirect"}};
  const auto result = Fixture{moved}.wake();
  CHECK(result.error().code == Errc::refused);
  CHECK(has(result.error().detail, "redirects to 'http://127.0.0.1:1/'; check the scheme"));
}

TEST_CASE("redfish: what comes is no Redfish") {
  const Double garbage{"redfish_double.py", {"--fault", "garbage"}};
  CHECK(Fixture{garbage}.read().error().code == Errc::malformed);
  CHECK(Fixture{garbage}.wake().error().code == Errc::refused);
}
