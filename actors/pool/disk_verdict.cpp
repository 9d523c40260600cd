#include "actors/pool/disk_verdict.h"

#include <fmt/format.h>

#include "actors/pool/local_disks.h"

namespace actors {

using ports::DiskRecord;
using ports::DiskState;
using ports::DiskStep;
using ports::DomainState;

namespace {

class DiskJudge {
 public:
  DiskJudge(const Pool& pool, const Host& host, const DiskRecord& record)
      : pool_(pool), host_(host.name()), record_(record) {}

  DiskVerdict verdict() const {
    switch (record_.state) {
      case DiskState::freezing:
      case DiskState::frozen: return is_at_work() ? DiskVerdict{} : order(DiskStep::thaw);
      case DiskState::released: return on_released();
      case DiskState::thawing: return order(DiskStep::thaw);
      case DiskState::retiring: return order(DiskStep::retire);
      case DiskState::receiving:
      case DiskState::received: return is_at_work() ? DiskVerdict{} : order(DiskStep::withdraw);
      case DiskState::incoming: return on_incoming();
      case DiskState::damaged: return {.waits_for = "the copier's record is damaged"};
      case DiskState::owned:
      case DiskState::copy: break;
    }
    return {};
  }

 private:
  DiskVerdict order(DiskStep step) const {
    return {host_, ports::DiskOrder{step, record_.vm, record_.move, peer()}};
  }
  const HostId& peer() const { return record_.peer; }
  bool peer_is(DiskState state) const {
    return of_peer_ && of_peer_->move == record_.move && of_peer_->state == state;
  }
  /// None: the host has not shown its domain lately.
  std::optional<DomainState> domain_on(const HostId& host) const {
    if (!pool_.connected(host) || entry_.unverified.contains(host)) return std::nullopt;
    return entry_.on(host).state;
  }
  bool runs_on(const HostId& host) const { return executes(domain_on(host).value_or({})); }

  DiskVerdict wait_for_peer() const {
    return {.waits_for = fmt::format(
                "only {0} knows which host has the current disks, and it does not answer; if {0} "
                "is off for good, type `nemuri recover {0}`",
                peer().text)};
  }

  bool is_at_work() const {
    if (migration_ && migration_->plan().disk_move == record_.move)
      return migration_->needs_disks();
    if (entry_.is_inherited()) return entry_.operation->saved.disk_move == record_.move;
    return is_step_of_repair();
  }

  // A repair that has been taken over continues the copy that it finds.
  bool is_step_of_repair() const {
    if (!pool_.is_in_repair(record_.vm) || !pool_.repair->saved().plan.question.is_move())
      return false;
    if (pool_.repair_copy && pool_.repair_copy->plan().vm == record_.vm)
      return pool_.repair_copy->plan().move == record_.move;
    const auto& steps = std::ranges::find(pool_.repair->vms(), record_.vm, &VmRepair::id)->steps;
    const auto copy = std::ranges::find(steps, RepairAction::copy_disks, &RepairStep::action);
    return copy == steps.end() ||
           move_to_continue(pool_, record_.vm, {copy->from, copy->host}) == record_.move;
  }

  // A target without a record of the move is told to withdraw all the same. Its info may be old,
  // and the answer shows that.
  DiskVerdict on_released() const {
    if (was_accepted(pool_, record_.vm, record_.move)) return order(DiskStep::retire);
    if (is_at_work()) return {};
    const bool knows_move = of_peer_ && of_peer_->move >= record_.move;
    const bool has_withdrawn =
        knows_move && (of_peer_->move > record_.move || is_settled(of_peer_->state));
    const bool is_dead =
        pool_.hosts.contains(peer()) && pool_.hosts.at(peer()).actor.record().is_dead();
    DiskVerdict thaw = order(DiskStep::thaw);
    thaw.order->is_target_out = has_withdrawn || is_dead;
    const bool has_stayed = domain_on(host_) && entry_.on(host_).rests() && !runs_on(peer());
    if (thaw.order->is_target_out || has_stayed) return thaw;
    if (!pool_.hosts.contains(peer()) || !pool_.hosts.at(peer()).actor.answers())
      return wait_for_peer();
    if (knows_move) return {};  // the target's own record leads to its next step
    return {peer(), ports::DiskOrder{DiskStep::withdraw, record_.vm, record_.move, host_}};
  }

  // A guest that somebody has resumed here may have confirmed writes, so its disks count.
  bool may_accept() const {
    if (migration_ && migration_->plan().disk_move == record_.move && migration_->hands_over())
      return true;
    if (!peer_is(DiskState::released)) return false;
    if (runs_on(host_)) return !runs_here(domain_on(peer()).value_or({}));
    const bool is_complete =
        of_peer_->is_live ? entry_.on(host_).rests() : entry_.on(host_).is_shut_off();
    return is_complete && !migration_ && domain_on(peer()) == DomainState::absent;
  }

  // The hosts do not answer at the same moment. So a paused copy is given up only when a second
  // look has shown that the VM has not left its source.
  DiskVerdict on_incoming() const {
    if (may_accept()) {
      DiskVerdict out = order(DiskStep::accept);
      out.order->is_live = migration_ || of_peer_->is_live;
      return out;
    }
    const auto here = domain_on(host_), there = domain_on(peer());
    if (is_at_work() || !here || is_part(*here)) return {};
    if (runs_on(host_))
      return {.waits_for = "somebody has let the VM run there, although its disks have not moved"};
    const bool source_has_ended =
        of_peer_ &&
        (of_peer_->move > record_.move || peer_is(DiskState::owned) || peer_is(DiskState::thawing));
    if (here == DomainState::absent || source_has_ended) return order(DiskStep::withdraw);
    if (!there) return wait_for_peer();
    const bool has_stayed = migration_ ? migration_->gives_up_disks()
                                       : there == DomainState::shut_off || duplicate_on(entry_);
    const bool has_crashed = here == DomainState::shut_off && of_peer_ && of_peer_->is_live;
    if (has_stayed || has_crashed) return order(DiskStep::withdraw);
    return {.waits_for = "it is not clear yet whether the VM has left " + peer().text};
  }

  const Pool& pool_;
  const HostId& host_;
  const DiskRecord& record_;
  const VmEntry& entry_ = pool_.inventory.at(record_.vm);
  const Migration* migration_ = pool_.migration_of(record_.vm);
  const DiskRecord* of_peer_ = disk_record(pool_, record_.peer, record_.vm);
};

}  // namespace

DiskVerdict verdict_on(const Pool& pool, const Host& host, const DiskRecord& record) {
  return DiskJudge{pool, host, record}.verdict();
}

}  // namespace actors
