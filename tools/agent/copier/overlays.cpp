#include "tools/agent/copier/overlays.h"

#include <fcntl.h>
#include <libvirt/libvirt-qemu.h>

#include <nlohmann/json.hpp>
#include <thread>

#include "tools/agent/copier/disk_list.h"
#include "tools/agent/copier/failure.h"

namespace tools::copier {

namespace {

using actors::ports::DiskState;
using drivers::xml::DiskOverlay;

// The overlay is made here, and not by libvirt, so that it is complete and durable before a guest
// writes to it. Only root and then QEMU may read it.
DiskOverlay make_overlay(const Record& record, const LocalDomain& domain, const DomainDisk& disk,
                         const DiskFile& base) {
  make_hidden_folder(record.vm, base);
  const Path path =
      hidden_folder(record.vm, base) / (disk.target + std::string{drivers::xml::kOverlaySuffix});
  keep_room_beside_overlay(open_file(path, O_RDWR | O_CREAT), base.path);
  virDomainBlockInfo size{};
  check_libvirt(virDomainGetBlockInfo(domain.get(), disk.target.c_str(), &size, 0) == 0,
                "cannot read the size of a disk");
  output_of({"qemu-img", "create", "-q", "-u", "-f", "qcow2", "-F", disk.format, "-b", base.path,
             path, std::to_string(size.capacity)});
  make_durable(path);
  make_durable(path.parent_path());
  return {disk.target, path, base.path};
}

const DiskFile* find_file(const Record& record, const std::string& path) {
  const auto found =
      std::ranges::find(record.files, Path{path}.lexically_normal().native(), &DiskFile::path);
  return found == record.files.end() ? nullptr : &*found;
}

void check_list(const agent::AgentSettings& settings, const Record& record,
                const LocalDomain& domain) {
  for (const DiskFile& file : list_disks(settings, domain)) {
    const DiskFile* listed = find_file(record, file.path);
    if (drivers::xml::is_overlay(file.path)) continue;
    if (listed == nullptr || (file.is_own && !listed->is_own))
      throw std::runtime_error{"the VM has got the disk " + file.path + " meanwhile"};
  }
}

const DomainDisk* disk_on(const std::vector<DomainDisk>& disks, const DiskOverlay& overlay) {
  const auto found = std::ranges::find(
      disks, overlay.path, [](const DomainDisk& disk) { return disk.chain.front().path; });
  return found == disks.end() ? nullptr : &*found;
}

bool is_in_chain(const std::vector<DomainDisk>& disks, const DiskOverlay& overlay) {
  return std::ranges::any_of(disks, [&](const DomainDisk& disk) {
    return std::ranges::contains(disk.chain, overlay.path, &drivers::xml::DiskImage::path);
  });
}

nlohmann::json ask_qemu(const LocalDomain& domain, const char* command,
                        const nlohmann::json& arguments) {
  const std::string line = nlohmann::json{{"execute", command}, {"arguments", arguments}}.dump();
  char* answer = nullptr;
  check_libvirt(virDomainQemuMonitorCommand(domain.get(), line.c_str(), &answer, 0) == 0, command);
  const auto parsed = nlohmann::json::parse(drivers::take_text(answer).value());
  if (!parsed.contains("return")) throw std::runtime_error{"QEMU refuses: " + parsed.dump()};
  return parsed.at("return");
}

bool has_bitmaps(const std::string& image) {
  const auto facts = nlohmann::json::parse(
      output_of({"qemu-img", "info", "--output=json", "-U", "-f", "qcow2", image}));
  return facts.contains("/format-specific/data/bitmaps"_json_pointer);
}

// libvirt gives an overlay the bitmaps of the backup checkpoints. A migration would send them, and
// fail because the target's disk has their names already. The disk's own bitmaps record the mirror
// and the merge, so nothing is lost. libvirt has no call for this, and QEMU's taints the VM. So
// only a VM with bitmaps gets it.
void drop_bitmaps(const LocalDomain& domain, const std::string& overlay) {
  for (const nlohmann::json& node : ask_qemu(domain, "query-named-block-nodes", {{"flat", true}}))
    if (node.at("file") == overlay)
      for (const nlohmann::json& bitmap : node.value("dirty-bitmaps", nlohmann::json::array()))
        ask_qemu(domain, "block-dirty-bitmap-remove",
                 {{"node", node.at("node-name")}, {"name", bitmap.at("name")}});
}

void put_overlays(LockedRecord& record, const LocalDomain& domain) {
  const std::vector<DomainDisk> disks = domain.running_disks();
  for (const DomainDisk& disk : disks)
    if (const DiskFile* file = find_file(record, disk.chain.front().path); file && disk.is_writable)
      record.overlays.push_back(make_overlay(record, domain, disk, *file));
  if (record.overlays.empty()) return;
  record.save();
  const std::string xml = snapshot_with(record.overlays, disks);
  constexpr unsigned kFlags =
      VIR_DOMAIN_SNAPSHOT_CREATE_DISK_ONLY | VIR_DOMAIN_SNAPSHOT_CREATE_NO_METADATA |
      VIR_DOMAIN_SNAPSHOT_CREATE_ATOMIC | VIR_DOMAIN_SNAPSHOT_CREATE_REUSE_EXT;
  const drivers::Owned<virDomainSnapshot> snapshot{
      virDomainSnapshotCreateXML(domain.get(), xml.c_str(), kFlags), virDomainSnapshotFree};
  check_libvirt(snapshot != nullptr, "cannot freeze the disks");
  LocalDomain::make_definitions_durable();
  const std::vector<DomainDisk> frozen = domain.running_disks();
  for (const DiskOverlay& overlay : record.overlays) {
    const DomainDisk* disk = disk_on(frozen, overlay);
    if (!disk || disk->chain.size() < 2 ||
        Path{disk->chain[1].path}.lexically_normal() != overlay.base)
      throw std::runtime_error{"somebody has changed the disk " + overlay.disk + " meanwhile"};
    const bool is_qcow2 =
        std::ranges::find(disks, overlay.disk, &DomainDisk::target)->format == "qcow2";
    if (is_qcow2 && has_bitmaps(overlay.base)) drop_bitmaps(domain, overlay.path);
  }
}

/// Merges the overlays, each exactly until the moment at which its disk takes over.
class Thaw {
 public:
  Thaw(LockedRecord& record, LocalDomain& domain) : record_(record), domain_(domain) {}

