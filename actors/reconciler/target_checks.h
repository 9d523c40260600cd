// Has the target prove that it can run a VM, right before the migration.
//
// The source's agent lists what the VM uses now. Then the target's agent probes this list, and the
// preflight compares both answers. A host that fails keeps a rejection, until a later check passes.
// Source: design.md §7 "The target check".
#pragma once

#include "actors/reconciler/vms.h"

namespace actors {

class TargetChecks {
 public:
  TargetChecks(TurnContext& context, Vms& vms)
      : context_(context), pool_(context.pool), vms_(vms) {}

  struct Passed {
    ports::MigrationMode mode;
    std::optional<std::string> no_postcopy{};  ///< what the check has found against a postcopy
    bool copies_disks = false;
  };
  /// Call this in each tick for a waiting VM whose hosts answer. Has a result in the turn in
  /// which the check passes: the migration must then begin. If it fails, the VM's actor is told.
  std::optional<Passed> check(const VmId& vm);
  /// Checks the host's rejections again when they are due. Call it for each host in the work queue.
  void recheck(Host& host);
  /// Checks the storage and networks of a host that has booted, before a VM needs it.
  void check_after_boot(Host& host);
  void take(const input::AgentReply& event);
  /// Drops the checks that nobody has asked for since the last tick, so that no old answer counts.
  void end_tick();

  static void fields(auto& archive, auto& self) {
    archive("checks", self.checks_)("open_probes", self.open_probes_)("probes", self.probes_);
  }

 private:
  using Key = Id<struct CheckTag>;
  struct Check {
    VmId vm;
    HostId source, target;
    reactor::Instant began{};
    reactor::Instant restart_at{};  ///< without both answers by then, the source is asked again
    std::int64_t failures = 0;
    bool wanted = true;
    Key probe{};  ///< the id of the probe that is on its way; empty: there is none
    std::optional<ports::ProbeResult> at_source{}, at_target{};
    Key key() const { return {vm.text() + ' ' + source.text + ' ' + target.text}; }
    static void fields(auto& archive, auto& self) {
      archive("vm", self.vm)("source", self.source)("target", self.target)("began", self.began);
      archive("restart_at", self.restart_at)("failures", self.failures)("probe", self.probe);
      archive("at_source", self.at_source)("at_target", self.at_target)("wanted", self.wanted);
    }
  };
  /// The end of a check. If the target was not asked, the source has caused the `no`.
  struct Verdict {
    std::optional<preflight::Finding> no, no_postcopy;
    ports::MigrationMode mode;  ///< counts without `no_postcopy`
    bool copies_disks = false;
  };

  Check& find_or_begin(const VmId& vm, const HostId& target);
  std::optional<Verdict> advance(Check& check);
  void send(Check& check, const HostId& host, ports::Probe probe);
  void fail(Check& check, const preflight::Finding& no);
  bool may_pass_soon(const Check& check, const preflight::Finding& no) const;
  void record(const Check& check, const std::optional<preflight::Finding>& no);
  void set(Host& host, Rejections next, ReasonCode if_ready);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  std::map<Key, Check> checks_;
  std::map<Key, Key> open_probes_;  ///< the check for each probe
  std::int64_t probes_ = 0;
};

}  // namespace actors
