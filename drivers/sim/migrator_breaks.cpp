// Simulates failures of migrations and their recovery. P2, C1 and so on are cases in libvirt.md §2.
#include <utility>

#include "drivers/sim/migrator.h"

namespace drivers::sim {

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

// The target fails this long after the source, if the network works (libvirt.md §2 C4).
constexpr Duration kTargetFails{5'000};
// Keepalives and TCP of one host give up after this time when the other host is silent.
constexpr Duration kGivesUp{7'000};

// A domain that was started again after its host crashed has no migration job.
bool has_job(const Domain* domain) {
  return domain != nullptr && domain->job;
}

}  // namespace

// A precopy counts as before_switch until all memory has arrived: until then the VM can continue on
// the source.
Migrator::Stage Migrator::stage_of(const Move& move) {
  if (move.arrived) return Stage::arrived;
  if (!move.switched || !move.postcopy) return Stage::before_switch;
  return move.resumed == Instant{} ? Stage::switched : Stage::resumed;
}

std::vector<std::size_t> Migrator::moves_at(std::size_t host) const {
  std::vector<std::size_t> out;
  for (const auto& [vm, move] : moves_)
    if (!move.over && !move.broken && (move.source == host || move.target == host))
      out.push_back(vm);
  return out;
}

/// Cancels the planned next steps of the migration.
void Migrator::stop(Move& move) {
  network_.cancel(move.flow);
  move.serial = ++serial_;
}

// The VM continues on its source, unless it was paused there. The incomplete copy is removed.
void Migrator::give_up(Move& move, const std::string& why) {
  stop(move);
  DomainState state = world_.domain(move.source, move.vm)->state;
  if (state == DomainState::paused_migrating)
    state = move.paused || world_.vms()[move.vm].wish == Wish::paused
                ? DomainState::paused
                : DomainState::running_canceled;
  world_.set_state(move.source, move.vm, state, false);
  target_gave_up(move);
  finish(move, Error{Errc::outcome_unknown, why});
}

// Somebody paused the VM before the copy began. The real driver then refuses to go on, because
// libvirt would resume the VM when the migration ends or fails.
void Migrator::paused_meanwhile(Move& move) {
  stop(move);
  world_.set_state(move.source, move.vm, DomainState::paused, false);
  finish(move, Error{Errc::refused, "somebody paused it meanwhile"});
}

void Migrator::target_gave_up(Move& move) {
  if (!world_.domain(move.target, move.vm)) return;
  world_.vanish(move.target, move.vm);
  world_.announce(move.target, move.vm, DomainEvent::stopped_failed);
}

void Migrator::fail_source(Move& move, const std::string& why) {
  world_.set_state(move.source, move.vm, DomainState::paused_postcopy_failed, true);
  world_.announce(move.source, move.vm, DomainEvent::postcopy_failed_source);
  answer(move, Error{Errc::outcome_unknown, why});
}

/// Marks the VM as lost and ends the migration. Its incomplete domains stay on their hosts.
void Migrator::lose(Move& move) {
  world_.lose(move.vm);
  finish(move, Error{Errc::outcome_unknown, "the other end is gone"});
}

// Before the switch the migration fails, and the VM stays on its source. After the switch, QEMU
// continues without the source's libvirtd, but the VM then stays defined on the source.
void Migrator::daemon_died(std::size_t host) {
  for (const std::size_t vm : moves_at(host)) {
    Move& move = moves_.at(vm);
    if (stage_of(move) == Stage::before_switch) {
      give_up(move, "end of file while reading data: client socket is closed");
    } else if (move.mirrors) {
      source_goes_on(move);
    } else if (move.target == host) {
      daemon_of_target_died(move);
    } else {
      move.stays_defined = true;
    }
  }
}

// C1: if the VM does not run on the target yet, it is lost. C2: if it runs there, the source
// reports a failure, but QEMU still completes the migration.
void Migrator::daemon_of_target_died(Move& move) {
  const std::string why = "client socket is closed";
  if (stage_of(move) == Stage::arrived) return;
  if (stage_of(move) == Stage::resumed) return fail_source(move, why);
  stop(move);
  target_gave_up(move);
  fail_source(move, why);
  lose(move);
}

void Migrator::domain_destroyed(std::size_t vm) {
  const auto found = moves_.find(vm);
  if (found == moves_.end()) return;
  stop(found->second);
  finish(found->second, Error{Errc::outcome_unknown, "the domain is gone"});
}

// If all memory has arrived, the migration ends on the source as usual. Otherwise the call fails.
// Its real error only sometimes names the target (libvirt.md §4). Here it never does.
void Migrator::guest_ended(std::size_t vm, std::size_t host) {
  const auto found = moves_.find(vm);
  if (found == moves_.end() || stage_of(found->second) == Stage::arrived) return;
  Move& move = found->second;
  const std::string why = "domain is not running";
  stop(move);
  const Domain* target = world_.domain(move.target, vm);
  if (host == move.source && target)
    stage_of(move) == Stage::resumed ? target_failed(move) : target_gave_up(move);
  if (host == move.target && world_.domain(move.source, vm)) fail_source(move, why);
  finish(move, Error{Errc::outcome_unknown, why});
}

void Migrator::host_died(std::size_t host) {
  for (const std::size_t vm : moves_at(host)) {
    Move& move = moves_.at(vm);
    const Stage stage = stage_of(move);
    const bool whole =
        stage == Stage::arrived || (stage == Stage::before_switch && host != move.source);
    if (!whole) world_.lose(vm);
    if (stage == Stage::arrived && host == move.target) continue;
    stop(move);
    move.broken = true;
    after(kGivesUp, move,
          host == move.source ? &Migrator::target_noticed : &Migrator::source_noticed);
  }
}

// The source has died, and the target removes its incomplete domain (P2). But if the VM already
// runs on the target, QEMU only waits for pages and never notices (C5).
void Migrator::target_noticed(Move& move) {
  const Stage stage = stage_of(move);
  const bool waits = stage == Stage::before_switch || stage == Stage::switched;
  if (waits && has_job(world_.domain(move.target, move.vm))) target_gave_up(move);
  finish(move, Error{Errc::outcome_unknown, "the source is gone"});
}

void Migrator::source_noticed(Move& move) {
  const std::string why = "the target does not answer keepalives";
  if (!has_job(world_.domain(move.source, move.vm)))
    return finish(move, Error{Errc::outcome_unknown, why});
  if (stage_of(move) == Stage::before_switch) return give_up(move, why);
  fail_source(move, why);
  finish(move, Error{Errc::outcome_unknown, why});
}

Result<Unit> Migrator::pause(std::size_t vm) {
  const auto found = moves_.find(vm);
  if (found == moves_.end() || found->second.broken || found->second.failed ||
      stage_of(found->second) != Stage::resumed)
    return Error{Errc::refused, "stopping: the job is not in post-copy mode"};
  fail(found->second, "migration was paused");
  return Unit{};
}

void Migrator::break_postcopies(std::size_t host) {
  for (const std::size_t vm : moves_at(host)) {
    Move& move = moves_.at(vm);
    if (!move.failed && stage_of(move) == Stage::resumed) fail(move, "the connection broke");
  }
}

void Migrator::fail(Move& move, const std::string& why) {
  move.failed = true;
  move.rest = network_.left(move.flow);
  stop(move);
  fail_source(move, why);
  after(kTargetFails, move, &Migrator::fail_target);
}

void Migrator::fail_target(Move& move) {
  const bool hears = !network_.held(move.source) && !network_.held(move.target);
  const auto found = notice_.find(move.target);
  const Notices who = found == notice_.end() ? Notices::both : found->second;
  if (!hears || who == Notices::neither) return after(kTargetFails, move, &Migrator::fail_target);
  move.unaware = who == Notices::libvirt;
  target_failed(move);
}

void Migrator::target_failed(Move& move) {
  world_.set_state(move.target, move.vm, DomainState::running_postcopy_failed, true);
  world_.announce(move.target, move.vm, DomainEvent::postcopy_failed_target);
}

// If the source has not failed yet, it fails now, too.
Result<Unit> Migrator::end_incoming(std::size_t vm, std::size_t host) {
  const auto found = moves_.find(vm);
  const Domain* target = world_.domain(host, vm);
  const bool comes = found != moves_.end() && found->second.target == host && target != nullptr;
  if (comes && target->state == DomainState::running_postcopy_failed) return end_old(found->second);
  const bool runs = comes && target->state == DomainState::running_postcopy;
  if (!runs && !(comes && target->state == DomainState::paused_migrating))
    return Error{Errc::refused, "it waits for no source"};
  Move& move = found->second;
  const bool stands_still = move.failed || network_.held(move.source) || network_.held(host);
  if (!stands_still) return Error{Errc::refused, "data came by its connection 0 ms ago"};
  if (!runs) return end_before_resume(move);
  if (!move.broken) {  // otherwise the source has crashed, and target_noticed() ends the migration
    if (!move.failed) fail(move, "the connection was ended");
    stop(move);  // cancels the later failure of the target: it fails now
  }
  target_failed(move);
  return Unit{};
}

// Closes the connection of a failed postcopy. The connection is still open only if the target's
// libvirt has noticed the failure and its QEMU has not. Otherwise returns `refused`.
Result<Unit> Migrator::end_old(Move& move) {
  if (!std::exchange(move.unaware, false))
    return Error{Errc::refused, "its process has no connection on the ports of migrations"};
  return Unit{};
}

// The copy on the target ends. If the migration has not switched, the VM continues on the source.
Result<Unit> Migrator::end_before_resume(Move& move) {
  const std::string why = "the connection was ended";
  if (stage_of(move) == Stage::before_switch) {
    give_up(move, why);
    return Unit{};
  }
  if (!move.failed) fail_source(move, why);
  stop(move);
  target_gave_up(move);
  lose(move);
  return Unit{};
}

void Migrator::resume(std::size_t vm, Done done) {
  const auto found = moves_.find(vm);
  const Domain* target = found == moves_.end() ? nullptr : world_.domain(found->second.target, vm);
  const bool can = target && found->second.failed && !found->second.unaware &&
                   target->state == DomainState::running_postcopy_failed;
  if (!can) return done(Error{Errc::refused, "resuming: QEMU reports migration is still running"});
  Move& move = found->second;
  if (network_.held(move.source) || network_.held(move.target))
    return done(Error{Errc::outcome_unknown, "resuming: no connection to the target"});
  move.failed = false;
  move.done = std::move(done);
  world_.set_state(move.source, vm, DomainState::paused_postcopy, true);
  world_.announce(move.source, vm, DomainEvent::suspended_postcopy);
  run_on_target(move);
}

void Migrator::deafen(std::size_t host, Notices notices) {
  notice_.erase(host);
  if (notices != Notices::both) notice_.emplace(host, notices);
  if (notices == Notices::both)
    for (auto& [vm, move] : moves_)
      if (move.target == host) move.unaware = false;
}

void Migrator::hold(std::size_t host, bool held, bool cut) {
  network_.hold(host, held || cut);
  const bool begins = cut && cut_.insert(host).second;
  if (!cut) cut_.erase(host);
  if (!begins) return;
  for (const std::size_t vm : moves_at(host))
    after(kGivesUp, moves_.at(vm), &Migrator::ends_noticed);
}

// Both hosts notice that the network is cut (P2, C3). If the VM runs on the target, the rest of its
// memory follows when the network works again. If the migration has switched but the VM does not
// run yet, the source's QEMU gives up, the target waits forever, and the VM is lost.
void Migrator::ends_noticed(Move& move) {
  if (!cut_.contains(move.source) && !cut_.contains(move.target)) return;
  if (move.failed) return;
  const std::string why = "received hangup event on socket";
  if (stage_of(move) == Stage::before_switch) return give_up(move, why);
  if (stage_of(move) == Stage::arrived) return;
  fail_source(move, why);
  if (stage_of(move) == Stage::resumed) return;
  stop(move);
  move.failed = true;
  world_.lose(move.vm);
}

}  // namespace drivers::sim
