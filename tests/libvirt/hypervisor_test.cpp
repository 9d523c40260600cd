// The driver on libvirt's own test driver, in this process: everything but migrations and real
// sockets to real daemons, which tests/lab has.
#include "drivers/libvirt/hypervisor.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <deque>
#include <fstream>

#include "tests/libvirt/world.h"
#include "tests/running_loop.h"
#include "tests/stopwatch.h"
#include "tests/vm_id.h"

using actors::HostId;
using actors::VmId;
using actors::ports::Description;
using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::DomainStatus;
using actors::ports::VmSnapshots;
using drivers::LibvirtSettings;
using drivers::libvirt::Hypervisor;
using reactor::Errc;
using reactor::Result;
using reactor::Unit;
using tests::Heard;
using tests::Mute;
using tests::World;
using namespace std::chrono_literals;

namespace {

const std::string kTest = "test:///default";
const HostId kHost{"h1"};
const VmId kTestVm = vm_id("6695eb01-f6a4-8304-79aa-97f2502e193f");  // in test:///default
const VmId kNobody = vm_id("00000000-0000-4000-8000-000000000001");

HostId host(int i) {
  return {"h" + std::to_string(i)};
}

/// Somebody else's connection to the same libvirt: what it does is announced to ours.
class Operator {
 public:
  Operator() : conn_(virConnectOpen(kTest.c_str())) { REQUIRE(conn_ != nullptr); }
  ~Operator() { virConnectClose(conn_); }
  Operator(const Operator&) = delete;
  Operator& operator=(const Operator&) = delete;

  template <class Call>
  void on_vm(Call call) {
    virDomainPtr domain = virDomainLookupByUUIDString(conn_, kTestVm.text().c_str());
    REQUIRE(domain != nullptr);
    CHECK(call(domain) == 0);
    virDomainFree(domain);
  }

  void define_and_remove(const std::string& name) {
    const std::string xml = "<domain type='test'><name>" + name +
                            "</name><memory>1</memory><os><type>hvm</type></os></domain>";
    virDomainPtr domain = virDomainDefineXML(conn_, xml.c_str());
    REQUIRE(domain != nullptr);
    virDomainUndefine(domain);
    virDomainFree(domain);
  }

  /// The caller frees the domain.
  virDomainPtr create(const std::string& xml) { return virDomainCreateXML(conn_, xml.c_str(), 0); }

  void restore(const std::string& file) { CHECK(virDomainRestore(conn_, file.c_str()) == 0); }

 private:
  virConnectPtr conn_;
};

Result<DomainStatus> look_up(World& world, Hypervisor& hypervisor, const HostId& at,
                             const VmId& vm) {
  auto got = world.answer<DomainStatus>([&](auto done) { hypervisor.look_up(at, vm, done); });
  REQUIRE(got);
  return *got;
}

/// A host whose link is up.
struct Connected {
  Connected() {
    hypervisor.open(kHost, kTest);
    REQUIRE(world.until([&] { return heard.up.contains(kHost); }));
  }
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
};

/// A VM with the snapshots z, y (its child) and x (its grandchild).
struct WithSnapshots : Connected {
  WithSnapshots() {
    for (const char* name : {"z", "y", "x"})
      take(name);
  }
  ~WithSnapshots() {
    virDomainDestroy(domain);
    virDomainFree(domain);
  }
  void take(const std::string& name, const std::string& description = "") const {
    const std::string xml = "<domainsnapshot><name>" + name + "</name><description>." +
                            description + "</description></domainsnapshot>";
    REQUIRE(virDomainSnapshotFree(virDomainSnapshotCreateXML(domain, xml.c_str(), 0)) == 0);
  }
  /// libvirt's test driver cannot delete only the metadata. tests/lab/snapshots_test.py does that.
  void delete_all() const {
    for (const char* name : {"x", "y", "z"}) {
      virDomainSnapshotPtr one = virDomainSnapshotLookupByName(domain, name, 0);
      CHECK(virDomainSnapshotDelete(one, 0) == 0);
      virDomainSnapshotFree(one);
    }
  }
  Result<Description> describe() {
    return *world.answer<Description>([&](auto done) { hypervisor.describe(kHost, vm, done); });
  }
  VmSnapshots present() { return describe().value().snapshots; }
  Result<Unit> remove(const VmSnapshots& saved) {
    return *world.answer<Unit>(
        [&](auto done) { hypervisor.remove_snapshots(kHost, vm, saved, done); });
  }
  Result<Unit> restore(const VmSnapshots& saved) {
    return *world.answer<Unit>(
        [&](auto done) { hypervisor.restore_snapshots(kHost, vm, saved, done); });
  }

