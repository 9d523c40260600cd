#include "tools/agent/inspection.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <ranges>

#include "actors/base/text.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/domain_xml.h"
#include "tools/agent/disk_records.h"
#include "tools/agent/mounts.h"
#include "tools/base/wall_clock.h"

namespace tools::agent {

namespace {

using actors::ports::Attachments;

constexpr const char* kOfPacemaker = "managed by Pacemaker";

// Only the controller knows whether it may ask the VM's manager for a migration.
std::optional<std::string> first_blocker(const std::string& definition) {
  if (const auto facts = drivers::xml::read_domain(definition))
    for (const actors::ports::Blocker& blocker : facts->requirements.blockers)
      if (!allows_precopy(blocker.kind) &&
          blocker.kind != actors::ports::BlockerKind::other_manager)
        return blocker.what;
  return std::nullopt;
}

// `virsh edit` changes only the definition of the next start, but the controller follows the labels
// of the running VM.
std::optional<std::string> pending_label(const Definitions& vm) {
  const auto now = drivers::xml::read_domain(vm.running);
  const auto later = drivers::xml::read_domain(vm.next_start);
  if (!now || !later) return std::nullopt;
  for (const std::string& label : later->requirements.labels)
    if (std::ranges::count(now->requirements.labels, label) == 0)
      return "its label " + actors::as_name(label) +
             " counts only from its next start; set its labels with `virsh metadata --config "
             "--live`";
  return std::nullopt;
}

// When a target removes the copy of a failed migration, its libvirt deletes the TPM's state. On
// shared storage, that is the state of the VM that still runs (libvirt.md §9).
std::optional<std::string> shared_tpm_state(Prober& prober, const std::string& xml) {
  const auto state = drivers::xml::read_tpm_state(xml);
  if (!state) return std::nullopt;
  const Probed probed = prober.run("tpm", [settings = prober.settings(), path = *state] {
    const std::string resolved = resolve(settings, path);
    const bool shared = is_shared(settings, mount_of(settings, resolved), resolved);
    return found(shared ? Condition::ok : Condition::local_file);
  });
  if (probed.status.condition == Condition::local_file) return std::nullopt;
  if (probed.status.condition != Condition::ok)
    return "the check of its TPM state has not ended in time";
  return "its TPM state is on shared storage, where libvirt deletes it if a migration fails; "
         "keep " +
         actors::as_name(*state) + " on a local disk";
}

// See Attachments::state_version. The agent sees only when these files have changed, and does not
// read them. A folder that hangs gives an empty version.
std::optional<std::string> state_version(Prober& prober, const std::vector<std::string>& files) {
  if (files.empty()) return std::nullopt;
  const auto times_of_change = [settings = prober.settings(), files] {
    Probed out;
    for (const std::string& file : files)
      if (struct stat state{}; stat(reach(settings, resolve(settings, file)).c_str(), &state) == 0)
        out.version += fmt::format("{}.{} ", state.st_mtim.tv_sec, state.st_mtim.tv_nsec);
    return out;
  };
  return prober.run("state files", times_of_change).version;
}

// Storage servers are left out, because they would log a connection every 30 s.
bool may_block(const Resource& resource) {
  return is_network(resource.kind) || (is_storage(resource.kind) && !is_backend(resource.kind));
}

bool blocks(const ResourceStatus& status) {
  return is_local(status.condition) || status.condition == Condition::deleted ||
         (is_storage(status.resource.kind) && status.condition == Condition::missing);
}

std::optional<actors::ports::LocalDisks> local_disks_in(const std::vector<Probed>& probed) {
  auto local = probed |
               std::views::filter([](const Probed& one) { return is_local_disk(one.status); }) |
               std::views::transform(&Probed::local);
  if (local.empty()) return std::nullopt;
  actors::Kib size;
  for (const actors::ports::LocalDisks& one : local)
    size += one.size;
  return {{coarse(size), std::ranges::max(local, {}, &actors::ports::LocalDisks::size).folder}};
}

std::vector<ResourceStatus> statuses_of(const std::vector<Probed>& probed) {
  return probed | std::views::transform(&Probed::status) | std::ranges::to<std::vector>();
}

// libvirt writes this into the VM's status file. Its API reports it only as a translated text.
constexpr std::string_view kTainted = "<taint flag='custom-monitor'/>";

/// The VM's QEMU. It keeps the files that it has opened, even if others take their place.
struct QemuProcess {
  // libvirt writes the pid file when it starts QEMU, also for an incoming migration. These files of
  // /proc answer even if a mount hangs.
  QemuProcess(const AgentSettings& settings, const std::string& name) {
    const std::string pid_file = settings.pid_folder + '/' + name + ".pid";
    const auto status = read_file(settings.pid_folder + '/' + name + ".xml");
    is_tainted = status && status->contains(kTainted);
    struct stat state{};
    if (stat(pid_file.c_str(), &state) != 0) return;
    began = std::chrono::seconds{state.st_mtime};
    if (wall_clock() - began < std::chrono::seconds{5}) return;  // it may still open its disks
    const auto folder = std::filesystem::path{settings.proc} / first_word(pid_file);
    std::error_code closed;
    for (const std::string& fd : names_in(folder / "fd"))
      if (const auto path = read_symlink(folder / "fd" / fd, closed); path.is_absolute())
        open_files.emplace(path, read_file(folder / "fdinfo" / fd).value_or(""));
  }

