// Each check: what speaks against a move, and that nothing else does.
#include "actors/migration/preflight.h"

#include <doctest/doctest.h>

#include <functional>

#include "actors/host/rejections.h"
#include "tests/vm_id.h"

using namespace actors;
using namespace actors::preflight;
using ports::BlockerKind;
using ports::CpuFit;
using ports::MigrationMode;
using ports::Userfaultfd;
using reactor::Duration;

namespace {

constexpr std::int64_t kGib = 1024 * 1024;

/// Two hosts that are alike, and a VM on the first one that may go to the second.
struct Pair {
  ports::VmRequirements vm{.vm = vm_id("web1"),
                           .name = "web1",
                           .memory = {2 * kGib},
                           .virt = "kvm",
                           .arch = "x86_64",
                           .machine = "pc-q35-7.2"};
  ports::HostCapabilities source = capabilities("uuid-1"), target = capabilities("uuid-2");
  ports::HostInfo source_info = info("h1"), target_info = info("h2");
  ports::ProbeResult at_source, at_target;
  bool target_spoke = true;
  std::vector<ports::DefinedDomain> running;
  ports::GuestCpu cpu{{"c1"}, "kvm", "x86_64", "<cpu/>"};
  std::optional<ports::CpuVerdict> fit = ports::CpuVerdict{{"c1"}, CpuFit::superset};
  std::optional<std::int64_t> silent_port{};
  Duration ahead{0};
  MigrationMode mode = MigrationMode::postcopy;

