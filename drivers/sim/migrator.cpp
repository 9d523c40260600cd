#include "drivers/sim/migrator.h"

#include <algorithm>
#include <utility>

#include "drivers/sim/migration_loss.h"

namespace drivers::sim {

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::MigrationMode;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::int64_t kKilobyte = 1'000;
constexpr Duration kFaultsCounted{500};
constexpr Duration kShortestPeriod{1'000};
constexpr std::int64_t kPageBytes = 4'096;
constexpr Duration kBetweenEvents{10};  // between an event on one host and the next on the other
constexpr Duration kSourceEnds{300};    // precopy: after the target resumed (libvirt.md §1)

bool runs(const Domain* domain) {
  return domain && !domain->job && !domain->busy && runs_here(domain->state);
}

}  // namespace

Migrator::Migrator(reactor::Scheduler& loop, World& world, const LinkModel& link)
    : loop_(loop),
      world_(world),
      link_(link),
      network_(loop, link.bytes_s * link.usable_pct / 100) {
  network_.on_rate([this](std::size_t host, std::int64_t bytes_s) {
    world_.spend_on_moving(host, link_.cpu_per_100mb_s * (bytes_s / kKilobyte) / (100 * kKilobyte));
  });
}

void Migrator::begin(std::size_t vm, std::size_t source, std::size_t target,
                     const actors::ports::MigrationMethod& method, Done done, bool bare) {
  const std::string what = "migrating " + world_.vms()[vm].model.name + ": ";
  if (migrating(vm)) return done(Error{Errc::busy, what + "it is migrating already"});
  // libvirt's VIR_ERR_OPERATION_INVALID. The caller cannot know whether the migration has begun.
  if (!runs(world_.domain(source, vm)))
    return done(Error{Errc::outcome_unknown, what + "domain is not running"});
  const bool paused = world_.domain(source, vm)->state == DomainState::paused;
  if (paused && may_be_postcopy(method.mode))
    return done(Error{Errc::refused, what + "post-copy is not supported with paused migration"});
  if (world_.hosts()[target].power != HostPower::awake)
    return done(Error{Errc::refused, what + "the target does not answer"});
  if (cut_.contains(source) || cut_.contains(target))
    return done(Error{Errc::outcome_unknown, what + "no connection to the target"});
  if (world_.cpu_needed(source, vm) > world_.hosts()[target].model.cpu_generation)
    return done(Error{Errc::refused, what + "guest CPU doesn't match specification"});
  if (!world_.has_huge_pages_for(target, vm))
    return done(Error{Errc::refused, what + "unable to map backing store for guest RAM"});
  Move move{
      .vm = vm, .source = source, .target = target, .method = method, .done = std::move(done)};
  move.postcopy = method.mode == MigrationMode::postcopy;
  move.bare = move.stays_defined = bare;
  move.paused = paused;
  move.began = loop_.now();
  move.serial = ++serial_;
  world_.set_state(source, vm, world_.domain(source, vm)->state, true);
  after(link_.setup, moves_.emplace(vm, std::move(move)).first->second, &Migrator::accepted);
}

void Migrator::mirror_disks(std::size_t vm, bool loses_last_answer) {
  const auto found = moves_.find(vm);
  if (found == moves_.end() || found->second.began != loop_.now()) return;
  found->second.mirrors = true;
  found->second.loses_last_answer = loses_last_answer;
}

Result<Unit> Migrator::abort(std::size_t vm) {
  const auto found = moves_.find(vm);
  if (found == moves_.end()) return Error{Errc::refused, "aborting: no migration is active"};
  Move& move = found->second;
  if (move.switched || move.broken)
    return Error{Errc::refused, "aborting: cannot abort in post-copy mode"};
  give_up(move, "migration was aborted");
  return Unit{};
}

Result<actors::ports::MigrationProgress> Migrator::progress(std::size_t vm) const {
  const auto found = moves_.find(vm);
  if (found == moves_.end() || found->second.passes == 0 || found->second.broken)
    return Error{Errc::refused, "QEMU sends no memory"};
  const Move& move = found->second;
  const std::int64_t left = network_.left(move.flow);
  return actors::ports::MigrationProgress{move.passes,
                                          {(move.bytes - left) / 1'024},
                                          {left / 1'024},
                                          {move.dirty_bytes_s / 1'024},
                                          move.throttle_pct};
}

Result<Unit> Migrator::set_downtime(std::size_t vm, Duration downtime) {
  if (const auto runs = progress(vm); !runs.ok()) return runs.error();
  moves_.at(vm).downtime_limit = downtime;
  return Unit{};
}

// After the switch, the rest of the current pass must be sent, and all pages that changed since the
// pass began.
Result<Unit> Migrator::switch_over(std::size_t vm) {
  const auto found = moves_.find(vm);
  const bool can = found != moves_.end() && may_be_postcopy(found->second.method.mode) &&
                   found->second.passes > 0 && !found->second.switched && !found->second.broken;
  if (!can) return Error{Errc::refused, "switching: no postcopy, not copied yet, or switched"};
  Move& move = found->second;
  const std::int64_t left = network_.left(move.flow);
  stop(move);
  move.bytes -= left;
  move.postcopy = true;
  stop_source(move);
  move.rest = std::min(move.rest + left, memory_of(move));
  return Unit{};
}

bool Migrator::involves(std::size_t host) const {
  return std::ranges::any_of(moves_, [&](const auto& entry) {
    const Move& move = entry.second;
    const bool died = move.broken && !world_.domain(host, move.vm);
    return !move.over && !died && (move.source == host || move.target == host);
  });
}

Migrator::Move* Migrator::find(std::size_t vm, int serial) {
  const auto found = moves_.find(vm);
  return found == moves_.end() || found->second.serial != serial ? nullptr : &found->second;
}

void Migrator::after(Duration delay, const Move& move, Step step) {
  loop_.after(delay, [this, vm = move.vm, serial = move.serial, step] {
    if (Move* still = find(vm, serial)) (this->*step)(*still);
  });
}

// After the switch, only one connection carries data. QEMU waits for each page that is in swap.
void Migrator::send(Move& move, std::int64_t bytes, Step then) {
  std::int64_t max_bytes_s = link_.stream_bytes_s * (move.postcopy ? 1 : move.method.streams);
  const Kib swapped = std::min(world_.swapped(move.source, move.vm), Kib{bytes / 1'024});
  if (swapped > Kib{} && (move.passes <= 1 || move.postcopy)) {
    const std::int64_t link_bytes_s = std::min(max_bytes_s, link_.bytes_s * link_.usable_pct / 100);
    const std::int64_t ms =
        bytes * 1'000 / link_bytes_s +
        swapped.count * 1'000 / world_.hosts()[move.source].disk.migration_s().count;
    max_bytes_s = std::max<std::int64_t>(bytes * 1'000 / (ms + 1), 1);
  }
  move.bytes += bytes;
  move.flow = network_.send(
      move.source, move.target, bytes,
      [this, vm = move.vm, serial = move.serial, then] {
        if (Move* still = find(vm, serial)) (this->*then)(*still);
      },
      max_bytes_s);
}

void Migrator::accepted(Move& move) {
  if (!move.paused && !executes(world_.domain(move.source, move.vm)->state))
    return paused_meanwhile(move);
  if (world_.vms()[move.vm].has_local_disks() &&
      !world_.disk_on(move.target, move.vm).has_real_name)
    return give_up(move, "cannot access storage file");
  world_.appear(move.target, move.vm, DomainState::paused_migrating);
  world_.copy_pause_mark(move.vm, move.source, move.target);
  world_.announce(move.target, move.vm, DomainEvent::arriving);
  if (move.postcopy) return stop_source(move);
  slow_source(move, kCopyLossPct * link_.page_faults_pct / 100);
  pass(move, memory_of(move));
}

void Migrator::pass(Move& move, std::int64_t bytes) {
  ++move.passes;
  world_.counted(move.source);
  move.cpu_ns = world_.domain(move.source, move.vm)->cpu_ns;
  move.pass_began = loop_.now();
  move.rest = bytes;
  send(move, bytes, &Migrator::pass_ended);
}

// QEMU judges the rest by the speed that it has just had.
void Migrator::pass_ended(Move& move) {
  const std::int64_t rest = updated_since_pass_began(move);
  const Duration took = std::max(loop_.now() - move.pass_began, Duration{1});
  if (rest <= move.rest / took.count() * move.downtime_limit.count()) return stop_source(move);
  move.period = {move.period.time + took, move.period.sent + move.rest, move.period.changed + rest};
  if (move.period.time >= kShortestPeriod) end_period(move);
  pass(move, rest);
}

// Auto-converge takes a step in each second period that leaves over half of what it has sent.
void Migrator::end_period(Move& move) {
  const Period period = std::exchange(move.period, {});
  move.dirty_bytes_s = period.changed * 1'000 / period.time.count();
  if (move.method.throttle_pct == 0 || 2 * period.changed <= period.sent ||
      ++move.slow_periods % 2 != 0)
    return;
  move.throttle_pct = move.throttle_pct == 0
                          ? move.method.throttle_pct
                          : std::min(move.throttle_pct + actors::ports::kThrottleStepPct,
                                     actors::ports::kMaxThrottlePct);
  slow_source(move, move.throttle_pct);
}

void Migrator::slow_source(const Move& move, std::int64_t loss_pct) {
  if (world_.domain(move.source, move.vm)) world_.slow_down(move.source, move.vm, loss_pct);
}

std::int64_t Migrator::updated_since_pass_began(Move& move) {
  world_.counted(move.source);
  const std::int64_t cpu_ns = world_.domain(move.source, move.vm)->cpu_ns - move.cpu_ns;
  return world_.vms()[move.vm].changes_in(cpu_ns);
}

void Migrator::stop_source(Move& move) {
  const auto state = move.postcopy ? DomainState::paused_postcopy : DomainState::paused_migrating;
  const std::int64_t rest = move.passes > 0 ? updated_since_pass_began(move) : memory_of(move);
  move.switched = true;
  move.stopped = loop_.now();
  const bool ran = executes(world_.domain(move.source, move.vm)->state);  // false: paused
  world_.set_state(move.source, move.vm, state, true);
  if (ran) world_.announce(move.source, move.vm, DomainEvent::suspended_migrating);
  if (!move.postcopy) return send(move, rest, &Migrator::all_arrived);
  world_.announce(move.source, move.vm, DomainEvent::suspended_postcopy);
  move.rest = rest;
  after(link_.downtime, move, &Migrator::run_on_target);
}

void Migrator::run_on_target(Move& move) {
  if (network_.held(move.source) || network_.held(move.target))
    return after(link_.downtime, move, &Migrator::run_on_target);
  resumed(move);
  world_.set_state(move.target, move.vm, DomainState::running_postcopy, true);
  world_.announce(move.target, move.vm, DomainEvent::resumed_postcopy);
  move.missing_at_switch = std::max(move.missing_at_switch, move.rest);
  send(move, move.rest, &Migrator::all_arrived);
  fault_pages(move);
}

// Records that the VM runs on the target. Does nothing when a broken postcopy is resumed.
void Migrator::resumed(Move& move) {
  if (move.resumed != Instant{}) return;
  move.resumed = loop_.now();
  if (!move.bare) world_.define(move.target, move.vm);
  move.missed_ns = world_.vms()[move.vm].wants * (move.resumed - move.stopped).count();
}

void Migrator::fault_pages(Move& move) {
  if (move.arrived) return;
  const std::int64_t loss_pct =
      postcopy_loss_pct({memory_of(move), world_.vms()[move.vm].working_set(),
                         move.missing_at_switch, network_.left(move.flow)});
  world_.slow_down(move.target, move.vm, loss_pct * link_.page_faults_pct / 100);
  after(kFaultsCounted, move, &Migrator::fault_pages);
}

void Migrator::all_arrived(Move& move) {
  if (!move.postcopy) resumed(move);
  move.arrived = true;
  world_.slow_down(move.target, move.vm, 0);
  if (move.mirrors) return arrives_paused(move);
  world_.set_state(move.target, move.vm,
                   move.paused ? DomainState::paused : DomainState::running_migrated, false);
  world_.announce(move.target, move.vm,
                  move.paused ? DomainEvent::suspended : DomainEvent::resumed_migrated);
  after(move.postcopy ? kBetweenEvents : kSourceEnds, move, &Migrator::source_gone);
}

void Migrator::arrives_paused(Move& move) {
  if (LocalDisk& there = world_.disk_on(move.target, move.vm);
      there.version == LocalDisk::kLacksOverlays)
    there.version = world_.disk_on(move.source, move.vm).version;
  world_.set_pause_mark(move.vm, move.source, move.target);
  world_.set_state(move.target, move.vm, DomainState::paused, false);
  world_.announce(move.target, move.vm, DomainEvent::suspended);
  after(kSourceEnds, move,
        move.loses_last_answer ? &Migrator::source_goes_on : &Migrator::source_gone);
}

// The paused copy stays on the target.
void Migrator::source_goes_on(Move& move) {
  stop(move);
  if (world_.domain(move.source, move.vm))
    world_.set_state(move.source, move.vm,
                     move.paused ? DomainState::paused : DomainState::running_canceled, false);
  finish(move, Error{Errc::outcome_unknown, "lost the connection to the target"});
}

void Migrator::source_gone(Move& move) {
  move.over = true;
  if (move.mirrors && !world_.domain(move.target, move.vm)) world_.lose(move.vm);
  if (!move.stays_defined) world_.undefine(move.source, move.vm);
  world_.end(move.source, move.vm, actors::ports::ShutoffReason::migrated);
  after(kBetweenEvents, move, &Migrator::report);
}

void Migrator::report(Move& move) {
  if (on_stats_)
    on_stats_(move.source, {.source = world_.hosts()[move.source].model.plan.name,
                            .vm = world_.vms()[move.vm].id,
                            .total = loop_.now() - move.began,
                            .bytes = move.bytes,
                            .page_requests = move.postcopy ? 0 : -1,
                            .dirty_pages_s = move.dirty_bytes_s / kPageBytes,
                            .passes = move.passes});
  after(kBetweenEvents, move, &Migrator::call_returns);
}

// The call returns after all events, because its answer and the events share one connection.
void Migrator::call_returns(Move& move) {
  finish(move, Unit{});
}

void Migrator::finish(Move& move, const Result<Unit>& result) {
  const Done done = std::move(move.done);
  const MigrationRecord record = record_of(move, result.ok());
  slow_source(move, 0);
  moves_.erase(move.vm);
  if (on_end_) on_end_(record);
  if (done) done(result);
}

// The call may return before the migration has ended (libvirt.md §2 C2, C3).
void Migrator::answer(Move& move, const Result<Unit>& result) {
  if (const Done done = std::exchange(move.done, nullptr)) done(result);
}

MigrationRecord Migrator::record_of(const Move& move, bool completed) const {
  return {.vm = move.vm,
          .source = move.source,
          .target = move.target,
          .began = move.began.time_since_epoch(),
          .ended = loop_.now().time_since_epoch(),
          .postcopy = move.postcopy && move.switched ? loop_.now() - move.stopped : Duration{},
          .downtime = move.resumed > move.stopped ? move.resumed - move.stopped : Duration{0},
          .missed_ns = move.missed_ns,
          .completed = completed};
}

std::int64_t Migrator::memory_of(const Move& move) const {
  return world_.vms()[move.vm].bytes_to_copy();
}

}  // namespace drivers::sim
