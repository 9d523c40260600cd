// The step of a repair that copies the local disks of a VM that is shut off. The following steps
// move its definition, and DiskSettler then changes the disks' owner. Source: design.md §18.
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/reconciler/repairs.h"

namespace actors {

namespace {

input::RepairCallDone copy_fails(std::string why, reactor::Errc code = reactor::Errc::refused) {
  return {input::Failure{code, std::move(why)}};
}

// The answer of a copier is faster than its host's info. When the repair has ended, DiskSettler
// would undo the move for the older record.
bool records_lag(const Pool& pool, const DiskCopy::Plan& plan) {
  using enum ports::DiskState;
  const auto lags = [&](const HostId& host) {
    if (!pool.hosts.contains(host) || !pool.hosts.at(host).actor.answers()) return false;
    const ports::DiskRecord* record = disk_record(pool, host, plan.vm);
    return !record || record->move < plan.move ||
           std::ranges::contains(std::array{freezing, frozen, receiving, received}, record->state);
  };
  return lags(plan.source) || lags(plan.target);
}

}  // namespace

// A failure with the code `busy` makes the repair try again for a while.
void Repairs::begin_copy(const VmId& vm, const RepairStep& step) {
  const Ends ends{step.from, step.host};
  if (!pool_.connected(ends.source)) return tell(copy_fails(ends.source.text + " does not answer"));
  const auto begun = move_to_continue(pool_, vm, ends);
  if (!begun && settles_disks(pool_, vm))
    return tell(copy_fails("an earlier move of its disks is being undone", reactor::Errc::busy));
  const ports::DiskMove move = begun.value_or(next_disk_move(context_.now, pool_, vm));
  pool_.repair_copy.emplace(DiskCopy::Plan{vm, move, ends.source, ends.target}, context_.now);
  follow_copy();
}

void Repairs::take(const input::AgentReply& event) {
  const auto& answer = event.reply.disks;
  if (!answer || !pool_.repair_copy || answer->vm != pool_.repair_copy->plan().vm) return;
  const DiskCopy::Plan& plan = pool_.repair_copy->plan();
  if (event.reply.host != (is_for_source(answer->step) ? plan.source : plan.target)) return;
  const bool may_get_space = answer->report.outcome == ports::DiskOutcome::lacks_space &&
                             copy_to_give_up(pool_, pool_.hosts.at(plan.target), plan.vm);
  pool_.repair_copy->take(context_.now, *answer, may_get_space);
}

void Repairs::follow_copy() {
  if (!pool_.repair_copy) return;
  DiskCopy& copy = *pool_.repair_copy;
  const DiskCopy::Plan plan = copy.plan();
  const auto end_with = [this](const input::RepairCallDone& result) {
    pool_.repair_copy.reset();
    tell(result);
  };
  if (copy.is_listed()) copy.go_on(context_.now);
  if (copy.is_due(context_.now, pool_.settings.migration))
    context_.ask(disk_command(pool_, context_.epoch, copy));
  if (const auto news = copy.take_news(context_.now)) context_.report(plan.vm, plan.source, *news);
  if (pool_.repair->extend(context_.now)) context_.ask(effect::SaveRepair{});
  if (const Inhibitor* one = stops_disk_copy(pool_, plan.vm, plan.source))
    return end_with(copy_fails("it is " + to_text(one->reason())));
  if (copy.failure()) return end_with(copy_fails(copy.failure()->why));
  if (!copy.is_done() || records_lag(pool_, plan)) return;
  context_.report(plan.vm, plan.source, copy.result(context_.now));
  end_with({});
}

// The owner of the disks follows from the two definitions, and libvirt's events may come late.
void Repairs::look_again(const VmId& vm, const RepairStep& step) {
  const Host* host = pool_.find(step.host);
  const bool changes = step.action == RepairAction::define || step.action == RepairAction::undefine;
  if (!changes || !host || !host->unsettled_disks.contains(vm)) return;
  pool_.inventory.expect(vm, step.host);
  context_.ask(effect::ReadStatus{step.host, vm});
}

void Repairs::take(const input::CancelAsked& event) {
  if (!pool_.repair_copy || pool_.repair_copy->plan().vm != event.vm) return;
  pool_.repair_copy.reset();
  tell(copy_fails("you typed nemuri migrate --cancel"));
}

// A copy may take hours, and the VMs of a dead host cannot wait for that. A maintenance offers the
// VMs again, and their copies then send only what is still missing.
void Repairs::give_way() {
  if (Host* host = pool_.find(pool_.repair_copy->plan().source))
    for (const VmRepair& vm : pool_.repair->vms())
      host->offered.erase(vm.id);
  end({.code = ReasonCode::repair_failed, .detail = "a recovery comes first"});
}

}  // namespace actors