  // After a reconnect, a network file system may show a file as deleted that is still there.
  bool has_lost(const Probed& image) const {
    if (open_files.empty()) return false;
    if (image.is_gone) return true;
    if (!image.file) return image.status.condition == Condition::missing;
    const std::string inode = "\nino:\t" + std::to_string(image.file->inode) + '\n';
    return std::ranges::none_of(open_files, [&](const auto& one) {
      return one.first == image.file->path || one.second.contains(inode);
    });
  }

  bool is_tainted = false;  ///< somebody has used `virsh qemu-monitor-command`
  reactor::Duration began = reactor::Duration::max();  ///< since 1970
  std::multimap<std::string, std::string> open_files;  ///< path and fdinfo; empty: not known
};

}  // namespace

// An inode number is unique only within its file system, so the file's name counts, too.
std::vector<std::string> exclusive_disks(const std::string& xml,
                                         const std::vector<ResourceStatus>& probed) {
  std::vector<std::string> out = drivers::xml::read_network_disks(xml);
  const std::vector<Resource> images = drivers::xml::read_images(xml);
  for (const ResourceStatus& status : probed) {
    const Resource& disk = status.resource;
    if (!disk.writable || disk.shareable || status.identity.empty() || is_local(status.condition) ||
        !std::ranges::binary_search(images, disk))
      continue;
    const bool by_inode = status.identity.contains(" inode ");
    out.push_back(by_inode ? disk.id.substr(disk.id.rfind('/') + 1) + ", " + status.identity
                           : status.identity);
  }
  out.resize(std::min(out.size(), Attachments::kMax));
  return out;
}

std::optional<actors::ports::InventoryVm> Inspection::summary(const Definitions& vm) {
  const auto facts = drivers::xml::summary_of(vm.running);
  if (!facts) return std::nullopt;
  std::set<std::string> backends;
  for (const Resource& resource : facts->resources)
    if (is_backend(resource.kind)) backends.insert(resource.id);
  const std::vector<Probed> probed = probe(vm, facts->needs.name, may_block, Content::unread);
  std::vector<ResourceStatus> statuses = statuses_of(probed);
  Attachments attachments{.disks = exclusive_disks(vm.running, statuses),
                          .state_version = state_version(prober_, facts->state_files),
                          .local_disks = local_disks_in(probed)};
  for (ResourceStatus& status : statuses) {
    if (!status.backend.empty()) backends.insert(status.backend);
    if (blocks(status) && attachments.blockers.size() < Attachments::kMax)
      attachments.blockers.push_back(std::move(status));
  }
  attachments.backends.assign(backends.begin(), backends.end());
  attachments.backends.resize(std::min(backends.size(), Attachments::kMax));
  const actors::ports::VmRequirements& requirements = facts->needs;
  return {{requirements.vm, requirements.name, facts->vcpus, requirements.memory,
           why_unmovable(vm, requirements.name), std::move(attachments)}};
}

actors::ports::ProbeResult Inspection::all_of(const Definitions& vm) {
  const auto facts = drivers::xml::read_domain(vm.running);
  if (!facts) return {.unmovable = "its definition cannot be read"};
  return {
      .resources = statuses_of(probe(
          vm, facts->requirements.name, [](const Resource&) { return true; }, Content::checksum)),
      .unmovable = why_unmovable(vm, facts->requirements.name)};
}

std::optional<std::string> Inspection::why_unmovable(const Definitions& vm,
                                                     const std::string& name) {
  if (pacemaker_.manages(name)) return kOfPacemaker;
  if (auto now = first_blocker(vm.running)) return now;
  if (const auto later = first_blocker(vm.next_start)) return "after its next start: " + *later;
  if (auto label = pending_label(vm)) return label;
  return shared_tpm_state(prober_, vm.running);
}

// Ignores a resource of the next start if this host lacks it, too.
std::vector<Probed> Inspection::probe(const Definitions& vm, const std::string& name,
                                      bool (*wanted)(const Resource&), Content content) {
  std::vector<Resource> in_use = drivers::xml::read_resources(vm.running);
  // A running VM also shows the address from qemu.conf, for which the target uses its own.
  std::erase_if(
      in_use, [](const Resource& one) { return one.kind == actors::ports::ResourceKind::address; });
  std::vector<Resource> all;
  std::ranges::set_union(in_use, drivers::xml::read_resources(vm.next_start),
                         std::back_inserter(all));
  for (const std::string& snapshot : vm.snapshots)
    std::ranges::move(drivers::xml::read_snapshot_resources(snapshot), std::back_inserter(all));
  // libvirt saves the definition there after the switch. If that fails, the VM is lost.
  all.push_back({actors::ports::ResourceKind::path, "/etc/libvirt", true});
  std::erase_if(all, std::not_fn(wanted));
  std::vector<Probed> probed = prober_.probe(libvirt_, all, content);
  const QemuProcess qemu{prober_.settings(), name};  // now the kernel knows which files are gone
  const std::vector<Resource> images = drivers::xml::read_images(vm.running);
  std::vector<Probed> out;
  for (Probed& one : probed) {
    const Resource& resource = one.status.resource;
    Condition& condition = one.status.condition;
    if (condition == Condition::missing && !std::ranges::binary_search(in_use, resource)) continue;
    if (qemu.is_tainted && resource.kind == actors::ports::ResourceKind::emulator &&
        condition == Condition::ok)
      condition = Condition::tainted;
    if (one.installed > qemu.began) condition = Condition::replaced;
    if (std::ranges::binary_search(images, resource) && qemu.has_lost(one))
      condition = Condition::deleted;
    out.push_back(std::move(one));
  }
  return out;
}

}  // namespace tools::agent