  const VmId vm = vm_id("00000000-0000-4000-8000-0000000005a9");
  Operator somebody;
  virDomainPtr domain =
      somebody.create("<domain type='test'><name>snapped</name><uuid>" + vm.text() +
                      "</uuid><memory>1</memory><os><type>hvm</type></os></domain>");
};

}  // namespace

TEST_CASE("hypervisor: open: linked with a look at all domains") {
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open(kHost, kTest);
  CHECK(heard.up.empty());  // never from inside the call
  REQUIRE(world.until([&] { return heard.up.contains(kHost); }));
  const auto& domains = heard.up[kHost];
  REQUIRE(domains.size() == 1);
  CHECK(domains[0].vm == kTestVm);
  CHECK(domains[0].state == DomainState::running);
  CHECK(domains[0].name == "test");
  CHECK(domains[0].vcpus == 2);
  CHECK(domains[0].max_memory.count == 8 * 1024 * 1024);
  CHECK_FALSE(domains[0].job);
  CHECK(heard.all.empty());
}

TEST_CASE("hypervisor: fifty links at once while the loop runs: all are up") {
  constexpr int kHosts = 50;
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
  for (int i = 0; i < kHosts; ++i)
    hypervisor.open(host(i), kTest);
  CHECK(world.until([&] { return heard.up.size() == kHosts; }));
  CHECK(heard.links == kHosts);
  CHECK(heard.lost.empty());
}

TEST_CASE("hypervisor: opened and closed at random moments: linked at most once, never unlinked") {
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
  for (int i = 0; i < 100; ++i) {
    hypervisor.open(host(i), kTest);
    if (i % 3 == 0) hypervisor.close(host(i));
    if (i % 5 == 0) uv_run(world.loop.uv(), UV_RUN_NOWAIT);
    if (i % 2 == 0) hypervisor.close(host(i / 2));
    hypervisor.open(host(i / 2), kTest);
    if (i % 7 == 0) hypervisor.close(host(i / 2));
  }
  hypervisor.open(HostId{"last"}, kTest);
  CHECK(world.until([&] { return heard.up.contains(HostId{"last"}); }));
  CHECK(heard.lost.empty());
}

TEST_CASE("hypervisor: destroyed while links are being made: nothing is left, nothing is told") {
  World world;
  Heard heard;
  for (int round = 0; round < 10; ++round) {
    Hypervisor hypervisor{world.loop, {}, heard};
    for (int i = 0; i < 10; ++i)
      hypervisor.open(host(i), kTest);
    for (int turn = 0; turn < round; ++turn)
      uv_run(world.loop.uv(), UV_RUN_NOWAIT);
  }
  const int links = heard.links;
  CHECK_FALSE(world.until([&] { return heard.links > links; }, 200ms));
}

TEST_CASE_FIXTURE(
    Connected, "hypervisor: a guest paused and resumed by somebody else: news, and a look agrees") {
  Operator somebody;
  somebody.on_vm(virDomainSuspend);
  CHECK(world.until([&] { return heard.has(kHost, DomainEvent::suspended); }));
  CHECK(heard.all[0].vm == kTestVm);
  CHECK(look_up(world, hypervisor, kHost, kTestVm).value().state == DomainState::paused);
  somebody.on_vm(virDomainResume);
  CHECK(world.until([&] { return heard.has(kHost, DomainEvent::resumed); }));
  CHECK(look_up(world, hypervisor, kHost, kTestVm).value().state == DomainState::running);
}

