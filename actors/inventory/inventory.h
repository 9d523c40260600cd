// Which copies of each VM exist, and whose job runs on them. Pure. Source: design.md §6.
#pragma once

#include "actors/inventory/vm_entry.h"

namespace actors {

/// The copies that are shut off on one host, as the store has them. A sleeping host cannot tell.
struct SavedCopies {
  std::optional<std::map<VmId, std::string>> names;
  std::optional<std::map<VmId, std::int64_t>> ends;
  std::optional<std::map<VmId, SavedMemory>> memory;
  std::optional<std::set<VmId>> recovered;  ///< see Inventory::note_recovery()
  static void fields(auto& archive, auto& self) {
    archive("shut_off", self.names)("ends", self.ends)("saved", self.memory);
    archive("recovered", self.recovered);
  }
};

/// The VMs that concern one host.
struct HostCopies {
  std::set<VmId> all;
  std::set<VmId> watched;  ///< unsettled or unverified: nemuri polls them, and the host stays awake
};

/// What a report means for the VM.
enum class Observed {
  nothing,
  at_home,    ///< the complete VM rests on this host, which is its home now
  contested,  ///< it rests on this host, but its home has not given it up: ask there
  duplicate,  ///< it rests on this host and at home
  gone        ///< its home does not have it any more: call end()
};

class Inventory {
 public:
  /// The entry is empty if nothing is known. A reference is valid until the entry becomes empty.
  const VmEntry& at(const VmId& vm) const;
  const std::map<VmId, VmEntry>& all() const { return entries_; }
  /// The reference stays valid until forget().
  const HostCopies& on(const HostId& host) { return by_host_[host]; }
  /// The VMs with an operation that this controller does not follow.
  const std::set<VmId>& unfollowed() const { return unfollowed_; }

  /// Takes a host's report of its own copy. `home_answers`: nemuri is connected to the VM's home.
  Observed observe(const HostId& host, ports::DomainStatus status, bool home_answers);
  void observe(const ports::EventReport& event);
  /// The VM may run on this host.
  void expect(const VmId& vm, const HostId& host);
  void mark(const VmId& vm, const HostId& host, CopyMark mark,
            std::optional<reactor::Instant> alone_since);
  /// Marks the host's definitions of VMs that run on other hosts as old.
  void find_old_definitions(const HostId& host);

  /// Remembers that a repair has given the VM to another host while this one counts as dead. The
  /// inventory has no copies of a dead host, and forgets a VM that its owner deletes.
  void note_recovery(const HostId& dead, const VmId& vm);
  /// The host has listed all its domains. Marks its definitions of recovered VMs as old.
  void outdate_recovered(const HostId& host);

  /// A followed operation makes its source the VM's home.
  void set_operation(const VmId& vm, std::optional<Operation> operation);
  /// Marks all definitions as old, except that of the VM's home.
  void outdate_definitions(const VmId& vm);
  /// Both hosts have reported that the VM's followed migration is complete.
  void arrive(const VmId& vm);
  /// Marks a definition on another host as old if its VM has probably run on `host` since. Call it
  /// before the copies of `host` are forgotten, or that definition would count as the only one.
  void outdate_earlier_than(const HostId& host);
  /// The VM runs no more. It ran last on `host`.
  void end(const VmId& vm, const HostId& host);

  void load(const HostId& host, const SavedCopies& saved);
  SavedCopies saved(const HostId& host);
  /// The hosts for which saved() has changed since the last call.
  std::set<HostId> take_changed() { return std::exchange(changed_, {}); }
  /// A host has a new name. VMs at rest follow when it lists them under that name.
  void rename(const HostId& from, const HostId& to);
  void forget(const HostId& host);

  void rebuild_index();
  static void fields(auto& archive, auto& self) {
    archive("inventory", self.entries_)("recovered", self.recovered_);
  }

 private:
  void edit(const VmId& vm, const HostId& host, const std::function<void(VmEntry&)>& change);
  void index(const VmId& vm, const VmEntry& entry, const HostId& host);

  std::map<VmId, VmEntry> entries_;
  std::map<HostId, std::set<VmId>> recovered_;  ///< see note_recovery()
  std::map<HostId, HostCopies> by_host_;
  std::set<VmId> unfollowed_;
  std::set<HostId> changed_;
};

}  // namespace actors