  static ports::HostCapabilities capabilities(const std::string& uuid) {
    return {.libvirt_version = 9'000'000,
            .qemu_version = 7'002'022,
            .uuid = uuid,
            .memory = {16 * kGib},
            .free = {8 * kGib},
            .guests = {{"kvm", "x86_64", {"pc-i440fx-7.2", "pc-q35-7.2"}}},
            .huge_pages = {{{2'048}, 4'096}}};
  }
  ports::HostInfo info(const std::string& name) const {
    ports::HostInfo out{.host = {name}, .memory = {16 * kGib}, .migration_address = "10.0.0.2"};
    out.facts = ports::HostFacts{.userfaultfd = Userfaultfd::everybody,
                                 .qemu_user = "libvirt-qemu",
                                 .address_here = true,
                                 .clock = ports::ClockState::synchronized};
    if (name == "h1") out.vms.push_back({vm_id("web1"), "web1", 1, {2 * kGib}, {}});
    return out;
  }
  preflight::Move move() const {
    return {.vm = vm,
            .source = {{"h1"}, &source, &source_info, nullptr, {}, Duration{0}, &at_source},
            .target = {{"h2"},
                       &target,
                       target_spoke ? &target_info : nullptr,
                       &running,
                       silent_port,
                       ahead,
                       target_spoke ? &at_target : nullptr},
            .cpu = &cpu,
            .fit = fit ? &*fit : nullptr,
            .mode = mode};
  }
};

struct Case {
  const char* what;
  std::function<void(Pair&)> spoil;
  Check check;
  Severity severity;
  const char* says;
};

void blocker(Pair& p, BlockerKind kind) {
  p.vm.blockers.push_back({kind, "this"});
}
ports::HostFacts& facts(Pair& p) {
  return *p.target_info.facts;
}

void encrypt(Pair& p, const ports::MigrationTls& source, const ports::MigrationTls& target) {
  p.source_info.facts->migration_tls = facts(p).migration_tls = true;
  p.source_info.facts->tls = source;
  facts(p).tls = target;
}

const std::vector<Case> kCases{
    {"device", [](Pair& p) { blocker(p, BlockerKind::host_device); }, Check::device, Severity::no,
     "this"},
    {"vhost-user", [](Pair& p) { blocker(p, BlockerKind::vhost_user); }, Check::device,
     Severity::no, ""},
    {"block device", [](Pair& p) { blocker(p, BlockerKind::local_disk); }, Check::disk,
     Severity::no, ""},
    {"folder", [](Pair& p) { blocker(p, BlockerKind::host_folder); }, Check::device, Severity::no,
     ""},
    {"1 GiB pages", [](Pair& p) { blocker(p, BlockerKind::gigantic_pages); }, Check::memory_kind,
     Severity::precopy, ""},
    {"SEV", [](Pair& p) { blocker(p, BlockerKind::encrypted_memory); }, Check::memory_kind,
     Severity::no, ""},
    {"a new device", [](Pair& p) { p.at_source.unmovable = "a USB stick"; }, Check::device,
     Severity::no, "USB stick"},
    {"the target leaves a disk out", [](Pair& p) { p.at_source.resources = {{{.id = "/srv/a"}}}; },
     Check::disk, Severity::no, "/srv/a"},
    {"more disks than an order holds", [](Pair& p) { p.at_source.resources.resize(500); },
     Check::disk, Severity::no, "too many"},
    {"libvirt 11.3 at the target", [](Pair& p) { p.target.libvirt_version = 11'003'000; },
     Check::libvirt, Severity::precopy, "crashes"},
    {"neither mode is safe",
     [](Pair& p) {
       p.target.libvirt_version = 11'002'000;
       p.vm.virt = p.target.guests[0].virt = "qemu";
     },
     Check::libvirt, Severity::no, "without KVM"},
    {"libvirt 8.4 at the target", [](Pair& p) { p.target.libvirt_version = 8'004'000; },
     Check::libvirt, Severity::precopy, "libvirt 8.4.0 on h2"},
    {"libvirt 8.4 at the source", [](Pair& p) { p.source.libvirt_version = 8'004'000; },
     Check::libvirt, Severity::precopy, "libvirt 8.4.0 on h1"},
    {"QEMU 2.12", [](Pair& p) { p.source.qemu_version = p.target.qemu_version = 2'012'000; },
     Check::qemu, Severity::precopy, "QEMU 2.12.0 on h1"},
    {"older QEMU", [](Pair& p) { p.target.qemu_version = 6'002'000; }, Check::qemu,
     Severity::precopy, "older than 7.2.22"},
    {"newer QEMU", [](Pair& p) { p.target.qemu_version = 8'002'000; }, Check::qemu,
     Severity::precopy, "newer than 7.2.22"},
    {"another point release of QEMU", [](Pair& p) { p.target.qemu_version = 7'002'023; },
     Check::qemu, Severity::precopy, "QEMU 7.2.23 on h2"},
    {"newer libvirt", [](Pair& p) { p.target.libvirt_version = 10'005'000; }, Check::libvirt,
     Severity::precopy, "newer than 9.0.0"},
    {"virtlockd", [](Pair& p) { facts(p).lock_manager = "lockd"; }, Check::disk, Severity::precopy,
     "h2 locks disks with lockd"},
    {"no KVM", [](Pair& p) { p.target.guests[0].virt = "qemu"; }, Check::guest_kind, Severity::no,
     "h2 runs no kvm guests of x86_64"},
    {"machine", [](Pair& p) { p.vm.machine = "pc-q35-8.0"; }, Check::machine, Severity::no,
     "pc-q35-8.0 is not known"},
    {"CPU", [](Pair& p) { p.fit = {{"c1"}, CpuFit::incompatible, "no svm"}; }, Check::cpu,
     Severity::no, "no svm"},
    {"CPU unknown", [](Pair& p) { p.fit.reset(); }, Check::cpu, Severity::warning, "not known"},
    {"passthrough", [](Pair& p) { p.cpu.of_host = true; }, Check::way_back, Severity::warning,
     "exactly the CPU of h1"},
    {"passthrough, by the kinds of CPU",
     [](Pair& p) {
       p.cpu.of_host = true;
       p.fit.reset();
       p.source_info.facts->cpu_kind = "AuthenticAMD 23/1/2";
       facts(p).cpu_kind = "AuthenticAMD 23/49/0";
     },
     Check::way_back, Severity::warning, "could not return"},
    {"larger than its NUMA node",
     [](Pair& p) {
       p.vm.binding = ports::Binding{{{.size = p.vm.memory, .nodes = {1}}}};
       facts(p).memory_layout = ports::MemoryLayout{{{0, {}, {15 * kGib}}, {1, {}, {kGib}}}};
     },
     Check::memory_kind, Severity::no, "memory on NUMA node 1 of h2"},
    {"another default size of huge pages",
     [](Pair& p) {
       p.vm.binding = ports::Binding{{{.size = p.vm.memory, .page_size = Kib{}}}};
       p.source_info.facts->memory_layout = ports::MemoryLayout{{{0, {kGib}, {4 * kGib}}}, {kGib}};
       facts(p).memory_layout = ports::MemoryLayout{{{0, {2'048}, {4 * kGib}}}, {2'048}};
     },
     Check::memory_kind, Severity::no, "on h2 they would have 2048 KiB"},
    {"no userfaultfd", [](Pair& p) { facts(p).userfaultfd = Userfaultfd::none; },
     Check::userfaultfd, Severity::precopy, "has no userfaultfd"},
    {"userfaultfd for root", [](Pair& p) { facts(p).userfaultfd = Userfaultfd::root; },
     Check::userfaultfd, Severity::precopy, "only root"},
    {"userfaultfd for root, user unknown",
     [](Pair& p) {
       facts(p).userfaultfd = Userfaultfd::root;
       facts(p).qemu_user.clear();
     },
     Check::userfaultfd, Severity::precopy, "only root"},
    {"2 MiB pages: none",
     [](Pair& p) {
       p.vm.binding = ports::Binding{{{.size = p.vm.memory, .page_size = Kib{2'048}}}};
       p.target.huge_pages.clear();
     },
     Check::memory_kind, Severity::no, "no huge pages of 2048 KiB"},
    {"2 MiB pages: few",
     [](Pair& p) {
       p.vm.binding = ports::Binding{{{.size = p.vm.memory, .page_size = Kib{}}}};
       p.target.huge_pages[0].free = 12;
     },
     Check::memory_kind, Severity::warning, "12 huge pages of 2048 KiB free, the VM needs 1024"},
    {"memory in all", [](Pair& p) { p.target.memory = {kGib}; }, Check::memory, Severity::no,
     "has 1024 MiB in all"},
    {"memory its agent counts", [](Pair& p) { p.target_info.memory = {kGib}; }, Check::memory,
     Severity::no, "has 1024 MiB in all"},
    {"memory free", [](Pair& p) { p.target.free = {kGib}; }, Check::memory, Severity::warning,
     "has 1024 MiB free"},
    {"name defined", [](Pair& p) { p.target.defined = {{vm_id("x"), "web1"}}; }, Check::name,
     Severity::no, "name web1 is taken on h2, by a domain that is defined"},
    {"UUID defined", [](Pair& p) { p.target.defined = {{vm_id("web1"), "x"}}; }, Check::name,
     Severity::no, "UUID"},
    {"runs at both", [](Pair& p) { p.running = {{vm_id("web1"), "web1"}}; }, Check::name,
     Severity::no, "it runs on h2, too, or migrates"},
    {"half started", [](Pair& p) { p.target.defined = {{vm_id("web1"), "web1", false}}; },
     Check::name, Severity::no, "libvirt of h2 still waits for an earlier start of it"},
    {"saved there", [](Pair& p) { p.target.defined = {{vm_id("web1"), "web1", true, true}}; },
     Check::name, Severity::no, "h2 still has saved memory of a VM with its UUID"},
    {"one host", [](Pair& p) { p.target.uuid = "uuid-1"; }, Check::same_host, Severity::no,
     "for the same host"},
    {"address elsewhere", [](Pair& p) { facts(p).address_here = false; }, Check::address,
     Severity::no, "10.0.0.2 is on no interface of h2"},
    {"port silent", [](Pair& p) { p.silent_port = 49'215; }, Check::address, Severity::warning,
     "port 49215"},
    {"libvirt's port closed",
     [](Pair& p) {
       p.target_info.address = "10.0.1.2";
       p.at_source.closed_ports = {{{"10.0.1.2", 16'514}, {"10.0.0.3", 49'215}}};
     },
     Check::address, Severity::no, "port 16514 of h2 is closed for h1"},
    {"TLS fails at the target", [](Pair& p) { encrypt(p, {}, {.fault = "expired"}); }, Check::qemu,
     Severity::no, "expired"},
    {"TLS fails at the source", [](Pair& p) { encrypt(p, {.fault = "expired"}, {}); }, Check::qemu,
     Severity::no, "QEMU on h1"},
    {"the source forbids RSA", [](Pair& p) { encrypt(p, {ports::TlsKind::tls13, false}, {}); },
     Check::qemu, Severity::no, "h1 forbids RSA"},
    {"clock free", [](Pair& p) { facts(p).clock = ports::ClockState::free_running; }, Check::clock,
     Severity::warning, "not synchronized"},
    {"clock ahead", [](Pair& p) { p.ahead = Duration{1'500}; }, Check::clock, Severity::warning,
     "1.5s ahead"},
    {"no agent", [](Pair& p) { p.target_spoke = false; }, Check::agent, Severity::warning,
     "no answer from the agent of h2"},
};

}  // namespace

TEST_CASE("preflight: two hosts alike: nothing speaks against it") {
  const Pair pair;
  CHECK(examine(pair.move()).empty());
  CHECK_FALSE(obstacle(pair.move()));
}

TEST_CASE("preflight: each thing that is wrong is found, alone, with its mend") {
  for (const Case& one : kCases) {
    CAPTURE(one.what);
    Pair pair;
    one.spoil(pair);
    const auto found = examine(pair.move());
    REQUIRE_FALSE(found.empty());
    for (const Finding& finding : found) {
      CAPTURE(finding.what);
      CHECK(finding.check == one.check);
      CHECK(finding.severity == one.severity);
      CHECK_FALSE(finding.fix.empty());
    }
    CAPTURE(found[0].what);
    CHECK(found[0].what.contains(one.says));
    const auto first = obstacle(pair.move());
    CHECK(first.has_value() == (one.severity == Severity::no));
    if (first) CHECK(first->what == found[0].what);
  }
}

TEST_CASE("preflight: precopy: old versions and userfaultfd are no obstacle") {
  Pair pair;
  pair.mode = MigrationMode::precopy;
  pair.target.libvirt_version = 7'000'000;
  pair.target.qemu_version = pair.source.qemu_version = 2'000'000;
  facts(pair).userfaultfd = Userfaultfd::none;
  CHECK(examine(pair.move()).empty());
}

TEST_CASE("preflight: without KVM, QEMU before 10 gets a postcopy, or no migration") {
  Pair pair;
  pair.mode = MigrationMode::automatic;
  CHECK(safe_mode(pair.move()) == MigrationMode::automatic);
  pair.vm.virt = pair.target.guests[0].virt = "qemu";
  CHECK(safe_mode(pair.move()) == MigrationMode::postcopy);
  pair.mode = MigrationMode::precopy;
  CHECK(obstacle(pair.move()).value().what.contains("corrupts a guest"));
  pair.target.qemu_version = pair.source.qemu_version = 10'000'002;
  CHECK_FALSE(obstacle(pair.move()));
}

TEST_CASE("preflight: streams need equal QEMUs, and 10.1 if the migration may switch") {
  Pair pair;
  CHECK(allows_streams(pair.move(), MigrationMode::precopy));
  pair.target.qemu_version = 10'000'002;
  CHECK_FALSE(allows_streams(pair.move(), MigrationMode::precopy));
  pair.source.qemu_version = 10'000'002;
  CHECK_FALSE(allows_streams(pair.move(), MigrationMode::automatic));
  pair.target.qemu_version = pair.source.qemu_version = 10'001'000;
  CHECK(allows_streams(pair.move(), MigrationMode::automatic));
  CHECK_FALSE(allows_streams(pair.move(), MigrationMode::postcopy));
}

TEST_CASE("preflight: with TLS 1.3, a postcopy must end before GnuTLS renews its key") {
  using enum ports::TlsKind;
  Pair pair;
  encrypt(pair, {tls13}, {tls13});
  pair.vm.memory = {24 * kGib};
  CHECK(safe_mode(pair.move()) == MigrationMode::postcopy);
  pair.vm.memory = {25 * kGib};
  CHECK(safe_mode(pair.move()) == MigrationMode::precopy);
  preflight::Move plain = pair.move();
  plain.wants_tls = false;
  CHECK(safe_mode(plain) == MigrationMode::postcopy);
  encrypt(pair, {tls12}, {tls13});
  CHECK(safe_mode(pair.move()) == MigrationMode::postcopy);
}

TEST_CASE("preflight: no port is tried on which a QEMU may wait for its source") {
  Pair pair;
  pair.target_info.address = "10.0.1.2";
  const auto tried = [&](const char* uri) {
    return preflight::ports_to_check(pair.target_info, uri);
  };
  using Ports = std::vector<ports::TcpPort>;
  facts(pair).access_list = "1";
  CHECK(tried("qemu+tls://10.0.1.2/system") == Ports{{"10.0.1.2", 16'514}, {"10.0.0.2", 49'215}});
  facts(pair).last_port = 49'153;
  CHECK(tried("qemu+ssh://10.0.1.2/system").empty());
}

TEST_CASE("preflight: its own definition at the target: libvirt renews it") {
  Pair pair;
  pair.target.defined = {{vm_id("web1"), "web1"}};
  CHECK(examine(pair.move()).empty());
}

TEST_CASE("preflight: /dev/userfaultfd will do with libvirt 10.1 and QEMU 8.0") {
  Pair pair;
  facts(pair).userfaultfd = Userfaultfd::device;
  pair.source.qemu_version = pair.target.qemu_version = 8'000'000;
  CHECK(why_precopy(pair.move()));
  pair.source.libvirt_version = pair.target.libvirt_version = 10'001'000;
  CHECK_FALSE(why_precopy(pair.move()));
}

TEST_CASE("preflight: a target with an old access list takes no VM, but a source lets them go") {
  Pair pair;
  pair.at_source.outdated = "no nft";
  CHECK_FALSE(obstacle(pair.move()));
  pair.at_target.outdated = "no nft";
  const auto no = obstacle(pair.move());
  REQUIRE(no);
  Rejections rejections;
  rejections.add({vm_id("web1"), no->what, no->backend});
  CHECK(rejections.against(vm_id("other"), {}) != nullptr);
  rejections.remove(vm_id("other"));
  CHECK(rejections.all().empty());
}

TEST_CASE("preflight: QEMU runs as root: root's userfaultfd will do") {
  Pair pair;
  facts(pair).userfaultfd = Userfaultfd::root;
  facts(pair).qemu_user = "root";
  CHECK(examine(pair.move()).empty());
}

TEST_CASE("preflight: the agent names a tie that the definition shows: said once") {
  Pair pair;
  pair.vm.blockers = {{BlockerKind::host_device, "host device (pci)"}};
  pair.at_source.unmovable = "host device (pci)";
  CHECK(examine(pair.move()).size() == 1);
}

TEST_CASE("preflight: a NAT network in the info keeps the VM, unless a rule allows it") {
  Pair pair;
  pair.source_info.vms[0].attachments.blockers = {
      {{ports::ResourceKind::network, "default"}, ports::Condition::local_network}};
  preflight::Move move = pair.move();
  move.source.probe = move.target.probe = nullptr;
  CHECK(obstacle(move).value().check == Check::network);
  move.allowed = {"default"};
  CHECK_FALSE(obstacle(move));
}

TEST_CASE("preflight: a VM that got monitor commands moves by precopy, if that is safe") {
  Pair pair;
  const ports::Resource qemu{ports::ResourceKind::emulator, "/usr/bin/kvm"};
  pair.at_source.resources = {{qemu, ports::Condition::tainted}};
  pair.at_target.resources = {{qemu}};
  CHECK(why_precopy(pair.move()).value().check == Check::qemu);
  CHECK_FALSE(obstacle(pair.move()));
  pair.vm.virt = pair.target.guests[0].virt = "qemu";
  CHECK_FALSE(why_precopy(pair.move()));
}

TEST_CASE("preflight: a no stands before the warnings") {
  Pair pair;
  pair.target.free = {kGib};
  pair.target.uuid = "uuid-1";
  const auto found = examine(pair.move());
  REQUIRE(found.size() == 2);
  CHECK(found[0].severity == Severity::no);
}

TEST_CASE("preflight: nothing is known of the target: no obstacle") {
  Pair pair;
  preflight::Move move = pair.move();
  move.target = {{"h2"}, nullptr, nullptr, nullptr, {}, {}};
  move.fit = nullptr;
  CHECK_FALSE(obstacle(move));
}

TEST_CASE("preflight: a cloud prepares the target for its VM, but needs shared disks") {
  using ports::Condition;
  using ports::ResourceKind;
  Pair pair;
  pair.vm.blockers = {{BlockerKind::other_manager, "managed by others"}};
  const auto verdict = [&](bool by_manager, const ports::ResourceStatus& here) {
    pair.at_source.resources = {here};
    pair.at_target.resources = {{here.resource, Condition::missing}};
    preflight::Move move = pair.move();
    move.by_manager = by_manager;
    return obstacle(move).value_or(Finding{}).what;
  };
  const ports::ResourceStatus port{{ResourceKind::interface, "qbr1"}, Condition::local_network};
  const ports::Resource disk{ResourceKind::file, "/vms/disk", true};
  CHECK(verdict(false, port) == "managed by others");
  CHECK(verdict(true, port).empty());

  CHECK(verdict(true, {disk, Condition::local_file}) == "/vms/disk is a local disk of h1");
  CHECK(verdict(true, {.resource = disk, .backend = "/vms"}).empty());
}
