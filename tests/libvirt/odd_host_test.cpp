// The driver on a host with a stuck VM, another version of libvirt, or another language.
#include <doctest/doctest.h>

#include "drivers/libvirt/hypervisor.h"
#include "tests/libvirt/world.h"
#include "tests/odd_libvirt.h"

using actors::VmId;
using actors::ports::Description;
using actors::ports::DomainAct;
using actors::ports::DomainState;
using actors::ports::DomainStatus;
using actors::ports::Job;
using actors::ports::MigrationMode;
using reactor::Errc;
using reactor::Result;
using reactor::Unit;
using tests::OddLibvirt;
using namespace std::chrono_literals;

namespace {

struct OddHost {
  OddHost() = default;
  ~OddHost() { libvirt.end_hang(); }  // the driver waits for its threads
  OddHost(const OddHost&) = delete;
  OddHost& operator=(const OddHost&) = delete;

  void connect() {
    hypervisor.open(host, OddLibvirt::kUri);
    REQUIRE(world.until([&] { return heard.up.contains(host); }));
  }
  /// Another client's call has met the stuck QEMU, and holds the job lock.
  void hold_lock() {
    libvirt.control = VIR_DOMAIN_CONTROL_OCCUPIED;
    libvirt.hangs = true;
  }
  template <class T>
  Result<T> answer(const std::function<void(std::function<void(Result<T>)>)>& call) {
    return world.answer<T>(call).value_or(reactor::Error{Errc::malformed, "no answer"});
  }
  DomainStatus status(const VmId& vm) {
    const auto look =
        answer<DomainStatus>([&](const auto& done) { hypervisor.look_up(host, vm, done); });
    REQUIRE(look.ok());
    return look.value();
  }
  Result<Unit> act(const VmId& vm, DomainAct what) {
    return answer<Unit>([&](const auto& done) { hypervisor.act({host, vm, what}, done); });
  }
  std::vector<std::string> inspected_names() {
    const auto read = answer<actors::ports::Inspection>([&](const auto& done) {
      hypervisor.inspect({host, {libvirt.odd_id, libvirt.well_id}, {}}, done);
    });
    REQUIRE(read.ok());
    std::vector<std::string> out;
    std::ranges::transform(read.value().vms, std::back_inserter(out),
                           &actors::ports::VmRequirements::name);
    return out;
  }
  Errc migration_error(MigrationMode mode) {
    actors::ports::MigrateCall call;
    call.source = host;
    call.vm = libvirt.odd_id;
    call.method.mode = mode;
    const auto end = answer<Unit>([&](const auto& done) { hypervisor.migrate(call, done); });
    REQUIRE_FALSE(end.ok());
    return end.error().code;
  }
  void pretend(virDomainState state, int reason) {
    libvirt.reason = reason;
    libvirt.state = state;
  }

  const actors::HostId host{"h1"};
  tests::World world;
  tests::Heard heard;
  OddLibvirt libvirt;
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
};

using Names = std::vector<std::string>;

}  // namespace

TEST_CASE_FIXTURE(OddHost, "stuck VM: its call hangs, and another VM is paused meanwhile") {
  connect();
  libvirt.hangs = true;
  std::vector<std::string> answers;
  hypervisor.act({host, libvirt.odd_id, DomainAct::suspend},
                 [&](const auto&) { answers.emplace_back("pause"); });
  hypervisor.look_up(host, libvirt.odd_id, [&](const auto&) { answers.emplace_back("look"); });
  CHECK(act(libvirt.well_id, DomainAct::suspend).ok());
  CHECK(libvirt.hanging_calls == 1);
  CHECK(libvirt.last_connection.load() != libvirt.hung_connection.load());
  CHECK(answers.empty());
  libvirt.end_hang();
  REQUIRE(world.until([&] { return answers.size() == 2; }));
  CHECK(answers == Names{"pause", "look"});
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: with libvirt 11 and 12, no read and no kill waits for it") {
  libvirt.version = 11'003'000;
  SUBCASE("12") {
    libvirt.version = 12'009'000;
  }
  SUBCASE("11") {}
  hold_lock();
  connect();
  CHECK(status(libvirt.odd_id).job == Job::other);
  CHECK(inspected_names() == Names{"well"});
  const auto described = answer<Description>(
      [&](const auto& done) { hypervisor.describe(host, libvirt.odd_id, done); });
  REQUIRE_FALSE(described.ok());
  CHECK(described.error().code == Errc::busy);
  CHECK(act(libvirt.odd_id, DomainAct::discard).ok());
  CHECK(libvirt.hung_connection.load() == nullptr);
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: libvirt 9 still gives its definition") {
  hold_lock();
  connect();
  CHECK(inspected_names() == Names{"odd", "well"});
}

