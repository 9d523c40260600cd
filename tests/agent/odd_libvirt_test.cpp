// The agent on a host with a stuck VM, or with a daemon of libvirt that restarts.
#include "tests/odd_libvirt.h"

#include <doctest/doctest.h>

#include "tests/agent/fake_kernel.h"
#include "tools/agent/local_libvirt.h"

namespace odd_libvirt_test {

using actors::VmId;
using actors::ports::Condition;
using actors::ports::InventoryVm;
using actors::ports::ProbeResult;
using reactor::Result;
using tools::agent::GuestFigures;
using tools::agent::Inventory;

constexpr std::chrono::minutes kLimit{1};

struct OddHost {
  tools::agent::AgentSettings settings() const {
    tools::agent::AgentSettings out;
    out.libvirt = tests::OddLibvirt::kUri;
    out.proc = out.sys = out.state_dir = out.pid_folder = kernel.sys();
    out.probe_limit = kLimit;
    return out;
  }
  template <class T>
  Result<T> answer(const std::function<void(actors::ports::Done<T>)>& call) {
    std::optional<Result<T>> got;
    call([&](const Result<T>& result) { got.emplace(result); });
    REQUIRE(running.until([&] { return got.has_value(); }));
    return got.value_or(reactor::Error{reactor::Errc::malformed, "no answer"});
  }
  std::vector<VmId> guests_with_figures() {
    const auto figures = answer<std::vector<GuestFigures>>(
        [&](const auto& done) { agent.guests({libvirt.odd_id, libvirt.well_id}, kLimit, done); });
    REQUIRE(figures.ok());
    std::vector<VmId> out;
    std::ranges::transform(figures.value(), std::back_inserter(out), &GuestFigures::vm);
    return out;
  }
  Inventory inventory() {
    const auto read = answer<Inventory>([&](const auto& done) { agent.inventory(kLimit, done); });
    REQUIRE(read.ok());
    return read.value();
  }
  Result<ProbeResult> probe(const actors::ports::Probe& question) {
    return answer<ProbeResult>([&](const auto& done) { agent.probe(question, done); });
  }

  RunningLoop running;
  FakeKernel kernel;
  tests::OddLibvirt libvirt;
  tools::agent::LocalLibvirt agent{running.loop, settings()};
};

TEST_CASE_FIXTURE(OddHost, "stuck VM: the other guests are still read, on another connection") {
  libvirt.hangs = true;
  for (int round = 0; round < 3; ++round)
    CHECK(guests_with_figures() == std::vector{libvirt.well_id});
  CHECK(libvirt.hanging_calls == 1);
  CHECK(libvirt.last_connection.load() != libvirt.hung_connection.load());
  libvirt.end_hang();
  const auto end = running.loop.now() + kLimit;
  while (guests_with_figures().size() < 2 && running.loop.now() < end) {  // the late call must end
  }
  CHECK(guests_with_figures().size() == 2);
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: its pauses hang, and another VM can still be paused") {
  libvirt.hangs = true;
  int failures = 0;
  for (int call = 0; call < 3; ++call)  // more than the agent has threads for
    agent.change(libvirt.odd_id, virDomainSuspend,
                 [&](const auto& result) { failures += result.ok() ? 0 : 1; });
  const auto paused = answer<reactor::Unit>(
      [&](const auto& done) { agent.change(libvirt.well_id, virDomainSuspend, done); });
  CHECK(paused.ok());
  CHECK(running.until([&] { return failures == 3; }));
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: with libvirt 11, the inventory keeps its last entry") {
  libvirt.version = 11'003'000;
  const Inventory before = inventory();
  REQUIRE(std::ranges::count(before.vms, "odd", &InventoryVm::name) == 1);
  libvirt.hangs = true;
  SUBCASE("libvirt shows that the lock is held") {
    libvirt.control = VIR_DOMAIN_CONTROL_OCCUPIED;
  }
  SUBCASE("the lock is taken just before the call") {}
  const Inventory after = inventory();
  CHECK(after.vms == before.vms);
  CHECK(after.is_complete);
  CHECK(libvirt.hanging_calls == (libvirt.control == VIR_DOMAIN_CONTROL_OK ? 1 : 0));
  CHECK_FALSE(probe({.id = "1", .vm = libvirt.odd_id}).ok());
  CHECK(probe({.id = "2", .vm = libvirt.well_id}).ok());
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: a new agent lists it, although it gets no definition") {
  libvirt.version = 12'009'000;
  libvirt.hangs = true;
  libvirt.control = VIR_DOMAIN_CONTROL_OCCUPIED;
  const Inventory read = inventory();
  CHECK_FALSE(read.is_complete);
  const auto entry = std::ranges::find(read.vms, libvirt.odd_id, &InventoryVm::vm);
  REQUIRE(entry != read.vms.end());
  CHECK(entry->name == "odd");
  CHECK(entry->max_memory == actors::Kib{8'192});
}

TEST_CASE("inventory: an incomplete one is read again at libvirt's next change") {
  for (const bool is_complete : {true, false}) {
    tools::agent::InventoryWatch watch{kLimit};
    watch.put({}, is_complete);
    CHECK_FALSE(watch.due({}, {}));
    watch.note_change();
    CHECK(watch.due({}, {}) == !is_complete);
  }
}

TEST_CASE_FIXTURE(OddHost,
                  "modular daemons: a network still works after its daemon has restarted") {
  const auto condition = [&] {
    const auto probed =
        probe({.id = "1", .resources = {{actors::ports::ResourceKind::network, "default"}}});
    REQUIRE(probed.ok());
    return probed.value().resources.at(0).condition;
  };
  REQUIRE(condition() == Condition::local_network);
  libvirt.restart_network_daemon();
  CHECK(condition() == Condition::local_network);
  CHECK(condition() == Condition::local_network);
  CHECK(libvirt.failed_network_calls == 1);
}

}  // namespace odd_libvirt_test
