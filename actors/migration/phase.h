// The phases of a migration, each with its own data. Source: design.md §7.
#pragma once

#include "actors/migration/convergence.h"
#include "actors/migration/postcopy_resume.h"
#include "actors/migration/restart.h"

namespace actors {

/// The names that people see. They are finer than the structs below.
enum class Phase {
  preparing,      ///< the VM's definition is being saved
  copying_disks,  ///< the VM's local disks are being copied; stopping is safe
  copying,        ///< stopping the migration is safe
  handing_over,   ///< it has arrived paused, and waits until the target owns its local disks
  switched,       ///< the VM left the source; never abort now, or touch the source's copy
  resumed,        ///< runs on the target; memory is still missing
  complete,       ///< runs on the target and has everything
  failed,         ///< failed; the VM is on the source as before, or was restarted there
  stranded,       ///< broken, or its state is unclear; nemuri keeps checking both hosts
  recovering,     ///< nemuri resumes the broken postcopy
  restarting,     ///< the VM is lost; nemuri removes the remains and starts it again
  lost,           ///< no host has a complete copy
  ended           ///< the VM ended, or somebody else moved or started it meanwhile
};
constexpr auto names(Phase) {
  return std::array{"preparing"sv, "copying_disks"sv, "copying"sv,    "handing_over"sv,
                    "switched"sv,  "resumed"sv,       "complete"sv,   "failed"sv,
                    "stranded"sv,  "recovering"sv,    "restarting"sv, "lost"sv,
                    "ended"sv};
}

namespace phase {

struct Preparing {
  static constexpr auto kKind = "preparing"sv;
  static void fields(auto&, auto&) {}
};
struct CopyingDisks {
  static constexpr auto kKind = "copying_disks"sv;
  static void fields(auto&, auto&) {}
};
struct Copying {
  static constexpr auto kKind = "copying"sv;
  reactor::Instant since{};
  Convergence convergence{};
  std::optional<reactor::Instant> read_at{since};  ///< of the progress; none: a read is running
  std::optional<reactor::Instant> overdue_at{};    ///< when it was last found to be overdue
  std::int64_t switches = 0;                       ///< attempts to switch to postcopy
  Kib mirrored{};  ///< of its local disks; `since` is when this last grew
  static void fields(auto& archive, auto& self) {
    archive("since", self.since)("convergence", self.convergence)("read_at", self.read_at);
    archive("overdue_at", self.overdue_at)("switches", self.switches);
    archive("mirrored_kib", self.mirrored);
  }
};
struct HandingOver {
  static constexpr auto kKind = "handing_over"sv;
  std::optional<reactor::Instant> unpaused_at{};  ///< when nemuri told libvirt to resume the VM
  static void fields(auto& archive, auto& self) { archive("unpaused_at", self.unpaused_at); }
};
struct Postcopy {
  static constexpr auto kKind = "postcopy"sv;
  static void fields(auto&, auto&) {}
};
struct Recovering : PostcopyResume {
  static constexpr auto kKind = "recovering"sv;
};
/// The complete VM is on both hosts. An operator must choose one copy.
struct Duplicate {
  static constexpr auto kKind = "duplicate"sv;
  bool target_paused = false;  ///< once; if somebody resumes that copy, nemuri leaves it alone
  static void fields(auto& archive, auto& self) { archive("target_paused", self.target_paused); }
};
/// A third host has run the VM, and may have written to its disks. So the memory in this broken
/// migration is too old to resume it.
struct Outdated {
  static constexpr auto kKind = "outdated"sv;
  static void fields(auto&, auto&) {}
};
struct Restarting {
  static constexpr auto kKind = "restarting"sv;
  Restart restart;
  std::optional<reactor::Instant> overdue_at;  ///< none: that time has passed
  static void fields(auto& archive, auto& self) {
    archive("restart", self.restart)("overdue_at", self.overdue_at);
  }
};
struct Finished {
  static constexpr auto kKind = "finished"sv;
  Phase result = Phase::complete;
  std::optional<HostId> taken_to{};  ///< somebody else started the VM there, or migrates it
  std::optional<HostId> ended_on{};  ///< somebody stopped the VM there
  reactor::Instant at{};
  static void fields(auto& archive, auto& self) {
    archive("result", self.result)("taken_to", self.taken_to)("ended_on", self.ended_on);
    archive("at", self.at);
  }
};

using Any = std::variant<Preparing, CopyingDisks, Copying, HandingOver, Postcopy, Recovering,
                         Duplicate, Outdated, Restarting, Finished>;

}  // namespace phase
}  // namespace actors
