// A typo in a safety setting must not leave a VM unprotected in silence.
#include "actors/views/status.h"
#include "tests/actors/pools.h"

using namespace actors;

TEST_CASE("typos: a known key needs a known value") {
  for (const char* label :
       {"manage=false", "manage=No", "Manage=no", "postcopy=off", "manage:", "manage",
        "apart=", "apart=db,manage=no", "managed=no", "Post-copy=off", "unmanaged"})
    CHECK_MESSAGE(ports::is_faulty_label(label), std::string{label});
  for (const char* label :
       {"manage=no", "manage=yes", "postcopy=no", "hosts=rack-1", "team=a/b", "manager=anna"})
    CHECK_FALSE_MESSAGE(ports::is_faulty_label(label), std::string{label});
}

TEST_CASE("typos: an `exclude` that matches no VM is reported once, and the status shows it") {
  Settings settings = pool_of(0, 2);
  settings.excluded = {"bb", "a", "off"};
  settings.rules = {{.vms = {"dbb*"}, .at_most = 1}};
  World world{settings};
  world.add("a", "s1");
  world.add("b", "s1");
  world.define("off", "s2");
  world.run(2min);
  CHECK(world.count(settings.pool, ReasonCode::exclude_without_vm) == 1);
  const auto warnings = status_of(world.now(), world.reconciler()).warnings;
  REQUIRE(warnings.size() == 2);
  CHECK(warnings[1].find("dbb*") != std::string::npos);
  CHECK(warnings[0].find("\"bb\"") != std::string::npos);
}
