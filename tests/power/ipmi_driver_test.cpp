// The IPMI driver and the real ipmitool against ipmi_sim, and against BMCs that are broken.
#include "drivers/power/ipmi_driver.h"

#include <unistd.h>

#include "drivers/power/bmc_driver.h"
#include "tests/power/answers.h"
#include "tests/power/ipmi_relay.h"
#include "tests/stopwatch.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Result;
using reactor::Unit;

namespace {

using Bytes = std::vector<std::uint8_t>;

struct Fixture {
  Result<Unit> wake(const drivers::IpmiSettings& settings) {
    BmcDriver driver{running.loop, settings};
    return answer_of<Unit>(running, [&](auto done) { driver.wake(done); });
  }
  Result<Power> read(const drivers::IpmiSettings& settings) {
    BmcDriver driver{running.loop, settings};
    return answer_of<Power>(running, [&](auto done) { driver.read(done); });
  }

  RunningLoop running;
};

/// Makes ipmi_sim look like a BMC that has only cipher suite 17, while this object lives. ipmi_sim
/// has only suite 3, so a script in front of the real ipmitool swaps the two numbers.
class SwappedSuites {
 public:
  SwappedSuites() {
    const std::string script = folder_.file("ipmitool");
    std::ofstream{script} << "#!/bin/sh\nPATH='" << path_ << "'\n"
                          << "for word; do\n  shift\n  if [ \"$last\" = -C ]; then\n"
                          << "    printf '%s ' \"$word\" >>" << folder_.file("suites") << "\n"
                          << "    word=$((20 - word))\n  fi\n"
                          << "  last=$word\n  set -- \"$@\" \"$word\"\ndone\n"
                          << "exec ipmitool \"$@\"\n";
    REQUIRE(chmod(script.c_str(), 0700) == 0);
    setenv("PATH", (folder_.path.string() + ":" + path_).c_str(), 1);
  }
  ~SwappedSuites() { setenv("PATH", path_.c_str(), 1); }
  SwappedSuites(const SwappedSuites&) = delete;
  SwappedSuites& operator=(const SwappedSuites&) = delete;

  /// The suites that nemuri has asked for.
  std::string asked() const {
    std::string out;
    std::getline(std::ifstream{folder_.file("suites")}, out);
    return out;
  }

 private:
  TempFolder folder_;
  const std::string path_ = std::getenv("PATH");
};

/// Retries are spread over the timeout, so a test that sees all of them needs a short one.
drivers::IpmiSettings impatient(const SimBmc& bmc) {
  drivers::IpmiSettings out = bmc.settings();
  out.limit = 4s;
  return out;
}

}  // namespace

TEST_CASE("ipmi: a host that is off: power up, and nothing else was asked of its chassis") {
  const SimBmc bmc;
  bmc.put("power", "0\n");
  Fixture fixture;
  const auto result = fixture.wake(bmc.settings());
  INFO((result.ok() ? "" : result.error().detail));
  REQUIRE(result.ok());
  CHECK(bmc.power() == "1");
  CHECK(was_only_woken(bmc));
}

TEST_CASE("ipmi: power off") {
  const SimBmc bmc;
  Fixture fixture;
  BmcDriver driver{fixture.running.loop, bmc.settings()};
  CHECK(answer_of<Unit>(fixture.running, [&](auto done) { driver.power_off(done); }).ok());
  CHECK(fixture.read(bmc.settings()).value() == Power::off);
}

TEST_CASE("ipmi: the system's UUID") {
  const SimBmc bmc;
  Fixture fixture;
  BmcDriver driver{fixture.running.loop, bmc.settings()};
  const auto uuid =
      answer_of<std::string>(fixture.running, [&](auto done) { driver.read_uuid(done); });
  CHECK(uuid.value() == "a123456789abcdefa123456789000001");
}

TEST_CASE("ipmi: a host that is up: harmless") {
  const SimBmc bmc;
  Fixture fixture;
  CHECK(fixture.wake(bmc.settings()).ok());
  CHECK(was_only_woken(bmc));
}

