#include "tools/agent/copier/disk_list.h"

#include <sys/stat.h>

#include <algorithm>
#include <fstream>
#include <map>
#include <ranges>
#include <set>

#include "tools/agent/copier/failure.h"
#include "tools/agent/mounts.h"
#include "tools/agent/probes.h"

namespace tools::copier {

namespace {

// Only the XML of a running domain has all backing files. A guest could write a header into a raw
// disk, so only that of a qcow2 image counts.
std::vector<std::string> layers_of(const agent::AgentSettings& settings, const DomainDisk& disk) {
  auto out = disk.chain | std::views::transform(&drivers::xml::DiskImage::path) |
             std::ranges::to<std::vector>();
  if (disk.chain.size() == 1 && disk.format == "qcow2" && !out.front().empty())
    out.append_range(agent::backing_files_of(settings, out.front()));
  for (std::string& path : out)
    path = Path{path}.lexically_normal();
  return out;
}

// cloud-init finds the CD with a VM's first settings by its label. Such a CD belongs to that VM,
// and Terraform deletes it with the VM. Source: ECMA-119, 8.4.6.
bool is_cloud_init_cd(const std::string& path) {
  constexpr std::streamoff kLabelAt = 16 * 2'048 + 40;
  std::string label(32, ' ');
  std::ifstream{path, std::ios::binary}.seekg(kLabelAt).read(label.data(), std::ssize(label));
  label.erase(label.find_last_not_of(std::string_view{" \0", 2}) + 1);
  return label == "cidata" || label == "CIDATA" || label == "config-2";
}

class DiskLister {
 public:
  DiskLister(const agent::AgentSettings& settings, const LocalDomain& domain)
      : settings_(settings) {
    for (const DomainDisk& disk : domain.disks_of_others())
      for (const std::string& path : layers_of(settings, disk))
        if (!path.empty()) used_by_others_.insert(agent::resolve(settings, path));
  }

  void add_current(const DomainDisk& disk) {
    const drivers::xml::DiskImage& top = disk.chain.front();
    if (top.path.empty() && !top.volume.empty())
      refuse("the storage pool {} does not show the volume {}", top.pool, top.volume);
    if (!disk.job_target.empty()) throw std::runtime_error{"a block job runs on " + disk.target};
    for (const std::string& path : layers_of(settings_, disk))
      add(path, false);
    if (disk.is_cd && is_cloud_init_cd(top.path)) add(top.path, true);
    if (!disk.is_writable || !is_local(settings_, top.path)) return;
    if (!disk.obstacle.empty()) refuse("{} cannot move, because {}", top.path, disk.obstacle);
    if (is_used_by_others(top.path)) refuse("another VM also uses {}", top.path);
    add(top.path, true);
  }

  // A snapshot may name files that were deleted since.
  void add_snapshot(const LocalDomain& domain, const std::string& xml) {
    for (const std::string& path : drivers::xml::read_snapshot_files(xml))
      if (is_taken(path)) add(path, true);
    for (const DomainDisk& disk : domain.disks_in(xml))
      for (const auto& [depth, path] : layers_of(settings_, disk) | std::views::enumerate)
        if (disk.is_writable && is_taken(path)) add(path, depth == 0);
  }

  std::vector<DiskFile> files() const {
    if (is_own_.size() > DiskFile::kMax)
      refuse("the VM has more than {} local files; delete some snapshots", DiskFile::kMax);
    std::vector<DiskFile> out;
    for (const auto& [path, is_own] : is_own_) {
      out.push_back(describe(path));
      out.back().is_own = is_own;
      if (is_own && !out.back().volume) check_name(path);
    }
    return out;
  }

 private:
  bool is_used_by_others(const std::string& path) const {
    return used_by_others_.contains(agent::resolve(settings_, path));
  }

  void add(const std::string& path, bool may_be_own) {
    if (is_local(settings_, path))
      is_own_[Path{path}.lexically_normal()] |= may_be_own && !is_used_by_others(path);
  }

  // The file must lose its only name on this host.
  void check_name(const std::string& path) const {
    if (std::filesystem::is_symlink(path)) refuse("{} is a link; give the VM its file", path);
    if (std::filesystem::hard_link_count(path) > 1) refuse("{} has a second name", path);
    if (agent::is_exported(settings_, agent::resolve(settings_, path)))
      refuse("this host exports {} by NFS, so other machines may use it", path);
  }

  const agent::AgentSettings& settings_;
  std::set<std::string> used_by_others_;  ///< without links
  std::map<std::string, bool> is_own_;    ///< by path
};

}  // namespace

bool is_local(const agent::AgentSettings& settings, const std::string& path) {
  if (!path.starts_with('/')) return false;
  if (struct stat state{}; stat(path.c_str(), &state) == 0 && S_ISBLK(state.st_mode))
    return agent::probe_block_device(settings, state.st_rdev, false).status.condition ==
           agent::Condition::local_device;
  const std::string resolved = agent::resolve(settings, path);
  return !agent::is_shared(settings, agent::mount_of(settings, resolved), resolved);
}

// When a migration has ended, only its definition shows whether a VM has left its source.
std::vector<DiskFile> list_disks(const agent::AgentSettings& settings, const LocalDomain& domain) {
  if (domain.get() == nullptr) refuse("the VM is not on this host");
  if (!domain.is_defined()) refuse("the VM is transient; make it permanent by `virsh define`");
  DiskLister lister{settings, domain};
  for (const auto& disks : {domain.running_disks(), domain.defined_disks()})
    for (const DomainDisk& disk : disks)
      lister.add_current(disk);
  for (const std::string& xml : domain.snapshots())
    lister.add_snapshot(domain, xml);
  return lister.files();
}

}  // namespace tools::copier
