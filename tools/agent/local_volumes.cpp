#include "tools/agent/local_volumes.h"

#include <filesystem>

#include "actors/base/text.h"
#include "actors/ports/preflight.h"
#include "drivers/xml/disks_xml.h"
#include "drivers/xml/node_text.h"
#include "tools/agent/disk_records.h"
#include "tools/agent/files.h"
#include "tools/agent/mounts.h"

namespace tools::agent {

namespace {

// libvirt's own list would wait for a storage pool on a hung mount, so we read its files.
std::vector<std::string> folders_of_pools(const AgentSettings& settings) {
  const auto pools = std::filesystem::path{settings.qemu_conf}.replace_filename("storage");
  std::vector<std::string> out;
  for (const std::string& file : names_in(pools))
    if (file.ends_with(".xml"))
      out.append_range(drivers::xml::texts_at(
          text_of(pools / file),
          "pool[@type='dir' or @type='fs' or @type='logical' or @type='zfs']/target/path/text()"));
  return out;
}

// The folder of a volume group is in /dev, so its file system says nothing about the group.
Probed list_if_local(const AgentSettings& settings, const std::string& folder) {
  const std::string resolved = resolve(settings, folder);
  Probed out;
  if (is_shared(settings, mount_of(settings, resolved), resolved)) return out;
  out.names = names_in(reach(settings, resolved));
  std::error_code unknown;
  const auto space = std::filesystem::space(reach(settings, resolved), unknown);
  if (unknown || resolved.starts_with("/dev/")) return out;
  const std::uintmax_t room = space.available - std::min(space.available, space.capacity / 10);
  out.room = actors::Kib{static_cast<std::int64_t>(room / 1'024)};
  return out;
}

}  // namespace

LocalStorage local_storage(Prober& prober) {
  LocalStorage out;
  for (const std::string& folder : folders_of_pools(prober.settings())) {
    const Probed listed = prober.run("volumes " + folder, [settings = prober.settings(), folder] {
      return list_if_local(settings, folder);
    });
    for (const std::string& name : listed.names)
      if (out.volumes.size() < actors::ports::HostFacts::kMaxLocalVolumes &&
          !drivers::xml::is_hidden_volume(name))
        out.volumes.push_back(actors::clean((std::filesystem::path{folder} / name).string()));
    if (listed.room && out.room.folders.size() < actors::ports::DiskRoom::kMaxFolders)
      out.room.folders[actors::clean(folder)] = coarse(*listed.room);
  }
  return out;
}

}  // namespace tools::agent
