// The phases that only the migration of a VM with local disks has. Source: design.md §18.
#include "actors/inventory/both_ends.h"
#include "actors/migration/migration.h"

namespace actors {

using Code = ReasonCode;
using ports::DomainEvent;
using ports::DomainState;

void Migration::record(const DisksAnswered& event, Context& context) {
  if (event.answer.move != plan_.disk_move) return;
  if (event.answer.step == ports::DiskStep::accept)
    gives_up_disks_ |= event.answer.report.outcome == ports::DiskOutcome::refused;
  if (!disks_ || disks_->is_listed()) return;
  disks_->take(context.now, event.answer, event.may_get_space);
  if (disks_->is_listed()) context.ask(MigrationEffect::save_definition);
}

bool Migration::needs_disks() const {
  return plan_.disk_move && !gives_up_disks_ && !broken() && !over();
}

// The list needs the metadata of the VM's snapshots, which goes to Redis with its definition.
void Migration::list_disks(Context& context) {
  if (!disks_)
    disks_.emplace(DiskCopy::Plan{plan_.vm, *plan_.disk_move, plan_.source, plan_.target},
                   context.now);
  follow_disk_copy(context);
}

void Migration::step(phase::CopyingDisks&, Context& context) {
  if (!follow_disk_copy(context) || !disks_->is_done()) return;
  enter(phase::Copying{context.now}, disks_->result(context.now), context);
  context.ask(MigrationEffect::call);
}

// False: the migration has failed.
bool Migration::follow_disk_copy(Context& context) {
  const bool is_due = disks_->is_due(context.now, context.settings);
  if (aborted_ || disks_->failure()) {
    if (!aborted_) cause_ = disks_->failure()->why;
    fail(context);
    return false;
  }
  if (is_due) context.ask(MigrationEffect::order_disks);
  if (auto news = disks_->take_news(context.now)) report(*std::move(news), context);
  return true;
}

// The target may only accept a VM that has left its source for sure: libvirt has said so, or has
// removed the definition. A source that is merely shut off may have let the guest go on, and then
// lost its power. So in all other cases, the paused copy on the target is given up.
//
// Returns true if conclude() must not look any further.
bool Migration::concludes_with_disks(Context& context) {
  if (!has_called()) return false;
  const auto* event = context.get<EventReceived>();
  const bool has_just_left =
      event && event->end == End::source && event->domain_event == DomainEvent::stopped_migrated;
  const bool waits_on_target =
      context.polled && target() == DomainState::paused && !evidence_.source.job;
  if (!has_just_left && !waits_on_target) return false;
  const bool has_left = evidence_.source.complete || source() == DomainState::absent;
  context.polled = false;
  if (gives_up_disks_ || is<phase::HandingOver>()) return true;
  if (has_left)
    hand_over(context);
  else if (call_ != Call::running && confirmed(Suspicion::duplicate, context))
    gives_up_disks_ = true;
  return true;
}

void Migration::hand_over(Context& context) {
  enter(phase::HandingOver{}, {.code = Code::disks_handed_over, .about = plan_.target.text},
        context);
  if (!unclear_since_) unclear_since_ = poll_at_ = context.now + context.settings.poll_interval;
}

// If the guest does not run after a while, Discovery::resume_arrivals() goes on trying.
void Migration::step(phase::HandingOver& handover, Context& context) {
  constexpr Duration kUnpauseTakes{5'000};
  const auto* event = context.get<EventReceived>();
  const bool is_resumed =
      event && event->end == End::target && event->domain_event == DomainEvent::resumed;
  if (is_resumed) evidence_.target.handover_at = context.now;
  if (!disks_accepted_) return;
  if (!handover.unpaused_at) {
    handover.unpaused_at = context.now;
    context.ask(MigrationEffect::unpause_target);
  }
  if (evidence_.target.handover_at || context.now >= *handover.unpaused_at + kUnpauseTakes)
    arrive(context);
}

}  // namespace actors
