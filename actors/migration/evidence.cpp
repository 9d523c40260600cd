#include "actors/migration/evidence.h"

#include "actors/inventory/both_ends.h"

namespace actors {

using ports::DomainState;
using ports::Ending;
using ports::News;

namespace {

bool is_by_people(Ending how) {
  return how == Ending::shut_down || how == Ending::saved;
}

// A start on the target is never overwritten, so that the source cannot make it look like an
// arrival.
void record_start(Evidence& evidence, End end) {
  if (evidence.started_on != End::target) evidence.started_on = end;
}

void record_run(Evidence& evidence, End end) {
  evidence.runs_on = end;
  evidence.at(end).ran = true;
}

// libvirt pauses a VM to save it, so a save ends the owner's pause.
void record_source(HostEvidence& source, reactor::Instant now, News event) {
  const bool stopped = event == News::suspended_migrating || event == News::suspended_postcopy;
  if (stopped && !source.handover_at) source.handover_at = now;
  if (event == News::suspended_postcopy) source.switched = true;
  if (event == News::stopped_migrated) source.complete = true;
  if (event == News::suspended && !source.switched) source.paused = true;
  if (event == News::started || event == News::saved) source.paused = false;
}

void record_target(Evidence& evidence, reactor::Instant now, News event) {
  HostEvidence& target = evidence.target;
  const bool runs = event == News::resumed_postcopy || event == News::resumed_migrated;
  if (runs && !target.handover_at) target.handover_at = now;
  if (runs || event == News::started) record_run(evidence, End::target);
  if (event == News::postcopy_failed_target) evidence.runs_on.reset();
  if (event == News::resumed_postcopy) target.switched = true;
  if (event == News::resumed_migrated) target.complete = true;
  if (event == News::suspended || event == News::resumed) target.paused = event == News::suspended;
}

// libvirt forgets how a VM ended when it restarts, when a start fails, and when the VM is
// undefined. A domain that is shutting down may be an earlier one of this name.
void record_ending(Evidence& evidence, End end, DomainState state, const Looked& status) {
  HostEvidence& host = evidence.at(end);
  const bool forgotten = status.ending == Ending::unknown && is_gone(state);
  if (!forgotten) host.ending = status.ending;
  host.vanished.reset();
  if (forgotten && host.ending != Ending::crashed) host.vanished = status.rebooted;
  const bool is_there = !is_gone(state) && state != DomainState::shutting_down;
  if (is_there && evidence.stop && evidence.stop->end == end) evidence.stop.reset();
  const bool intentional = evidence.was_complete(end) ? is_meant(status.ending)
                                                      : host.ran && is_by_people(status.ending);
  if (state == DomainState::shut_off && intentional) evidence.stop = {end, status.ending};
}

}  // namespace

std::optional<Ending> ending_of(const Heard& event) {
  if (event.end == End::source && event.news == News::stopped_failed) return Ending::crashed;
  switch (event.news) {
    case News::shut_down: return Ending::shut_down;
    case News::destroyed: return Ending::destroyed;
    case News::saved: return Ending::saved;
    case News::crashed: return Ending::crashed;
    case News::stopped: return Ending::unknown;
    default: return std::nullopt;
  }
}

void Evidence::record(reactor::Instant now, const Heard& event, bool restarting) {
  const auto& [end, what] = event;
  at(end).sent_events = true;
  end == End::source ? record_source(source, now, what) : record_target(*this, now, what);
  if (what == News::resumed) source.paused = false;
  if (what == News::started) record_start(*this, end);
  if (what == News::started && restarting) record_run(*this, end);
  const auto how = ending_of(event);
  if (!how) return;
  record_stop(end, *how, was_complete(end));
  if (end == End::target) target.complete = false;  // the next poll shows what is left
  if (end == End::source && source.ran && how != Ending::crashed) intervention = true;
}

// A new domain id means that the old domain ended, and somebody started the VM again.
void Evidence::record(const Looked& status, bool restarting) {
  HostEvidence& host = at(status.end);
  host.state = status.state;
  host.job = status.job;
  if (!status.state) return;
  const std::int64_t before = status.run == 0 ? 0 : std::exchange(host.domain_id, status.run);
  if (before != 0 && before != status.run) record_start(*this, status.end);
  const bool at_source = status.end == End::source;
  if (at_source ? has_switched(*host.state) : runs_in_part(*host.state)) host.switched = true;
  if (!restarting && target.state == DomainState::running_postcopy) record_run(*this, End::target);
  if (!restarting && at_source && !host.job && host.state == DomainState::paused)
    source.paused = true;  // the event was missed
  record_ending(*this, status.end, *status.state, status);
}

void Evidence::record_stop(End end, Ending how, bool complete) {
  const bool destroyed = how == Ending::destroyed;
  if (destroyed) at(end).ending = how;  // a poll may show no reason
  if (is_by_people(how) || (destroyed && runs_on == end) || (complete && is_meant(how)))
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

// False if we watched the target and nothing arrived, or if a person has started or paused the VM
// there.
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
  const bool migrated = source.ending == Ending::migrated || target.ending == Ending::migrated;
  const bool destroyed =
      source.ending == Ending::destroyed || (target.ran && target.ending == Ending::destroyed);
  const bool unwatched = (is_meant(target.ending) && target.ending != Ending::crashed) ||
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