TEST_CASE_FIXTURE(Connected, "hypervisor: a host that sends too many events: its link is cut") {
  Operator somebody;
  for (int i = 0; i < 5'001; ++i) {
    somebody.on_vm(virDomainSuspend);
    somebody.on_vm(virDomainResume);
  }
  REQUIRE(world.until([&] { return heard.lost.contains(kHost); }));
  CHECK(heard.lost.at(kHost).contains("too many events"));
  CHECK(heard.all.size() <= 10'000);
  const int links = heard.links;
  hypervisor.close(kHost);  // as if the host had a new address
  hypervisor.open(kHost, kTest);
  CHECK_FALSE(world.until([&] { return heard.links > links; }, 300ms));
}

TEST_CASE_FIXTURE(Connected, "hypervisor: after thousands of new VMs, a host is listed again") {
  Operator somebody;
  const int links = heard.links;
  for (int i = 0; i < 4'097; ++i)
    somebody.define_and_remove("vm" + std::to_string(i));
  CHECK(world.until([&] { return heard.links > links; }));
}

TEST_CASE_FIXTURE(Connected, "hypervisor: a look tells memory that libvirt keeps from a file") {
  const TempFolder folder;
  const std::string file = folder.file("saved");
  const auto has_memory = [&] {
    const auto look = world.answer<actors::ports::DomainStatus>(
        [&](auto done) { hypervisor.look_up(kHost, kTestVm, done); });
    REQUIRE(look);
    CHECK(look->value().shutoff == actors::ports::ShutoffReason::saved);
    return look->value().has_memory.value();
  };
  Operator somebody;
  somebody.on_vm([&](virDomainPtr vm) { return virDomainSave(vm, file.c_str()); });
  CHECK_FALSE(has_memory());
  somebody.restore(file);
  somebody.on_vm([](virDomainPtr vm) { return virDomainManagedSave(vm, 0); });
  CHECK(has_memory());
  somebody.on_vm(virDomainCreate);
}

TEST_CASE("hypervisor: guests that change while it connects: no event is lost or comes before") {
  World world;
  for (int round = 0; round < 20; ++round) {
    Heard heard;
    Hypervisor hypervisor{world.loop, {}, heard};
    Operator somebody;
    hypervisor.open(kHost, kTest);
    for (int turn = 0; turn < round % 5; ++turn)
      uv_run(world.loop.uv(), UV_RUN_NOWAIT);
    somebody.on_vm(virDomainSuspend);
    const auto paused = [&] {
      if (!heard.up.contains(kHost)) {
        CHECK(heard.all.empty());
        return false;
      }
      return heard.up[kHost].at(0).state == DomainState::paused ||
             heard.has(kHost, DomainEvent::suspended);
    };
    CHECK(world.until(paused));
    somebody.on_vm(virDomainResume);
    CHECK(world.until([&] { return heard.has(kHost, DomainEvent::resumed); }));
  }
}

TEST_CASE_FIXTURE(Connected, "hypervisor: look up: a domain that is not there is absent") {
  const auto look = look_up(world, hypervisor, kHost, kNobody);
  REQUIRE(look.ok());
  CHECK(look.value().vm == kNobody);
  CHECK(look.value().state == DomainState::absent);
  CHECK(look.value().name.empty());
}

TEST_CASE_FIXTURE(Connected,
                  "hypervisor: describe: the XML, or refused for a domain that is not there") {
  const auto ask = [&](const VmId& vm) {
    return world.answer<Description>([&](auto done) { hypervisor.describe(kHost, vm, done); });
  };
  const auto xml = ask(kTestVm);
  REQUIRE(xml);
  REQUIRE(xml->ok());
  CHECK(xml->value().xml.contains("<uuid>" + kTestVm.text()));
  const auto none = ask(kNobody);
  REQUIRE(none);
  CHECK(none->error().code == Errc::refused);
  CHECK(none->error().detail.contains(kNobody.text()));
}

TEST_CASE_FIXTURE(Connected, "hypervisor: a VM is stopped or started only under its present name") {
  using actors::ports::DomainAct;
  const auto ask = [&](DomainAct act, const char* name) {
    return *world.answer<Unit>(
        [&](auto done) { hypervisor.act({kHost, kTestVm, act, name}, done); });
  };
  const auto state = [&] { return look_up(world, hypervisor, kHost, kTestVm).value().state; };
  CHECK(ask(DomainAct::switch_off, "old").error().detail.ends_with("name is now test"));
  CHECK(runs_here(state()));
  CHECK(ask(DomainAct::switch_off, "test").ok());
  CHECK(state() == DomainState::shut_off);
  CHECK(ask(DomainAct::start, "old").error().detail.ends_with("name is now test"));
  Operator{}.on_vm(virDomainCreate);
}

TEST_CASE_FIXTURE(Connected,
                  "hypervisor: a VM of other software is never stopped, started or defined") {
  constexpr auto kSpace = "http://openstack.org/xmlns/libvirt/nova/1.1";
  const auto set_metadata = [&](const char* xml) {
    Operator{}.on_vm([&](virDomainPtr domain) {
      return virDomainSetMetadata(domain, VIR_DOMAIN_METADATA_ELEMENT, xml, "nova", kSpace, 0);
    });
  };
  using actors::ports::DomainAct;
  set_metadata("<instance/>");
  for (const DomainAct act :
       {DomainAct::switch_off, DomainAct::discard, DomainAct::start, DomainAct::undefine}) {
    const auto result =
        world.answer<Unit>([&](auto done) { hypervisor.act({kHost, kTestVm, act}, done); });
    CHECK(result->error().detail.ends_with("managed by OpenStack; use that software"));
  }
  set_metadata(nullptr);
  const std::string xml =
      std::string{
          "<domain "
          "type='test'><name>n</name><memory>1</memory><os><type>hvm</type></os><metadata><n:i "
          "xmlns:n='"} +
      kSpace + "'/></metadata></domain>";
  const auto defined = world.answer<Unit>(
      [&](auto done) { hypervisor.start(kHost, xml, actors::ports::Definition::only, done); });
  CHECK(defined->error().detail.ends_with("use that software"));
}

TEST_CASE_FIXTURE(Connected, "hypervisor: a definition that libvirt 11 has written is accepted") {
  const std::string xml =
      "<domain type='test'><name>new</name><uuid>11111111-1111-4111-8111-111111111111</uuid>"
      "<memory>1024</memory><os firmware='efi'><type>hvm</type>"
      "<loader readonly='yes' type='pflash'>/OVMF_CODE.fd</loader></os><features><acpi/></features>"
      "<devices><watchdog model='itco' action='reset'/></devices></domain>";
  const auto defined = world.answer<Unit>(
      [&](auto done) { hypervisor.start(kHost, xml, actors::ports::Definition::only, done); });
  REQUIRE(defined->ok());
  virConnectPtr connection = virConnectOpen(kTest.c_str());
  virDomainPtr domain = virDomainLookupByName(connection, "new");
  CHECK(virDomainUndefine(domain) == 0);
  virDomainFree(domain);
  virConnectClose(connection);
}

TEST_CASE("hypervisor: any call to a host without a link: unreachable") {
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
  CHECK(look_up(world, hypervisor, kHost, kTestVm).error().code == Errc::unreachable);
  const auto aborted = world.answer<Unit>(
      [&](auto done) { hypervisor.act({kHost, kTestVm, actors::ports::DomainAct::abort}, done); });
  REQUIRE(aborted);
  CHECK(aborted->error().code == Errc::unreachable);
  const auto migrated = world.answer<Unit>([&](auto done) {
    hypervisor.migrate({.vm = kTestVm,
                        .source = kHost,
                        .target = host(2),
                        .target_uri = kTest,
                        .migration_address = ""},
                       done);
  });
  REQUIRE(migrated);
  CHECK(migrated->error().code == Errc::unreachable);
}

TEST_CASE_FIXTURE(
    Connected, "hypervisor: migrate where libvirt has no migrations: refused, nothing was begun") {
  const auto migrated = world.answer<Unit>([&](auto done) {
    hypervisor.migrate({.vm = kTestVm,
                        .source = kHost,
                        .target = host(2),
                        .target_uri = kTest,
                        .migration_address = ""},
                       done);
  });
  REQUIRE(migrated);
  CHECK(migrated->error().code == Errc::refused);
}

TEST_CASE_FIXTURE(Connected, "hypervisor: a definition of more than 256 KiB is refused") {
  const VmId vm = *VmId::parse("00000000-0000-0000-0000-000000000b16");
  Operator somebody;
  virDomainPtr domain =
      somebody.create("<domain type='test'><name>long</name><uuid>" + vm.text() +
                      "</uuid><description>" + std::string(256 << 10, 'x') +
                      "</description><memory>1</memory><os><type>hvm</type></os></domain>");
  const auto read =
      world.answer<Description>([&](auto done) { hypervisor.describe(kHost, vm, done); });
  virDomainDestroy(domain);
  virDomainFree(domain);
  REQUIRE((read && !read->ok()));
  CHECK(read->error().detail.contains("longer than 256 KiB"));
}

TEST_CASE_FIXTURE(Connected,
                  "hypervisor: a VM with a checkpoint that was not saved is not migrated") {
  const VmId vm = *VmId::parse("00000000-0000-0000-0000-00000000c4ec");
  Operator somebody;
  virDomainPtr domain = somebody.create(
      "<domain type='test'><name>backed-up</name><uuid>" + vm.text() +
      "</uuid><memory>1</memory><os><type>hvm</type></os><devices><disk type='file'><driver "
      "type='qcow2'/><source file='/a'/><target dev='vda'/></disk></devices></domain>");
  CHECK(virDomainCheckpointFree(virDomainCheckpointCreateXML(domain, "<domaincheckpoint/>", 0)) ==
        0);
  const auto migrated = world.answer<Unit>([&](auto done) {
    hypervisor.migrate({.vm = vm,
                        .source = kHost,
                        .target = host(2),
                        .target_uri = kTest,
                        .migration_address = ""},
                       done);
  });
  virDomainDestroy(domain);
  virDomainFree(domain);
  REQUIRE(migrated);
  CHECK(migrated->error().detail.contains("it has a new checkpoint"));
}

TEST_CASE_FIXTURE(WithSnapshots, "hypervisor: a restore of snapshots continues after a failure") {
  const VmSnapshots saved = present();
  delete_all();
  VmSnapshots damaged = saved;
  damaged.at(2).xml = "<";
  CHECK_FALSE(restore(damaged).ok());
  CHECK(present().size() == 2);
  CHECK(restore(saved).ok());
  CHECK(present() == saved);
}

TEST_CASE_FIXTURE(WithSnapshots, "hypervisor: a new snapshot is kept, and stays current") {
  const VmSnapshots saved = present();
  SUBCASE("before the removal") {
    take("new");
    CHECK(remove(saved).error().code == Errc::busy);
  }
  SUBCASE("before the restore") {
    delete_all();
    take("new");
    CHECK(restore(saved).ok());
  }
  CHECK(present().size() == 4);
  for (const auto& one : present())
    CHECK(one.current == (one.name == "new"));
}

TEST_CASE_FIXTURE(WithSnapshots, "hypervisor: snapshots of more than 2 MiB are refused") {
  take("a", std::string(1 << 20, 'x'));
  CHECK(describe().ok());
  take("b", std::string(1 << 20, 'x'));
  CHECK(describe().error().detail == actors::ports::kTooManySnapshots);
}

TEST_CASE_FIXTURE(Connected,
                  "hypervisor: one host takes all migrations that it can: others migrate") {
  const HostId one = host(2), two = host(3);
  for (const HostId& other : {one, two})
    hypervisor.open(other, kTest);
  REQUIRE(world.until([&] { return heard.up.contains(one) && heard.up.contains(two); }));
  std::deque<int> begun;  // for each use of try_all()
  int open = 0;
  const auto try_all = [&](const HostId& source, const HostId& target) {
    int& count = begun.emplace_back();
    for (int i = 0; i < 65; ++i, ++open)
      hypervisor.migrate({.vm = kTestVm,
                          .source = source,
                          .target = target,
                          .target_uri = kTest,
                          .migration_address = ""},
                         [&](const Result<Unit>& result) {
                           count += result.error().code == Errc::busy ? 0 : 1;
                           --open;
                         });
  };
  try_all(kHost, one);
  try_all(two, one);
  REQUIRE(world.until([&] { return open == 0; }));
  CHECK(begun == std::deque{64, 64});
}

TEST_CASE("hypervisor: libvirtds that hang: others are linked, and it still ends at once") {
  LibvirtSettings settings;
  settings.call_timeout = 300ms;
  const Mute mute;
  World world;
  Heard heard;
  auto hypervisor = std::make_unique<Hypervisor>(world.loop, settings, heard);
  for (int i = 0; i < 20; ++i)
    hypervisor->open(host(i), mute.uri());
  hypervisor->open(HostId{"well"}, kTest);
  CHECK(world.until([&] { return heard.up.contains(HostId{"well"}); }));
  CHECK(heard.up.size() == 1);
  CHECK(heard.lost.empty());
  const Stopwatch watch;
  hypervisor.reset();
  CHECK(watch.had() < 1s);
}

// libvirt has no limit for a handshake, and waits for it on a socket that it shows to nobody.
TEST_CASE(
    "hypervisor: hosts that stall their TLS handshake: others are linked, and it still ends") {
  LibvirtSettings settings;
  settings.call_timeout = 300ms;
  const TempFolder folder;
  const std::string keys = folder.path;
  REQUIRE(std::system(("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=x -keyout " + keys +
                       "/key.pem -out " + keys + "/cacert.pem 2>/dev/null")
                          .c_str()) == 0);
  const Mute mute;
  World world;
  Heard heard;
  auto hypervisor = std::make_unique<Hypervisor>(world.loop, settings, heard);
  for (int i = 0; i < 20; ++i)
    hypervisor->open(host(i), mute.uri("tls") + "?no_verify=1&pkipath=" + keys);
  hypervisor->open(HostId{"well"}, kTest);
  CHECK(world.until([&] { return heard.up.contains(HostId{"well"}); }));
  const Stopwatch watch;
  hypervisor.reset();
  CHECK(watch.had() < 1s);
}

TEST_CASE("hypervisor: ssh may ask no questions, and one that hangs does not delay the end") {
  const TempFolder folder;
  const std::string ssh = folder.file("ssh"), words = folder.file("words");
  std::ofstream{ssh} << "#!/bin/sh\necho \"$*\" >" << words << "\nexec sleep 10\n";
  std::filesystem::permissions(ssh, std::filesystem::perms::owner_all);
  World world;
  Heard heard;
  auto hypervisor = std::make_unique<Hypervisor>(world.loop, LibvirtSettings{}, heard);
  hypervisor->open(kHost, "qemu+ssh://h1/system?command=" + ssh);
  std::string said;
  REQUIRE(world.until([&] { return !std::getline(std::ifstream{words}, said).fail(); }));
  CHECK(said.contains("BatchMode=yes"));
  const Stopwatch watch;
  hypervisor.reset();
  CHECK(watch.had() < 1s);
}

TEST_CASE("hypervisor: open with another URI: linked to that one") {
  LibvirtSettings settings;
  const Mute mute;
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, settings, heard};
  hypervisor.open(kHost, mute.uri());
  world.until([] { return false; }, 50ms);
  hypervisor.open(kHost, kTest);
  CHECK(world.until([&] { return heard.up.contains(kHost); }));
  hypervisor.open(kHost, kTest);  // the same: nothing happens
  CHECK_FALSE(world.until([&] { return heard.links > 1; }, 200ms));
}

TEST_CASE_FIXTURE(Connected,
                  "survey: the host, the VMs asked for that are there, CPUs it can't compare") {
  const actors::ports::GuestCpu cpu{{"c1"}, "test", "i686", "<cpu/>", false};
  const auto answer = world.answer<actors::ports::Inspection>(
      [&](auto done) { hypervisor.inspect({kHost, {kTestVm, kNobody}, {cpu}}, std::move(done)); });
  REQUIRE(answer);
  REQUIRE(answer->ok());
  const auto& inspection = answer->value();
  CHECK(inspection.capabilities.libvirt_version >= 9'000'000);
  CHECK(inspection.capabilities.memory.count > 0);
  CHECK_FALSE(inspection.capabilities.guests.empty());
  REQUIRE(inspection.vms.size() == 1);
  CHECK(inspection.vms[0].vm == kTestVm);
  CHECK(inspection.vms[0].name == "test");
  REQUIRE(inspection.fits.size() == 1);
  CHECK(inspection.fits[0].fit == actors::ports::CpuFit::unknown);
  CHECK_FALSE(inspection.fits[0].why.empty());
}

TEST_CASE("inspection: no connection: unreachable, and the reason why there is none is kept") {
  World world;
  Heard heard;
  Hypervisor hypervisor{world.loop, {}, heard};
  const auto answer = world.answer<actors::ports::Inspection>(
      [&](auto done) { hypervisor.inspect({kHost, {}, {}}, std::move(done)); });
  REQUIRE(answer);
  REQUIRE_FALSE(answer->ok());
  CHECK(answer->error().code == Errc::unreachable);
  CHECK(hypervisor.why_disconnected(kHost).empty());
  hypervisor.open(kHost, "nonsense:///x");
  CHECK(world.until([&] { return !hypervisor.why_disconnected(kHost).empty(); }));
}
