#include "actors/migration/endings.h"

#include "actors/migration/both_ends.h"

namespace actors {

using ports::DomainState;
using ports::Ending;

namespace {

/// A domain that is shutting down does not count: it may be an earlier one of this name.
bool is_there(DomainState state) {
  return !is_gone(state) && state != DomainState::shutting_down;
}

bool is_by_people(Ending how) {
  return how == Ending::shut_down || how == Ending::saved;
}

}  // namespace

void Endings::heard(End end, Ending how, bool whole) {
  if (how == Ending::destroyed)
    (end == End::source ? source_ : target_) = how;  // a look may show no reason
  const bool ran_here = how == Ending::destroyed && runs_on_ == end;
  if (is_by_people(how) || ran_here || (whole && is_meant(how))) meant_ = Meant{end, how};
  // Before the switch, the event may be about an earlier domain of this name.
  const bool after_switch = end == End::source ? !whole : ran_at_target_;
  if (after_switch && (is_by_people(how) || how == Ending::destroyed)) heard_person_ = true;
  if (end == End::target && how == Ending::destroyed) heard_person_ = true;
}

// libvirt never destroys the copy on the source. nemuri does so only if the target has no copy.
void Endings::only_target_is_left() {
  if (source_ == Ending::destroyed) meant_ = Meant{End::source, source_};
}

// True if the VM may have been stopped on purpose, and not lost by the migration:
// - A definition is missing. libvirt removes it from the source only when the target has
// everything, and a VM that ran on the target is defined there. It may have run there unnoticed.
// - A host reports a complete migration. So the VM ended later, perhaps on a third host.
// - An event or the migrate call showed that a person ended the VM. This still counts after a
// failed start, which makes libvirt forget the end.
// - A person destroyed the incomplete copy on the source. Or the VM was destroyed on the target
// after it had run there, which libvirt never does.
// - While nemuri was not connected to the target, a person ended the VM there, or its last remains
// vanished there.
// - A copy vanished, although its host did not reboot.
bool Endings::may_be_meant(DomainState source, DomainState target) const {
  const bool may_have_run = ran_at_target_ || target_unheard_;
  const bool undefined =
      source == DomainState::absent ||
      (source == DomainState::shut_off && may_have_run && target == DomainState::absent);
  const bool migrated = source_ == Ending::migrated || target_ == Ending::migrated;
  const bool destroyed =
      source_ == Ending::destroyed || (ran_at_target_ && target_ == Ending::destroyed);
  const bool unheard = target_unheard_ && ((is_meant(target_) && target_ != Ending::crashed) ||
                                           (is_gone(source) && target_vanished_ == Rebooted::no));
  return undefined || migrated || heard_person_ || destroyed || unheard || vanished(Rebooted::no);
}

// libvirt itself removes only a copy on the target that has not run yet (libvirt.md §2 C1).
bool Endings::vanished(Rebooted rebooted) const {
  return (source_unheard_ && source_vanished_ == rebooted) ||
         (target_unheard_ && ran_at_target_ && target_vanished_ == rebooted);
}

// libvirt forgets how a VM ended when it restarts, when a start fails, and when the VM is
// undefined.
void Endings::looked(const Looked& look, bool whole) {
  if (!look.state) return;
  const bool forgotten = look.ending == Ending::unknown && is_gone(*look.state);
  Ending& known = look.end == End::source ? source_ : target_;
  if (!forgotten) known = look.ending;
  (look.end == End::source ? source_vanished_ : target_vanished_) =
      forgotten && known != Ending::crashed ? std::optional{look.rebooted} : std::nullopt;
  if (meant_ && meant_->end == look.end && is_there(*look.state)) meant_.reset();
  const bool ran_here = look.end == End::target && ran_at_target_;
  const bool meant = whole ? is_meant(look.ending) : ran_here && is_by_people(look.ending);
  if (*look.state == DomainState::shut_off && meant) meant_ = Meant{look.end, look.ending};
}

}  // namespace actors
