// The settings of BMCs and meters.
#include <doctest/doctest.h>

#include <fstream>

#include "drivers/config/config.h"
#include "tests/config/example.h"
#include "tests/temp_folder.h"

using namespace drivers::config;

namespace {

/// The first wake method of a host that has joined with a BMC. `more_keys` are for `bmc`.
drivers::IpmiSettings bmc_of_joined_host(const std::string& more_keys) {
  const TempFolder state;
  std::filesystem::create_directory(state.path / "hosts");
  std::ofstream{state.path / "hosts" / "h7.json"}
      << R"({"address": "127.0.0.7", "migration_address": "127.0.0.7", "bmc": "127.0.1.7"})";
  const auto result = load_text("state_dir: " + state.path.string() +
                                "\nbmc: {user: ops, password_file: /x" + more_keys + "}\n");
  REQUIRE(std::holds_alternative<Loaded>(result));
  const auto& hosts = std::get<Loaded>(result).drivers.wake.hosts;
  return std::get<drivers::IpmiSettings>(hosts.at(actors::HostId{"h7"}).wake.at(0));
}

}  // namespace

TEST_CASE("config: a host that has joined gets all IPMI settings from `bmc`") {
  CHECK_FALSE(bmc_of_joined_host("").cipher_suite);
  CHECK_FALSE(bmc_of_joined_host(", cipher_suite: auto").cipher_suite);
  const auto bmc = bmc_of_joined_host(", port: 6230, cipher_suite: 17, timeout: 45s");
  CHECK(bmc.address == "127.0.1.7");
  CHECK(bmc.port == 6230);
  CHECK(bmc.cipher_suite == 17);
  CHECK(bmc.limit == reactor::Duration{45'000});
}

TEST_CASE("config: `bmc` takes no cipher suite without authentication") {
  CHECK(std::holds_alternative<Faults>(read(kHosts + "bmc: {cipher_suite: 0}\n")));
}

TEST_CASE("config: a host may have several meters, but not the same one twice") {
  const std::string first = kHosts + "meters:\n  - {host: s1, command: [pdu], metric: a}\n";
  CHECK(std::holds_alternative<Loaded>(read(first + "  - {host: s1, command: [pdu], metric: b}")));
  const auto twice = read(first + "  - {host: s1, command: [pdu], metric: a}");
  REQUIRE(std::holds_alternative<Faults>(twice));
  CHECK(std::get<Faults>(twice).at(0).message.ends_with("would count twice; keep one"));
}
