#include "drivers/local/definition_folder.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/xml/domain_xml.h"
#include "reactor/fd.h"

namespace drivers::local {

using actors::VmId;
using actors::ports::KeptDefinition;

namespace {

std::optional<KeptDefinition> read_definition(const std::string& path) {
  const auto text = reactor::read_file(path);
  const std::size_t end = text.ok() ? text.value().find('\n') : std::string::npos;
  KeptDefinition out;
  if (end == std::string::npos || !actors::from_json_text(text.value().substr(0, end), out))
    return std::nullopt;
  out.xml = text.value().substr(end + 1);
  auto summary = xml::summary_of(out.xml);
  if (!summary) return std::nullopt;
  out.summary = *std::move(summary);
  return out;
}

std::string file_text(const KeptDefinition& definition) {
  return actors::json_text(definition) + "\n" + definition.xml;
}

std::size_t cost_of(const KeptDefinition& definition) {
  return std::max(definition.xml.size(), DefinitionFolder::kMinBytes);
}

}  // namespace

DefinitionFolder::DefinitionFolder(std::string folder) : folder_(std::move(folder)) {
  std::error_code error;
  for (std::filesystem::directory_iterator file{folder_, error}, end; !error && file != end;
       file.increment(error)) {
    const auto vm = VmId::parse(file->path().filename().string());
    if (auto definition = vm ? read_definition(file->path()) : std::nullopt)
      (void)Definitions::put(*vm, *std::move(definition));
    else if (vm)
      log::warn("{} is damaged, so nemuri ignores it", file->path().string());
  }
}

// Deleted VMs give up their room first.
bool DefinitionFolder::make_room(const VmId& vm, const KeptDefinition& definition) {
  std::size_t bytes = cost_of(definition);
  std::vector<VmId> deleted;
  for (const auto& [id, other] : all()) {
    if (id == vm || other.host != definition.host) continue;
    bytes += cost_of(other);
    if (other.gone_at) deleted.push_back(id);
  }
  for (; bytes > kBytesOfHost && !deleted.empty(); deleted.pop_back()) {
    bytes -= cost_of(all().at(deleted.back()));
    drop(deleted.back());
  }
  return bytes <= kBytesOfHost;
}

reactor::Result<reactor::Unit> DefinitionFolder::put(const VmId& vm, KeptDefinition definition) {
  if (const KeptDefinition* known = find(vm); known && file_text(*known) == file_text(definition))
    return reactor::Unit{};
  auto written = write(vm, definition);
  if (written.ok()) return Definitions::put(vm, std::move(definition));
  if (std::exchange(last_error_, written.error().detail) != written.error().detail)
    log::error("cannot keep a VM's definition for `nemuri recover`: {}", last_error_);
  return written;
}

reactor::Result<reactor::Unit> DefinitionFolder::write(const VmId& vm,
                                                       const KeptDefinition& definition) {
  if (!make_room(vm, definition))
    return reactor::Error{reactor::Errc::refused,
                          "the definitions of " + definition.host.text + " exceed 32 MiB"};
  const auto made = os::make_private_folder(folder_);
  if (!made.ok()) return made.error();
  return os::write_private_file(folder_ + "/" + vm.text(), file_text(definition));
}

void DefinitionFolder::drop(const VmId& vm) {
  std::remove((folder_ + "/" + vm.text()).c_str());
  Definitions::drop(vm);
}

}  // namespace drivers::local
