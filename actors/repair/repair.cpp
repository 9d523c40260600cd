#include "actors/repair/repair.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/inventory/both_ends.h"

namespace actors {

using reactor::Instant;
using RepairAsk = RepairOutcome::Ask;

namespace {

const ports::DomainStatus* status_on(const input::Searched& found, const HostId& host) {
  const auto answer = std::ranges::find(found.answers, host, &input::HostAnswer::host);
  return answer != found.answers.end() && answer->status ? &*answer->status : nullptr;
}

// True if the hosts' answers show that the step is done. For move_snapshots, the old host's answer
// counts, because that step ends by removing the definition there.
bool shows_result(const RepairStep& step, const input::Searched& found) {
  using enum RepairAction;
  const ports::DomainStatus* status =
      status_on(found, step.action == move_snapshots ? step.from : step.host);
  if (!status) return false;
  const ports::DomainState state = status->state;
  switch (step.action) {
    case destroy:
    case discard: return is_gone(state);
    case move_snapshots:
    case undefine: return state == ports::DomainState::absent;
    case define: return state == ports::DomainState::shut_off;
    case resume:
    case create:
    case start: return runs_here(state);
    case persist:
    case autostart:
    case check_target:
    case copy_disks:
    case copy_files:
    case wipe_files: break;
  }
  return false;
}

// The plan relies on this: no copy is new, paused or resumed, and each that it keeps is still
// there. Only incomplete copies change by themselves.
std::optional<std::string> what_has_changed(const VmRepair& vm, const input::Searched& found) {
  for (const auto& [host, status] : found.answers) {
    if (!status || is_gone(status->state)) continue;
    const auto known = std::ranges::find(vm.copies, host, &FoundCopy::host);
    if (known == vm.copies.end() || known->domain_id != status->domain_id)
      return "somebody has started the VM on " + host.text + " meanwhile";
    if (runs_here(known->state) && executes(known->state) != executes(status->state))
      return "its copy on " + host.text + " has stopped or resumed meanwhile";
  }
  for (const FoundCopy& copy : vm.copies) {
    if (std::ranges::any_of(vm.steps, [&](const auto& step) { return step.removes(copy); }))
      continue;
    const ports::DomainStatus* status = status_on(found, copy.host);
    if (!status && !is_gone(copy.state)) return copy.host.text + " does not answer";
    if (status && is_gone(status->state) && status->state != copy.state)
      return "its copy on " + copy.host.text + " has gone meanwhile";
  }
  return std::nullopt;
}

RepairOutcome abandon_repair(std::string why) {
  return {.end = Reason{.code = ReasonCode::repair_failed, .detail = std::move(why)}};
}

}  // namespace

Repair::Repair(SavedRepair saved) : saved_(std::move(saved)) {
  for (const VmRepair& vm : vms())
    if (vm.refused && saved_.plan.declares_dead) saved_.left_behind.push_back(vm);
  std::erase_if(saved_.plan.vms, [](const VmRepair& vm) { return vm.steps.empty(); });
}

RepairOutcome Repair::on(Instant now, const RepairFacts& facts, const RepairEvent& event) {
  return std::visit([&](const auto& known) { return this->take(now, facts, known); }, event);
}

RepairOutcome Repair::take(Instant now, const RepairFacts& facts, const reactor::Tick& /*tick*/) {
  if (phase_ == Phase::delegated && !facts.step_goes_on) {
    // A start ends at once if its host is silent. The host may be back in a moment.
    if (step().boots() && facts.awaited) return retry(now, facts.awaited->text + " answers again");
    failure_ = step().boots() ? "it has not started"
                              : "check both hosts and their network, and try again; if nothing "
                                "helps, --give-up boots the VM from its disks";
    phase_ = Phase::searching;
    return {RepairAsk::search};
  }
  if (phase_ != Phase::waiting || now < retry_at_) return {};
  if (saved_.checked && vms().empty())
    return saved_.failed ? abandon_repair("not all steps were done")
                         : RepairOutcome{.end = Reason{ReasonCode::repair_done}};
  if (now >= saved_.until)
    return abandon_repair("it has made no progress for " + age_text(kTimeout));
  if (!facts.may_act) return wait(now, "this controller has Redis, and has tried all hosts");
  if (facts.silent) return end_step(now, facts.silent->text + " does not answer");
  if (facts.awaited && take_other_vm(facts)) return {.progressed = true};
  if (facts.awaited) return wait(now, facts.awaited->text + " is awake");
  phase_ = saved_.checked ? Phase::searching : Phase::calling;
  return {saved_.checked ? RepairAsk::search : RepairAsk::check_plan};
}

// A VM that libvirt is starting looks like an incomplete copy.
RepairOutcome Repair::take(Instant now, const RepairFacts& facts, const input::Searched& found) {
  if (phase_ != Phase::searching) return {};
  if (shows_result(step(), found)) return end_step(now, std::nullopt);
  const ports::DomainStatus* there = status_on(found, step().host);
  if (!there || failure_)
    return end_step(now, failure_.value_or(step().host.text + " does not answer"));
  if (step().boots() && is_restored(*there)) return retry(now, "libvirt has started the VM");
  if (const auto change = what_has_changed(*current(), found); change && !step().follows_boot())
    return end_step(now, change);
  if (found.on_again)
    return wait(now, found.on_again->text + " answers or is off; its BMC says that it is on again");
  if (step().boots() && facts.vm_is_active)
    return retry(now, "all hosts confirm that the VM has ended");
  phase_ =
      step().boots() || step().action == RepairAction::resume ? Phase::delegated : Phase::calling;
  return {RepairAsk::take_step};
}

// libvirt may report an error although it has done the work.
RepairOutcome Repair::take(Instant now, const RepairFacts& /*facts*/,
                           const input::RepairCallDone& call) {
  if (phase_ != Phase::calling) return {};
  if (!call.failure) return end_step(now, std::nullopt);
  if (call.failure->code == reactor::Errc::busy)
    return retry(now, "it can try again: " + call.failure->detail);
  if (!saved_.checked) return end_step(now, call.failure->detail);
  failure_ = call.failure->detail;
  phase_ = Phase::searching;
  return {RepairAsk::search};
}

bool Repair::extend(Instant now) {
  if (saved_.until > now + kTimeout - kStepTimeout) return false;
  saved_.until = now + kTimeout;
  return true;
}

bool Repair::take_other_vm(const RepairFacts& facts) {
  std::vector<VmRepair>& all = saved_.plan.vms;
  const auto other = std::ranges::find_if(
      all, [&](const VmRepair& vm) { return facts.ready.contains(vm.steps.front().host); });
  if (!saved_.checked || other == all.end()) return false;
  std::rotate(all.begin(), other, other + 1);
  retried_since_.reset();
  return true;
}

RepairOutcome Repair::wait(Instant now, const std::string& for_what) {
  phase_ = Phase::waiting;
  retry_at_ = now + std::chrono::seconds{1};
  if (std::exchange(waits_, for_what) == for_what) return {};
  return {.line = Reason{.code = ReasonCode::repair_waits, .detail = for_what}};
}

RepairOutcome Repair::retry(Instant now, const std::string& when) {
  if (!retried_since_) retried_since_ = now;
  if (now - *retried_since_ < kStepTimeout) return wait(now, when);
  return end_step(now, "it has waited in vain until " + when);
}

// The check of the plan counts as the first step. After a failure, the other VMs get their turn.
RepairOutcome Repair::end_step(Instant now, const std::optional<std::string>& failure) {
  if (failure && !saved_.checked) return abandon_repair("nothing was done, because " + *failure);
  phase_ = Phase::waiting;
  saved_.until = now + kTimeout;
  saved_.failed |= failure.has_value();
  failure_.reset();
  retried_since_.reset();
  waits_.clear();
  if (!std::exchange(saved_.checked, true))
    return {saved_.plan.declares_dead ? RepairAsk::declare_dead : RepairAsk::nothing, {}, true};
  Reason line{.code = failure ? ReasonCode::repair_step_failed : ReasonCode::repair_step_done,
              .detail = step().text + (failure ? ": " + *failure : "")};
  VmRepair& vm = saved_.plan.vms.front();
  std::erase_if(vm.copies, [&](const auto& copy) { return step().removes(copy); });
  vm.steps.erase(vm.steps.begin());
  if (failure || vm.steps.empty()) saved_.plan.vms.erase(vms().begin());
  return {.line = std::move(line), .progressed = true};
}

std::string Repair::activity() const {
  if (phase_ == Phase::waiting && !waits_.empty()) return "it waits until " + waits_;
  return current() ? current()->name + ": " + step().text : "it checks its plan";
}

bool Repair::does(RepairAction action, const VmId& vm) const {
  return current() && current()->id == vm && step().action == action;
}

std::set<HostId> Repair::hosts() const {
  std::set<HostId> out;
  for (const VmRepair& vm : vms())
    for (const RepairStep& one : vm.steps)
      out.insert(one.host);
  return out;
}

std::set<HostId> Repair::needs_now() const {
  if (current()) return {step().host};
  std::set<HostId> out;
  for (const VmRepair& vm : vms())
    for (const RepairStep& one : vm.steps)
      if (std::ranges::count(vm.copies, one.host, &FoundCopy::host) > 0) out.insert(one.host);
  return out;
}

bool Repair::consistent() const {
  return std::ranges::none_of(vms(), [](const VmRepair& vm) { return vm.steps.empty(); }) &&
         (current() || phase_ == Phase::waiting || (phase_ == Phase::calling && !saved_.checked));
}

}  // namespace actors
