#include "actors/inventory/vm_entry.h"

namespace actors {

using ports::DomainState;

namespace {

std::optional<HostId> find_copy(const VmEntry& vm, const auto& is_so, const Ends& but = {}) {
  for (const auto& [host, copy] : vm.copies)
    if (is_so(copy) && !but.has(host) && vm.is_unsettled(host)) return host;
  return std::nullopt;
}

}  // namespace

const Copy& VmEntry::on(const HostId& host) const {
  static const Copy kAbsent;
  const auto found = copies.find(host);
  return found == copies.end() ? kAbsent : found->second;
}

bool VmEntry::is_unsettled(const HostId& host) const {
  const Copy& copy = on(host);
  const bool idle_at_home = host == home && runs_here(copy.state) && copy.job == ports::Job::none;
  return !is_gone(copy.state) && !idle_at_home && !is_followed(host);
}

std::optional<HostId> host_where(const VmEntry& vm, bool (*is_so)(DomainState), const Ends& but) {
  return find_copy(vm, [&](const Copy& copy) { return is_so(copy.state); }, but);
}

bool is_settled(const VmEntry& vm) {
  const auto superseded = [&](const HostId& host) { return vm.on(host).is_superseded(); };
  return std::ranges::all_of(vm.unverified, superseded) &&
         !find_copy(vm, [](const Copy& copy) { return !copy.is_superseded(); });
}

// In postcopy, the source must report that it has handed the VM over. A host with the complete VM
// is then not the source: somebody has started the VM there again. Before postcopy, the source may
// not have reported yet, so the VM's home counts.
std::optional<Ends> ends_of(const VmEntry& vm) {
  HostId switched, copying = vm.home, arrived;
  std::vector<HostId> paused;
  for (const auto& [host, copy] : vm.copies) {
    if (copy.is_superseded() || !vm.is_unsettled(host)) continue;
    if (copy.leaves()) (has_switched(copy.state) ? switched : copying) = host;
    if (runs_in_part(copy.state)) arrived = host;
    if (copy.state == DomainState::paused_migrating) paused.push_back(host);
  }
  const bool in_postcopy = !switched.text.empty() || !arrived.text.empty();
  Ends ends{in_postcopy ? switched : copying, arrived};
  std::erase(paused, ends.source);
  if (ends.target.text.empty() && paused.size() == 1) ends.target = paused.front();
  return ends.has({}) ? std::nullopt : std::optional{ends};
}

std::optional<HostId> migrates_elsewhere(const VmEntry& vm, const HostId& host) {
  const auto sends = [](const Copy& copy) { return copy.leaves() && !is_failed(copy.state); };
  const auto receives = [](DomainState state) {
    return state == DomainState::running_postcopy || state == DomainState::paused_migrating;
  };
  return host_where(vm, receives, {host, {}}) ? find_copy(vm, sends, {host, {}}) : std::nullopt;
}

bool has_both_parts(const VmEntry& vm) {
  return host_where(vm, has_switched) && host_where(vm, runs_in_part);
}

std::optional<HostId> third_copy_on(const VmEntry& vm, const Ends& ends) {
  return find_copy(vm, [](const Copy&) { return true; }, ends);
}

std::optional<HostId> duplicate_on(const VmEntry& vm) {
  if (auto other = migrates_elsewhere(vm, vm.home); other && vm.runs()) return other;
  return find_copy(vm, [](const Copy& copy) { return copy.mark == CopyMark::duplicate; });
}

std::optional<HostId> superseded_on(const VmEntry& vm) {
  return find_copy(vm, [](const Copy& copy) { return copy.is_superseded(); });
}

bool is_alone(const VmEntry& vm, const HostId& host) {
  if (vm.operation && vm.operation->status != Operation::Status::closed) return false;
  const auto ends = ends_of(vm);
  return is_part(vm.on(host).state) && !(ends && (vm.runs() || !third_copy_on(vm, *ends)));
}

bool is_overtaken(const VmEntry& vm, bool source_answers) {
  const ports::SavedMigration& saved = vm.operation->saved;
  const Copy& source = vm.on(saved.source);
  const bool left = source_answers && !vm.is_unsettled(saved.source);
  return saved.is_later(source.domain_id) || (left && has_switched(vm.on(saved.target).state));
}

bool is_ours(const VmEntry& vm, const Ends& ends, bool source_answers) {
  return vm.is_inherited() && vm.operation->saved.source == ends.source &&
         vm.operation->saved.target == ends.target && !is_overtaken(vm, source_answers);
}

std::optional<HostId> last_host_of(const VmEntry& vm) {
  std::optional<HostId> last;
  for (const auto& [host, copy] : vm.copies)
    if (copy.is_shut_off() && (!last || copy.last_end > vm.on(*last).last_end)) last = host;
  return last;
}

}  // namespace actors
