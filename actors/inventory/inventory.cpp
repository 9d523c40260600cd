#include "actors/inventory/inventory.h"

namespace actors {

using ports::DomainState;
using ports::DomainStatus;
using ports::ShutoffReason;

namespace {

// A managedsave image is fresh only while libvirt says that the VM ended by a save. Otherwise
// somebody may have run the VM without the image. We also assume so if libvirtd forgot the reason.
std::optional<SavedMemory> memory_after(std::optional<SavedMemory> known,
                                        const DomainStatus& status) {
  using enum SavedMemory;
  const auto& has_memory = status.has_memory;
  if (status.shutoff != ShutoffReason::saved && has_memory == true) return outdated;
  if (status.shutoff != ShutoffReason::saved && status.shutoff != ShutoffReason::unknown)
    return std::nullopt;
  if (known == outdated || known == old_file)
    return has_memory ? std::optional{*has_memory ? outdated : old_file} : known;
  if (status.shutoff == ShutoffReason::saved) return has_memory == false ? in_file : fresh;
  return known ? std::optional{in_file} : std::nullopt;
}

std::int64_t end_after(const Copy& known, const DomainStatus& status) {
  const ShutoffReason how = likely_shutoff(status);
  if (how == ShutoffReason::migrated) return kOldDefinition;
  if (!is_intentional(how) || known.last_end >= kSavedUnseen || known.is_old())
    return known.last_end;
  return how == ShutoffReason::saved ? kSavedUnseen : kEndedUnseen;
}

// A mark lasts while the copy stays what it was. A starting VM looks like an incomplete copy.
Copy updated(const Copy& known, const DomainStatus& status) {
  Copy copy{status.state, status.domain_id, status.job, status.name, status.max_memory};
  const bool same = known.domain_id == copy.domain_id && !is_gone(copy.state) &&
                    runs_here(known.state) == runs_here(copy.state);
  if (same) copy.alone_since = known.alone_since;
  if ((known.rests() && copy.rests()) || (same && known.mark != CopyMark::contested))
    copy.mark = known.mark;
  if (!copy.is_shut_off()) return copy;
  copy.last_end = end_after(known, status);
  copy.saved = memory_after(known.saved, status);
  return copy;
}

void outdate(Copy& copy) {
  if (!copy.is_shut_off()) return;
  copy.last_end = kOldDefinition;
  if (copy.saved == SavedMemory::fresh) copy.saved = SavedMemory::outdated;
  if (copy.saved == SavedMemory::in_file) copy.saved = SavedMemory::old_file;
}

void set_home(VmEntry& vm, const HostId& home) {
  vm.home = home;
  for (auto& [host, copy] : vm.copies)
    if (host != home) outdate(copy);
}

// Without the mark, nemuri could mistake an incomplete copy for a part of a later migration, and
// the VM would get old memory. But a migration between two other hosts may be the right copy.
void mark_others(VmEntry& vm, const HostId& complete) {
  const bool migrates = migrates_elsewhere(vm, complete).has_value();
  for (auto& [host, copy] : vm.copies) {
    if (host == complete || !vm.is_unsettled(host)) continue;
    if (is_part(copy.state) && !migrates) copy.mark = CopyMark::superseded;
    if (copy.rests() && copy.mark == CopyMark::none) copy.mark = CopyMark::contested;
  }
}

// The complete VM rests on `host`. That host becomes its home only if the VM leaves its old home,
// or the old home owes an answer. So no host can keep a VM by never showing it at rest.
Observed claim(VmEntry& vm, const HostId& host, bool home_answers) {
  Copy& copy = vm.copies.at(host);
  if (vm.runs() && vm.home != host) {
    Copy& old = vm.copies[vm.home];
    if (!home_answers) {  // somebody may have saved the VM there
      if (!vm.is_unsettled(vm.home)) old = {};
      old.last_end = kOldDefinition;
      old.saved = SavedMemory::outdated;
    } else if (copy.mark != CopyMark::none) {
      copy.mark = CopyMark::duplicate;
      return Observed::duplicate;
    } else if (old.rests() && !vm.unverified.contains(vm.home) &&
               !(vm.left_home && copy.name == old.name)) {
      return Observed::contested;
    }
  }
  if (vm.home != host) set_home(vm, host);
  copy.mark = CopyMark::none;
  vm.left_home = false;
  mark_others(vm, host);
  return Observed::at_home;
}

auto saved_part(const Copy& copy) {
  return std::tuple{copy.is_shut_off(), copy.is_shut_off() ? copy.name : "", copy.last_end,
                    copy.saved};
}

void set_member(std::set<VmId>& set, const VmId& vm, bool member) {
  member ? void(set.insert(vm)) : void(set.erase(vm));
}

}  // namespace

const VmEntry& Inventory::at(const VmId& vm) const {
  static const VmEntry kUnknown;
  const auto found = entries_.find(vm);
  return found == entries_.end() ? kUnknown : found->second;
}

// All changes go through this function. It updates the indexes for `host`, and for each host that
// has or had a copy. The arguments must not point into the entry or an index.
void Inventory::edit(const VmId& vm, const HostId& host,
                     const std::function<void(VmEntry&)>& change) {
  VmEntry& entry = entries_[vm];
  std::map<HostId, Copy> before = entry.copies;
  change(entry);
  if (!host.text.empty()) before.try_emplace(host);
  for (const auto& [id, copy] : entry.copies)
    before.try_emplace(id);
  for (const auto& [id, old] : before) {
    const Copy& copy = entry.on(id);
    if (saved_part(copy) != saved_part(old)) changed_.insert(id);
    if (copy.state == DomainState::absent && saved_part(copy) == saved_part({}))
      entry.copies.erase(id);
    index(vm, entry, id);
  }
  set_member(unfollowed_, vm, entry.operation && !entry.is_followed());
  if (entry.copies.empty() && entry.unverified.empty() && !entry.runs() && !entry.operation)
    entries_.erase(vm);
}

void Inventory::index(const VmId& vm, const VmEntry& entry, const HostId& host) {
  HostCopies& there = by_host_[host];
  set_member(there.all, vm, entry.unverified.contains(host) || entry.copies.contains(host));
  set_member(there.watched, vm, entry.unverified.contains(host) || entry.is_unsettled(host));
}

void Inventory::rebuild_index() {
  for (const auto& [vm, entry] : entries_) {
    for (const HostId& host : entry.unverified)
      index(vm, entry, host);
    for (const auto& [host, copy] : entry.copies)
      index(vm, entry, host);
    set_member(unfollowed_, vm, entry.operation && !entry.is_followed());
  }
}

Observed Inventory::observe(const HostId& host, DomainStatus status, bool home_answers) {
  Observed out = Observed::nothing;
  edit(status.vm, host, [&](VmEntry& vm) {
    if (is_restored(status) && !vm.is_inherited() && !vm.is_followed(host))
      status.state = DomainState::paused;
    const Copy& copy = vm.copies[host] = updated(vm.on(host), status);
    vm.unverified.erase(host);
    if (vm.is_followed()) {
      if (copy.rests() && !vm.is_followed(host)) mark_others(vm, host);
    } else if (copy.rests()) {
      out = claim(vm, host, home_answers);
    } else if (is_gone(copy.state) && host == vm.home) {
      if (status.shutoff == ShutoffReason::migrated)
        vm.left_home = true;  // the event may have been missed
      out = Observed::gone;
    }
  });
  return out;
}

// After a migration the source has no definition, so only its event tells how the VM ended there.
// A target forgets a shutdown when it crashes, and the next controller would start the VM again.
void Inventory::observe(const ports::EventReport& event) {
  edit(event.vm, {}, [&](VmEntry& vm) {
    if (vm.home == event.host && event.domain_event != ports::DomainEvent::suspended_migrating)
      vm.left_home = event.domain_event == ports::DomainEvent::stopped_migrated;
    const bool on_target = vm.is_followed(event.host) && vm.home != event.host;
    if (on_target && event.domain_event == ports::DomainEvent::shut_down &&
        vm.on(event.host).last_end == kNoEnd)
      vm.copies[event.host].last_end = kEndedUnseen;
  });
}

void Inventory::expect(const VmId& vm, const HostId& host) {
  edit(vm, host, [&](VmEntry& entry) { entry.unverified.insert(host); });
}

void Inventory::mark(const VmId& vm, const HostId& host, CopyMark mark,
                     std::optional<reactor::Instant> alone_since) {
  edit(vm, host, [&](VmEntry& entry) {
    entry.copies[host].mark = mark;
    entry.copies[host].alone_since = alone_since;
  });
}

// A VM that migrates to this host may have arrived and ended already.
void Inventory::find_old_definitions(const HostId& host) {
  for (const VmId& id : std::set{on(host).all})
    if (const VmEntry& vm = at(id); vm.runs() && vm.home != host && !vm.is_followed(host))
      edit(id, host, [&](VmEntry& entry) { outdate(entry.copies[host]); });
}

void Inventory::note_recovery(const HostId& dead, const VmId& vm) {
  recovered_[dead].insert(vm);
  changed_.insert(dead);
}

void Inventory::outdate_recovered(const HostId& host) {
  const auto recovered = recovered_.extract(host);
  if (!recovered) return;
  for (const VmId& vm : recovered.mapped())
    edit(vm, host, [&](VmEntry& entry) { outdate(entry.copies[host]); });
  changed_.insert(host);
}

void Inventory::set_operation(const VmId& vm, std::optional<Operation> operation) {
  edit(vm, {}, [&](VmEntry& entry) {
    entry.operation = std::move(operation);
    if (entry.is_followed()) entry.home = entry.operation->saved.source;
    for (auto& [host, copy] : entry.copies)
      if (entry.is_followed(host)) copy.mark = CopyMark::none;
  });
}

void Inventory::outdate_definitions(const VmId& vm) {
  edit(vm, {}, [](VmEntry& entry) { set_home(entry, entry.home); });
}

void Inventory::outdate_earlier_than(const HostId& host) {
  for (const VmId& vm : std::set{on(host).all})
    edit(vm, {}, [&](VmEntry& entry) {
      const Copy latest = entry.on(host);
      for (auto& [id, copy] : entry.copies)
        if (latest.is_shut_off() && copy.last_end < latest.last_end) outdate(copy);
    });
}

void Inventory::arrive(const VmId& vm) {
  edit(vm, {}, [](VmEntry& entry) {
    const ports::SavedMigration& saved = entry.operation->saved;
    if (!is_gone(entry.on(saved.source).state)) entry.copies.erase(saved.source);
    if (Copy& copy = entry.copies[saved.target]; !copy.rests())
      copy = {DomainState::running_migrated, 0, ports::Job::none, saved.name, saved.max_memory};
    entry.left_home = false;
    set_home(entry, saved.target);
  });
}

void Inventory::end(const VmId& vm, const HostId& host) {
  edit(vm, {}, [&](VmEntry& entry) {
    const bool migrated = std::exchange(entry.left_home, false) && entry.home == host;
    if (!migrated) set_home(entry, host);
    entry.home = {};
    std::int64_t last = kSavedUnseen;
    for (const auto& [id, copy] : entry.copies)
      last = std::max(last, copy.last_end);
    if (!migrated && entry.copies.contains(host)) entry.copies.at(host).last_end = last + 1;
  });
}

void Inventory::load(const HostId& host, const SavedCopies& saved) {
  const auto each = [&](const auto& list, const auto& set) {
    if (!list) return;
    for (const auto& one : *list)
      edit(one.first, host, [&](VmEntry& vm) { set(vm.copies[host], one.second); });
  };
  each(saved.names,
       [](Copy& copy, const auto& name) { copy = {.state = DomainState::shut_off, .name = name}; });
  each(saved.ends, [](Copy& copy, auto number) { copy.last_end = number; });
  each(saved.memory, [](Copy& copy, auto memory) { copy.saved = memory; });
  if (saved.recovered) recovered_[host] = *saved.recovered;
  changed_.erase(host);
  find_old_definitions(host);
}

SavedCopies Inventory::saved(const HostId& host) {
  SavedCopies out;
  const auto in = [](auto& list) -> auto& { return list ? *list : list.emplace(); };
  for (const VmId& vm : on(host).all) {
    const Copy& copy = at(vm).on(host);
    if (copy.is_shut_off()) in(out.names)[vm] = copy.name;
    if (copy.last_end != kNoEnd) in(out.ends)[vm] = copy.last_end;
    if (copy.saved) in(out.memory)[vm] = *copy.saved;
  }
  if (recovered_.contains(host)) out.recovered = recovered_.at(host);
  return out;
}

void Inventory::rename(const HostId& from, const HostId& to) {
  if (auto recovered = recovered_.extract(from)) recovered_[to] = std::move(recovered.mapped());
  for (const VmId& vm : std::set{on(from).all}) {
    if (at(vm).unverified.contains(from)) expect(vm, to);
    edit(vm, from, [&](VmEntry& entry) {
      entry.unverified.erase(from);
      if (entry.home == from && !entry.is_unsettled(from)) return;
      entry.copies[to] = std::exchange(entry.copies[from], {});
    });
  }
}

void Inventory::forget(const HostId& host) {
  for (const VmId& vm : std::set{on(host).all})
    edit(vm, host, [&](VmEntry& entry) { entry.copies.erase(host); });
  by_host_.erase(host);
  recovered_.erase(host);
  changed_.erase(host);
}

}  // namespace actors