  void run() {
    if (record_.state != DiskState::thawing) {
      if (record_.state != DiskState::freezing) forget_merged_by_others();
      record_.save(DiskState::thawing);
    }
    if (domain_.is_active())
      merge_while_running();
    else
      merge_while_off();
    resume();
    restore_definition();
  }

 private:
  void forget(const DiskOverlay& overlay) {
    std::erase_if(record_.overlays, [&](const auto& one) { return one.path == overlay.path; });
    record_.save();
  }

  bool is_base_unchanged(const DiskOverlay& overlay) const {
    const std::string version = version_of(overlay.base);
    return !version.empty() && std::ranges::contains(record_.versions, version);
  }

  // If the definition lacks an overlay, somebody has merged it, or has defined an older XML. In the
  // first case the overlay is older than its disk, and in the second one newer. Only a file's time
  // tells which.
  void forget_merged_by_others() {
    if (domain_.is_active() || !domain_.is_defined()) return;
    const std::vector<DomainDisk> disks = domain_.defined_disks();
    for (const DiskOverlay& overlay : std::vector{record_.overlays}) {
      if (is_in_chain(disks, overlay) || is_base_unchanged(overlay)) continue;
      if (version_of(overlay.base).empty() && is_taken(overlay.path))
        refuse(
            "the definition no longer names {}. If nobody has merged that file into {}, type "
            "`qemu-img commit` with it. Then delete it",
            overlay.path, overlay.base);
      forget(overlay);
    }
  }

  static void wait_if_covered(const std::vector<DomainDisk>& disks, const DiskOverlay& overlay) {
    if (is_in_chain(disks, overlay) && disk_on(disks, overlay) == nullptr)
      throw std::runtime_error{"somebody has put another overlay on " + overlay.disk +
                               "; merge that one first"};
  }

  // -d leaves the overlay as it is, so that a second merge after a crash gives the same result.
  void merge_while_off() {
    for (const DiskOverlay& overlay : std::vector{record_.overlays}) {
      wait_if_covered(domain_.defined_disks(), overlay);
      if (!is_deleted_with_vm(overlay)) {
        output_of(
            {"qemu-img", "commit", "-q", "-d", "-t", "writeback", "-f", "qcow2", overlay.path});
        make_durable(overlay.base);
      }
      forget(overlay);
    }
  }

  // If the overlay is missing, too, its file system may only be unmounted.
  bool is_deleted_with_vm(const DiskOverlay& overlay) const {
    return !domain_.is_defined() && !record_.was_released && is_taken(overlay.path) &&
           !has_real_name(*find_file(record_, overlay.base));
  }

  // After the pivot, the guest writes to the disk, and a second merge would undo these writes. So
  // the guest is paused until the record says that the overlay is merged.
  void merge_while_running() {
    for (const DiskOverlay& overlay : std::vector{record_.overlays}) {
      const std::vector<DomainDisk> disks = domain_.running_disks();
      wait_if_covered(disks, overlay);
      if (const DomainDisk* disk = disk_on(disks, overlay)) {
        catch_up(*disk, overlay);
        pause();
        pivot(overlay);
      }
      make_durable(overlay.base);
      forget(overlay);
      resume();
    }
  }

