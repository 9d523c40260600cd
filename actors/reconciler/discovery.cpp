#include "actors/reconciler/discovery.h"

#include "actors/pool/local_disks.h"
#include "actors/pool/migration_facts.h"
#include "actors/pool/start_checks.h"

namespace actors {

using enum ReasonCode;
using ports::DomainState;

// A VM that the full list lacks is absent.
void Discovery::take(const input::Connected& event) {
  if (!pool_.connected(event.host)) return;
  Host& host = pool_.hosts.at(event.host);
  std::set<VmId> missing = host.copies->all;
  for (const auto* vms : {&std::as_const(host.use).residents, &std::as_const(host.use).coming,
                          &pool_.in_state(VmState::stranded)})
    missing.insert(vms->begin(), vms->end());
  for (const ports::DomainStatus& status : event.domains) {
    const bool ran_here = host.use.residents.contains(status.vm) && !pool_.migration_of(status.vm);
    observe(host, status);
    if (ran_here) report_if_ended_unseen(host, status);
    missing.erase(status.vm);
  }
  for (const VmId& vm : missing)
    observe(host, {.vm = vm});
  pool_.inventory.find_old_definitions(event.host);
  pool_.inventory.outdate_recovered(event.host);
  inspector_.ask(host, event.domains);
}

// After a boot, libvirt knows no reason why a VM is off. A host may crash and boot again before its
// own alert begins, so this line raises one for the VM. Another manager has its own rules for that.
void Discovery::report_if_ended_unseen(const Host& host, const ports::DomainStatus& status) {
  const bool is_off = status.state == DomainState::shut_off && !pool_.vms.contains(status.vm);
  const bool has_reason = likely_shutoff(status) != ports::ShutoffReason::unknown;
  if (!is_off || has_reason || pool_.settings.manager) return;
  context_.report(status.vm, host.name(), {.code = ended_unseen, .about = host.name().text},
                  status.name);
}

void Discovery::take(const input::DomainEvent& event) {
  using ports::DomainEvent;
  const auto& [id, vm, what] = event.domain_event;
  Host* host = pool_.find(id);
  if (!host) return;
  pool_.inventory.observe(event.domain_event);
  if (migrations_.observe(event.domain_event) || what == DomainEvent::suspended_migrating) return;
  if (what == DomainEvent::changed || what == DomainEvent::started || what == DomainEvent::saved)
    inspector_.ask(id, vm);
  if ((what == DomainEvent::arriving || what == DomainEvent::started) && entry(vm).home != id)
    context_.may_run(vm, *host);
  context_.ask(effect::ReadStatus{id, vm});
}

void Discovery::take(const input::StatusRead& event) {
  const auto& [id, vm, status] = event;
  Host* host = pool_.find(id);
  if (!host) return;
  const bool is_new = entry(vm).home != id;
  if (status)
    observe(*host, *status);
  else if (host->actor.record().is_dead())
    observe(*host, {.vm = vm});
  else if (!migrations_.observe(id, vm, std::nullopt))
    context_.may_run(vm, *host);
  if (is_new && entry(vm).home == id) inspector_.ask(id, vm);  // its definition may differ here
}

void Discovery::forget_copies_if_dead(const HostId& id) {
  Host* host = pool_.find(id);
  if (!host || !host->actor.record().is_dead()) return;
  pool_.inventory.outdate_earlier_than(id);
  for (const VmId& vm : std::set{host->copies->all})
    observe(*host, {.vm = vm});
}

void Discovery::forget_removed_in_dry_run() {
  if (!pool_.settings.dry_run) return;
  for (auto& [id, host] : pool_.hosts) {
    if (host.position || host.use.moves > 0) continue;
    for (const VmId& vm : std::set{host.copies->all}) {
      if (pool_.inventory.observe(id, {.vm = vm}, true) != Observed::gone) continue;
      pool_.inventory.end(vm, id);
      vms_.tell(vm, Vanished{{left_with_host, {}, id.text}});
    }
    context_.touch_use(host);
  }
}

void Discovery::observe(Host& host, const ports::DomainStatus& status) {
  const VmId& vm = status.vm;
  const HostId &here = host.name(), home = entry(vm).home;
  const Copy before = entry(vm).on(here);
  const Observed result = pool_.inventory.observe(here, status, pool_.connected(home));
  context_.touch_use(host);
  if (migrations_.observe(here, vm, status)) return;
  // The line about a copy that is gone ends the alert about its broken migration.
  const bool ended = status.domain_id != before.domain_id || !entry(vm).is_unsettled(here);
  if (ended && !entry(vm).is_inherited() && forget_report(here, vm) && is_gone(status.state) &&
      home.text.empty() && !entry(vm).operation)
    context_
        .report(vm, here, {stopped, {}, here.text, std::string{words_of(status.shutoff)}},
                before.name)
        .from = name_of(VmState::unknown);
  switch (result) {
    case Observed::at_home: return at_home(host, status);
    case Observed::gone: return gone(host, status);
    case Observed::duplicate: return duplicate(here, vm);
    case Observed::contested:
      host.poll_at = context_.now + pool_.settings.migration.poll_interval;
      return context_.ask(effect::ReadStatus{home, vm});
    case Observed::nothing: break;
  }
  // If the complete VM is on another host, its owner has no migration to resume.
  const bool broken = here == home && status.state == DomainState::paused_postcopy_failed &&
                      !host_where(entry(vm), ports::runs_here);
  if (broken) pool_.vms.at(vm).manual_action = broken_by_owner;
  if (broken || (entry(vm).runs() && is_gone(status.state) && !is_gone(before.state)))
    inspector_.judge(vm);
}

// A saved migration has ended while no controller ran. libvirt's state is not enough to detect
// this: it forgets an arrival when somebody pauses the VM, and does not show a failure.
void Discovery::at_home(const Host& host, const ports::DomainStatus& status) {
  Vm& vm = pool_.vms[status.vm];
  std::tie(vm.name, vm.vcpus, vm.max_memory) =
      std::tie(status.name, status.vcpus, status.max_memory);
  const bool waited = waits_for_memory(vm) || vm.manual_action == arrived_paused;
  const bool has_foreign_mark = status.paused_on && status.paused_on != host.name();
  vm.manual_action.reset();
  if (!executes(status.state))
    vm.manual_action = has_foreign_mark ? arrived_paused : paused_by_owner;
  if (waits_for_memory(status, host.name())) vm.manual_action = paused_for_memory;
  if (status.job == ports::Job::other) vm.manual_action = foreign_job_running;
  if (has_foreign_mark)
    to_resume_.try_emplace(status.vm, context_.now);
  else
    to_resume_.erase(status.vm);
  const bool moved = status.state == DomainState::running_migrated || entry(status.vm).operation;
  Placed placed{host.name(), host.terms.stay, moved};
  if (holds_ && holds_->contains(status.vm))
    placed.held_until = holds_->extract(status.vm).mapped();
  const bool has_io_error = status.io_error == true;
  const bool had_io_error = std::exchange(vm.has_io_error, has_io_error);
  vms_.tell(status.vm, placed);
  if (!waited && waits_for_memory(vm))
    context_.report(status.vm, host.name(), {.code = paused_for_memory, .about = host.name().text});
  if (waited && executes(status.state)) context_.report(status.vm, host.name(), {runs_after_pause});
  inspector_.judge(status.vm);
  if (has_io_error != had_io_error)
    context_.report(
        status.vm, host.name(),
        for_vm({has_io_error ? paused_by_io_error : io_error_over}, status.name, status.vm));
}

// libvirt leaves a paused VM paused on its target. The mark in the domain is the only state, so
// this also works after a restart of the controller, and after a migration by hand. A copy that is
// left on the source could be resumed by its agent, so the VM waits until there is none.
void Discovery::resume_arrivals() {
  constexpr Duration kAgain{5'000};
  std::erase_if(to_resume_, [this](const auto& one) { return !entry(one.first).runs(); });
  if (guard_.why_not_leading() || !guard_.seen_all()) return;
  for (auto& [id, due] : to_resume_) {
    const VmEntry& vm = entry(id);
    const bool is_alone_at_home = is_settled(vm) && !vm.is_followed() && !vm.is_inherited();
    if (context_.now < due || !is_alone_at_home || only_watches(pool_, id)) continue;
    const Host& home = pool_.hosts.at(vm.home);
    if (!home.info() || awaits_disks(pool_, home, id)) continue;
    due = context_.now + kAgain;
    context_.ask(effect::Act{{vm.home, id, ports::DomainAct::unpause}});
  }
}

void Discovery::take(const input::ActDone& event) {
  if (event.act != ports::DomainAct::unpause || !pool_.vms.contains(event.vm)) return;
  context_.ask(effect::ReadStatus{event.host, event.vm});
  if (!event.failure) return;
  const Reason why{.code = not_unpaused, .detail = event.failure->detail};
  const auto last_error = std::exchange(pool_.vms.at(event.vm).last_error, to_text(why));
  if (last_error != to_text(why)) context_.report(event.vm, event.host, why);
}

void Discovery::gone(Host& host, const ports::DomainStatus& status) {
  const bool migrated =
      entry(status.vm).left_home || status.shutoff == ports::ShutoffReason::migrated;
  const std::string how{words_of(status.shutoff)};
  pool_.inventory.end(status.vm, host.name());
  vms_.tell(status.vm, Vanished{{migrated ? migrated_away : stopped, {}, host.name().text, how}});
  if (migrated && is_settled(entry(status.vm))) seek(status.vm, host);
}

// nemuri repairs a duplicate only if its own migration may be the cause.
void Discovery::duplicate(const HostId& host, const VmId& vm) {
  const HostId home = entry(vm).home;
  const bool ours =
      is_ours(entry(vm), {host, home}, true) || is_ours(entry(vm), {home, host}, true);
  ours ? migrations_.adopt(vm, Found::under_way) : inspector_.judge(vm);
}

// Searches for a VM that has left its host and that no other host has shown. Perhaps its new host
// fell asleep at the same moment: then the VM is frozen, and nobody reports it. So hosts that just
// fell asleep are woken.
//
// A compromised host can report any number of such VMs. So each host may cause about ten wakes at
// once, and then one every two minutes. Each search also uses one second of this budget.
void Discovery::seek(const VmId& vm, Host& left) {
  constexpr Duration kJustNow{60'000}, kSearch{1'000}, kWake{120'000};
  if (left.searches.debt(context_.now) > kWake * 10) return;
  left.searches.spend(context_.now, kSearch);
  for (auto& [id, host] : pool_.hosts) {
    const HostState state = host.actor.state();
    const bool just = context_.now - host.actor.since() < kJustNow;
    if (host.actor.connected()) context_.ask(effect::ReadStatus{id, vm});
    if (state != HostState::suspending && (state != HostState::asleep || !just)) continue;
    context_.may_run(vm, host);
    left.searches.spend(context_.now, kWake);
  }
}

void Discovery::poll(Host& host, bool tick) {
  if (host.watched().empty()) return;
  if (tick && context_.now >= host.poll_at) {
    host.poll_at = context_.now + pool_.settings.migration.poll_interval;
    for (const VmId& vm : std::set{host.watched()}) {
      context_.ask(effect::ReadStatus{host.name(), vm});
      if (is_part(entry(vm).on(host.name()).state)) review_copy(host, vm);
    }
  }
  context_.queue.set_deadline(host, host.poll_at);
}

// If the complete VM rests at home, that answer marks this incomplete copy as superseded. A host
// that does not answer gets no advice, because its URI may lead to another machine by now.
void Discovery::review_copy(Host& host, const VmId& id) {
  constexpr Duration kSupersededFor{30'000};
  const VmEntry& vm = entry(id);
  Copy copy = vm.on(host.name());
  if (vm.runs() && migrates_elsewhere(vm, vm.home))
    pool_.inventory.mark(id, host.name(), copy.mark = CopyMark::none, copy.alone_since);
  if (vm.runs() && vm.home != host.name() && !copy.is_superseded())
    context_.ask(effect::ReadStatus{vm.home, id});
  if (has_switched(copy.state)) report_if_broken(host.name(), id);
  if (!is_alone(vm, host.name())) return pool_.inventory.mark(id, host.name(), copy.mark, {});
  if (!host.actor.connected()) return;
  // libvirt shows a VM that it starts like the target of a migration. Such a VM has left no host.
  const bool is_starting = host.starts.contains(id) || copy.job != ports::Job::migration;
  const bool may_have_left = copy.state != DomainState::paused_migrating || !is_starting;
  if (!copy.alone_since && !copy.is_superseded() && may_have_left) seek(id, host);
  const reactor::Instant since = copy.alone_since.value_or(context_.now);
  const Duration limit =
      copy.is_superseded() ? kSupersededFor : pool_.settings.migration.resume_timeout;
  const bool overdue = context_.now - since >= limit;
  pool_.inventory.mark(id, host.name(),
                       overdue && !copy.is_superseded() ? CopyMark::orphan : copy.mark, since);
  if (!overdue) return;
  Reason why = why_alone(pool_, host, id);
  why.values = {limit.count()};
  report(host.name(), id, copy.name, std::move(why));
}

// Reports somebody else's broken migration of a VM that nemuri has not seen at rest on these hosts.
void Discovery::report_if_broken(const HostId& host, const VmId& id) {
  const VmEntry& vm = entry(id);
  const auto ends = ends_of(vm);
  if (!ends || ends->source != host || third_copy_on(vm, *ends)) return;
  if (!host_where(vm, ports::is_failed))
    forget_report(host, id);  // somebody has resumed it
  else if (may_adopt(id, *ends) && !is_ours(vm, *ends, true))
    report(host, id, vm.on(host).name, {broken_by_owner});
}

void Discovery::report(const HostId& host, const VmId& vm, const std::string& name, Reason why) {
  const auto before = forget_report(host, vm);
  if ((reported_[vm][host] = why.code) == before) return;
  Change& line = context_.report(vm, host, std::move(why), name);
  line.from = line.to = name_of(VmState::unknown);
}

std::optional<ReasonCode> Discovery::forget_report(const HostId& host, const VmId& vm) {
  const auto found = reported_.find(vm);
  if (found == reported_.end()) return std::nullopt;
  const auto last = found->second.extract(host);
  if (found->second.empty()) reported_.erase(found);
  return last ? std::optional{last.mapped()} : std::nullopt;
}

// Operations that are over stay, so that a lost VM is reported only once. If the store does not
// know that one is over, the VM was lost while Redis was away.
void Discovery::take(const input::Leading& event) {
  using enum Operation::Status;
  if (event.holds) holds_ = event.holds;
  for (const VmId& vm : std::set{pool_.inventory.unfollowed()})
    if (entry(vm).is_inherited()) pool_.inventory.set_operation(vm, std::nullopt);
  for (const ports::SavedMigration& saved : event.moves) {
    const auto known = entry(saved.vm).operation;
    if (!known)
      pool_.inventory.set_operation(saved.vm,
                                    Operation{is_over(saved.stage) ? closed : inherited, saved});
    else if (known->status != followed && !is_over(saved.stage))
      migrations_.save(saved.vm, known);
  }
}

// Once a VM runs completely on one host, its saved definition can go. But until both ends have
// answered, either of them may still show the VM.
void Discovery::review_operations() {
  for (const VmId& id : std::set{pool_.inventory.unfollowed()}) {
    const VmEntry& vm = entry(id);
    const ports::SavedMigration& saved = vm.operation->saved;
    const bool answered =
        guard_.synced() || (guard_.has_met(saved.source) && guard_.has_met(saved.target));
    if (vm.runs() && is_settled(vm) && answered) {
      if (!vm.is_inherited() || !migrations_.continue_disk_copy(id))
        migrations_.save(id, std::nullopt);
    } else if (vm.is_inherited()) {
      review_inherited(id);
    }
  }
}

// The migration has failed if the VM rests elsewhere, and the target has nothing of it. If the VM
// has left its source and the target does not show it, a person may have ended it there, unless the
// target crashed. We record this at once, because the target may reboot while we wait.
void Discovery::review_inherited(const VmId& id) {
  constexpr Duration kAgentFollows{30'000};  // after a crash, it soon reports a new boot
  const VmEntry& vm = entry(id);
  Operation operation = *vm.operation;
  ports::SavedMigration& saved = operation.saved;
  const auto close = [&] {
    saved.stage = ports::SavedStage::vanished;
    migrations_.save(id, Operation{Operation::Status::closed, saved});
  };
  const auto verified = [&](const HostId& host) {
    return pool_.connected(host) && !vm.unverified.contains(host);
  };
  const bool not_there = pool_.connected(saved.target) && is_gone(vm.on(saved.target).state);
  if (not_there && verified(saved.target) && verified(vm.home) && vm.on(vm.home).rests()) {
    const bool goes_on = is_settled(vm) && migrations_.continue_disk_copy(id);
    if (!goes_on) close();
    return;
  }
  if (vm.runs() && is_settled(vm)) return;
  if (!pool_.find(saved.source) || !pool_.find(saved.target)) {
    const Reason why{hosts_not_configured, {}, saved.source.text, saved.target.text};
    return guard_.seen_all() ? report(saved.source, id, saved.name, why) : void();
  }
  const HostActor& target = pool_.hosts.at(saved.target).actor;
  const bool vanished = not_there && has_switched(vm.on(saved.source).state);
  const bool unsure = vanished && target.state() == HostState::unreachable &&
                      context_.now - target.since() < kAgentFollows;
  if (vanished && !unsure && (!saved.target_boot || saved.target_boot == target.boot().text)) {
    operation.status = Operation::Status::abandoned;
    pool_.inventory.set_operation(id, operation);
  }
  if (guard_.seen_all() && is_overtaken(vm, pool_.connected(saved.source))) return close();
  if (!may_adopt(id, operation.ends())) return;
  if (operation.status == Operation::Status::abandoned) return migrations_.adopt(id, Found::ended);
  if (!unsure) migrations_.adopt(id, is_settled(vm) ? Found::nowhere : Found::under_way);
}

// False if the complete VM is on another host, or may be on a host that has not answered yet. The
// parts on `ends` may then be from an older migration.
bool Discovery::may_adopt(const VmId& id, const Ends& ends) const {
  const VmEntry& vm = entry(id);
  return guard_.seen_all() &&
         (!vm.runs() || (ends.has(vm.home) && pool_.in_state(VmState::unknown).contains(id)));
}

}  // namespace actors
