#include "actors/migration/preflight.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "actors/base/text.h"
#include "actors/migration/checks.h"
#include "actors/migration/resources.h"

namespace actors::preflight {

using enum Severity;
using ports::BlockerKind;
using ports::CpuFit;
using ports::HostFacts;
using ports::VmRequirements;

namespace {

constexpr std::int64_t kResumes = 8'005'000;  // first libvirt with VIR_MIGRATE_POSTCOPY_RESUME
// In these versions, each resume crashes the target's libvirtd (libvirt.md §2).
constexpr std::int64_t kResumeCrashes = 11'002'000, kResumeRepaired = 11'004'000;
constexpr std::int64_t kEmulatedPrecopy = 10'000'000;  // QEMU 7.2 loses writes without KVM
constexpr std::int64_t kQemuRecovers = 3'000'000;      // first version with migrate-recover
constexpr std::int64_t kLibvirtGivesDevice = 10'001'000, kQemuUsesDevice = 8'000'000;
constexpr std::int64_t kStreamsWithPostcopy = 10'001'000;  // 7.2 accepts this pair, and may crash
constexpr std::int64_t kMinor = 1'000;  // libvirt's version numbers: 8.5.0 is 8005000
constexpr reactor::Duration kClocksApart{1'000};

const ports::InventoryVm* listed(const Move& move) {
  if (!move.source.info) return nullptr;
  const auto& vms = move.source.info->vms;
  const auto found = std::ranges::find(vms, move.vm.vm, &ports::InventoryVm::vm);
  return found == vms.end() ? nullptr : &*found;
}

struct TieText {
  Check check;
  const char* fix;
};
TieText text_of(BlockerKind kind) {
  switch (kind) {
    case BlockerKind::host_device:
      return {Check::device, "remove the device from the VM, or use an emulated or virtio one"};
    case BlockerKind::vhost_user:
      return {Check::device, "use a bridged interface or a disk of QEMU's own"};
    case BlockerKind::local_disk:
      return {Check::disk, "give the VM a <disk> on storage that all hosts share"};
    case BlockerKind::host_folder:
      return {Check::device, "remove the folder from the VM, or mount it in the guest by NFS"};
    case BlockerKind::shared_memory: return {Check::memory_kind, "remove it from the VM"};
    case BlockerKind::file_memory:
      return {Check::memory_kind, "use <source type='memfd'/> in <memoryBacking>"};
    case BlockerKind::gigantic_pages: return {Check::memory_kind, kUseSmallerPages};
    case BlockerKind::encrypted_memory:
      return {Check::memory_kind, "not possible with this QEMU; leave the VM where it is"};
    case BlockerKind::cpu_not_migratable:
      return {Check::cpu, "remove this setting from the VM, and restart it"};
    case BlockerKind::not_migratable:
      return {Check::device, "change this in the VM, and restart it"};
    case BlockerKind::faulty_label:
      return {Check::manager, "set its labels again with `virsh metadata --config --live`"};
    case BlockerKind::other_manager: return {Check::manager, "migrate it with that software"};
  }
  return {Check::device, ""};
}

void blockers(const Move& move, Report& report) {
  for (const ports::Blocker& blocker : move.vm.blockers)
    if (!move.by_manager || blocker.kind != BlockerKind::other_manager)
      report.add(allows_precopy(blocker.kind) ? precopy : no, text_of(blocker.kind).check,
                 text_of(blocker.kind).fix, "{}", blocker.what);
}

// A taint is only a doubt: nemuri itself asks the monitor whether somebody has paused a VM. So it
// does not hold back a VM that cannot use precopy.
ports::ResourceStatus without_useless_taint(const Move& move, ports::ResourceStatus status) {
  if (status.condition == ports::Condition::tainted && !precopy_is_safe(move))
    status.condition = ports::Condition::ok;
  return status;
}

// Another manager connects ports and volumes on the target when the migration begins, and checks
// the rest itself. But nemuri does not let it copy a local disk, which takes far longer than a plan
// expects.
bool is_left_to_manager(const Move& move, const ports::ResourceStatus& status) {
  return move.by_manager && !is_firmware(status.resource.kind) && !is_local_file(status.condition);
}

// A probe has just read the VM's definition. The host info may be older, and has only the blockers.
void resources(const Move& move, Report& report) {
  const bool has_copier = copies_disks(move);
  const auto add = [&](const std::optional<std::string>& unmovable,
                       const std::vector<ports::ResourceStatus>& statuses) {
    if (unmovable && !report.said(*unmovable))
      report.add(no, Check::device, "remove this from the VM, or leave the VM on its host",
                 "its host says: {}", in_quotes(*unmovable));
    for (const ports::ResourceStatus& status : statuses)
      if (auto finding = examine(move, without_useless_taint(move, status));
          finding && !is_left_to_manager(move, status) &&
          !(has_copier && is_left_to_copier(move.allowed, status)))
        report.add(*std::move(finding));
  };
  if (const ports::ProbeResult* probe = move.source.probe) {
    if (json_text(resources_of(*probe)).size() <= ports::kMaxProbeBytes)
      return add(probe->unmovable, probe->resources);
    return report.add(no, Check::disk,
                      "shorten its backing chains with `virsh blockpull VM DISK --wait`",
                      "it has too many disks and backing files to check them all");
  }
  if (const ports::InventoryVm* vm = listed(move)) add(vm->unmovable, vm->attachments.blockers);
}

// Refuses a target that clearly lacks the space for the VM's local disks. Its agent reports only a
// rounded figure, so its copier checks again before it writes.
void room_for_disks(const Move& move, const ports::DiskRoom& room, Report& report) {
  const ports::InventoryVm* vm = listed(move);
  if (!vm || !vm->attachments.local_disks) return;
  const auto& [size, folder] = *vm->attachments.local_disks;
  if (!room.folders.contains(folder) || size <= room.folders.at(folder)) return;
  Kib with_old_copies = room.folders.at(folder) * 9 / 8;
  for (const ports::DiskRecord& record : move.target.info->disks.value_or({}))
    with_old_copies += record.copy_size;
  if (size > with_old_copies)
    report.add(no, Check::disk, "make room there",
               "{} has too little space for its local disks in {}, if a tenth is to stay free",
               move.target.host.text, as_name(folder));
}

// The VM must wait on its target until that host owns the disks, and a postcopy cannot wait.
void local_disks(const Move& move, Report& report) {
  if (!copies_disks(move)) return;
  for (const HostSide* side : {&move.source, &move.target})
    if (facts_of(*side) && !facts_of(*side)->copier)
      report.add(
          no, Check::disk,
          "upgrade nemuri-agent there, and type `systemctl enable --now nemuri-copier.socket`",
          "it has local disks, and {} has no copier", side->host.text);
  if (const HostFacts* there = facts_of(move.target); there && there->copier)
    room_for_disks(move, *there->copier, report);
  report.add(precopy, Check::disk, "nothing to do", "it takes its local disks along");
}

void libvirt(const Move& move, Report& report) {
  for (const HostSide* side : {&move.source, &move.target}) {
    if (!side->capabilities || side->capabilities->libvirt_version >= kResumes) continue;
    report.add(precopy, Check::libvirt, "upgrade libvirt of " + side->host.text,
               "libvirt {} on {}: resuming a broken postcopy needs 8.5.0 or later",
               version_text(side->capabilities->libvirt_version), side->host.text);
  }
  const std::int64_t there =
      move.target.capabilities ? move.target.capabilities->libvirt_version : 0;
  if (there < kResumeCrashes || there >= kResumeRepaired) return;
  report.add(precopy, Check::libvirt,
             "install libvirt 11.4 or later there; on Debian 13, enable backports and type "
             "`apt install -t trixie-backports libvirt-daemon-system libvirt-clients`",
             "libvirt {} on {} crashes when it resumes a broken postcopy", version_text(there),
             move.target.host.text);
}

void qemu(const Move& move, Report& report) {
  for (const HostSide* side : {&move.source, &move.target}) {
    if (!side->capabilities || side->capabilities->qemu_version >= kQemuRecovers) continue;
    report.add(precopy, Check::qemu, "upgrade QEMU of " + side->host.text,
               "QEMU {} on {}: resuming a broken postcopy needs 3.0.0 or later",
               version_text(side->capabilities->qemu_version), side->host.text);
  }
}

// The target's QEMU loads the state of the devices only after the switch. If it rejects that state,
// a postcopy loses the VM, but a precopy only fails. libvirt chooses the options of the devices, so
// its release counts, too.
void equal_versions(const Move& move, Report& report) {
  const ports::HostCapabilities *from = move.source.capabilities, *to = move.target.capabilities;
  if (!from || !to) return;
  const auto differs = [&](Check check, const char* program, std::int64_t here,
                           std::int64_t there) {
    report.add(precopy, check, "install the same version on all hosts",
               "{} {} on {} is {} than {} on {}, and may reject the VM", program,
               version_text(there), move.target.host.text, there < here ? "older" : "newer",
               version_text(here), move.source.host.text);
  };
  if (from->qemu_version != to->qemu_version)
    differs(Check::qemu, "QEMU", from->qemu_version, to->qemu_version);
  if (ports::release_of(from->libvirt_version) != ports::release_of(to->libvirt_version))
    differs(Check::libvirt, "libvirt", from->libvirt_version, to->libvirt_version);
}

// The target's libvirt takes the locks of the disks only after the switch. If that fails, it
// destroys its copy, and only a precopy can continue on the source.
void lock_manager(const Move& move, Report& report) {
  const HostFacts* facts = facts_of(move.target);
  if (!facts || !facts->lock_manager) return;
  report.add(precopy, Check::disk, "none, if the VM runs with KVM or QEMU 10: it moves by precopy",
             "{} locks disks with {}, so a postcopy would lose the VM if a lock is refused",
             move.target.host.text, as_name(*facts->lock_manager));
}

void emulation(const Move& move, Report& report) {
  if (may_be_postcopy(move.mode) || precopy_is_safe(move)) return;
  report.add(
      no, Check::qemu, "allow postcopy, or use KVM or QEMU 10",
      "it may move only by precopy, but without KVM, QEMU {} on {} corrupts a guest that way",
      version_text(move.source.capabilities->qemu_version), move.source.host.text);
}

// A definition that has never run may leave architecture and machine type to libvirt.
void guest_kind(const Move& move, Report& report) {
  if (!move.target.capabilities) return;
  const VmRequirements& vm = move.vm;
  const auto& guests = move.target.capabilities->guests;
  const auto kind = std::ranges::find_if(guests, [&](const auto& one) {
    return one.virt == vm.virt && (one.arch == vm.arch || vm.arch.empty());
  });
  const std::string& host = move.target.host.text;
  if (kind == guests.end())
    return report.add(no, Check::guest_kind,
                      "enable virtualization in the firmware, load the kvm modules, or install "
                      "QEMU for this architecture",
                      "{} runs no {} guests of {}", host, as_name(vm.virt), as_name(vm.arch));
  if (!vm.machine.empty() && !std::ranges::binary_search(kind->machines, vm.machine))
    report.add(no, Check::machine,
               "upgrade QEMU of " + host + ", or restart the VM with a machine type that both have",
               "machine type {} is not known to QEMU {} of {}", as_name(vm.machine),
               version_text(move.target.capabilities->qemu_version), host);
}

void cpu(const Move& move, Report& report) {
  constexpr auto kFix = "give the VM the CPU model that `nemuri doctor` prints, and restart it";
  if (!move.cpu) return;
  const std::string& host = move.target.host.text;
  if (move.fit && move.fit->fit == CpuFit::incompatible) {
    report.add(no, Check::cpu, kFix, "its CPU does not fit {}: {}", host, in_quotes(move.fit->why));
  } else if (is_one_way(move)) {
    report.add(warning, Check::way_back, kFix,
               "it uses exactly the CPU of {}, but {} has another one, so it could not return; "
               "only `nemuri migrate` moves it there",
               move.source.host.text, host);
  } else if (!move.fit || move.fit->fit == CpuFit::unknown) {
    report.add(warning, Check::cpu, "see `virsh hypervisor-cpu-compare VM.xml` there",
               "it is not known whether its CPU fits {}{}{}", host, move.fit ? ": " : "",
               move.fit ? in_quotes(move.fit->why) : "");
  }
}

void userfaultfd(const Move& move, Report& report) {
  const HostFacts* facts = facts_of(move.target);
  if (!facts) return;
  const std::string& host = move.target.host.text;
  if (facts->userfaultfd == ports::Userfaultfd::none)
    return report.add(precopy, Check::userfaultfd, "run a kernel with CONFIG_USERFAULTFD",
                      "the kernel of {} has no userfaultfd, which postcopy needs", host);
  if (facts->userfaultfd == ports::Userfaultfd::everybody || facts->qemu_user == "root") return;
  if (const auto* has = move.target.capabilities;
      facts->userfaultfd == ports::Userfaultfd::device && has &&
      has->libvirt_version >= kLibvirtGivesDevice && has->qemu_version >= kQemuUsesDevice)
    return;
  report.add(precopy, Check::userfaultfd,
             "set vm.unprivileged_userfaultfd=1 there, in /etc/sysctl.d",
             "on {} only root may use userfaultfd, which postcopy needs", host);
}

// A definition with the same name and the same UUID is the VM's own. libvirt replaces it.
void name(const Move& move, Report& report) {
  const std::string& host = move.target.host.text;
  const auto status = [&](const std::vector<ports::DefinedDomain>& domains, bool running) {
    for (const ports::DefinedDomain& other : domains) {
      const bool name = other.name == move.vm.name, uuid = other.vm == move.vm.vm;
      if (running && uuid)
        report.add(no, Check::name, "if it migrates, wait; else decide which copy is right",
                   "it runs on {}, too, or migrates to or from there now", host);
      if (name == uuid || (running && uuid)) continue;
      const auto taken = uuid ? "UUID " + other.vm.text() : "name " + as_name(other.name);
      report.add(no, Check::name,
                 uuid ? "decide which of the two is right" : "rename one of the two",
                 "the {} is taken on {}, by a domain that {}", taken, host,
                 running ? "runs" : "is defined");
    }
  };
  if (move.target.capabilities) status(move.target.capabilities->defined, false);
  if (move.target.running) status(*move.target.running, true);
}

// After a broken migration, libvirt on the target may keep an entry for the VM. It then refuses all
// later migrations: "domain is already being started" (docs/failures.md).
void half_started(const Move& move, Report& report) {
  if (!move.target.capabilities) return;
  for (const ports::DefinedDomain& left : move.target.capabilities->defined)
    if (left.vm == move.vm.vm && !left.persistent)
      report.add(no, Check::name, "restart libvirtd or virtqemud there; its VMs continue",
                 "libvirt of {} still waits for an earlier start of it", move.target.host.text);
}

// libvirt would load an old managedsave image at the VM's next start on the target. That memory
// would not match the disks any more.
void saved_before(const Move& move, Report& report) {
  if (!move.target.capabilities) return;
  for (const ports::DefinedDomain& left : move.target.capabilities->defined)
    if (left.vm == move.vm.vm && left.saved)
      report.add(no, Check::name,
                 "if nobody needs that memory, type `virsh managedsave-remove VM` there",
                 "{} still has saved memory of a VM with its UUID", move.target.host.text);
}

void same_host(const Move& move, Report& report) {
  if (!move.source.capabilities || !move.target.capabilities) return;
  const std::string& uuid = move.source.capabilities->uuid;
  if (uuid.empty() || uuid != move.target.capabilities->uuid) return;
  report.add(no, Check::same_host,
             "give each host its own host_uuid in libvirtd.conf or virtqemud.conf",
             "libvirt takes {} and {} for the same host: both have UUID {}", move.source.host.text,
             move.target.host.text, as_name(uuid));
}

void clock(const Move& move, Report& report) {
  constexpr auto kFix = "run chrony or systemd-timesyncd on all hosts";
  const HostFacts* facts = facts_of(move.target);
  if (facts && facts->clock == ports::ClockState::free_running)
    report.add(warning, Check::clock, kFix, "the clock of {} is not synchronized",
               move.target.host.text);
  const auto &from = move.source.clock_ahead, &to = move.target.clock_ahead;
  if (!from || !to || (*to - *from < kClocksApart && *from - *to < kClocksApart)) return;
  report.add(warning, Check::clock, kFix, "the clock of {} is {} {} that of {}",
             move.target.host.text, age_text(abs(*to - *from)), *to > *from ? "ahead of" : "behind",
             move.source.host.text);
}

void agent(const Move& move, Report& report) {
  if (const auto* there = move.target.probe; there && there->outdated)
    report.add({Check::agent, no,
                fmt::format("the firewall and certificates of {} are out of date: {}",
                            move.target.host.text, in_quotes(*there->outdated)),
                "see there: journalctl -u nemuri-renew", ports::kAccessList});
  for (const HostSide* side : {&move.source, &move.target})
    if (!side->probe)
      report.add(warning, Check::agent, "start the controller, and `nemuri-agent` there",
                 "no answer from the agent of {}: disks and networks are not checked",
                 side->host.text);
}

constexpr std::array kChecks{blockers,       resources,     local_disks,    libvirt,    qemu,
                             equal_versions, lock_manager,  emulation,      guest_kind, cpu,
                             userfaultfd,    default_pages, memory_budgets, huge_pages, memory,
                             name,           half_started,  saved_before,   same_host,  address,
                             closed_ports,   handshake,     rekey,          clock,      agent};

std::optional<Finding> first_finding(const Move& move, Severity min) {
  Report report{move, min};
  for (const auto check : kChecks) {
    check(move, report);
    if (!report.found().empty()) return report.found().front();
  }
  return std::nullopt;
}

}  // namespace

bool precopy_is_safe(const Move& move) {
  if (move.is_paused) return true;  // the fault is in how QEMU tracks the writes of a guest
  const ports::HostCapabilities* source = move.source.capabilities;
  return move.vm.virt != "qemu" || !source || source->qemu_version >= kEmulatedPrecopy;
}

bool copies_disks(const Move& move) {
  if (!move.may_copy_disks || move.by_manager) return false;
  const auto any_in = [&](const std::vector<ports::ResourceStatus>& all) {
    return std::ranges::any_of(all, [&](const auto& one) { return needs_copy(move.allowed, one); });
  };
  if (move.source.probe) return any_in(move.source.probe->resources);
  const ports::InventoryVm* vm = listed(move);
  return vm && any_in(vm->attachments.blockers);
}

std::string version_text(std::int64_t number) {
  return fmt::format("{}.{}.{}", number / 1'000'000, number / kMinor % kMinor, number % kMinor);
}

std::vector<Finding> examine(const Move& move) {
  Report report{move, warning};
  for (const auto check : kChecks)
    check(move, report);
  std::vector<Finding> out = std::move(report).take();
  std::ranges::stable_sort(out, std::ranges::greater{}, &Finding::severity);
  return out;
}

std::optional<Finding> obstacle(const Move& move) {
  return first_finding(move, no);
}

// A later release of libvirt knows more names of features, so it calls an equal CPU a superset.
bool is_one_way(const Move& move) {
  if (!move.cpu || !move.cpu->of_host) return false;
  const CpuFit fit = move.fit ? move.fit->fit : CpuFit::unknown;
  if (fit == CpuFit::identical || fit == CpuFit::incompatible) return false;
  const ports::HostCapabilities *from = move.source.capabilities, *to = move.target.capabilities;
  const bool has_other_libvirt =
      from && to &&
      ports::release_of(from->libvirt_version) != ports::release_of(to->libvirt_version);
  if (fit == CpuFit::superset && !has_other_libvirt) return true;
  const std::string_view here = cpu_kind_of(move.source.info),
                         there = cpu_kind_of(move.target.info);
  return here.empty() || there.empty() ? fit == CpuFit::superset : here != there;
}

std::optional<Finding> obstacle_to_start(const ports::VmRequirements& vm, const HostSide& host) {
  const Move move{vm, host, host};
  Report report{move, no};
  for (const auto check : {guest_kind, memory_budgets, huge_pages})
    check(move, report);
  return report.found().empty() ? std::nullopt : std::optional{report.found().front()};
}

std::optional<Finding> why_precopy(const Move& move) {
  return first_finding(move, precopy);
}

ports::MigrationMode safe_mode(const Move& move) {
  using ports::MigrationMode;
  if (move.mode == MigrationMode::precopy) return move.mode;
  if (!precopy_is_safe(move)) return MigrationMode::postcopy;
  Report report{move, precopy};
  for (const auto check : {blockers, local_disks, default_pages, libvirt, qemu, equal_versions,
                           lock_manager, userfaultfd, rekey})
    check(move, report);
  return report.found().empty() ? move.mode : MigrationMode::precopy;
}

// After the switch, only one connection carries data.
bool allows_streams(const Move& move, ports::MigrationMode mode) {
  const ports::HostCapabilities *from = move.source.capabilities, *to = move.target.capabilities;
  if (!from || !to || from->qemu_version != to->qemu_version || move.by_manager) return false;
  return mode == ports::MigrationMode::precopy ||
         (mode == ports::MigrationMode::automatic && from->qemu_version >= kStreamsWithPostcopy);
}

}  // namespace actors::preflight
