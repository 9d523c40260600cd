// A typo in a safety setting must not leave a VM unprotected in silence.
#include "actors/views/status.h"
#include "tests/actors/pools.h"

using namespace actors;

TEST_CASE("typos: a known key needs a known value") {
  for (const char* label :
       {"manage=false", "manage=No", "Manage=no", "postcopy=off", "manage:", "manage",
        "apart=", "apart=db,manage=no", "managed=no", "Post-copy=off", "unmanaged", "reclaim=false",
        "reclaimed=no", "min_memory=6G", "min_memory=101%", "min-memory=6GiB"})
    CHECK_MESSAGE(ports::is_faulty_label(label), std::string{label});
  for (const char* label :
       {"manage=no", "manage=yes", "postcopy=no", "hosts=rack-1", "team=a/b", "manager=anna"})
    CHECK_FALSE_MESSAGE(ports::is_faulty_label(label), std::string{label});
}

TEST_CASE("typos: a guest keeps its highest minimum, and all its memory after a typo") {
  const auto gib_of_8 = [](const std::vector<std::string>& labels) {
    return ports::minimum_by_labels(labels, {8 << 20}).count >> 20;
  };
  CHECK(gib_of_8({"reclaim=yes"}) == 4);
  CHECK(gib_of_8({"min_memory=1024MiB"}) == 1);
  CHECK(gib_of_8({"min_memory=75%", "min_memory=2GiB"}) == 6);
  CHECK(gib_of_8({"min_memory=64GiB"}) == 8);
  CHECK(gib_of_8({"min_memory=2GiB", "reclaim=no"}) == 8);
  CHECK(gib_of_8({"min_memory=2G"}) == 8);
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
