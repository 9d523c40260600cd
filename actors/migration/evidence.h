// What source and target have reported during a migration. The present state of the domains is not
// enough to decide, because libvirt forgets who stopped or paused a VM.
//
// A VM that somebody stopped on purpose is not lost, and must not be started again. A guest shuts
// down only on purpose, and only people save a VM. But "destroyed" can also be the work of libvirt:
// it destroys the incoming VM when it loses the source's libvirt. nemuri cannot tell this from
// `virsh destroy`, so it does not start such a VM again either.
#pragma once

#include "actors/migration/events.h"

namespace actors {

/// What one host has reported. The reports stay apart, because either host may lie.
struct HostEvidence {
  std::optional<ports::DomainState> state;  ///< none: no answer to the current poll yet
  bool job = false;                         ///< a migration job runs on the domain
  std::int64_t domain_id = 0;               ///< as last seen; 0: no domain was seen
  /// When the VM stopped running on the source, or began to run on the target.
  std::optional<reactor::Instant> handover_at;
  bool sent_events = false, missed_events = false;
  bool switched = false;  ///< the host has shown a postcopy
  bool complete = false;  ///< the target has all memory, or the source has removed its copy
  bool ran = false;       ///< the VM began to run here after it had left the source
  bool paused = false;    ///< by the VM's owner
  ports::ShutoffReason shutoff = ports::ShutoffReason::unknown;
  /// Set if the copy is gone for no known reason. Says whether the host rebooted.
  std::optional<Rebooted> vanished;

  static void fields(auto& archive, auto& self) {
    archive("state", self.state)("job", self.job)("domain_id", self.domain_id);
    archive("handover_at", self.handover_at)("sent_events", self.sent_events);
    archive("missed_events", self.missed_events)("switched", self.switched)("ran", self.ran);
    archive("complete", self.complete)("paused", self.paused)("shutoff", self.shutoff);
    archive("vanished", self.vanished);
  }
};

struct Evidence {
  struct Stop {
    End end = End::source;
    ports::ShutoffReason how = ports::ShutoffReason::unknown;
    static void fields(auto& archive, auto& self) { archive("end", self.end)("how", self.how); }
  };

  HostEvidence source, target;
  std::optional<End> runs_on;     ///< after the switch; none: the VM stands still
  std::optional<End> started_on;  ///< somebody started the VM again there
  std::optional<HostId> ran_on;   ///< the first third host that ran the VM meanwhile
  std::optional<Stop> stop;       ///< where and how somebody stopped the VM on purpose
  bool suspicious_stop = false;   ///< a person may have stopped an incomplete copy
  bool intervention = false;      ///< a person has probably worked on the VM since it was lost

  HostEvidence& at(End end) { return end == End::source ? source : target; }

  // `restarting`: the VM is lost, and nemuri starts it again.
  void record(reactor::Instant now, const EventReceived& event, bool restarting);
  void record(const Polled& status, bool restarting);
  /// `complete`: the host had the complete VM.
  void record_stop(End end, ports::ShutoffReason how, bool complete);

  bool switched() const { return source.switched || target.switched; }
  /// True if the complete VM is on this host, or was there when its domain ended.
  bool was_complete(End end) const;
  /// False if a VM on the target cannot be the result of this migration.
  bool may_be_ours_on_target() const;
  /// True if a copy vanished while nemuri could not watch its host, with this reboot state.
  bool vanished(Rebooted rebooted) const;
  // These two are for a VM that runs nowhere.
  bool may_be_intentional() const;
  bool ended_on_target() const;

  static void fields(auto& archive, auto& self) {
    archive("source", self.source)("target", self.target)("runs_on", self.runs_on);
    archive("started_on", self.started_on)("ran_on", self.ran_on)("stop", self.stop);
    archive("suspicious_stop", self.suspicious_stop)("intervention", self.intervention);
  }
};

/// How a domain ended. None: the event is not about an end.
std::optional<ports::ShutoffReason> shutoff_of(const EventReceived& event);

}  // namespace actors