TEST_CASE("ipmi: power state: asleep, too, where the BMC knows the ACPI state") {
  const SimBmc bmc;
  Fixture fixture;
  CHECK(fixture.read(bmc.settings()).value() == Power::on);
  bmc.put("power", "3\n");
  CHECK(fixture.read(bmc.settings()).value() == Power::asleep);
  bmc.put("power", "0\n");
  CHECK(fixture.read(bmc.settings()).value() == Power::off);
  CHECK(!bmc.log().contains("set"));
}

TEST_CASE("ipmi: power state: the chassis wins over an outdated ACPI state") {
  const SimBmc bmc;
  Fixture fixture;
  bmc.put("acpi", "5\n");
  CHECK(fixture.read(bmc.settings()).value() == Power::on);
  bmc.put("acpi", "1\n");
  bmc.put("power", "0\n");
  CHECK(fixture.read(bmc.settings()).value() == Power::off);
}

TEST_CASE("ipmi: power state: a BMC that lacks the ACPI state is asked for it only once") {
  const SimBmc bmc{SimBmc::Knows::chassis_only};
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  BmcDriver driver{fixture.running.loop, through(relay, bmc.settings())};
  for (int i = 0; i < 3; ++i)
    CHECK(answer_of<Power>(fixture.running, [&](auto done) { driver.read(done); }).ok());
  CHECK(relay.logins == 4);
}

TEST_CASE("ipmi: power state: the chassis has it else, and knows on and off") {
  const SimBmc bmc{SimBmc::Knows::chassis_only};
  Fixture fixture;
  CHECK(fixture.read(bmc.settings()).value() == Power::on);
  bmc.put("power", "3\n");
  CHECK(fixture.read(bmc.settings()).value() == Power::off);
  CHECK(!bmc.log().contains("set"));
}

TEST_CASE("ipmi: ACPI's states: all that the table has") {
  for (const std::uint8_t asleep : Bytes{0x01, 0x02, 0x03, 0x08, 0x09, 0x83})
    CHECK(is_acpi_sleep(asleep));
  for (const std::uint8_t other :
       Bytes{0x00, 0x20, 0x80, 0x04, 0x05, 0x06, 0x07, 0x0a, 0x21, 0x2a, 0x7f, 0x0b, 0xff})
    CHECK_FALSE(is_acpi_sleep(other));
}

