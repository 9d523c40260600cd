#include "drivers/power/ipmitool_driver.h"

#include "tests/power/answers.h"
#include "tests/power/ipmi_relay.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Unit;

// ipmi_sim has no cipher suite 17, so the program is tried with 3; only the number differs.
TEST_CASE("ipmitool: wakes and reads, the password not among its arguments") {
  const SimBmc bmc;
  const SimBmc chassis_only{SimBmc::Knows::chassis_only};
  RunningLoop running;
  const auto patient = [](const SimBmc& to) {
    drivers::IpmiSettings settings = to.settings();
    settings.limit = 20s;  // by default it waits for an answer for a second
    return settings;
  };
  const auto read = [&](const SimBmc& from) {
    IpmitoolDriver way{running.loop, patient(from)};
    return answer_of<Power>(running, [&](auto done) { way.read(done); });
  };
  bmc.put("power", "3\n");
  CHECK(read(bmc).value() == Power::asleep);
  CHECK(read(chassis_only).value() == Power::on);
  chassis_only.put("power", "0\n");
  CHECK(read(chassis_only).value() == Power::off);
  IpmitoolDriver way{running.loop, patient(bmc)};
  CHECK(answer_of<Unit>(running, [&](auto done) { way.wake(done); }).ok());
  CHECK(bmc.power() == "1");
  CHECK(was_only_woken(bmc));
}

// ipmitool reads the bytes by itself in its own command, which checks the simulated BMC.
TEST_CASE("ipmitool: power reading: what its own command prints") {
  const SimBmc bmc;
  RunningLoop running;
  drivers::IpmiSettings settings = bmc.settings();
  settings.limit = 20s;
  IpmitoolDriver way{running.loop, settings};
  const auto reading = answer_of<Milliwatts>(running, [&](auto done) { way.measure(done); });
  CHECK(reading.value().count == 300'000);
  drivers::process::Children children{running.loop};
  std::string printed;
  children.run(
      {{"ipmitool", "-I", "lanplus", "-C", "3", "-H", "127.0.0.1", "-p", std::to_string(bmc.port),
        "-U", "admin", "-f", settings.password_file, "dcmi", "power", "reading"},
       20s},
      [&](const auto& result) { printed = result.out + result.err; });
  REQUIRE(running.until([&] { return !printed.empty(); }, 20s));
  INFO(printed);
  CHECK(printed.find(" 300 Watts") != std::string::npos);
}

TEST_CASE("ipmitool: power reading: missing for a while, or not supported") {
  const SimBmc bmc;
  RunningLoop running;
  drivers::IpmiSettings settings = bmc.settings();
  settings.limit = 20s;
  IpmitoolDriver way{running.loop, settings};
  for (const auto& [watts, code] : {std::pair{"0", Errc::busy}, std::pair{"-213", Errc::busy},
                                    std::pair{"-193", Errc::refused}}) {
    bmc.put("watts", watts);
    CHECK(answer_of<Milliwatts>(running, [&](auto done) { way.measure(done); }).error().code ==
          code);
  }
}

TEST_CASE("ipmitool: refused, unreachable, no secret: told apart as far as it tells") {
  SimBmc bmc;
  RunningLoop running;
  const auto wake = [&](const drivers::IpmiSettings& settings) {
    IpmitoolDriver way{running.loop, settings};
    return answer_of<Unit>(running, [&](auto done) { way.wake(done); });
  };
  bmc.put("refuse", "");
  drivers::IpmiSettings patient = bmc.settings();
  patient.limit = 20s;
  CHECK(wake(patient).ok());  // because the host is on
  bmc.put("power", "0\n");
  CHECK(wake(bmc.settings()).error().code == Errc::refused);
  drivers::IpmiSettings no_secret = bmc.settings();
  no_secret.password_file = "/nowhere/password";
  CHECK(wake(no_secret).error().code == Errc::refused);
  drivers::IpmiSettings other_suite = bmc.settings();
  other_suite.cipher_suite = 17;
  const auto suite = wake(other_suite);
  REQUIRE_FALSE(suite.ok());
  MESSAGE(suite.error().detail);
  drivers::IpmiSettings gone = bmc.settings();
  gone.limit = 7s;  // it gives up by itself after two
  bmc.kill();
  CHECK(wake(gone).error().code == Errc::unreachable);
}

TEST_CASE("ipmitool: wrong password: how often it logs in by itself") {
  const SimBmc bmc;
  const TempFolder folder;
  RunningLoop running;
  Relay relay{running, bmc.port};
  drivers::IpmiSettings settings = through(relay, bmc.settings());
  settings.password_file = private_file(folder, "hunter2");
  IpmitoolDriver way{running.loop, settings};
  const auto result = answer_of<Unit>(running, [&](auto done) { way.wake(done); });
  REQUIRE_FALSE(result.ok());
  CHECK(result.error().detail.find("hunter2") == std::string::npos);
  CHECK(relay.logins <= 2);
}
