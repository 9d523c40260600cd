// What the states of source and target mean together. They are not read at the same moment. So
// before nemuri undoes anything, a second reading has to confirm the first.
//
// Source: libvirt.md §1 (states of a normal migration), §2 (states of a broken one).
#pragma once

#include "actors/ports/facts.h"

namespace actors {

/// The migration works normally.
constexpr bool on_its_way(ports::DomainState source, ports::DomainState target) {
  using enum ports::DomainState;
  const bool leaving = runs_here(source) || source == paused_migrating || source == paused_postcopy;
  const bool arriving = is_gone(target) || target == paused_migrating || target == running_postcopy;
  return leaving && arriving && !(is_gone(target) && source == paused_postcopy);
}

/// For the source: the VM does not run here any more, but a part of its memory is still here.
constexpr bool has_switched(ports::DomainState source) {
  using enum ports::DomainState;
  return source == paused_postcopy || source == paused_postcopy_failed;
}

/// For the target: the VM runs here, but a part of its memory is missing.
constexpr bool runs_in_part(ports::DomainState target) {
  using enum ports::DomainState;
  return target == running_postcopy || target == running_postcopy_failed;
}

/// The VM is lost: one host has nothing of it, and the other has at most an incomplete copy.
constexpr bool nothing_left(ports::DomainState source, ports::DomainState target) {
  using enum ports::DomainState;
  const bool half_source = is_gone(source) || has_switched(source);
  const bool half_target = is_gone(target) || target == paused_migrating || runs_in_part(target);
  return half_source && half_target && (is_gone(source) || is_gone(target));
}

/// Both hosts have a complete copy and may run it. libvirt 9.0 causes this at the end of a precopy,
/// if the target's last message is lost: the source continues, and the target starts, too. After a
/// switch to postcopy this cannot happen.
constexpr bool at_both(ports::DomainState source, ports::DomainState target) {
  return runs_here(source) && runs_here(target);
}

/// Both hosts report that the postcopy broke. Only then can libvirt resume it.
constexpr bool both_failed(ports::DomainState source, ports::DomainState target) {
  using enum ports::DomainState;
  return source == paused_postcopy_failed && target == running_postcopy_failed;
}

/// Each host has a part of the VM.
constexpr bool are_halves(ports::DomainState source, ports::DomainState target) {
  return has_switched(source) && runs_in_part(target);
}

/// Each host has a part of the VM, and at least one reports a failure.
constexpr bool is_broken(ports::DomainState source, ports::DomainState target) {
  return are_halves(source, target) && (is_failed(source) || is_failed(target));
}

/// The source has failed, but the target still waits. The target only receives data, so it may
/// never notice the failure.
constexpr bool is_half_open(ports::DomainState source, ports::DomainState target) {
  using enum ports::DomainState;
  return source == paused_postcopy_failed &&
         (target == running_postcopy || target == paused_migrating);
}

}  // namespace actors