TEST_CASE_FIXTURE(OddHost,
                  "stuck VM: after an inspection without it, the listener is told to ask again") {
  libvirt.version = 11'003'000;
  hold_lock();
  connect();
  REQUIRE(inspected_names() == Names{"well"});
  REQUIRE(heard.all.empty());
  REQUIRE(world.until([&] { return heard.has(host, actors::ports::DomainEvent::changed); }, 60s));
  CHECK(heard.all.front().vm == libvirt.odd_id);
}

TEST_CASE_FIXTURE(OddHost, "stuck VM: a start that hangs does not keep its host from connecting") {
  pretend(VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_STARTING_UP);
  libvirt.hangs = true;
  connect();
  const auto listed = std::ranges::find(heard.up.at(host), libvirt.odd_id, &DomainStatus::vm);
  REQUIRE(listed != heard.up.at(host).end());
  CHECK(is_part(listed->state));
  CHECK_FALSE(is_restored(*listed));
}

TEST_CASE_FIXTURE(OddHost, "libvirt 11.0 to 11.4: an arriving VM is not asked for its definition") {
  connect();
  pretend(VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_MIGRATION);
  libvirt.is_incoming = true;
  libvirt.version = 11'004'000;
  CHECK(inspected_names() == Names{"well"});
  libvirt.version = 11'005'000;
  CHECK(inspected_names() == Names{"odd", "well"});
}

TEST_CASE_FIXTURE(OddHost, "any language: an incoming copy is no complete VM") {
  connect();
  pretend(VIR_DOMAIN_PAUSED, VIR_DOMAIN_PAUSED_MIGRATION);
  CHECK(is_restored(status(libvirt.odd_id)));
  libvirt.is_incoming = true;
  CHECK(status(libvirt.odd_id).job == Job::migration);
}

TEST_CASE_FIXTURE(OddHost,
                  "any language: a migration that somebody else began first is left alone") {
  connect();
  libvirt.migrate = [] { return OddLibvirt::fail(VIR_ERR_OPERATION_INVALID); };
  CHECK(migration_error(MigrationMode::precopy) == Errc::refused);
  libvirt.migrate = [&] {
    libvirt.control = VIR_DOMAIN_CONTROL_JOB;
    return OddLibvirt::fail(VIR_ERR_OPERATION_INVALID);
  };
  CHECK(migration_error(MigrationMode::precopy) == Errc::busy);
}

TEST_CASE_FIXTURE(OddHost,
                  "any language: a VM is paused again only if libvirt has ended its pause") {
  connect();
  bool ends_pause = false;
  SUBCASE("its owner paused it during the call") {
    ends_pause = true;
  }
  SUBCASE("another option is not supported") {}
  SUBCASE("the same, after an earlier migration was cancelled") {
    pretend(VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_MIGRATION_CANCELED);
  }
  libvirt.migrate = [&] {
    if (ends_pause) pretend(VIR_DOMAIN_RUNNING, VIR_DOMAIN_RUNNING_MIGRATION_CANCELED);
    return OddLibvirt::fail(VIR_ERR_ARGUMENT_UNSUPPORTED);
  };
  CHECK(migration_error(MigrationMode::postcopy) == Errc::refused);
  pretend(VIR_DOMAIN_NOSTATE, 0);
  CHECK((status(libvirt.odd_id).state == DomainState::paused) == ends_pause);
}