TEST_CASE("ipmi: power reading: watts that are marked as not active count while the host is on") {
  const SimBmc bmc;
  bmc.put("inactive", "1\n");
  bmc.put("watts", "274\n");
  Fixture fixture;
  BmcDriver driver{fixture.running.loop, bmc.settings()};
  const auto measure = [&] {
    return answer_of<Milliwatts>(fixture.running, [&](auto done) { driver.measure(done); });
  };
  CHECK(measure().value().count == 274'000);
  bmc.put("power", "0\n");
  CHECK(measure().error().code == Errc::busy);
}

TEST_CASE("ipmi: power reading: missing for a while, or not supported") {
  const SimBmc bmc;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.limit = 2s;
  BmcDriver driver{fixture.running.loop, settings};
  const auto measure = [&] {
    return answer_of<Milliwatts>(fixture.running, [&](auto done) { driver.measure(done); });
  };
  const auto first = measure();
  INFO((first.ok() ? "" : first.error().detail));
  REQUIRE(first.ok());
  CHECK(first.value().count == 300'000);
  for (const char* none : {"0\n", "-213\n"}) {  // 213: not in this state
    bmc.put("watts", none);
    CHECK(measure().error().code == Errc::busy);
  }
  bmc.put("watts", "47\n");
  CHECK(measure().value().count == 47'000);
  bmc.put("watts", "-193\n");  // unknown command
  CHECK(measure().error().code == Errc::refused);
  relay.deaf = true;
  CHECK(measure().error().code == Errc::unreachable);
}

TEST_CASE("ipmi: power reading: none, where the BMC has no such command") {
  Fixture fixture;
  const auto measure = [&](const SimBmc& bmc) {
    BmcDriver driver{fixture.running.loop, bmc.settings()};
    return answer_of<Milliwatts>(fixture.running, [&](auto done) { driver.measure(done); });
  };
  CHECK(measure(SimBmc{SimBmc::Knows::chassis_only}).error().code == Errc::refused);
}

TEST_CASE("ipmi: its address is a name: looked up") {
  const SimBmc bmc;
  drivers::IpmiSettings settings = bmc.settings();
  settings.address = "localhost";
  Fixture fixture;
  const auto result = fixture.read(settings);
  INFO((result.ok() ? "" : result.error().detail));
  CHECK(result.ok());
}

TEST_CASE("ipmi: the BMC is slow: waited for within the limit") {
  const SimBmc bmc;
  bmc.put("delay", "1\n");
  Fixture fixture;
  CHECK(fixture.wake(bmc.settings()).ok());
  CHECK(bmc.power() == "1");
}

TEST_CASE("ipmi: the BMC is slower than the limit: it may have done it") {
  const SimBmc bmc;
  bmc.put("delay", "60\n");
  drivers::IpmiSettings settings = bmc.settings();
  settings.limit = 3s;  // enough for the login
  Fixture fixture;
  const Stopwatch watch;
  const auto result = fixture.wake(settings);
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::outcome_unknown);
  CHECK(watch.had() < 5s);
}

TEST_CASE("ipmi: the BMC refuses: refused, with its completion code") {
  const SimBmc bmc;
  bmc.put("power", "0\n");
  bmc.put("refuse", "");
  Fixture fixture;
  const auto result = fixture.wake(impatient(bmc));
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail.contains("completion code 255"));
  CHECK(bmc.power() == "0");
}

TEST_CASE("ipmi: the BMC refuses for a moment: asked again") {
  const SimBmc bmc;
  bmc.put("power", "0\n");
  bmc.put("refuse", "");
  Fixture fixture;
  fixture.running.loop.on_turn_end([&] {
    if (bmc.log().contains("get power")) bmc.remove("refuse");
  });
  CHECK(fixture.wake(bmc.settings()).ok());
  CHECK(bmc.power() == "1");
  CHECK(bmc.log().find("set power") < bmc.log().find("get power"));
}

TEST_CASE("ipmi: the BMC refuses, but the host is on: success") {
  for (const auto knows : {SimBmc::Knows::more, SimBmc::Knows::chassis_only}) {
    const SimBmc bmc{knows};
    bmc.put("refuse", "");
    Fixture fixture;
    CHECK(fixture.wake(bmc.settings()).ok());
    bmc.put("power", "3\n");
    CHECK_FALSE(fixture.wake(impatient(bmc)).ok());
  }
}

TEST_CASE("ipmi: nobody at its port: unreachable at the limit, whether asked to wake or to read") {
  SimBmc bmc;
  bmc.kill();
  drivers::IpmiSettings settings = bmc.settings();
  settings.limit = 400ms;
  Fixture fixture;
  const Stopwatch watch;
  const auto woken = fixture.wake(settings);
  CHECK(woken.error().code == Errc::unreachable);
  CHECK(woken.error().detail.find("IPMI 127.0.0.1 port " + std::to_string(bmc.port) +
                                  ", user admin: no answer within 400 ms") == 0);
  CHECK(fixture.read(settings).error().code == Errc::unreachable);
  CHECK(watch.had() < 3s);
}

TEST_CASE("ipmi: the BMC hangs: unreachable; when it goes on, the next call is answered") {
  const SimBmc bmc;
  bmc.stop();
  drivers::IpmiSettings settings = bmc.settings();
  settings.limit = 400ms;
  Fixture fixture;
  CHECK(fixture.wake(settings).error().code == Errc::unreachable);
  bmc.go_on();
  CHECK(fixture.wake(bmc.settings()).ok());
}

TEST_CASE("ipmi: wrong password: refused after one login") {
  const SimBmc bmc;
  const TempFolder folder;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.password_file = private_file(folder, "hunter2");
  const auto result = fixture.wake(settings);
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail.contains("login failed; check user and password_file"));
  CHECK(!result.error().detail.contains("hunter2"));
  CHECK(relay.logins == 1);
  CHECK(bmc.log().empty());
  private_file(folder, "secret");
  CHECK(fixture.wake(settings).ok());
  CHECK(relay.logins == 2);
}