  // An earlier copier may have begun the job.
  void catch_up(const DomainDisk& disk, const DiskOverlay& overlay) {
    constexpr std::chrono::milliseconds kLookEvery{50};
    constexpr unsigned kFlags = VIR_DOMAIN_BLOCK_COMMIT_ACTIVE | VIR_DOMAIN_BLOCK_COMMIT_SHALLOW;
    if (disk.job_target.empty())
      check_libvirt(virDomainBlockCommit(domain_.get(), disk.target.c_str(), nullptr, nullptr, 0,
                                         kFlags) == 0,
                    "cannot merge an overlay");
    for (;; std::this_thread::sleep_for(kLookEvery)) {
      const std::vector<DomainDisk> disks = domain_.running_disks();
      const DomainDisk* now = disk_on(disks, overlay);
      if (now == nullptr || Path{now->job_target}.lexically_normal() != overlay.base)
        throw std::runtime_error{"the merge of " + overlay.path + " has stopped"};
      if (now->is_job_ready) return;
    }
  }

  // If the pivot has surely not happened, the guest may go on with its overlay.
  void pivot(const DiskOverlay& overlay) {
    try {
      check_libvirt(virDomainBlockJobAbort(domain_.get(), overlay.disk.c_str(),
                                           VIR_DOMAIN_BLOCK_JOB_ABORT_PIVOT) == 0,
                    "cannot end the merge");
    } catch (const std::runtime_error&) {
      const std::vector<DomainDisk> disks = domain_.running_disks();
      const DomainDisk* disk = disk_on(disks, overlay);
      if (disk != nullptr && disk->job_target.empty()) resume();
      throw;
    }
  }

  void pause() {
    if (!domain_.is_running()) return;
    record_.has_paused = true;
    record_.save();
    check_libvirt(virDomainSuspend(domain_.get()) == 0, "cannot pause the VM");
  }

  void resume() {
    if (!record_.has_paused) return;
    int state = 0;
    const bool is_paused = domain_.is_active() &&
                           virDomainGetState(domain_.get(), &state, nullptr, 0) == 0 &&
                           state == VIR_DOMAIN_PAUSED;
    if (is_paused) check_libvirt(virDomainResume(domain_.get()) == 0, "cannot resume the VM");
    record_.has_paused = false;
    record_.save();
  }

  // A migration that has ended removes the definition, even if the target then fails. Before the
  // release, only the VM's owner can have removed it.
  void restore_definition() {
    if (!domain_.is_defined() && !record_.was_released) return;
    const std::string now = domain_.is_defined() ? domain_.definition() : "";
    const std::string wanted =
        now.empty() ? record_.definition : drivers::xml::without_overlays(now);
    if (wanted != now) domain_.define(wanted);
    LocalDomain::make_definitions_durable();
  }

  LockedRecord& record_;
  LocalDomain& domain_;
};

}  // namespace

// The state `freezing` comes first, because it keeps a VM that is shut off from starting. A freeze
// that has broken off is not continued: only a thaw can find out what it has done.
void freeze(const agent::AgentSettings& settings, LockedRecord& record) {
  if (record.state == DiskState::freezing) throw std::runtime_error{"the freeze has broken off"};
  const LocalDomain domain{settings.libvirt, record.vm};
  check_list(settings, record, domain);
  for (const DiskFile& file : record.files)
    if (file.is_own) make_hidden_folder(record.vm, file);
  record.save(DiskState::freezing);
  record.is_live = domain.is_active();
  put_overlays(record, domain);
  record.versions = versions_of(record.files);
  record.save(DiskState::frozen);
}

// A thaw may need as much space again as the overlay has.
void check_frozen(const Record& record) {
  if (versions_of(record.files) != record.versions)
    throw std::runtime_error{"somebody has written to a frozen disk"};
  for (const DiskOverlay& overlay : record.overlays)
    keep_room_beside_overlay(open_file(overlay.path, O_RDONLY), overlay.base);
}

// The copy may have taken hours, in which the VM's owner may have changed anything.
void release(const agent::AgentSettings& settings, LockedRecord& record) {
  const LocalDomain domain{settings.libvirt, record.vm};
  if (domain.is_active() != record.is_live)
    throw std::runtime_error{"the VM has started or stopped meanwhile"};
  check_list(settings, record, domain);
  check_frozen(record);
  const std::vector<DomainDisk> disks = domain.running_disks();
  for (const DiskOverlay& overlay : record.overlays)
    if (disk_on(disks, overlay) == nullptr)
      throw std::runtime_error{"somebody has changed the disk " + overlay.disk + " meanwhile"};
  record.definition = drivers::xml::without_overlays(domain.definition());
  record.was_released = true;
  record.save(DiskState::released);
}

void thaw(LocalDomain& domain, LockedRecord& record) {
  Thaw{record, domain}.run();
}

void delete_overlays(const Record& record) {
  for (const DiskFile& file : record.files) {
    std::error_code no_folder;
    for (const auto& entry :
         std::filesystem::directory_iterator{hidden_folder(record.vm, file), no_folder})
      if (drivers::xml::is_overlay(entry.path().native())) remove(entry.path());
    tidy_hidden_folder(record.vm, file);
  }
}

}  // namespace tools::copier
