#include "tools/daemon/recover/definitions.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <pugixml.hpp>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/xml/domain_xml.h"
#include "reactor/fd.h"

namespace recover {

namespace {

std::optional<Definition> read_definition(const std::string& path) {
  const auto text = reactor::read_file(path);
  const std::size_t end = text.ok() ? text.value().find('\n') : std::string::npos;
  Definition out;
  if (end == std::string::npos || !actors::from_json_text(text.value().substr(0, end), out))
    return std::nullopt;
  out.xml = text.value().substr(end + 1);
  return drivers::xml::read_domain(out.xml) ? std::optional{out} : std::nullopt;
}

std::size_t cost_of(const Definition& definition) {
  return std::max(definition.xml.size(), Definitions::kMinBytes);
}

// The agent of a host that returns starts a VM with `manage=no` without asking the controller.
std::string tie_of(const Definition& definition) {
  const auto has = [&](const char* tag) { return definition.xml.find(tag) != std::string::npos; };
  const auto facts = drivers::xml::read_domain(definition.xml);
  const auto needs = facts ? facts->requirements : actors::ports::VmRequirements{};
  if (std::ranges::count(needs.labels, actors::ports::kLeaveAlone) > 0)
    return "has the label manage=no, so its old host may start it by itself";
  if (has("<tpm")) return "has TPM state on that host, without which encrypted disks stay locked";
  if (has("<nvram")) return "has UEFI variables on that host, such as its boot entries";
  for (const actors::ports::Blocker& blocker : needs.blockers)
    if (!allows_precopy(blocker.kind)) return "is bound to that host: " + blocker.what;
  return definition.unmovable ? "is bound to that host: " + *definition.unmovable : "";
}

}  // namespace

std::optional<Definition> definition_of(const VmId& vm, const HostId& host,
                                        const actors::ports::Description& description) {
  using actors::ports::SnapshotKind, actors::ports::VmSnapshot;
  const auto facts = drivers::xml::read_domain(description.xml);
  if (!facts || facts->requirements.vm != vm) return std::nullopt;
  const auto flags =
      std::ranges::count(description.snapshots, SnapshotKind::autostart, &VmSnapshot::kind);
  return Definition{.host = host,
                    .name = actors::clean_name(facts->requirements.name),
                    .autostart = flags > 0,
                    .xml = description.xml};
}

// Backing files do not count, because a VM that is shut off does not list them.
Summary summary_of(const Definition& definition) {
  constexpr auto kSources =
      "/domain/devices/disk[not(@device='cdrom')]/source/@*[name()='file' or name()='dev' or "
      "name()='dir' or name()='pool' or name()='volume' or name()='name'] | "
      "/domain/devices/disk/source/host/@name";
  pugi::xml_document document;
  document.load_buffer(definition.xml.data(), definition.xml.size());
  pugi::xpath_node_set sources = document.select_nodes(kSources);
  sources.sort();
  std::string disks;
  for (const pugi::xpath_node& source : sources)
    disks += (disks.empty() ? "" : " ") + actors::shell_word(source.attribute().value());
  return {disks.empty() ? "none" : actors::clean(disks, 4'000), actors::clean(tie_of(definition))};
}

Definitions::Definitions(std::string folder) : folder_(std::move(folder)) {
  std::error_code error;
  for (std::filesystem::directory_iterator file{folder_, error}, end; !error && file != end;
       file.increment(error)) {
    const auto vm = VmId::parse(file->path().filename().string());
    if (auto definition = vm ? read_definition(file->path()) : std::nullopt)
      all_[*vm] = *std::move(definition);
    else if (vm)
      drivers::log::warn("{} is damaged, so nemuri ignores it", file->path().string());
  }
}

const Definition* Definitions::find(const VmId& vm) const {
  const auto found = all_.find(vm);
  return found == all_.end() ? nullptr : &found->second;
}

// Deleted VMs give up their room first.
bool Definitions::make_room(const VmId& vm, const Definition& definition) {
  std::size_t bytes = cost_of(definition);
  std::vector<VmId> deleted;
  for (const auto& [id, other] : all_) {
    if (id == vm || other.host != definition.host) continue;
    bytes += cost_of(other);
    if (other.gone_at) deleted.push_back(id);
  }
  for (; bytes > kBytesOfHost && !deleted.empty(); deleted.pop_back()) {
    bytes -= cost_of(all_.at(deleted.back()));
    drop(deleted.back());
  }
  return bytes <= kBytesOfHost;
}

reactor::Result<reactor::Unit> Definitions::put(const VmId& vm, Definition definition) {
  if (const Definition* known = find(vm); known && *known == definition) return reactor::Unit{};
  if (!make_room(vm, definition))
    return reactor::Error{reactor::Errc::refused,
                          "the definitions of " + definition.host.text + " exceed 32 MiB"};
  const auto made = drivers::os::make_private_folder(folder_);
  if (!made.ok()) return made.error();
  auto written = drivers::os::write_private_file(
      folder_ + "/" + vm.text(), actors::json_text(definition) + "\n" + definition.xml);
  if (written.ok()) all_[vm] = std::move(definition);
  return written;
}

void Definitions::drop(const VmId& vm) {
  std::remove((folder_ + "/" + vm.text()).c_str());
  all_.erase(vm);
}

}  // namespace recover
