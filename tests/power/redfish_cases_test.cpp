// Redfish against the answers of real BMCs in redfish_cases/, and against variants of them.
#include "drivers/power/meter_source.h"
#include "tests/power/http_fixture.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;

namespace {

const std::string kSessions = "/redfish/v1/SessionService/Sessions";
const std::string kSystem = "/redfish/v1/Systems/1";
const std::string kReset = kSystem + "/Actions/ComputerSystem.Reset";

/// The change to a case that makes the BMC answer `request` with `status`.
std::string fixed(const std::string& request, int status, const std::string& location = "/") {
  nlohmann::json out;
  out["fixed"][request] = {status, nullptr, location};
  return out.dump();
}

/// The BMC of one case, and a driver for it. `changes` is a JSON merge patch for the case.
struct Case {
  explicit Case(const std::string& name, const std::string& changes = "{}")
      : bmc{"redfish_double.py", {"--case", changed(name, changes)}}, driver{bmc, 9s} {}

  static std::string changed(const std::string& name, const std::string& changes) {
    std::ifstream file{NEMURI_SOURCE_DIR "/tests/power/redfish_cases/" + name + ".json"};
    auto out = nlohmann::json::parse(file);
    out.merge_patch(nlohmann::json::parse(changes));
    return out.dump();
  }

  /// How often the BMC got this request, such as "GET /redfish/v1/Systems/1".
  std::ptrdiff_t asked(const std::string& request) const {
    return std::ranges::count_if(bmc.log("asked"),
                                 [&](const auto& entry) { return entry["request"] == request; });
  }

  const Double bmc;
  RedfishFixture driver;
};

}  // namespace

TEST_CASE("redfish cases: a host that is on is a success at once, whatever the BMC answers") {
  for (const char* name : {"already-on-400", "already-on-409"}) {
    Case it{name};
    CHECK(it.driver.wake().ok());
    CHECK(it.bmc.log("reset").size() == 1);
    CHECK(it.asked("GET " + kSystem) == 1);
  }
}

TEST_CASE("redfish cases: a login that is redirected to a slash gets its session") {
  Case it{"session-redirect"};
  CHECK(it.driver.wake().ok());
  CHECK(it.bmc.log("reset").at(0)["token"] == true);
  it.driver.way_.reset();
  CHECK(it.driver.running.until([&] { return it.bmc.log("logout").size() == 1; }));
}

TEST_CASE("redfish cases: a login that fails without refusing the password is followed by Basic") {
  for (const std::string& changes : {std::string{"{}"}, fixed("POST " + kSessions, 503),
                                     fixed("POST " + kSessions, 302, "/login.html")}) {
    Case it{"session-400", changes};
    CHECK(it.driver.wake().ok());
    CHECK(it.bmc.log("reset").at(0)["token"] == false);
  }
}

TEST_CASE("redfish cases: a BMC that is too busy for a session is asked for one again") {
  Case it{"session-400", fixed("POST " + kSessions, 503)};
  CHECK(it.driver.wake().ok());
  const auto logins = it.asked("POST " + kSessions);
  CHECK(it.driver.wake().ok());
  CHECK(it.asked("POST " + kSessions) > logins);
}

TEST_CASE("redfish cases: after 400, a wrong password is tried once by each kind of login") {
  Case it{"session-400"};
  it.driver.secret.write("not-the-one");
  for (int i = 0; i < 4; ++i)
    CHECK(has(it.driver.wake().error().detail, "login refused"));
  CHECK(it.asked("POST " + kSessions) + std::ssize(it.bmc.log("basic")) == 2);
  it.driver.secret.write("secret");
  CHECK(it.driver.wake().ok());
}

TEST_CASE("redfish cases: the login goes where the service root links to") {
  Case it{"session-400", R"({"fixed": {"GET /redfish/v1/":
      [200, {"Links": {"Sessions": {"@odata.id": "/redfish/v1/Sessions"}}}],
      "POST /redfish/v1/Sessions": [405, {}]}})"};
  CHECK(it.driver.read().ok());
  CHECK(it.asked("POST /redfish/v1/Sessions") == 1);
}

TEST_CASE("redfish cases: redirects within the BMC are followed, but not for ever") {
  Case moved{"session-400", fixed("GET /redfish/v1/Systems/Old", 301, kSystem)};
  moved.driver.settings.system = "/redfish/v1/Systems/Old";
  CHECK(moved.driver.read().value() == Power::off);
  Case circle{"session-400", R"({"fixed": {
      "GET /redfish/v1/Systems/1": [307, null, "/redfish/v1/Systems/1/"],
      "GET /redfish/v1/Systems/1/": [307, null, "/redfish/v1/Systems/1"]}})"};
  CHECK(has(circle.driver.read().error().detail, "the BMC redirects to"));
  CHECK(circle.asked("GET " + kSystem) == 2);
}

