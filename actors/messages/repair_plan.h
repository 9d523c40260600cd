// The plan of `nemuri recover`. The operator reads it, and sends it back to confirm it. It then is
// an input, so it has no XML, which may contain passwords. Source: design.md §7 "A repair".
#pragma once

#include "actors/ports/facts.h"

namespace actors {

using namespace std::string_view_literals;

/// What an operator knows about a broken VM or host. These are the options of `nemuri recover`.
struct RepairOptions {
  std::optional<HostId> keep{};  ///< has the right copy or definition
  std::optional<HostId> on{};    ///< gets a VM that runs nowhere
  bool give_up = false;          ///< drop the VM's memory
  bool host_is_off = false;      ///< the operator has cut the host's power
  static void fields(auto& archive, auto& self) {
    archive("keep", self.keep)("on", self.on)("give_up", self.give_up);
    archive("host_is_off", self.host_is_off);
  }
};

/// Why nemuri has asked for a plan, other than for `nemuri recover`.
enum class RepairCause {
  failover,     ///< the host is dead, and `host.on_failure` applies
  maintenance,  ///< the host must give up its VMs that are shut off
  start,        ///< the VM cannot start on its own host
  migrate       ///< an operator has typed `nemuri migrate` for a VM that is shut off
};
constexpr auto names(RepairCause) {
  return std::array{"failover"sv, "maintenance"sv, "start"sv, "migrate"sv};
}

/// What the operator has asked about.
struct RepairQuestion {
  std::optional<HostId> host{};  ///< none: the question is about `vm`
  VmId vm{};
  RepairOptions options{};
  std::optional<RepairCause> cause{};  ///< none: an operator has asked
  std::optional<HostId> to{};          ///< only for `migrate`; none: nemuri chooses
  /// True if nothing is broken, and the plan only moves VMs that are shut off.
  bool is_move() const { return cause && cause != RepairCause::failover; }
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("options", self.options)("cause", self.cause);
    archive("to", self.to);
  }
};

enum class RepairAction {
  resume,    ///< the postcopy from `from` to `host`
  destroy,   ///< an incomplete copy
  discard,   ///< a complete copy
  undefine,  ///< does nothing if the host has no definition
  persist,   ///< gives a running VM a permanent definition
  define,
  create,  ///< defines and starts
  start,
  autostart,       ///< sets libvirt's flag
  check_target,    ///< compares the disks and networks of both hosts
  copy_files,      ///< the UEFI variables and the TPM state
  move_snapshots,  ///< their metadata, and that of checkpoints
  wipe_files,      ///< deletes those files that the VM has left behind
  copy_disks       ///< its local ones; see DiskCopy
};
constexpr auto names(RepairAction) {
  return std::array{"resume"sv,     "destroy"sv,      "discard"sv,    "undefine"sv,
                    "persist"sv,    "define"sv,       "create"sv,     "start"sv,
                    "autostart"sv,  "check_target"sv, "copy_files"sv, "move_snapshots"sv,
                    "wipe_files"sv, "copy_disks"sv};
}

/// The VM's domain on one host.
struct FoundCopy {
  HostId host{};
  ports::DomainState state{};
  std::int64_t domain_id = 0;  ///< changes with each start; 0: it is shut off
  std::string text{};          ///< the state and the disks, for people
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("state", self.state)("domain_id", self.domain_id)("text", self.text);
  }
};

struct RepairStep {
  RepairAction action{};
  HostId host{};  ///< where it happens
  HostId from{};  ///< the host whose definition or memory is used; empty: nemuri's own definition
  std::string text{};  ///< for people
  bool removes(const FoundCopy& copy) const {
    return host == copy.host && action >= RepairAction::destroy && action <= RepairAction::undefine;
  }
  bool defines() const { return action >= RepairAction::persist && action <= RepairAction::create; }
  bool boots() const { return action == RepairAction::create || action == RepairAction::start; }
  /// True if the step comes when the VM may run again, and does no harm then.
  bool follows_boot() const {
    return action == RepairAction::autostart ||
           (action == RepairAction::move_snapshots && from.text.empty());
  }
  static void fields(auto& archive, auto& self) {
    archive("action", self.action)("host", self.host)("from", self.from)("text", self.text);
  }
};

struct VmRepair {
  VmId id{};
  std::string name{};
  std::string why{};     ///< what nemuri has concluded
  bool refused = false;  ///< nemuri is not sure enough to repair the VM
  std::vector<FoundCopy> copies{};
  std::vector<RepairStep> steps{};          ///< what nemuri would do
  Kib memory{};                             ///< of the definition that a step uses
  std::string disks_digest{};               ///< of the paths in that definition
  std::optional<ports::Binding> binding{};  ///< of that definition
  std::optional<HostId> dead_host{};        ///< its last host, if that counts as dead
  bool boots() const { return std::ranges::any_of(steps, &RepairStep::boots); }
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("name", self.name)("why", self.why)("refused", self.refused);
    archive("copies", self.copies)("steps", self.steps)("memory_kib", self.memory);
    archive("disks_digest", self.disks_digest)("binding", self.binding);
    archive("dead_host", self.dead_host);
  }
};

/// The output of `nemuri recover --json`.
struct RepairPlan {
  static constexpr auto kKind = "plan"sv;
  RepairQuestion question{};
  std::optional<std::string> host{};  ///< what nemuri has concluded about the host
  bool declares_dead = false;         ///< from the first step on, the host counts as dead
  std::vector<VmRepair> vms{};        ///< for a host, without its healthy VMs
  bool acts = false;                  ///< there is something to confirm
  bool refused = false;               ///< something stays broken
  static void fields(auto& archive, auto& self) {
    archive("question", self.question)("host", self.host)("declares_dead", self.declares_dead);
    archive("vms", self.vms)("acts", self.acts)("refused", self.refused);
  }
};

/// What the next controller needs to continue a repair.
struct SavedRepair {
  RepairPlan plan{};                    ///< without the steps and the VMs that are done
  bool checked = false;                 ///< a second look has given the same plan
  bool failed = false;                  ///< a step has failed
  reactor::Instant until{};             ///< the repair ends if it has made no progress by then
  std::vector<VmRepair> left_behind{};  ///< the VMs of a dead host that the plan cannot start
  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan)("checked", self.checked)("failed", self.failed)("until", self.until);
    archive("left_behind", self.left_behind);
  }
};

}  // namespace actors
