#include "actors/vm/start.h"

#include "actors/base/text.h"

namespace actors {

using reactor::Instant;
using StartAction = StartStep::Action;

namespace {

constexpr Duration kStartTakes{120'000};  // a busy host may need long for a large VM
// After its hold, a VM that fits on another host begins to leave within this time.
constexpr Duration kLeavesWithin{15'000};
// How long a start waits for a connected host to say whether it has the VM.
constexpr Duration kAnswersWithin{30'000};
constexpr Duration kProbeTakes{20'000};  // reading the definition, and two rounds of a survey
constexpr Duration kProbeHostAgain{1'000};
constexpr Duration kMoveBeginsWithin{300'000};  // another move may wait for the boot of a host
constexpr Duration kUsualStart{5'000};          // people are told of a start that takes longer

constexpr const char* kLockAdvice =
    "a disk is locked; check that the VM runs nowhere, and that no other VM or program uses the "
    "disk; an NFSv3 server keeps a dead host's locks until one of them restarts; ";

}  // namespace

StartStep Start::on(Instant now, const StartEvent& event) {
  return std::visit([&](const auto& known) { return this->take(now, known); }, event);
}

StartStep Start::take(Instant /*now*/, const SizeRead& size) {
  memory_ = std::max(memory_, size.memory);
  if (size.binding) binding_ = size.binding;
  return {};
}

// libvirt gets one start at a time, because a busy host needs seconds for each.
StartStep Start::take(Instant now, const StartFacts& facts) {
  if (phase_ == StartPhase::leaving && (facts.is_in_repair || now < until_))
    return wait_for_move(now, facts);
  if (phase_ == StartPhase::leaving) phase_ = StartPhase::wanted;
  if (facts.host == StartFacts::Host::wakes) return wait({ReasonCode::awaits_host});
  if (phase_ > StartPhase::starting) return wait_for_vm(now, facts);
  if (phase_ >= StartPhase::backoff && now < until_) return {.deadline = until_};
  if (phase_ == StartPhase::starting) return wait({ReasonCode::start_slow});
  if (facts.host != StartFacts::Host::busy) return prepare(now, facts);
  if (phase_ == StartPhase::checked || phase_ == StartPhase::probing)
    phase_ = StartPhase::wanted;  // too old by then
  return wait({ReasonCode::start_queued});
}

StartStep Start::take(Instant now, const StartAnswered& answer) {
  const auto& error = answer.error;
  if (error && (error->code == reactor::Errc::locked || error->code == reactor::Errc::busy))
    return back_off(now, *error);
  if (error && error->code != reactor::Errc::outcome_unknown)
    return {StartAction::libvirt_refused,
            in_quotes(error->detail) + (lack_.empty() ? "" : "; " + lack_)};
  enter(error ? StartPhase::late : StartPhase::started, now + kStartTakes);
  return {StartAction::expect_vm};
}

// Storage and networks need some time after a boot.
StartStep Start::take(Instant now, const HostProbed& probed) {
  if (phase_ != StartPhase::probing) return {};
  lack_ = probed.lack;
  is_forbidden_ = probed.forbids;
  until_ = now;
  if (lack_.empty()) return {};
  if (!lacks_since_) lacks_since_ = now;
  const Instant end = probed.since.value_or(*lacks_since_) + probed.may_end_within;
  if (now >= end) return {};
  enter(StartPhase::backoff, now + kProbeHostAgain);
  return wait({.code = ReasonCode::start_awaits_backend, .detail = lack_});
}

StartStep Start::take(Instant /*now*/, const MoveEnded& move) {
  if (phase_ != StartPhase::leaving) return {};
  phase_ = StartPhase::wanted;
  why_it_stays_ = move.why_not;
  return {};
}

// Somebody else may have started the VM since the operator asked, or removed its saved memory. A
// host that has woken meanwhile may show another definition. So we check again before the start.
StartStep Start::prepare(Instant now, const StartFacts& facts) {
  if (facts.host == StartFacts::Host::silent) return refuse("the host does not answer");
  if (facts.host == StartFacts::Host::in_maintenance)
    return may_leave(facts) ? leave(now, facts) : refuse("the host is in maintenance");
  if (facts.awaits_disks) return wait_for_disks(now);
  if (phase_ == StartPhase::backoff) phase_ = StartPhase::wanted;
  if (phase_ == StartPhase::probing && facts.may_run_on)
    enter(StartPhase::checked, now + kAnswersWithin);
  const bool is_checked = phase_ == StartPhase::checked || phase_ == StartPhase::probing;
  if (const auto& other = facts.may_run_on) {
    if (!other->why_not.empty()) return {StartAction::refused, other->why_not};
    if (is_checked) return wait_for_answer(now, *other);
    if (!other->connected && phase_ == StartPhase::no_room) return {};
    if (!other->connected)
      return wait({.code = ReasonCode::start_awaits_other, .detail = other->host.text});
  }
  if (is_checked && !facts.why_not_boot.empty()) return {StartAction::refused, facts.why_not_boot};
  if (phase_ != StartPhase::wanted && !facts.has_room)
    return may_leave(facts) ? leave(now, facts) : wait_for_room(now, facts);
  if (!is_checked) {
    enter(StartPhase::checked, now + kAnswersWithin);
    return {StartAction::ask_hosts};
  }
  if (phase_ == StartPhase::probing) return conclude_probe(now, facts);
  enter(StartPhase::probing, now + kProbeTakes);
  lack_.clear();
  return {.action = StartAction::probe_host, .deadline = until_};
}

// A hook of libvirt may still bring what the host lacks. So if no other host has it, libvirt tries.
StartStep Start::conclude_probe(Instant now, const StartFacts& facts) {
  if (now < until_) return {.deadline = until_};
  if (!lack_.empty() && may_leave(facts)) return leave(now, facts);
  if (!lack_.empty() && is_forbidden_) return refuse(lack_);
  enter(StartPhase::starting, now + kUsualStart);
  if (!failing_since_) waits_.reset();
  return {StartAction::call_libvirt};
}

// The merge of an overlay takes seconds or minutes.
StartStep Start::wait_for_disks(Instant now) {
  constexpr Duration kLookAgain{1'000}, kMergeTakes{600'000};
  if (!lacks_since_) lacks_since_ = now;
  if (now >= *lacks_since_ + kMergeTakes)
    return refuse("the last move of its local disks is not finished; see nemuri status");
  phase_ = StartPhase::wanted;
  StartStep out = wait({ReasonCode::start_awaits_disks});
  out.deadline = now + kLookAgain;
  return out;
}

StartStep Start::leave(Instant now, const StartFacts& facts) {
  has_tried_to_leave_ = true;
  enter(StartPhase::leaving, now + kMoveBeginsWithin);
  return wait_for_move(now, facts);
}

// A plan that comes while another move or repair runs is dropped. So we ask again after that.
StartStep Start::wait_for_move(Instant now, const StartFacts& facts) {
  StartStep out;
  if (facts.pool_repairs && !facts.is_in_repair) out = wait({ReasonCode::start_awaits_repair});
  const bool has_asked = std::exchange(awaits_plan_, !facts.pool_repairs);
  if (!facts.pool_repairs && !has_asked) out.action = StartAction::find_host;
  if (now < until_) out.deadline = until_;
  return out;
}

StartStep Start::refuse(const std::string& why) const {
  return {StartAction::refused, why + (why_it_stays_.empty() ? "" : "; " + why_it_stays_)};
}

// If the other host is still waking, all hosts are asked again after its wake.
StartStep Start::wait_for_answer(Instant now, const StartFacts::OtherHost& other) {
  if (!other.connected) {
    phase_ = StartPhase::wanted;
    return {};
  }
  if (now < until_) return {.deadline = until_};
  return {StartAction::refused, "it may run on " + other.host.text +
                                    ", whose libvirt did not answer within 30 s; restart libvirtd "
                                    "or virtqemud there, then try again"};
}

// Meanwhile evacuate() moves other VMs away.
StartStep Start::wait_for_room(Instant now, const StartFacts& facts) {
  if (phase_ != StartPhase::no_room || facts.room_comes)
    enter(StartPhase::no_room, now + facts.hold + kLeavesWithin);
  if (now < until_ && facts.fits_alone) return wait({ReasonCode::start_needs_room});
  if (!facts.full_budget.empty())
    return {StartAction::lacks_room,
            facts.full_budget + "; nemuri cannot make room, so stop a VM that uses this memory"};
  return {StartAction::lacks_room,
          "the host has too little free memory, and nemuri cannot make room; stop another VM or "
          "program there"};
}

// An autostart has its own retries, and would delay the other VMs of its host.
StartStep Start::back_off(Instant now, const reactor::Error& error) {
  const bool locked = error.code == reactor::Errc::locked;
  if (!failing_since_) failing_since_ = now;
  const Instant end = *failing_since_ + kLockLasts;
  if (kind_ == StartKind::autostart || now >= end)
    return {StartAction::refused, (locked ? kLockAdvice : "") + in_quotes(error.detail)};
  enter(StartPhase::backoff, now + kLockRetry);
  if (!locked) return wait({.code = ReasonCode::start_not_sent, .clears_at = end});
  return wait({.code = ReasonCode::start_locked, .values = {kLockLasts.count()}, .clears_at = end});
}

StartStep Start::wait_for_vm(Instant now, const StartFacts& facts) {
  if (facts.runs) return {StartAction::done};
  if (phase_ == StartPhase::started && !facts.may_run)
    return {StartAction::ended_at_once, "it ended right after its start"};
  if (now >= until_)
    return {StartAction::refused, "libvirt has not started it in time, and still may"};
  StartStep out = phase_ == StartPhase::late ? wait({ReasonCode::start_slow}) : StartStep{};
  out.deadline = until_;
  return out;
}

// Says each wait once. The attempts during the wait for a lock are a part of that wait.
StartStep Start::wait(const Reason& why) {
  const bool is_attempt =
      why.code == ReasonCode::start_slow || why.code == ReasonCode::start_queued;
  if ((failing_since_ && is_attempt) || std::exchange(waits_, why) == why) return {};
  return {.line = why};
}

}  // namespace actors
