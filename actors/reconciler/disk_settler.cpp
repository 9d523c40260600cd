#include "actors/reconciler/disk_settler.h"

#include "actors/base/text.h"
#include "actors/pool/disk_verdict.h"
#include "actors/pool/local_disks.h"

namespace actors {

using ports::DiskOutcome;
using ports::DiskRecord;
using ports::DiskStep;

namespace {

constexpr Duration kRepeatOrder{2'000}, kRepeatAfterFailure{10'000};
constexpr Duration kStuckAfter{120'000};  // longer than a restart of libvirtd or of an agent
constexpr std::chrono::days kCopyStays{14};
// Terraform replaces a VM's definition, and people undo mistakes.
constexpr std::chrono::hours kCopyOfDeletedStays{1};

}  // namespace

void DiskSettler::go_on(bool tick) {
  if (guard_.why_not_leading() || pool_.settings.dry_run) return;
  for (const HostId& id : pool_.settling())
    if (const Host& host = pool_.hosts.at(id); host.actor.answers())
      for (const VmId& vm : host.unsettled_disks)
        if (const DiskRecord* record = disk_record(host, vm)) settle(host, *record);
  if (!tick) return;
  forget_settled();
  if (!guard_.synced()) return;
  make_room();
  if (context_.now >= review_at_) review_copies();
}

// Until all hosts are known, one of them may have accepted, or may still have the VM's QEMU.
void DiskSettler::settle(const Host& host, const DiskRecord& record) {
  DiskVerdict verdict = verdict_on(pool_, host, record);
  const bool undoes = verdict.order && (verdict.order->step == DiskStep::withdraw ||
                                        verdict.order->step == DiskStep::thaw);
  if (undoes && !guard_.synced()) return;
  if (!verdict.order && verdict.waits_for.empty()) return;
  report_if_stuck(host, record.vm, verdict.waits_for);
  if (verdict.order) order(verdict.host, *std::move(verdict.order));
}

void DiskSettler::order(const HostId& host, ports::DiskOrder order, std::string about) {
  Sent& last = orders_[order.vm][host];
  if (last.step == order.step && context_.now < last.again_at) return;
  last = {order.step, context_.now + kRepeatOrder, std::move(about)};
  context_.ask(disk_command(pool_, context_.epoch, host, std::move(order)));
}

// A merge of overlays may take long, and counts as progress while it runs.
void DiskSettler::take(const input::AgentReply& event) {
  const HostId& host = event.reply.host;
  const auto& answer = event.reply.disks;
  if (!answer || !orders_.contains(answer->vm) || !orders_.at(answer->vm).contains(host)) return;
  const auto& [vm, move, step, report] = *answer;
  Sent& sent = orders_.at(vm).at(host);
  if (sent.step != step) return;
  const bool has_failed = report.outcome > DiskOutcome::done;
  if (has_failed && step != DiskStep::accept) sent.again_at = context_.now + kRepeatAfterFailure;
  if (const auto found = unsettled_.find(vm); found != unsettled_.end()) {
    if (has_failed) found->second.failure = "the copier says: " + in_quotes(report.why);
    if (!has_failed && found->second.failure.empty()) found->second.since = context_.now;
  }
  if (report.outcome != DiskOutcome::done) return;
  if (step == DiskStep::remove && !sent.about.empty())
    context_.report(vm, host,
                    {ReasonCode::old_copy_removed, {}, host.text, std::exchange(sent.about, {})});
  if (step != DiskStep::thaw) return;
  context_.report(vm, host, {.code = ReasonCode::disks_thawed, .about = host.text});
  const VmEntry& entry = pool_.inventory.at(vm);
  if (!entry.runs() && entry.copies.contains(host)) pool_.inventory.end(vm, host);
  context_.ask(effect::ReadStatus{host, vm});
}

void DiskSettler::report_if_stuck(const Host& host, const VmId& vm, const std::string& why) {
  Unsettled& known = unsettled_.try_emplace(vm, Unsettled{context_.now}).first->second;
  if (known.told || context_.now < known.since + kStuckAfter) return;
  const std::string& cause = why.empty() ? known.failure : why;
  known.told = {.code = ReasonCode::disks_unsettled,
                .about = host.name().text,
                .detail = cause.empty() ? "its agent does not answer the order" : cause};
  context_.report(vm, host.name(), *known.told);
}

void DiskSettler::forget_settled() {
  std::erase_if(unsettled_, [this](const auto& one) {
    const auto& [vm, known] = one;
    const auto has_it = [&](const HostId& id) {
      return pool_.hosts.at(id).unsettled_disks.contains(vm);
    };
    const bool has_begun_again = pool_.migration_of(vm) && pool_.migration_of(vm)->may_cancel();
    if (!has_begun_again && std::ranges::any_of(pool_.settling(), has_it)) return false;
    if (known.told) context_.report(vm, {known.told->about}, {ReasonCode::disks_settled});
    return true;
  });
  std::erase_if(orders_, [this](const auto& one) {
    return std::ranges::all_of(one.second, [this](const auto& sent) {
      return context_.now > sent.second.again_at + kStuckAfter;
    });
  });
}

void DiskSettler::forget_refusals(reactor::Instant before) {
  if (!moves_local_disks(pool_.settings)) return;
  for (auto& [id, vm] : pool_.vms)
    std::erase_if(vm.disk_refusals, [&](const DiskRefusal& no) { return no.until <= before; });
}

void DiskSettler::make_room() {
  const auto for_copy = [this](const DiskCopy& copy) {
    const Host* target = copy.lacks_space() ? pool_.find(copy.plan().target) : nullptr;
    if (const DiskRecord* old = target ? copy_to_give_up(pool_, *target, copy.plan().vm) : nullptr)
      remove(*target, *old, as_name(pool_.name_of_vm(copy.plan().vm)) + " needs the space");
  };
  for (const auto& [id, migration] : pool_.migrations)
    if (migration.disk_copy()) for_copy(*migration.disk_copy());
  if (pool_.repair_copy) for_copy(*pool_.repair_copy);
}

// No host wakes for this. A host that is awake anyway deletes one copy in each review.
void DiskSettler::review_copies() {
  constexpr Duration kEvery{60'000};
  review_at_ = context_.now + kEvery;
  forget_refusals(context_.now);
  std::map<VmId, reactor::Instant> deleted;
  for (const auto& [id, host] : pool_.hosts) {
    if (!host.info() || !host.info()->disks) continue;
    bool may_remove = host.actor.answers() && guard_.may_act();
    for (const DiskRecord& record : *host.info()->disks) {
      const bool is_old = age_of(context_.now, pool_, record.move) >= kCopyStays;
      const bool is_known = pool_.inventory.all().contains(record.vm);
      if (record.state != ports::DiskState::copy || (is_known && !is_old)) continue;
      const CopyWorth worth = worth_of_copies(pool_, record.vm);
      if (worth == CopyWorth::deleted)
        deleted[record.vm] = deleted_since_.try_emplace(record.vm, context_.now).first->second;
      const bool is_due = worth == CopyWorth::deleted
                              ? context_.now >= deleted.at(record.vm) + kCopyOfDeletedStays
                              : worth == CopyWorth::spare;
      if (is_due && std::exchange(may_remove, false))
        remove(host, record, is_known ? "it is 14 days old" : "the VM was deleted");
    }
  }
  deleted_since_ = std::move(deleted);
}

void DiskSettler::remove(const Host& host, const DiskRecord& record, std::string why) {
  order(host.name(), {DiskStep::remove, record.vm, record.move, record.peer}, std::move(why));
}

}  // namespace actors
