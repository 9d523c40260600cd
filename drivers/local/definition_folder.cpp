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
using reactor::Result;
using reactor::Unit;

namespace {

std::optional<KeptDefinition> read_definition(const std::string& path) {
  const auto text = reactor::read_file(path, DefinitionFolder::kMaxFileBytes);
  return text.ok() ? parse_definition(text.value()) : std::nullopt;
}

std::string file_text(const KeptDefinition& definition) {
  return actors::json_text(definition) + "\n" + definition.xml;
}

std::size_t cost_of(const KeptDefinition& definition) {
  std::size_t bytes = definition.xml.size();
  for (const actors::ports::VmSnapshot& snapshot : definition.snapshots)
    bytes += snapshot.xml.size();
  if (definition.state)
    for (const actors::ports::StateFile& file : definition.state->files)
      bytes += file.content.size();
  return std::max(bytes, DefinitionFolder::kMinBytes);
}

}  // namespace

std::optional<KeptDefinition> parse_definition(std::string_view text) {
  const std::size_t end = text.find('\n');
  KeptDefinition out;
  if (end == text.npos || !actors::from_stored_text(text.substr(0, end), out)) return std::nullopt;
  out.xml = text.substr(end + 1);
  auto summary = xml::summary_of(out.xml);
  if (!summary || out.host.text.empty()) return std::nullopt;
  out.summary = *std::move(summary);
  return out;
}

DefinitionFolder::DefinitionFolder(os::DiskQueue& disk, std::string folder)
    : disk_(disk), folder_(std::move(folder)) {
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

// The controller puts each definition again every minute, and that repeats a failed write.
Result<Unit> DefinitionFolder::put(const VmId& vm, KeptDefinition definition) {
  const KeptDefinition* known = find(vm);
  const bool is_saved = known != nullptr && !unsaved_.contains(vm);
  const auto fits = [&] {
    return file_text(definition).size() <= kMaxFileBytes && make_room(vm, definition);
  };
  if (is_saved && file_text(*known) == file_text(definition)) return Unit{};
  if (!definition.snapshots.empty() && !fits()) {  // they matter least, and need the most room
    log_if_new({reactor::Errc::refused, "the snapshots' metadata on " + definition.host.text +
                                            " is too large, so nemuri keeps only the rest"});
    definition.snapshots.clear();
    return put(vm, std::move(definition));
  }
  if (!fits()) {
    const reactor::Error full{reactor::Errc::refused,
                              "the definitions of " + definition.host.text + " exceed 32 MiB"};
    log_if_new(full);
    return full;
  }
  (void)Definitions::put(vm, std::move(definition));
  const std::uint64_t number = ++writes_;
  unsaved_[vm] = number;
  disk_.run(writing({vm}), [this, vm, number](const Result<Unit>& written) {
    if (!written.ok()) return log_if_new(written.error());
    const auto newest = unsaved_.find(vm);
    if (newest != unsaved_.end() && newest->second == number) unsaved_.erase(newest);
  });
  return Unit{};
}

void DefinitionFolder::drop(const VmId& vm) {
  disk_.save("the deletion of a VM's definition", [file = folder_ + "/" + vm.text()] {
    std::remove(file.c_str());
    return Unit{};
  });
  unsaved_.erase(vm);
  Definitions::drop(vm);
}

void DefinitionFolder::confirm(const std::vector<VmId>& vms,
                               const actors::ports::Done<Unit>& done) {
  std::vector<VmId> open = vms;
  std::erase_if(open, [this](const VmId& vm) { return !unsaved_.contains(vm); });
  if (open.empty()) return done(Unit{});
  disk_.run(writing(open), done);
}

// Returns a job that writes the definitions as they are now.
os::DiskQueue::Job DefinitionFolder::writing(const std::vector<VmId>& vms) const {
  std::map<std::string, std::string> files;
  for (const VmId& vm : vms)
    files[folder_ + "/" + vm.text()] = file_text(all().at(vm));
  return [folder = folder_, files = std::move(files)] {
    auto step = os::make_private_folder(folder);
    for (const auto& [path, text] : files)
      if (step.ok()) step = os::write_private_file(path, text);
    return step;
  };
}

void DefinitionFolder::log_if_new(const reactor::Error& error) {
  if (last_error_ == error.detail) return;
  last_error_ = error.detail;
  log::error("cannot keep a VM's definition for `nemuri recover`: {}", last_error_);
}

}  // namespace drivers::local
