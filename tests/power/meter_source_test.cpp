// Finding watts in a text, and the pauses after a BMC has failed. meters_test.py has real meters.
#include "drivers/power/meter_source.h"

#include "tests/running_loop.h"

using namespace drivers::power;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr Duration kEvery{20};

struct Told final : PowerDriver {
  Told(reactor::Loop& on, Result<Milliwatts> says, std::vector<reactor::Instant>& times)
      : loop(on), answer(std::move(says)), asked(times) {}
  void wake(Done<Unit> /*done*/) override { REQUIRE(false); }
  bool measures() const override { return true; }
  Duration min_measure_interval() const override { return interval; }
  Duration interval{};
  void measure(Done<Milliwatts> done) override {
    asked.push_back(loop.now());
    loop.post([this, done] { done(answer); });
  }

  reactor::Loop& loop;
  const Result<Milliwatts> answer;
  std::vector<reactor::Instant>& asked;
};

std::string found(std::string_view text, const drivers::MeterSettings& meter = {}) {
  const auto reading = reading_in(text, meter);
  return !reading ? "none" : reading->ok() ? std::to_string(reading->value().count) : "bad";
}

}  // namespace

TEST_CASE("meter: the number in a line, after a metric, or in JSON") {
  CHECK(found("1\n 53.5\r\n\n") == "53500");
  CHECK(found("-5") == "-5000");
  CHECK(found("535", {.unit_mw = 100}) == "53500");
  for (const char* bad : {"5 kW", "nan", "inf", "1e99", "53,5"})
    CHECK(found(bad) == "bad");
  CHECK(found("# w 9\nw{o=\"a b\"} 1.5e+02 1700000000\nw2 7", {.metric = "w{o=\"a b\"}"}) ==
        "150000");
  CHECK(found("srv10 7\nsrv1", {.metric = "srv1"}) == "none");
  CHECK(found(R"({"m":[{"w":7.25}]})", {.json = "/m/0/w"}) == "7250");
  CHECK(found(R"({"w":"7"})", {.json = "/w"}) == "7000");
  for (const char* none : {"<html>", "{}", R"({"w":null})", R"({"w":[1]})"})
    CHECK(found(none, {.json = "/w"}) == "none");
}

TEST_CASE("meter: a BMC that fails is asked less and less often, and hardly ever after a refusal") {
  RunningLoop running;
  std::vector<reactor::Instant> silent, refusing;
  const auto bmc = [&](Errc code, std::vector<reactor::Instant>& asked) {
    return bmc_source(running.loop, std::make_unique<Told>(running.loop, Error{code, "no"}, asked),
                      kEvery, [](const auto&, const auto& reading) { CHECK_FALSE(reading.ok()); });
  };
  const std::array bmcs{bmc(Errc::unreachable, silent), bmc(Errc::refused, refusing)};
  REQUIRE(running.until([&] {
    for (const auto& each : bmcs)
      each->ask();
    return silent.size() >= 3;
  }));
  CHECK(silent[2] - silent[1] >= kEvery * 4);
  CHECK(refusing.size() == 1);
}

TEST_CASE("meter: a BMC that has no watts now is asked again without a pause") {
  RunningLoop running;
  std::vector<reactor::Instant> asked;
  const auto bmc =
      bmc_source(running.loop, std::make_unique<Told>(running.loop, Error{Errc::busy, "no"}, asked),
                 Duration{600'000}, [](const auto&, const auto&) {});
  CHECK(running.until([&] {
    bmc->ask();
    return asked.size() >= 3;
  }));
}

TEST_CASE("meter: a BMC is not asked more often than its driver allows") {
  RunningLoop running;
  std::vector<reactor::Instant> asked;
  auto driver = std::make_unique<Told>(running.loop, Error{Errc::busy, "no"}, asked);
  driver->interval = Duration{300};
  const auto bmc = bmc_source(running.loop, std::move(driver), {}, [](const auto&, const auto&) {});
  REQUIRE(running.until([&] {
    bmc->ask();
    return asked.size() >= 2;
  }));
  CHECK(asked[1] - asked[0] >= Duration{300});
}
