// What `nemuri recover` does about a VM or a host, and why. Pure: facts in, a verdict out.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/inventory/vm_entry.h"
#include "actors/messages/repair_plan.h"
#include "actors/ports/definitions.h"
#include "actors/ports/host_wake.h"

namespace actors::repair {

using ports::DefinitionSummary;
using ports::DomainState;

/// The VM's domain on one host.
struct Copy {
  HostId host;
  DomainState state = DomainState::shut_off;
  std::int64_t domain_id = 0;
  bool migrates = false;   ///< libvirt has a migration job for it
  bool persistent = true;  ///< of an active copy without `definition`, this is only assumed
  bool old = false;        ///< the VM has run on another host since
  bool saved = false;      ///< somebody has saved the VM's memory there
  bool has_snapshots = false;
  bool in_maintenance = false;
  std::optional<DefinitionSummary> definition{};  ///< none: it could not be read
};

/// Where the UEFI variables and the TPM state can be had, if no host defines their VM.
struct KeptState {
  std::vector<std::string> at_home{};  ///< the files that its last host still has
  std::vector<std::string> copied{};   ///< the other files of which nemuri has a copy
  Duration age{};                      ///< of that copy
  bool home_is_unasked = false;        ///< its last host is not dead, but has not answered
};

/// What the controller itself does with the VM now.
enum class Work { none, migrates, repairs, starts };

struct VmFacts {
  std::string name;  ///< as a word of a command
  std::vector<Copy> copies{};
  std::optional<HostId> silent{};      ///< does not answer, and may have the VM
  std::optional<HostId> unlisted{};    ///< may have the VM, and conf.yaml no longer names it
  std::optional<HostId> maybe_back{};  ///< the VM's dead host, if it may be on again
  Work work = Work::none;
  bool stranded = false;       ///< nemuri's own migration of it is broken
  bool interrupted = false;    ///< it was lost in a migration, or it ran on a dead host
  bool ran_elsewhere = false;  ///< a third host has run the VM during its migration
  std::optional<DefinitionSummary> kept{};  ///< the definition that nemuri keeps
  HostId kept_from{};
  bool kept_from_dead = false;
  KeptState kept_state{};
  bool kept_snapshots = false;      ///< nemuri keeps metadata of its snapshots or checkpoints
  bool is_failover = false;         ///< no operator reads the plan
  std::optional<HostId> leaving{};  ///< this host must give up its definitions
  std::optional<HostId> room{};     ///< a host that can take the VM
  std::string why_no_room{};        ///< what a host with room lacks; may be empty
  bool copies_disks = false;        ///< it takes local disks along from `leaving`

  /// The state files of `kept` that `kept_state` lacks.
  std::vector<std::string> lost_state() const;
};

struct Verdict {
  std::string why;
  std::vector<RepairStep> steps{};
  bool refused = false;  ///< something is wrong, and `why` says what is missing to repair it
};

Verdict judge(const VmFacts& vm, const RepairOptions& options);

struct HostFacts {
  std::string name;
  bool connected = false;
  bool agent_reports = false;
  bool sleeps = false, wakes = false;
  bool keeps_vms_in_maintenance = false;  ///< it still defines VMs
  bool known_dead = false;
  bool powers_off = false;              ///< false: it sleeps in S3, which most BMCs report as off
  std::optional<ports::Power> power{};  ///< none: nemuri cannot read it
  bool bmc_is_unproven = false;         ///< the BMC may belong to another server
  Duration steady_in{};                 ///< the BMC must say "off" for so much longer
};

enum class Liveness { answers, sleeps, dead, unclear };
struct HostVerdict {
  Liveness life = Liveness::unclear;
  std::string why;
};

HostVerdict judge(const HostFacts& host, const RepairOptions& options);

// These are in words.cpp.
std::string to_text(const Copy& copy);
std::string to_text(const RepairStep& step, const VmFacts& vm);

}  // namespace actors::repair
