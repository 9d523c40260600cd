// The times at which a PowerMachine acts without an event. Its steps are in power_machine.cpp.
#include <algorithm>

#include "actors/host/power_machine.h"
#include "reactor/invariant.h"

namespace actors {

using enum HostState;
using reactor::Instant;

namespace {

constexpr Duration kPollOften{10'000}, kPollSeldom{60'000};  // reads of the power state

}  // namespace

std::optional<Instant> PowerMachine::due(const PowerProfile& profile,
                                         const PowerSettings& settings) const {
  switch (state_) {
    case unreachable:
    case switched_off: return poll_at(profile);
    case asleep: {
      const Instant next =
          std::min(poll_at(profile), test_sleep_ ? since_ + *test_sleep_ : Instant::max());
      return next < Instant::max() ? std::optional{next} : std::nullopt;
    }
    case awake:
      return std::min(missing_at(settings),
                      may_suspend_ ? idle_at(profile, settings) : Instant::max());
    case suspending: return std::min(until_, verify_at(profile, settings));
    case waking: {
      const bool asks = waking_.requests() > 0 && !reads_on(profile);
      return std::min({until_, poll_at(profile), asks ? waking_.due(settings) : until_});
    }
    case faulty: return std::min(poll_at(profile), hangs(profile) ? Instant::max() : until_);
  }
  INVARIANT(false);
}

Instant PowerMachine::silent_since() const {
  return std::max({sampled_.value_or(since_), since_, reads_since_});
}

Instant PowerMachine::missing_at(const PowerSettings& settings) const {
  const Instant sampled = silent_since();
  const Instant disconnected = std::max(disconnected_at_.value_or(since_), since_);
  return (connected_ ? sampled : std::min(sampled, disconnected)) + settings.unreachable_after;
}

Instant PowerMachine::unneeded_at(const PowerProfile& profile,
                                  const PowerSettings& settings) const {
  if (vms_ > 0 || !profile.may_sleep || reserve_ || must_be_awake()) return Instant::max();
  const Instant idle = std::max(empty_since_, since_) + settings.idle_before_sleep;
  return std::max({idle, not_before_, since_ + settings.min_awake});
}

Instant PowerMachine::idle_at(const PowerProfile& profile, const PowerSettings& settings) const {
  const Instant unneeded = unneeded_at(profile, settings);
  const auto why = unneeded < Instant::max() ? postponed(profile) : std::nullopt;
  return why ? std::max(unneeded, *why->clears_at) : unneeded;
}

Instant PowerMachine::verify_at(const PowerProfile& profile, const PowerSettings& settings) const {
  const Duration between_reads{profile.powers_off() ? 5'000 : 1'000};
  if (!suspend_notice_at_) return Instant::max();
  const Instant quiet = std::max(*suspend_notice_at_, sampled_.value_or(*suspend_notice_at_));
  return std::max(quiet + settings.unreachable_after,
                  asked_power_ ? *asked_power_ + between_reads : quiet);
}

Instant PowerMachine::poll_at(const PowerProfile& profile) const {
  if (state_ == faulty && !is_stuck(profile)) return Instant::max();
  const bool by_nemuri = state_ == asleep || state_ == waking || state_ == faulty;
  if (by_nemuri && !profile.is_watched()) return Instant::max();
  const bool at_rest = (state_ == asleep && !test_sleep_) || state_ == switched_off;
  return std::max(asked_power_.value_or(since_), since_) + (at_rest ? kPollSeldom : kPollOften);
}

}  // namespace actors