TEST_CASE("ipmi: a refused password is held back, and a new one is tried at once") {
  const SimBmc bmc;
  const TempFolder folder;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.password_file = private_file(folder, "outdated");
  BmcDriver driver{fixture.running.loop, settings};
  const auto read = [&] {
    return answer_of<Power>(fixture.running, [&](auto done) { driver.read(done); });
  };
  for (int i = 0; i < 3; ++i)
    CHECK(read().error().detail.contains("login failed"));
  CHECK(relay.logins == 1);
  private_file(folder, "secret");
  CHECK(read().ok());
}

TEST_CASE("ipmi: unknown user: refused, and said what it needs") {
  const SimBmc bmc;
  Fixture fixture;
  drivers::IpmiSettings settings = bmc.settings();
  settings.user = "nobody";
  const auto result = fixture.wake(settings);
  REQUIRE_FALSE(result.ok());
  INFO(result.error().detail);
  CHECK(result.error().code == Errc::refused);
}

TEST_CASE("ipmi: no secret, or one that no BMC takes: refused, without a word to the BMC") {
  const SimBmc bmc;
  const TempFolder folder;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.password_file = "/nowhere/password";
  CHECK(fixture.wake(settings).error().code == Errc::refused);
  settings.password_file = private_file(folder, "a password of 24 bytes..");
  const auto result = fixture.wake(settings);
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail.contains("at most 20 bytes"));
  CHECK(relay.datagrams == 0);
}

TEST_CASE("ipmi: the link breaks after the login: a wake may have arrived, a reading did not") {
  const SimBmc bmc;
  bmc.put("delay", "3\n");  // time to break it
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.limit = 5s;
  fixture.running.loop.on_turn_end([&] { relay.deaf = !bmc.log().empty(); });
  CHECK(fixture.wake(settings).error().code == Errc::outcome_unknown);
}

TEST_CASE("ipmi: a way goes in the middle of its call: nobody is told") {
  const SimBmc bmc;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  for (int messages = 0; messages < 12; ++messages) {
    bool told = false;
    relay.datagrams = 0;
    {
      BmcDriver driver{fixture.running.loop, through(relay, bmc.settings())};
      driver.read([&](const Result<Power>&) { told = true; });
      fixture.running.until([&] { return relay.datagrams >= messages || told; });
    }
    const bool before = told;
    fixture.running.run_for(50ms);
    CHECK(told == before);
  }
}

TEST_CASE("ipmi: two ways to one BMC at once: both are answered") {
  const SimBmc bmc;
  Fixture fixture;
  BmcDriver first{fixture.running.loop, bmc.settings()};
  BmcDriver second{fixture.running.loop, bmc.settings()};
  int good = 0, answered = 0;
  for (BmcDriver* driver : {&first, &second})
    driver->read([&](const Result<Power>& result) {
      good += result.ok() ? 1 : 0;
      ++answered;
    });
  REQUIRE(fixture.running.until([&] { return answered == 2; }));
  CHECK(good == 2);
}

