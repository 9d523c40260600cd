#include "actors/migration/postcopy_resume.h"

#include <algorithm>
#include <utility>

#include "actors/base/backoff.h"
#include "actors/inventory/both_ends.h"

namespace actors {

using reactor::Instant;

ResumeStep PostcopyResume::polled(Instant now, const MigrationSettings& settings,
                                  const BothEnds& ends) {
  note_half_open(now, ends);
  const ResumeStep next = step(now, settings, ends);
  const bool tries = is_broken(ends.source, ends.target) || half_open_.commanded_at;
  at_work_ = !gave_up_ && pace_ == Pace::in_time && (resuming_since_ || tries);
  return next;
}

void PostcopyResume::note_half_open(Instant now, const BothEnds& ends) {
  if (!is_half_open(ends.source, ends.target)) {
    half_open_ = {};
  } else if (!half_open_.since) {
    half_open_.since = now;
  }
}

// If the source has failed and the VM never ran on the target, the migration cannot be recovered.
// But libvirt also reports a failed source when only the migration call broke, and then the VM
// still arrives. So in this case wait for `resume_timeout`, and never stop the source.
ResumeStep PostcopyResume::step(Instant now, const MigrationSettings& settings,
                                const BothEnds& ends) {
  goes_on_ = are_halves(ends.source, ends.target) && !is_broken(ends.source, ends.target);
  // `nemuri recover` allows fewer attempts than nemuri makes by itself, and must not cost the rest.
  gave_up_ = gave_up_ && tries_ >= settings.resume_tries;
  if (gave_up_ || resuming_since_) return waited(now, settings);
  const bool broken = is_broken(ends.source, ends.target);
  if (!broken && !half_open_.since) return not_broken(now, settings, ends);
  if (broken && tries_ >= settings.resume_tries) return end(ResumeStep::give_up);
  if (both_failed(ends.source, ends.target))
    return may_hold_on_ ? end_old(now, settings) : resume(now);
  if (broken && may_hide_failure(now, settings, ends)) return resume(now);
  if (broken) return make_both_fail(now, settings);
  return end_half_open(now, settings, settings.resume_timeout, ResumeStep::end_incoming);
}

// If neither host reports a failure, the migration may still complete by itself. Wait longer if
// libvirt has an active job, because a needless pause of the source uses up one resume attempt.
ResumeStep PostcopyResume::not_broken(Instant now, const MigrationSettings& settings,
                                      const BothEnds& ends) {
  if (!waits_since_) waits_since_ = now;
  const bool may_stop = are_halves(ends.source, ends.target) && tries_ < settings.resume_tries;
  const Duration limit = ends.job ? settings.resume_timeout : settings.half_open_timeout;
  const Instant since = std::max(*waits_since_, paused_at_.value_or(*waits_since_));
  if (!may_stop || now - since < limit) return waited(now, settings);
  paused_at_ = now;
  return ResumeStep::pause_source;
}

ResumeStep PostcopyResume::waited(Instant now, const MigrationSettings& settings) {
  if (gave_up_) return ResumeStep::wait;
  if (resuming_since_) return resuming(now, settings);
  if (!waits_since_) waits_since_ = now;
  if (waits_told_ || now - *waits_since_ < settings.resume_timeout) return ResumeStep::wait;
  waits_told_ = true;
  return ResumeStep::tell_waits;
}

// If postcopy runs again, the resume ends by itself when all memory has crossed the network.
ResumeStep PostcopyResume::resuming(Instant now, const MigrationSettings& settings) {
  if (pace_ != Pace::in_time || now - *resuming_since_ < settings.resume_timeout)
    return ResumeStep::wait;
  pace_ = goes_on_ ? Pace::slow : Pace::stuck;
  return goes_on_ ? ResumeStep::tell_slow : ResumeStep::tell_stuck;
}

ResumeStep PostcopyResume::resume(Instant now) {
  if (now < std::max(not_before_, command_valid_until_.value_or(now))) return ResumeStep::wait;
  ++tries_;
  paused_at_.reset();
  command_valid_until_.reset();
  waits_since_.reset();
  waits_told_ = goes_on_ = false;
  pace_ = Pace::in_time;
  resuming_since_ = now;
  half_open_.resumed = half_open_.since.has_value();
  return ResumeStep::resume;
}

// After libvirt has failed to resume, closes the old connection once before the next attempt. If
// no connection is open, the agent says so and nothing happens.
ResumeStep PostcopyResume::end_old(Instant now, const MigrationSettings& settings) {
  note_command(now, settings);
  return ResumeStep::end_incoming;
}

// After its restart or a failed resume, libvirtd may not report a break (libvirt.md §2 C9).
// So if the agent's command has changed nothing, resume once anyway. libvirt refuses if the target
// still waits. Keep one attempt for the time after an operator has closed the connection.
bool PostcopyResume::may_hide_failure(Instant now, const MigrationSettings& settings,
                                      const BothEnds& ends) const {
  return ends.target_unsure && command_failed(now, settings) && !half_open_.resumed &&
         tries_ + 1 < settings.resume_tries;
}

bool PostcopyResume::command_failed(Instant now, const MigrationSettings& settings) const {
  return half_open_.commanded_at &&
         (half_open_.refused || now >= *half_open_.commanded_at + settings.half_open_timeout);
}

ResumeStep PostcopyResume::make_both_fail(Instant now, const MigrationSettings& settings) {
  const bool due = !paused_at_ || now - *paused_at_ >= settings.half_open_timeout;
  if (paused_at_ && half_open_.since)
    return end_half_open(now, settings, settings.half_open_timeout, ResumeStep::pause_and_end);
  if (!due) return waited(now, settings);
  paused_at_ = now;
  return ResumeStep::pause_source;
}

// Tells the target's agent to close the connection. Repeats the command, because the agent may have
// been down. Tells an operator if the first command did not help.
ResumeStep PostcopyResume::end_half_open(Instant now, const MigrationSettings& settings,
                                         Duration waits, ResumeStep how) {
  waits_since_.reset();
  waits_told_ = false;
  const bool may_end = settings.resume_tries > 0;
  const bool commanded = half_open_.commanded_at.has_value();
  const Instant due =
      commanded ? *half_open_.commanded_at + settings.half_open_timeout : *half_open_.since + waits;
  const bool in_vain = commanded ? command_failed(now, settings) : !may_end && now >= due;
  if (in_vain && !std::exchange(half_open_.told, true)) return ResumeStep::tell_half_open;
  if (now < due || !may_end) return ResumeStep::wait;
  half_open_.commanded_at = now;
  half_open_.refused = false;
  ++half_open_.commands;
  note_command(now, settings);
  return how;
}

void PostcopyResume::note_command(Instant now, const MigrationSettings& settings) {
  command_valid_until_ = now + settings.half_open_timeout;
  command_.reset();
  may_hold_on_ = false;
}

void PostcopyResume::answered(bool ended) {
  command_valid_until_.reset();
  if (!ended) half_open_.refused = true;
}

ResumeStep PostcopyResume::end(ResumeStep how) {
  gave_up_ = true;
  return how;
}

void PostcopyResume::failed(Instant now, const MigrationSettings& settings, bool begun) {
  resuming_since_.reset();
  may_hold_on_ = begun;
  if (!begun) --tries_;
  const Duration longest = settings.resume_wait * kMaxWaits;
  not_before_ = now + doubled(settings.resume_wait, tries_ - 1, longest);
}

}  // namespace actors
