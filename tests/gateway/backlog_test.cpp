// What is kept for a host that is off. tests/lab/shared_objects_test.py has it delivered.
#include "drivers/gateway/backlog.h"

#include <doctest/doctest.h>

#include <filesystem>

#include "drivers/gateway/procedure_numbers.h"
#include "tests/gateway/fake_broker.h"
#include "tests/running_loop.h"

namespace backlog_test {

using namespace drivers;
using namespace drivers::gateway;

const VmId kSecret{1, 2};

SharedChange about_secret(std::uint32_t procedure, std::string_view value = {}) {
  return {Encoder{}.uuid(kSecret).number(0).text("").text(value).call(procedure)};
}

SharedChange define_network(const std::string& name) {
  const std::string xml = "<network><name>" + name + "</name></network>";
  return {.call = Encoder{}.text(xml).call(proc::network_define_xml), .is_new = true};
}

struct Missing : RunningLoop {
  Missing() { backlog.open(disk, folder.file("missed")); }
  // Waits for all writes and their callbacks. ~RunningLoop() runs the loop once more, and a late
  // callback would then use `disk` after its destruction.
  ~Missing() {
    bool is_idle = false;
    disk.then([&] { is_idle = true; });
    CHECK(until([&] { return is_idle; }));
  }
  std::string saved() {
    REQUIRE(until([&] { return !backlog.is_saving(); }));
    return reactor::read_file(folder.file("missed/h2"), Backlog::kMaxBytes).value();
  }

  TempFolder folder;
  os::DiskQueue disk{loop};
  FakeBroker broker;
  Backlog backlog{loop, broker, ""};
};

TEST_CASE_FIXTURE(Missing, "backlog: the next controller knows what a host has missed") {
  backlog.add({"h2"}, define_network("lan"));
  CHECK(saved().contains("<name>lan</name>"));
  Backlog next{loop, broker, ""};
  next.open(disk, folder.file("missed"));
  CHECK(next.concerns({"h2"}, {Object::network, "lan"}));
  CHECK_FALSE(next.concerns({"h2"}, {Object::pool, "lan"}));
  CHECK_FALSE(next.concerns({"h1"}, {Object::network, "lan"}));

  for (const std::uint32_t procedure :
       {proc::network_create, proc::network_destroy, proc::network_undefine})
    next.add({"h2"}, {Encoder{}.text("lan").uuid({}).call(procedure)});
  CHECK_FALSE(next.concerns({"h2"}, {Object::network, "lan"}));  // h2 may have its own `lan`
}

TEST_CASE_FIXTURE(Missing, "backlog: the value of a secret does not outlive the secret") {
  backlog.add({"h2"}, about_secret(proc::secret_set_value, "sesame"));
  CHECK(saved().contains("sesame"));
  SUBCASE("it is removed") {
    backlog.add({"h2"}, about_secret(proc::secret_undefine));
  }
  SUBCASE("it gets another value") {
    backlog.add({"h2"}, about_secret(proc::secret_set_value, "poppy"));
  }
  CHECK_FALSE(saved().contains("sesame"));
  CHECK(backlog.concerns({"h2"}, {Object::secret, kSecret.text()}));
}

TEST_CASE_FIXTURE(Missing, "backlog: an ephemeral secret stays in memory") {
  SharedChange change = about_secret(proc::secret_set_value, "sesame");
  change.is_ephemeral = true;
  backlog.add({"h2"}, change);
  backlog.add({"h2"}, define_network("lan"));
  CHECK_FALSE(saved().contains("sesame"));
  CHECK(backlog.concerns({"h2"}, {Object::secret, kSecret.text()}));
}

TEST_CASE_FIXTURE(Missing, "backlog: beyond its limit, a host loses its oldest calls") {
  for (std::size_t number = 0; number <= Backlog::kMaxCalls; ++number)
    backlog.add({"h2"}, define_network("net" + std::to_string(number)));
  CHECK_FALSE(saved().contains("<name>net0<"));
  CHECK(saved().contains("<name>net1<"));
}

TEST_CASE_FIXTURE(Missing, "backlog: a host that has left the pool loses its file") {
  backlog.add({"gone"}, about_secret(proc::secret_set_value, "sesame"));
  backlog.poll();
  REQUIRE(until([&] { return !backlog.is_saving(); }));
  CHECK(std::filesystem::is_empty(folder.file("missed")));
}

}  // namespace backlog_test
