#include "tools/agent/pauses.h"

#include <doctest/doctest.h>

#include "drivers/pause_mark.h"

TEST_CASE("pauses: a pause leaves its mark in the running domain, until the VM runs again") {
  using enum actors::agent::PauseAction::Kind;
  const drivers::Owned<virConnect> libvirt{virConnectOpen("test:///default"), virConnectClose};
  const drivers::Owned<virDomain> domain{virDomainLookupByName(libvirt.get(), "test"),
                                         virDomainFree};
  REQUIRE(domain);
  const auto change = [&](auto kind) {
    return tools::agent::pause_or_resume(domain.get(), kind, {"r5"}) == 0;
  };
  REQUIRE(change(pause));
  CHECK(drivers::pause_mark::read(domain.get()) == actors::HostId{"r5"});
  CHECK_FALSE(change(end_pause));
  SUBCASE("by the agent") {
    CHECK(change(resume));
  }
  SUBCASE("by hand") {
    REQUIRE(virDomainResume(domain.get()) == 0);
    CHECK(change(end_pause));
  }
  CHECK_FALSE(drivers::pause_mark::read(domain.get()));
  CHECK(change(pause));  // the test driver refuses this for a paused domain
  CHECK(change(resume));
}
