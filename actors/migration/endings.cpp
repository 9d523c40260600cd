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
  if (end == End::target && how == Ending::destroyed) target_ = how;  // a look may show no reason
  const bool ran_here = how == Ending::destroyed && runs_on_ == end;
  if (is_by_people(how) || ran_here || (whole && is_meant(how))) meant_ = Meant{end, how};
}

// True in these cases. (1) A definition is missing. A person must have removed it: libvirt removes
// it from the source only when the target has everything, and a VM that ran on the target is
// defined there. (2) A person ended the VM on the target, where it may have run while nemuri was
// not connected, or ended its remains on the source. (3) A person moved it from the target to a
// third host and ended it there. (4) A person moved it from the source to a third host that does
// not answer yet, so it never reached the target. (5) A person ended it on the target, and only the
// source's libvirt noticed. (6) It was destroyed on the target after it had run there, which
// libvirt never does.
bool Endings::may_be_meant(DomainState source, DomainState target) const {
  const bool undefined =
      source == DomainState::absent ||
      (source == DomainState::shut_off && ran_at_target_ && target == DomainState::absent);
  const bool elsewhere = source_ == Ending::migrated && target == DomainState::absent;
  const bool destroyed =
      source_ == Ending::destroyed || (ran_at_target_ && target_ == Ending::destroyed);
  return undefined || elsewhere || target_answered_ || destroyed || target_ == Ending::migrated ||
         (target_unheard_ && is_meant(target_) && target_ != Ending::crashed);
}

// libvirt forgets how a VM ended when the host loses power.
void Endings::looked(const Looked& look, bool whole) {
  if (!look.state) return;
  const bool forgotten = look.ending == Ending::unknown && is_gone(*look.state);
  if (!forgotten) (look.end == End::source ? source_ : target_) = look.ending;
  if (meant_ && meant_->end == look.end && is_there(*look.state)) meant_.reset();
  const bool ran_here = look.end == End::target && ran_at_target_;
  const bool meant = whole ? is_meant(look.ending) : ran_here && is_by_people(look.ending);
  if (*look.state == DomainState::shut_off && meant) meant_ = Meant{look.end, look.ending};
}

}  // namespace actors
