#include "tools/agent/balloons.h"

#include "drivers/pause_mark.h"
#include "tests/agent/fake_kernel.h"
#include "tests/vm_id.h"
#include "tools/agent/host_reader.h"

TEST_CASE("balloons: khugepaged leaves their holes open, but a dry run changes nothing") {
  constexpr const char* kFile = "kernel/mm/transparent_hugepage/khugepaged/max_ptes_none";
  constexpr actors::Kib kSize{1 << 20};
  RunningLoop running;
  const FakeKernel kernel;
  kernel.write(kFile, "511\n");
  tools::agent::AgentSettings settings;
  settings.sys = settings.state_dir = kernel.sys();
  settings.libvirt = "test:///default";
  tools::agent::LocalLibvirt libvirt{running.loop, settings};
  tools::agent::Balloons balloons{running.loop, settings, libvirt, [](const auto&) {}};
  const tools::agent::HostCounters full{.memory = tools::agent::read_size(settings).memory};
  tools::agent::DomainList domains(1);
  domains[0].guest = {vm_id("a"), kSize, actors::ports::own_size(kSize / 2)};
  balloons.take(full, domains);
  CHECK(kernel.read(kFile).starts_with("511"));
  balloons.follow({.limit = kSize / 2});
  balloons.take(full, domains);
  CHECK(kernel.read(kFile).starts_with("0"));
  REQUIRE(running.until([&] { return balloons.is_idle(); }));
}

TEST_CASE("balloons: a pause leaves its mark in the running domain, until the VM runs again") {
  using enum actors::agent::MemoryAction::Kind;
  const drivers::Owned<virConnect> libvirt{virConnectOpen("test:///default"), virConnectClose};
  const drivers::Owned<virDomain> domain{virDomainLookupByName(libvirt.get(), "test"),
                                         virDomainFree};
  REQUIRE(domain);
  const auto change = [&](auto kind) {
    return tools::agent::change_memory(domain.get(), {kind, drivers::id_of(domain.get())}, {"r5"})
        .ok();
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
