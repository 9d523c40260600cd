// Several meters of one host, and meters with a login. meters_test.py has real meters.
#include "drivers/power/meters.h"

#include "tests/power/http_fixture.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using actors::ports::MeterReading;

namespace {

struct Fixture : actors::ports::MeterListener {
  Fixture() { settings.energy.meter_every = 20ms; }

  void read(const MeterReading& reading) override {
    if (!has(reading.fault, "no reading yet")) readings.push_back(reading);
  }
  void add_command(const std::string& script) {
    settings.energy.meters.push_back({.host = "h1", .command = {"sh", "-c", script}});
  }
  void add_plug(const Double& plug, const char* password = "secret") {
    settings.energy.meters.push_back({.host = "h1",
                                      .url = plug.url() + "/status",
                                      .user = "admin",
                                      .password_file = secret.write(password),
                                      .json = "/watts"});
  }
  /// Applies the settings, and returns the last of so many new readings.
  MeterReading after(std::size_t count) {
    readings.clear();
    meters.configure(settings);
    meters.watch(*this);
    REQUIRE(running.until([&] { return readings.size() >= count; }));
    return readings.back();
  }

  drivers::DriverSettings settings;
  SecretFile secret;
  std::vector<MeterReading> readings;
  RunningLoop running;
  Meters meters{running.loop};
};

}  // namespace

TEST_CASE_FIXTURE(Fixture, "meters: the meters of one host are added up") {
  const Double plug{"plug_double.py"};
  add_command("echo 71");
  add_command("echo 0");
  add_plug(plug);
  const MeterReading sum = after(3);
  CHECK(sum.meter.source == "mixed");
  for (const MeterReading& reading : readings)
    CHECK(reading.power.count == 154'500);
}

TEST_CASE_FIXTURE(Fixture, "meters: a sum is not valid if one of its meters fails") {
  add_command("echo 71");
  SUBCASE("with an error") {
    add_command("exit 4");
    CHECK(after(4).fault.starts_with("one of 2 meters: "));
    for (const MeterReading& reading : readings)
      CHECK_FALSE(reading.fault.empty());
  }
  SUBCASE("with negative watts") {
    add_command("echo -6");
    CHECK(after(1).power.count == -6'000);
  }
  SUBCASE("by falling silent") {
    add_command("echo 9; exec sleep 8");
    CHECK(after(1).power.count == 80'000);
    running.run_for(300ms);
    CHECK(readings.size() == 1);
  }
}

TEST_CASE_FIXTURE(Fixture, "meters: a plug needs one nonce for all readings, also after a reload") {
  const Double plug{"plug_double.py", {"--nonces", "1"}};
  add_plug(plug);
  CHECK(after(5).power.count == 83'500);
  CHECK(after(5).power.count == 83'500);
}

TEST_CASE_FIXTURE(Fixture, "meters: a plug that forgets its nonce loses no reading") {
  const Double plug{"plug_double.py", {"--nonce-uses", "2"}};
  add_plug(plug);
  after(7);
  CHECK(plug.log("nonce").size() >= 4);
  for (const MeterReading& reading : readings)
    CHECK(reading.fault.empty());
}

TEST_CASE_FIXTURE(Fixture, "meters: the status 429 is not blamed on the password") {
  const Double plug{"plug_double.py", {"--nonces", "0"}};
  add_plug(plug);
  CHECK(after(1).fault == "HTTP status 429; the meter is overloaded or has a fault");
}

TEST_CASE_FIXTURE(Fixture, "meters: a refused password is held back") {
  const Double plug{"plug_double.py"};
  add_plug(plug, "outdated");
  CHECK(after(5).fault.starts_with("login refused"));
  CHECK(plug.log("wrong password").size() == 1);
}

TEST_CASE_FIXTURE(Fixture, "meters: a BMC needs one login for all readings, also after a reload") {
  const Double bmc{"redfish_double.py"};
  const RedfishFixture redfish{bmc};
  settings.wake.hosts[actors::HostId{"h1"}].wake = {drivers::ExecSettings{{"true"}},
                                                    redfish.settings};
  CHECK(after(4).power.count == 142'500);
  CHECK(after(4).power.count == 142'500);
  CHECK(bmc.log("login").size() + bmc.log("basic").size() == 1);
  settings.energy.bmc = false;
  meters.configure(settings);
  CHECK(running.until([&] { return bmc.log("logout").size() == 1; }));
}
