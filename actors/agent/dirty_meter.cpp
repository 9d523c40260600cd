#include "actors/agent/dirty_meter.h"

namespace actors::agent {

namespace {

constexpr reactor::Duration kRepeat{600'000}, kRetry{60'000};
constexpr reactor::Duration kResultTakes{500};

}  // namespace

DirtyMeter::Action DirtyMeter::advance(reactor::Instant now, Mcores cpu) {
  if (state_ == State::is_read) return Action::none;
  if (state_ == State::idle) {
    state_ = State::runs;
    due_ = now + period_ + kResultTakes;
    cpu_ = cpu;
    samples_ = 0;
    return Action::start;
  }
  if (now < due_) {
    cpu_ = (cpu_ * samples_ + cpu) / (samples_ + 1);
    ++samples_;
    return Action::none;
  }
  state_ = State::is_read;
  return Action::read;
}

// The figure of a guest that has become idle would be mostly that of its kernel.
void DirtyMeter::take(reactor::Instant now, std::optional<Kib> changed) {
  state_ = State::idle;
  const bool was_short = period_ == kShort;
  if (!changed || cpu_ < kMinCpu) {
    cpu_ = std::max(cpu_, kMinCpu);
    due_ = now + kRetry;
    return;
  }
  if (was_short)
    writes_.per_core_s = std::max(*changed * 1'000 / cpu_.count, Kib{1});
  else
    writes_.working_set = *changed;
  period_ = was_short ? kLong : kShort;
  due_ = was_short ? now : now + kRepeat;
}

}  // namespace actors::agent
