#include "actors/migration/evidence.h"

#include "actors/inventory/both_ends.h"

namespace actors {

using ports::DomainEvent;
using ports::DomainState;
using ports::ShutoffReason;

namespace {

bool is_by_people(ShutoffReason how) {
  return how == ShutoffReason::shut_down || how == ShutoffReason::saved;
}

// A start on the target is never overwritten, so the source cannot pass it off as an arrival.
void record_start(Evidence& evidence, End end) {
  if (evidence.started_on != End::target) evidence.started_on = end;
}

void record_run(Evidence& evidence, End end) {
  evidence.runs_on = end;
  evidence.at(end).ran = true;
}

// libvirt pauses a VM to save it, so a save ends the owner's pause.
void record_source(HostEvidence& source, reactor::Instant now, DomainEvent event) {
  const bool stopped =
      event == DomainEvent::suspended_migrating || event == DomainEvent::suspended_postcopy;
  if (stopped && !source.handover_at) source.handover_at = now;
  if (event == DomainEvent::suspended_postcopy) source.switched = true;
  if (event == DomainEvent::stopped_migrated) source.complete = true;
  if (event == DomainEvent::suspended && !source.switched) source.paused = true;
  if (event == DomainEvent::started || event == DomainEvent::saved) source.paused = false;
}

void record_target(Evidence& evidence, reactor::Instant now, DomainEvent event) {
  HostEvidence& target = evidence.target;
  const bool runs =
      event == DomainEvent::resumed_postcopy || event == DomainEvent::resumed_migrated;
  if (runs && !target.handover_at) target.handover_at = now;
  if (runs || event == DomainEvent::started) record_run(evidence, End::target);
  if (event == DomainEvent::postcopy_failed_target) evidence.runs_on.reset();
  if (event == DomainEvent::resumed_postcopy) target.switched = true;
  if (event == DomainEvent::resumed_migrated) target.complete = true;
  if (event == DomainEvent::suspended || event == DomainEvent::resumed)
    target.paused = event == DomainEvent::suspended;
}

// libvirt forgets how a VM ended when it restarts, when a start fails, and when the VM is
// undefined. A domain that is shutting down may be an earlier one of this name.
void record_shutoff(Evidence& evidence, End end, DomainState state, const Polled& status) {
  HostEvidence& host = evidence.at(end);
  const bool forgotten = status.shutoff == ShutoffReason::unknown && is_gone(state);
  if (!forgotten) host.shutoff = status.shutoff;
  host.vanished.reset();
  if (forgotten && host.shutoff != ShutoffReason::crashed) host.vanished = status.rebooted;
  const bool is_there = !is_gone(state) && state != DomainState::shutting_down;
  if (is_there && evidence.stop && evidence.stop->end == end) evidence.stop.reset();
  const bool intentional = evidence.was_complete(end) ? is_intentional(status.shutoff)
                                                      : host.ran && is_by_people(status.shutoff);
  if (state == DomainState::shut_off && intentional) evidence.stop = {end, status.shutoff};
}

}  // namespace

std::optional<ShutoffReason> shutoff_of(const EventReceived& event) {
  if (event.end == End::source && event.domain_event == DomainEvent::stopped_failed)
    return ShutoffReason::crashed;
  switch (event.domain_event) {
    case DomainEvent::shut_down: return ShutoffReason::shut_down;
    case DomainEvent::destroyed: return ShutoffReason::destroyed;
    case DomainEvent::saved: return ShutoffReason::saved;
    case DomainEvent::crashed: return ShutoffReason::crashed;
    case DomainEvent::stopped: return ShutoffReason::unknown;
    default: return std::nullopt;
  }
}

void Evidence::record(reactor::Instant now, const EventReceived& event, bool restarting) {
  const auto& [end, what] = event;
  at(end).sent_events = true;
  end == End::source ? record_source(source, now, what) : record_target(*this, now, what);
  if (what == DomainEvent::resumed) source.paused = false;
  if (what == DomainEvent::started) record_start(*this, end);
  if (what == DomainEvent::started && restarting) record_run(*this, end);
  const auto how = shutoff_of(event);
  if (!how) return;
  record_stop(end, *how, was_complete(end));
  if (end == End::target) target.complete = false;  // the next poll shows what is left
  if (end == End::source && source.ran && how != ShutoffReason::crashed) intervention = true;
}

// A new domain id means that the old domain ended, and somebody started the VM again.
void Evidence::record(const Polled& status, bool restarting) {
  HostEvidence& host = at(status.end);
  host.state = status.state;
  host.job = status.job;
  if (!status.state) return;
  const std::int64_t before =
      status.domain_id == 0 ? 0 : std::exchange(host.domain_id, status.domain_id);
  if (before != 0 && before != status.domain_id) record_start(*this, status.end);
  const bool at_source = status.end == End::source;
  if (at_source ? has_switched(*host.state) : runs_in_part(*host.state)) host.switched = true;
  if (!restarting && target.state == DomainState::running_postcopy) record_run(*this, End::target);
  if (!restarting && at_source && !host.job && host.state == DomainState::paused)
    source.paused = true;  // the event was missed
  record_shutoff(*this, status.end, *status.state, status);
}

void Evidence::record_stop(End end, ShutoffReason how, bool complete) {
  const bool destroyed = how == ShutoffReason::destroyed;
  if (destroyed) at(end).shutoff = how;  // a poll may show no reason
  if (is_by_people(how) || (destroyed && runs_on == end) || (complete && is_intentional(how)))
    stop = Stop{end, how};
  // Before the switch, the event may be about an earlier domain of this name.
  const bool counts = end == End::source ? !complete : target.ran || destroyed;
  if (counts && (is_by_people(how) || destroyed)) suspicious_stop = true;
}

// The source reports "migrated" only when the target has everything.
bool Evidence::was_complete(End end) const {
  if (end == End::source) return !switched() && !source.handover_at;
  return target.complete || source.complete;
}

// False if we watched the target and nothing arrived, or a person started or paused the VM there.
bool Evidence::may_be_ours_on_target() const {
  if (target.state && runs_here(*target.state) && target.state != DomainState::running_migrated)
    return false;
  return target.sent_events || target.missed_events;
}

// libvirt itself removes only a copy on the target that has not run yet (libvirt.md §2 C1).
bool Evidence::vanished(Rebooted rebooted) const {
  return (source.missed_events && source.vanished == rebooted) ||
         (target.missed_events && target.ran && target.vanished == rebooted);
}

// True if the VM may have been stopped on purpose, and not lost by the migration:
// - A definition is missing. libvirt removes it from the source only when the target has
//   everything, and a VM that ran on the target is defined there. It may have run there unnoticed.
// - A host reports a complete migration. So the VM ended later, perhaps on a third host.
// - A person destroyed the incomplete copy on the source. Or the VM was destroyed on the target
//   after it had run there, which libvirt never does.
// - While nemuri was not connected to the target, a person ended the VM there, or its last remains
//   vanished there.
// - A copy vanished, although its host did not reboot.
bool Evidence::may_be_intentional() const {
  using enum DomainState;
  const bool may_have_run = target.ran || target.missed_events;
  const bool undefined = source.state == absent ||
                         (source.state == shut_off && may_have_run && target.state == absent);
  const bool migrated =
      source.shutoff == ShutoffReason::migrated || target.shutoff == ShutoffReason::migrated;
  const bool destroyed = source.shutoff == ShutoffReason::destroyed ||
                         (target.ran && target.shutoff == ShutoffReason::destroyed);
  const bool unwatched =
      (is_intentional(target.shutoff) && target.shutoff != ShutoffReason::crashed) ||
      (source.state == shut_off && target.vanished == Rebooted::no);
  return intervention || suspicious_stop || undefined || migrated || destroyed ||
         (target.missed_events && unwatched) || vanished(Rebooted::no);
}

// libvirt removes the source's definition only when the target has the complete VM. The source's
// word is not enough: a lie could make nemuri choose an old definition on the target.
bool Evidence::ended_on_target() const {
  const bool left = source.state == DomainState::absent || (stop && stop->end == End::target);
  const bool may_have_arrived = target.handover_at || target.missed_events;
  return left && may_have_arrived && target.state == DomainState::shut_off;
}

}  // namespace actors
