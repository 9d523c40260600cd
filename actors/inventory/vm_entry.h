// All copies of one VM, and pure functions that classify them. inventory.h writes the entries.
#pragma once

#include <map>
#include <set>

#include "actors/inventory/both_ends.h"
#include "actors/ports/store.h"

namespace actors {

using namespace std::string_view_literals;

/// Values of Copy::last_end. An end that nemuri has watched gets a higher number.
inline constexpr std::int64_t kSavedUnseen = 1, kEndedUnseen = 0, kNoEnd = -1, kOldDefinition = -2;

/// Saved memory of a VM that is shut off.
enum class SavedMemory {
  fresh,     ///< libvirt keeps it, and the next start continues from it
  in_file,   ///< somebody saved the VM to a file, so a start would lose this memory
  outdated,  ///< libvirt keeps it and would load it, but the VM may have run since then
  old_file,  ///< as in_file, but the VM ran again since then: a start loses nothing
};
constexpr auto names(SavedMemory) {
  return std::array{"fresh"sv, "in_file"sv, "outdated"sv, "old_file"sv};
}

/// What the reports of other hosts have shown about a copy.
enum class CopyMark {
  none,
  contested,  ///< complete, but another host has shown the complete VM since
  duplicate,  ///< contested, and then seen again: the VM runs twice
  orphan,     ///< incomplete, and no migration has explained it for a long time
  superseded  ///< incomplete, and the complete VM has run on another host since
};
constexpr auto names(CopyMark) {
  return std::array{"none"sv, "contested"sv, "duplicate"sv, "orphan"sv, "superseded"sv};
}

/// The VM's domain on one host, as that host last reported it. It may be shut off.
struct Copy {
  ports::DomainState state = ports::DomainState::absent;
  std::int64_t domain_id = 0;
  ports::Job job = ports::Job::none;
  std::string name{};
  Kib max_memory{};
  CopyMark mark = CopyMark::none;
  std::optional<reactor::Instant> alone_since{};  ///< no migration explains this incomplete copy
  std::int64_t last_end = kNoEnd;  ///< the VM probably ran last on the host with the highest number
  std::optional<SavedMemory> saved{};

  bool rests() const { return runs_here(state) && job != ports::Job::migration; }
  bool leaves() const { return has_switched(state) || (runs_here(state) && !rests()); }
  bool is_shut_off() const { return state == ports::DomainState::shut_off; }
  bool is_superseded() const { return mark == CopyMark::superseded; }
  /// True if the VM has run on another host since it ran here.
  bool is_old() const { return last_end <= kOldDefinition; }

  static void fields(auto& archive, auto& self) {
    archive("state", self.state)("id", self.domain_id)("job", self.job)("name", self.name);
    archive("max_memory_kib", self.max_memory)("mark", self.mark)("alone_since", self.alone_since);
    archive("last_end", self.last_end)("saved", self.saved);
  }
};

struct Ends {
  HostId source, target;
  bool has(const HostId& host) const { return host == source || host == target; }
};

/// nemuri's own migration of a VM, as the store has it.
struct Operation {
  enum class Status {
    followed,   ///< a Migration of this controller follows it
    inherited,  ///< an earlier controller began it
    abandoned,  ///< inherited, and the VM was gone from its target, which had not rebooted
    lost,       ///< this controller followed it until the VM was lost
    closed      ///< over; the saved definition stays, because it may be the only one
  };
  friend constexpr auto names(Status) {
    return std::array{"followed"sv, "inherited"sv, "abandoned"sv, "lost"sv, "closed"sv};
  }
  Status status = Status::inherited;
  ports::SavedMigration saved;
  MigrationId migration{};  ///< only if it is followed

  Ends ends() const { return {saved.source, saved.target}; }
  static void fields(auto& archive, auto& self) {
    archive("status", self.status)("saved", self.saved)("migration", self.migration);
  }
};

struct VmEntry {
  std::map<HostId, Copy> copies;
  HostId home;  ///< where the VM runs; the source while it migrates; empty: nowhere, or not known
  bool left_home = false;       ///< its home last reported that the VM migrated away
  std::set<HostId> unverified;  ///< the VM may run there, until that host answers
  std::optional<Operation> operation;

  /// The state is `absent` if the host has no copy.
  const Copy& on(const HostId& host) const;
  bool runs() const { return !home.text.empty(); }
  bool is_followed() const { return operation && operation->status == Operation::Status::followed; }
  bool is_followed(const HostId& end) const { return is_followed() && operation->ends().has(end); }
  bool is_inherited() const {
    return operation && !is_followed() && !is_over(operation->saved.stage);
  }
  /// True for an active copy that is neither idle at home, nor an end of a followed migration.
  bool is_unsettled(const HostId& host) const;

  static void fields(auto& archive, auto& self) {
    archive("copies", self.copies)("home", self.home)("left_home", self.left_home);
    archive("unverified", self.unverified)("operation", self.operation);
  }
};

// These functions read only unsettled copies. A followed migration judges its own two ends.

/// The first host, except those of `but`, whose copy is in such a state. Superseded copies count.
std::optional<HostId> host_where(const VmEntry& vm, bool (*is_so)(ports::DomainState),
                                 const Ends& but = {});
/// True if no host has, or may have, an unsettled copy. Superseded copies do not count.
bool is_settled(const VmEntry& vm);
/// Source and target of a migration. None: the VM does not migrate, or one host is not known yet.
std::optional<Ends> ends_of(const VmEntry& vm);
/// The source of a healthy migration that does not involve `host`.
std::optional<HostId> migrates_elsewhere(const VmEntry& vm, const HostId& host);
/// True if the hosts have both parts of a postcopy migration.
bool has_both_parts(const VmEntry& vm);
std::optional<HostId> third_copy_on(const VmEntry& vm, const Ends& ends);
/// A second host that runs the VM.
std::optional<HostId> duplicate_on(const VmEntry& vm);
std::optional<HostId> superseded_on(const VmEntry& vm);
/// True if the host has an incomplete copy that no known migration explains.
bool is_alone(const VmEntry& vm, const HostId& host);
/// True if somebody has started or migrated the VM since its inherited migration.
bool is_overtaken(const VmEntry& vm, bool source_answers);
/// True if the job between these hosts is nemuri's own. libvirt does not say whose a job is. So
/// this needs an inherited operation that fits the copies. nemuri repairs no other migration.
bool is_ours(const VmEntry& vm, const Ends& ends, bool source_answers);
/// Of the hosts on which the VM is shut off, the one where it probably ran last.
std::optional<HostId> last_host_of(const VmEntry& vm);

}  // namespace actors
