#include "actors/migration/clearing.h"

#include <utility>

#include "actors/migration/both_ends.h"

namespace actors {

using ports::DomainState;

std::vector<ClearingStep> Clearing::looked(DomainState source, DomainState target) {
  using enum ClearingStep;
  source_empty_ = source_empty_ || is_gone(source);
  target_empty_ = target_empty_ || is_gone(target);
  if (!is_marked()) {
    asked_ = Mark::clearing;
    return {mark};
  }
  if (++tries_ > kTries) return {give_up};
  counts_ = true;
  std::vector<ClearingStep> steps;
  if (source != DomainState::absent) destroyed_ = has_switched(source);
  if (has_switched(source)) steps.push_back(destroy_at_source);
  if (is_part(target)) steps.push_back(destroy_at_target);
  if (!is_gone(source) || !is_gone(target)) return steps;
  if (saved_ != Mark::starting) {
    asked_ = Mark::starting;
    return {mark_start};
  }
  if (start_ == Start::refused) return {give_up};
  if (std::exchange(start_, Start::sent) == Start::sent) return {};
  return {start_at_source};
}

void Clearing::go_on(bool may_have_started) {
  saved_ = Mark::clearing;
  may_have_run_ = source_empty_ = target_empty_ = may_have_started;
}

// Without a definition, a domain is also absent when nemuri has destroyed it.
bool Clearing::may_be_meant(DomainState source, ports::Ending how) const {
  if (destroyed_ || !is_gone(source)) return false;
  return source == DomainState::absent || (may_have_run_ && how == ports::Ending::destroyed);
}

// Saving a mark is no attempt.
void Clearing::marked(bool is_saved) {
  if (is_saved) saved_ = asked_;
  do_not_count();
}

// If the owner destroys the VM while it starts, libvirt only reports that the start failed.
void Clearing::failed(ports::DomainAct act, reactor::Errc why) {
  if (why == reactor::Errc::busy) do_not_count();
  if (act != ports::DomainAct::start || start_ != Start::sent) return;
  start_ = why == reactor::Errc::refused ? Start::refused : Start::due;
  if (why != reactor::Errc::outcome_unknown) return;
  may_have_run_ = true;
  destroyed_ = false;
}

void Clearing::do_not_count() {
  if (std::exchange(counts_, false)) --tries_;
}

}  // namespace actors
