// What Redfish and AMT have in common, each against its double.
#include "tests/power/http_fixture.h"

using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Result;
using reactor::Unit;

TEST_CASE_TEMPLATE("http drivers: TLS: by its key; without it not even the password goes out",
                   Fixture, AmtFixture, RedfishFixture) {
  const Double bmc{Fixture::kDouble, Certificates::get().shown("selfsigned")};
  Fixture fixture{bmc};
  const auto refused = fixture.wake();
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == Errc::refused);
  CHECK(has(refused.error().detail, "give it a `pin`"));
  CHECK(bmc.log("request").size() + bmc.log("login").size() == 0);
  fixture.settings.pin = Certificates::get().pin("selfsigned");
  fixture.way_.reset();
  CHECK(fixture.wake().ok());
}

TEST_CASE_TEMPLATE("http drivers: a password file that is not there: refused, nothing is sent",
                   Fixture, AmtFixture, RedfishFixture) {
  const Double bmc{Fixture::kDouble};
  Fixture fixture{bmc};
  fixture.settings.password_file = "/nowhere/password";
  const auto result = fixture.wake();
  REQUIRE_FALSE(result.ok());
  CHECK(has(result.error().detail, "/nowhere/password"));
  CHECK(bmc.log("connection").empty());
}

TEST_CASE_TEMPLATE("http drivers: two at once, beside one that is dead", Fixture, AmtFixture,
                   RedfishFixture) {
  const Double one{Fixture::kDouble}, two{Fixture::kDouble};
  const Double dead{Fixture::kDouble, {"--silent", "60"}};
  Fixture fixture{one};
  std::vector<std::unique_ptr<typename Fixture::PowerDriver>> ways;
  int woken = 0, ended = 0;
  for (const Double* bmc : {&dead, &one, &two}) {
    fixture.settings.url = bmc->url();
    ways.push_back(
        std::make_unique<typename Fixture::PowerDriver>(fixture.running.loop, fixture.settings));
    ways.back()->wake([&](const Result<Unit>& result) {
      woken += result.ok() ? 1 : 0;
      ++ended;
    });
  }
  CHECK(fixture.running.until([&] { return woken == 2; }));
  CHECK(ended == 2);
}

TEST_CASE_TEMPLATE("http drivers: a driver that goes with a call in flight: dropped at once",
                   Fixture, AmtFixture, RedfishFixture) {
  const Double bmc{Fixture::kDouble, {"--silent", "60"}};
  Fixture fixture{bmc};
  int called = 0;
  for (const auto wait : {0ms, 50ms}) {
    fixture.driver().wake([&](const Result<Unit>&) { ++called; });
    fixture.running.run_for(wait);
    const Stopwatch watch;
    fixture.way_.reset();
    CHECK(watch.had() < 500ms);  // the BMC would hang for a minute
  }
  fixture.running.run_for(20ms);
  CHECK(called == 0);
}

TEST_CASE_TEMPLATE("http drivers: a refused password is held back, and a new one is tried at once",
                   Fixture, AmtFixture, RedfishFixture) {
  const Double bmc{Fixture::kDouble};
  Fixture fixture{bmc, 30s, "outdated"};
  CHECK(has(fixture.wake().error().detail, "login refused"));
  const auto requests = [&] { return bmc.log("asked").size() + bmc.log("unauthorized").size(); };
  const std::size_t before = requests();
  CHECK(has(fixture.read().error().detail, "login refused"));
  CHECK(has(fixture.wake().error().detail, "login refused"));
  CHECK(requests() == before);
  fixture.secret.write("secret");
  CHECK(fixture.wake().ok());
}

TEST_CASE_TEMPLATE("http drivers: a BMC that drops its first connections is asked again", Fixture,
                   AmtFixture, RedfishFixture) {
  const Double bmc{Fixture::kDouble, {"--silent", "0.4"}};
  CHECK(Fixture{bmc, 6s}.read().value() == drivers::power::Power::off);
}
