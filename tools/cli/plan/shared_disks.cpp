#include "tools/cli/plan/shared_disks.h"

#include <algorithm>
#include <filesystem>

namespace tools::cli {

namespace {

using drivers::libvirt::SeenStoragePool;

bool is_within(const std::string& path, std::string_view folder) {
  if (folder.empty()) return false;
  while (folder.ends_with('/'))
    folder.remove_suffix(1);
  return path.starts_with(folder) && (path.size() == folder.size() || path[folder.size()] == '/');
}

bool has_shared_type(const SeenStoragePool& pool) {
  constexpr auto kTypes = std::to_array<std::string_view>(
      {"gluster", "iscsi", "iscsi-direct", "mpath", "netfs", "rbd", "scsi", "vstorage"});
  return std::ranges::contains(kTypes, pool.type);
}

// A pool of LUNs has a path such as /dev/disk/by-path, in which the local disks are, too.
bool holds(const SeenStoragePool& pool, const std::string& path) {
  if (pool.type == "iscsi" || pool.type == "scsi")
    return is_within(path, pool.path) &&
           (path.contains("-iscsi-") || path.contains("-fc-") || path.contains("/unit:"));
  return is_within(path, pool.path);
}

bool is_named_by(const std::string& name, const WatchedHost& host, const std::string& path) {
  const auto is_its_pool = [&](const auto& pool) { return pool.name == name && holds(pool, path); };
  return is_within(path, name) || std::ranges::any_of(host.objects.storage_pools, is_its_pool);
}

bool lists(const WatchedHost& host, const std::filesystem::path& file) {
  return std::ranges::any_of(host.objects.storage_pools, [&](const SeenStoragePool& pool) {
    return pool.path == file.parent_path() && pool.volumes.contains(file.filename());
  });
}

}  // namespace

// A folder that hosts mount by themselves is a plain pool for libvirt. Other hosts then list the
// disks of a VM that does not run there. Some may be old copies, and libvirt's lists may be out of
// date, so the majority of the disks decides.
SharedDisks::SharedDisks(const std::vector<WatchedHost>& hosts, std::vector<std::string> named)
    : named_(std::move(named)) {
  std::map<std::string, std::int64_t> votes;
  for (const WatchedHost& host : hosts)
    for (const drivers::libvirt::SeenVm& vm : host.vms) {
      if (!host.resources.contains(vm.id)) continue;
      for (const actors::ports::Resource& disk : host.resources.at(vm.id)) {
        const auto path = path_of(host, disk);
        if (!path) continue;
        const bool is_listed = std::ranges::any_of(hosts, [&](const WatchedHost& other) {
          return &other != &host && lists(other, *path);
        });
        votes[std::filesystem::path{*path}.parent_path()] += is_listed ? 1 : -1;
      }
    }
  for (const auto& [folder, lead] : votes)
    if (lead > 0) listed_elsewhere_.insert(folder);
}

std::optional<std::string> SharedDisks::path_of(const WatchedHost& host,
                                                const actors::ports::Resource& disk) {
  using actors::ports::ResourceKind;
  if (!disk.writable || disk.shareable) return std::nullopt;
  if (disk.kind == ResourceKind::file) return disk.id;
  if (disk.kind != ResourceKind::volume) return std::nullopt;
  const std::size_t slash = disk.id.find('/');
  const auto& pools = host.objects.storage_pools;
  const auto pool = std::ranges::find(pools, disk.id.substr(0, slash), &SeenStoragePool::name);
  if (pool == pools.end()) return disk.id;
  if (pool->path.empty()) return std::nullopt;
  return pool->path + disk.id.substr(slash);
}

bool SharedDisks::is_shared(const WatchedHost& host, const std::string& path) const {
  const auto is_shared_pool = [&](const SeenStoragePool& pool) {
    return has_shared_type(pool) && holds(pool, path);
  };
  return std::ranges::any_of(named_,
                             [&](const auto& one) { return is_named_by(one, host, path); }) ||
         std::ranges::any_of(host.objects.storage_pools, is_shared_pool) ||
         listed_elsewhere_.contains(std::filesystem::path{path}.parent_path());
}

std::vector<std::string> names_without_disk(const std::vector<WatchedHost>& hosts,
                                            std::vector<std::string> named) {
  for (const WatchedHost& host : hosts)
    for (const auto& [vm, disks] : host.resources)
      for (const actors::ports::Resource& disk : disks)
        if (const auto path = SharedDisks::path_of(host, disk))
          std::erase_if(named, [&](const auto& one) { return is_named_by(one, host, *path); });
  return named;
}

}  // namespace tools::cli
