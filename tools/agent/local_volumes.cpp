#include "tools/agent/local_volumes.h"

#include <filesystem>

#include "actors/base/text.h"
#include "actors/ports/preflight.h"
#include "drivers/xml/node_text.h"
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

Probed list_if_local(const AgentSettings& settings, const std::string& folder) {
  const std::string resolved = resolve(settings, folder);
  Probed out;
  if (!is_shared(settings, mount_of(settings, resolved), resolved))
    out.names = names_in(reach(settings, resolved));
  return out;
}

}  // namespace

std::vector<std::string> local_volumes(Prober& prober) {
  std::vector<std::string> out;
  for (const std::string& folder : folders_of_pools(prober.settings())) {
    const Probed listed = prober.run("volumes " + folder, [settings = prober.settings(), folder] {
      return list_if_local(settings, folder);
    });
    for (const std::string& name : listed.names)
      if (out.size() < actors::ports::HostFacts::kMaxLocalVolumes)
        out.push_back(actors::clean((std::filesystem::path{folder} / name).string()));
  }
  return out;
}

}  // namespace tools::agent
