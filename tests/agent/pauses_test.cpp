#include "tools/agent/pauses.h"

#include <doctest/doctest.h>

#include "drivers/pause_mark.h"
#include "tests/running_loop.h"
#include "tests/vm_id.h"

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

TEST_CASE("pauses: a VM that its owner has paused is left alone, although it grows from swap") {
  constexpr actors::Kib kGib{1 << 20};
  for (const bool runs : {true, false}) {
    RunningLoop running;
    const TempFolder state;
    tools::agent::AgentSettings settings;
    settings.state_dir = state.path;
    settings.libvirt = "test:///default";
    tools::agent::LocalLibvirt libvirt{running.loop, settings};
    tools::agent::Pauses pauses{running.loop, settings, libvirt};
    pauses.follow(std::vector<actors::VmId>{});
    const tools::agent::DomainList domains{{.vm = vm_id("a"), .name = "a", .runs = runs}};
    for (const actors::Kib resident : {kGib * 4, kGib * 5})
      pauses.take({kGib * 16, {}, {}}, domains,
                  {{vm_id("a"), kGib * 8, resident, kGib * 8 - resident}});
    CHECK(pauses.has_paused_a_vm() == runs);
    REQUIRE(running.until([&] { return pauses.is_idle(); }));
  }
}