TEST_CASE("ipmi: thirty BMCs at once, and a dead one: that one holds up nobody") {
  constexpr int kGood = 30;
  std::vector<std::unique_ptr<SimBmc>> bmcs;
  for (int i = 0; i <= kGood; ++i)
    bmcs.push_back(std::make_unique<SimBmc>());
  bmcs.front()->stop();
  Fixture fixture;
  std::vector<std::unique_ptr<BmcDriver>> ways;
  int good = 0, dead = 0;
  uv_update_time(fixture.running.loop.uv());
  const auto begin = uv_hrtime();
  std::uint64_t last = 0;
  for (const auto& bmc : bmcs) {
    bmc->put("power", "0\n");
    drivers::IpmiSettings settings = bmc->settings();
    settings.limit = bmc == bmcs.front() ? 10s : 60s;
    ways.push_back(std::make_unique<BmcDriver>(fixture.running.loop, settings));
    ways.back()->wake([&](const Result<Unit>& result) {
      good += result.ok() ? 1 : 0;
      dead += result.ok() ? 0 : 1;
      if (result.ok()) last = uv_hrtime();
    });
  }
  REQUIRE(fixture.running.until([&] { return good == kGood; }, 60s));
  CHECK(dead == 0);  // its limit is not over yet: it held up nobody
  MESSAGE("30 BMCs woken in " << (last - begin) / 1'000'000 << " ms, with a dead one beside them");
  REQUIRE(fixture.running.until([&] { return dead == 1; }));
  for (std::size_t i = 1; i < bmcs.size(); ++i)
    CHECK(bmcs[i]->power() == "1");
}

TEST_CASE("ipmi: the BMC lacks the cipher suite: refused, with advice") {
  const SimBmc bmc;
  drivers::IpmiSettings settings = bmc.settings();
  settings.cipher_suite = 17;
  const auto result = Fixture{}.wake(settings);
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail.contains("try cipher_suite: auto"));
}

TEST_CASE("ipmi: the BMC has only cipher suite 17: found without a setting, and remembered") {
  const SimBmc bmc;
  bmc.put("power", "0\n");
  const SwappedSuites suites;
  Fixture fixture;
  BmcDriver driver{fixture.running.loop, bmc.settings()};
  for (int i = 0; i < 2; ++i)
    CHECK(answer_of<Unit>(fixture.running, [&](auto done) { driver.wake(done); }).ok());
  CHECK(bmc.power() == "1");
  CHECK(suites.asked() == "3 17 17 ");
}

TEST_CASE("ipmi: a lack of resources may mean a missing cipher suite, or a BMC that is full") {
  const SimBmc bmc;
  const SwappedSuites suites;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  relay.hides_cause = true;
  BmcDriver driver{fixture.running.loop, through(relay, bmc.settings())};
  CHECK(answer_of<Unit>(fixture.running, [&](auto done) { driver.wake(done); }).ok());
  CHECK(suites.asked() == "3 17 ");
  relay.pleads_full = true;
  const auto cut = answer_of<Unit>(fixture.running, [&](auto done) { driver.power_off(done); });
  CHECK(cut.error().code == Errc::unreachable);
  CHECK(cut.error().detail.contains("no free session"));
}

TEST_CASE("ipmi: the BMC has neither cipher suite: no weaker one is tried") {
  const SimBmc bmc;
  const SwappedSuites suites;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  relay.refuses_suites = true;
  const auto result = fixture.wake(through(relay, bmc.settings()));
  CHECK(result.error().code == Errc::refused);
  CHECK(result.error().detail.contains("neither cipher suite 3 nor 17"));
  CHECK(suites.asked() == "3 17 17 3 ");  // for the request, and for the power state
  CHECK(relay.logins == 0);
}

TEST_CASE("ipmi: a false BMC that offers a session without authentication is not believed") {
  const SimBmc bmc;
  bmc.put("power", "0\n");
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  relay.downgrades = true;
  const auto result = fixture.read(through(relay, bmc.settings()));
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().detail.contains("it may be a false one"));
  CHECK(relay.logins == 0);
}

// A joining host names its own BMC, so the pool's login can go to a machine that never had it.
TEST_CASE("ipmi: a BMC that does not know the password gets no hash of it") {
  const SimBmc bmc;
  const TempFolder folder;
  Fixture fixture;
  Relay relay{fixture.running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.password_file = private_file(folder, "of-the-pool");
  REQUIRE_FALSE(fixture.read(settings).ok());
  REQUIRE(relay.logins > 0);
  CHECK(relay.proofs == 0);
  REQUIRE(fixture.wake(through(relay, bmc.settings())).ok());
  CHECK(relay.proofs > 0);
}
