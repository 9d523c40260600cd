// The rule for retries and sessions, on a protocol that answers what the test says.
#include "drivers/power/bmc_driver.h"

#include <deque>

#include "tests/power/answers.h"
#include "tests/stopwatch.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

struct Script {
  std::deque<Errc> failures;  ///< of the next requests; later ones succeed
  Power power = Power::off;
  bool is_read_back = false;  ///< true: read() succeeds, and takes nothing from `failures`
  reactor::Duration logout_takes{};
  std::string calls;
};

class Scripted final : public Bmc {
 public:
  explicit Scripted(Script& script) : script_(script) {}

  std::string address() const override { return "scripted"; }
  std::string label() const override { return "BMC 7"; }
  Result<Unit> power_on(const Deadline& /*deadline*/) override { return next("on ", Unit{}); }
  Result<Unit> power_off(const Deadline& /*deadline*/) override { return next("off ", Unit{}); }
  Result<Power> read(const Deadline& /*deadline*/) override {
    if (!script_.is_read_back) return next("read ", script_.power);
    script_.calls += "read ";
    return script_.power;
  }
  Result<Milliwatts> measure(const Deadline& /*deadline*/) override {
    return next("measure ", Milliwatts{1});
  }
  bool has_session() const override { return true; }
  void start_over(const Deadline& deadline) override {
    sleep_for(script_.logout_takes, deadline.stop());
    script_.calls += "logout ";
  }

 private:
  template <class T>
  Result<T> next(const char* call, T success) {
    script_.calls += call;
    if (script_.failures.empty()) return success;
    const Errc code = script_.failures.front();
    script_.failures.pop_front();
    return Error{code, "no"};
  }

  Script& script_;
};

struct Fixture {
  template <class T>
  Result<T> call(void (PowerDriver::*function)(Done<T>), std::deque<Errc> failures) {
    script.failures = std::move(failures);
    script.calls.clear();
    script.is_read_back = std::is_same_v<T, Unit>;
    return answer_of<T>(running, [&](auto done) { (driver.*function)(done); });
  }

  Script script;
  RunningLoop running;
  BmcDriver driver{running.loop, drivers::AmtSettings{}, std::make_unique<Scripted>(script), 3s};
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "bmc rule: a wake and a read are repeated after each passing failure") {
  const std::deque passing{Errc::unreachable, Errc::outcome_unknown, Errc::busy};
  CHECK(call(&PowerDriver::wake, passing).ok());
  CHECK(script.calls == "on on on read on ");
  CHECK(call(&PowerDriver::read, passing).ok());
  CHECK(script.calls == "read read read read ");
}

TEST_CASE_FIXTURE(Fixture, "bmc rule: six tries at most, spread over the timeout") {
  const auto began = std::chrono::steady_clock::now();
  const auto result = call(&PowerDriver::read, std::deque(20, Errc::outcome_unknown));
  CHECK(result.error().code == Errc::unreachable);  // a read changes nothing
  CHECK(result.error().detail == "BMC 7: no");
  CHECK(script.failures.size() >= 14);
  CHECK(std::chrono::steady_clock::now() - began >= 2s);
}

TEST_CASE_FIXTURE(Fixture, "bmc rule: a power cut and a measurement are tried once") {
  CHECK(call(&PowerDriver::power_off, {Errc::unreachable}).error().code == Errc::unreachable);
  CHECK(script.calls == "off ");
  CHECK(call(&PowerDriver::measure, {Errc::busy}).error().code == Errc::busy);
  CHECK(script.calls == "measure ");
}

TEST_CASE_FIXTURE(Fixture, "bmc rule: after a refusal the power state decides") {
  CHECK(call(&PowerDriver::wake, {Errc::refused}).error().code == Errc::refused);
  CHECK(script.calls == "on read logout ");
  script.power = Power::on;
  CHECK(call(&PowerDriver::wake, {Errc::refused}).ok());
  CHECK(script.calls == "on read ");
}

TEST_CASE_FIXTURE(Fixture, "bmc rule: a later refusal does not hide a lost answer") {
  const auto result = call(&PowerDriver::wake, {Errc::outcome_unknown, Errc::refused});
  CHECK(result.error().code == Errc::outcome_unknown);
}

TEST_CASE("bmc rule: a slow logout does not hold up the loop, but the program waits for it") {
  Script script;
  script.logout_takes = 1s;
  {
    reactor::Loop loop;
    const Stopwatch watch;
    {
      const BmcDriver driver{loop, drivers::AmtSettings{}, std::make_unique<Scripted>(script), 3s};
    }
    CHECK(watch.had() < 500ms);
  }
  CHECK(script.calls == "logout ");
}
