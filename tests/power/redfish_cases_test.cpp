// Redfish against the answers of real BMCs in redfish_cases/, and against variants of them.
#include "tests/power/http_fixture.h"

using namespace drivers::power;
using namespace std::chrono_literals;
using reactor::Errc;

namespace {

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
    CHECK(it.asked("GET /redfish/v1/Systems/1") == 1);
  }
}
