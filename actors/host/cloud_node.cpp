#include "actors/host/cloud_node.h"

#include <algorithm>
#include <utility>

namespace actors {

using ports::Scheduling;

namespace {

// The cloud may have chosen the host just before the cordon. Its books show that a little later.
constexpr reactor::Duration kRequestsArrive{3'000};
// The parts of a cloud learn of an uncordon one after the other. On the lab, this took up to 5 s.
constexpr reactor::Duration kOpensWithin{20'000};
constexpr std::int64_t kMaxUncordons = 4;

}  // namespace

const ports::CloudVm* CloudNode::find(const VmId& vm) const {
  const auto found = std::ranges::lower_bound(last_.vms, vm, {}, &ports::CloudVm::vm);
  return found != last_.vms.end() && found->vm == vm ? &*found : nullptr;
}

bool CloudNode::is_stuck() const {
  return failures_ >= kMaxUncordons;
}

std::optional<Reason> CloudNode::why_closed() const {
  if (is_stuck()) return Reason{.code = ReasonCode::host_unschedulable, .detail = error_};
  if (last_.scheduling == Scheduling::open || last_.scheduling == Scheduling::cordoned)
    return std::nullopt;
  const bool opens = call_ == false || (call_ended_ != reactor::Instant{} &&
                                        read_began_ < call_ended_ + kOpensWithin);
  if (opens && last_.scheduling == Scheduling::down) return std::nullopt;
  return Reason{.code = ReasonCode::host_unschedulable, .detail = last_.why_closed};
}

// A cloud would queue a host's second migration, and its VM's owner could do nothing meanwhile.
HostLimits CloudNode::limits() const {
  const auto reason = [](ReasonCode code, const std::string& why) {
    return why.empty() ? std::nullopt : std::optional{Reason{.code = code, .detail = why}};
  };
  HostLimits out{.unschedulable = why_closed(),
                 .cordoned = !is_open() && !why_closed(),
                 .duty = reason(ReasonCode::cloud_needs, last_.duty),
                 .allocated = last_.allocated,
                 .may_get_vms = !may_sleep(),
                 .keeps_headroom = true,
                 .max_outgoing = 1};
  for (const ports::CloudVm& vm : last_.vms)
    out.foreign_vms.emplace(vm.vm, reason(ReasonCode::cloud_pins, vm.pinned));
  out.pins_other_vms = reason(ReasonCode::cloud_pins, was_read() ? "it has no such VM on this host"
                                                                 : "it has not answered yet");
  return out;
}

bool CloudNode::may_sleep() const {
  return is_current() && !is_stuck() && empty_since_ &&
         read_began_ >= *empty_since_ + kRequestsArrive;
}

void CloudNode::read(reactor::Instant began, reactor::Instant now,
                     const ports::CloudHost* changed) {
  if (changed) last_ = *changed;
  read_began_ = began;
  const bool cordoned = last_.scheduling == Scheduling::cordoned;
  if (!cordoned && !call_) failures_ = 0;
  const bool empty = is_current() && cordoned && !last_.allocated && last_.duty.empty();
  empty_since_ = empty ? std::optional{empty_since_.value_or(now)} : std::nullopt;
}

bool CloudNode::want(bool cordon) {
  if (cordon) failures_ = 0;
  const bool cordoned = last_.scheduling == Scheduling::cordoned;
  if (!is_current() || last_.scheduling == Scheduling::closed || cordon == cordoned) return false;
  call_ = cordon;
  empty_since_.reset();
  return true;
}

std::optional<Reason> CloudNode::call_ended(reactor::Instant now,
                                            std::optional<std::string> error) {
  if (!call_) return std::nullopt;
  const bool cordon = *std::exchange(call_, std::nullopt);
  call_ended_ = now;
  const bool is_new = std::exchange(error_, error.value_or("")) != error_;
  if (!error) return Reason{cordon ? ReasonCode::cordoned : ReasonCode::uncordoned};
  if (!cordon) failures_ = std::min(failures_ + 1, kMaxUncordons);
  if (!is_new) return std::nullopt;
  return Reason{.code = cordon ? ReasonCode::cordon_failed : ReasonCode::uncordon_failed,
                .detail = *std::move(error)};
}

}  // namespace actors
