#include "actors/pool/vm_lookup.h"

#include <fmt/format.h>

#include "actors/base/text.h"

namespace actors {

std::vector<InactiveVm> inactive_vms(const Pool& pool) {
  std::vector<InactiveVm> out;
  const std::map<VmId, Defined> defined = shut_off(pool);
  out.reserve(defined.size());
  for (const auto& [vm, where] : defined)
    out.push_back({vm, pool.name_of_vm(vm), where.last->name(), where});
  for (const auto& [id, host] : pool.hosts)
    for (const VmId& vm : host.watched()) {
      const Copy& part = pool.inventory.at(vm).on(id);
      if (!is_part(part.state) || pool.vms.contains(vm) || defined.contains(vm)) continue;
      if (part.alone_since || !ends_of(pool.inventory.at(vm)))
        out.push_back({vm, part.name.empty() ? vm.text() : part.name, id, std::nullopt});
    }
  return out;
}

std::string why_not_start(const Pool& pool, const InactiveVm& vm) {
  if (vm.defined) return why_not_start(pool, vm.id, *vm.defined);
  const char* what =
      has_both_parts(pool.inventory.at(vm.id))
          ? " has a part of its migration, and another host may have the rest"
          : " has a copy of it that is starting or incomplete, and no other host shows the rest";
  return vm.host.text + what + type_recover(vm.name, vm.id);
}

std::optional<Reason> why_not_yet(const Pool& pool, const InactiveVm& vm) {
  const Host& host = pool.hosts.at(vm.host);
  if (const auto start = host.starts.find(vm.id); start != host.starts.end()) {
    Reason why = start->second.waits().value_or(Reason{ReasonCode::start_begun});
    why.about = vm.host.text;
    return why;
  }
  if (!host.autostart.pending.contains(vm.id)) return std::nullopt;
  return Reason{.code = ReasonCode::autostart_pending, .about = vm.host.text};
}

VmNames running_vms(const Pool& pool) {
  VmNames out;
  out.reserve(pool.vms.size());
  for (const auto& [id, vm] : pool.vms)
    out.emplace_back(id, vm.name);
  return out;
}

// A UUID never matches a name. Otherwise a VM named after another VM's UUID could take its place.
reactor::Result<VmId> find_vm(const VmNames& vms, const std::string& word) {
  const auto uuid = VmId::parse(word);
  std::set<VmId> found;
  for (const auto& [id, name] : vms)
    if (uuid ? id == *uuid : name == word) found.insert(id);
  if (found.size() == 1) return *found.begin();
  if (found.empty())
    return reactor::Error{reactor::Errc::vanished, "no VM that runs is called '" + word + "'"};
  return reactor::Error{reactor::Errc::refused,
                        fmt::format("several VMs are called '{}'; give a UUID, such as {}", word,
                                    found.begin()->text())};
}

reactor::Result<InactiveVm> find_inactive(const Pool& pool, const std::string& word) {
  const std::vector<InactiveVm> all = inactive_vms(pool);
  VmNames names;
  for (const InactiveVm& vm : all)
    names.emplace_back(vm.id, vm.name);
  const auto found = find_vm(names, word);
  if (found.ok()) return *std::ranges::find(all, found.value(), &InactiveVm::id);
  if (found.error().code != reactor::Errc::vanished) return found.error();
  return reactor::Error{reactor::Errc::vanished,
                        "no VM '" + word + "' is shut off; see nemuri vm list"};
}

}  // namespace actors