TEST_CASE("redfish cases: no redirect leads to another machine, or repeats a reset elsewhere") {
  const Double other{"redfish_double.py"};
  Case login{"session-400", fixed("POST " + kSessions, 307, other.url() + kSessions + "/")};
  CHECK(login.driver.read().ok());
  Case look{"session-redirect", fixed("GET " + kSystem, 307, other.url() + kSystem + "0")};
  CHECK(has(look.driver.read().error().detail, "the BMC redirects to '" + other.url()));
  CHECK(other.log("connection").empty());
  Case reset{"session-redirect", fixed("POST " + kReset, 302, "/redfish/v1/Tasks/1")};
  CHECK_FALSE(reset.driver.wake().ok());
  CHECK(reset.asked("POST /redfish/v1/Tasks/1") == 0);
}

TEST_CASE("redfish cases: a 403 shows what the BMC said, and does not blame the password") {
  Case it{"licence-403"};
  for (const reactor::Error& error : {it.driver.wake().error(), it.driver.measure().error()}) {
    CHECK(error.code == Errc::refused);
    CHECK(error.detail.ends_with(": HTTP status 403: This needs a licence."));
  }
}

TEST_CASE(
    "redfish cases: no watts while the host is off is no fault, and they come when it is on") {
  for (const char* changes : {"{}", R"({"when_off": {"/redfish/v1/Chassis/1/Power": false}})"}) {
    Case it{"no-watts-while-off", changes};
    CHECK(it.driver.measure().error().code == Errc::busy);
    CHECK(it.driver.measure().error().code == Errc::busy);
    CHECK(it.driver.wake().ok());
    CHECK(it.driver.measure().value().count == 120'000);
  }
}

TEST_CASE("redfish cases: watts behind a slash, as text, or in a vendor's field") {
  for (const char* name : {"chassis-link-slash", "watts-as-text", "watts-in-oem"}) {
    Case it{name};
    CHECK(it.driver.measure().value().count == 120'000);
    const std::size_t requests = it.bmc.log("asked").size();
    CHECK(it.driver.measure().value().count == 120'000);
    CHECK(it.bmc.log("asked").size() == requests + 1);
  }
}

TEST_CASE("redfish cases: the watts are where the chassis links to") {
  Case it{"chassis-link-slash", R"({"answers": {
      "/redfish/v1/Chassis/1": {"EnvironmentMetrics": {"@odata.id": "/redfish/v1/Elsewhere"}},
      "/redfish/v1/Elsewhere": {"PowerWatts": {"Reading": 77}}}})"};
  CHECK(it.driver.measure().value().count == 77'000);
}

TEST_CASE("redfish cases: a password that becomes wrong is tried once by the meter") {
  Case it{"no-watts-while-off"};
  CHECK(it.driver.measure().error().code == Errc::busy);
  it.driver.secret.write("not-the-one");
  for (int i = 0; i < 2; ++i)
    CHECK(it.driver.measure().error().code == Errc::refused);
  CHECK(it.bmc.log("login").size() == 2);
  CHECK(it.bmc.log("logout").size() == 1);
  CHECK(it.bmc.log("basic").empty());
}

TEST_CASE("redfish cases: watts in another chassis are not guessed, but `meters` reads them") {
  Case it{"watts-in-other-chassis", R"({"starts": "On"})"};
  const reactor::Error error = it.driver.measure().error();
  CHECK(error.code == Errc::unreachable);  // so that the BMC is asked less often
  CHECK(has(error.detail, "add it to `meters`"));
  drivers::MeterSettings meter;
  meter.url = it.bmc.url() + "/redfish/v1/Chassis/Board/Power";
  meter.json = "/PowerControl/0/PowerConsumedWatts";
  meter.user = it.driver.settings.user;
  meter.password_file = it.driver.settings.password_file;
  std::unique_ptr<MeterSource> source;
  const auto reading = answer_of<Milliwatts>(it.driver.running, [&](auto done) {
    source = http_source(it.driver.running.loop, {meter}, 9s,
                         [done](const auto&, const auto& got) { done(got); });
    source->ask();
  });
  CHECK(reading.value().count == 120'000);
}

TEST_CASE("redfish cases: without `system`, several systems are listed, and none is woken") {
  Case it{"session-redirect", R"({
      "fixed": {"GET /redfish/v1/": [200, {"Systems": {"@odata.id": "/redfish/v1/Blades"}}]},
      "answers": {"/redfish/v1/Blades": {"Members": [{"@odata.id": "/redfish/v1/Systems/1"},
                                                     {"@odata.id": "/redfish/v1/Systems/2"}]}}})"};
  it.driver.settings.system.clear();
  CHECK(
      it.driver.wake().error().detail.ends_with("the BMC has 2 systems; set `system` to one of: "
                                                "/redfish/v1/Systems/1, /redfish/v1/Systems/2"));
  CHECK(it.bmc.log("reset").empty());
}
