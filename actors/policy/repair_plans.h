// Makes the plan of `nemuri recover`. It adds what the pool knows to what the hosts have answered,
// chooses hosts for VMs that need one, and lets actors/repair/judge.h decide. Pure.
#pragma once

#include "actors/policy/suitability.h"
#include "actors/repair/judge.h"

namespace actors::repair {

using ports::Definitions;
using ports::KeptDefinition;

struct Case {
  VmId vm;
  VmFacts facts{};
  std::map<HostId, KeptDefinition> definitions{};  ///< the empty host has the one that nemuri keeps
  Verdict verdict{};
};

struct Findings {
  RepairQuestion question;
  std::map<VmId, HostId> rooms{};  ///< the hosts that an earlier plan has chosen
  bool as_if_off = false;          ///< the host's BMC is not asked; never carry such a plan out
  HostVerdict life{};              ///< only for a question about a host
  bool declares_dead = false;
  std::vector<Case> cases{};
  Survey survey{};  ///< of resources_to_survey()
};

struct Knowledge {
  reactor::Instant now;
  const Pool& pool;
  const Definitions& definitions;
  Duration wall{};  ///< since 1970
};

/// The host whose power the answer depends on: the one in the question, or the VM's dead host.
std::optional<HostId> host_to_read(const Knowledge& known, const RepairQuestion& question);
/// Judges that host, if there is one, and adds an empty case for each VM to ask for.
/// `power`: what that host's BMC says.
void open_cases(const Knowledge& known, std::optional<ports::Power> power, Findings& findings);
/// What the VMs that may get another host need from it. Call this when the hosts have answered.
std::vector<ports::Resource> resources_to_survey(const Knowledge& known, const Findings& findings);
/// Judges each case, when it has the answers of the hosts.
RepairPlan plan_for(const Knowledge& known, Findings& findings);
/// True if both plans do the same to the same copies.
bool does_the_same(RepairPlan one, RepairPlan other);
/// `dead`: a host that is about to be declared dead.
Work work_on(const Pool& pool, const VmId& vm, const std::optional<HostId>& dead);

}  // namespace actors::repair
