#include "actors/director/sightings.h"

#include <algorithm>
#include <utility>

#include "actors/inventory/both_ends.h"
#include "actors/migration/operator_commands.h"

namespace actors {

using ports::DomainState;

namespace {

/// True if the complete VM is here and does not migrate.
bool rests(const ports::DomainLook& look) {
  return runs_here(look.state) && look.job != ports::Job::migration;
}

std::optional<ReasonCode> hands_on(const ports::DomainLook& look) {
  if (look.job == ports::Job::other) return ReasonCode::owner_at_work;
  if (look.state == DomainState::paused) return ReasonCode::paused_by_owner;
  return std::nullopt;
}

// Saves that the VM was shut down here, so that the next controller does not start it again. The
// host itself forgets this when it crashes.
void note_shutdown(Stage& stage, Host& host, const VmId& vm) {
  if (host.record.is_old(vm) || host.record.last_end(vm) >= kEndedUnseen) return;
  host.record.ended(vm, kEndedUnseen);
  stage.keep_record(host.plan.name);
}

}  // namespace

void Sightings::take(const input::Linked& event) {
  Host& host = pool_.hosts.at(event.host);
  for (const ports::DomainLook& look : event.domains)
    place(host, look);
  unlisted(host, event.domains);
  surveys_.ask(host, event.domains);
}

// Treats each VM that we expect on the host as absent if the full list of domains lacks it.
void Sightings::unlisted(Host& host, const std::vector<ports::DomainLook>& domains) {
  std::set<VmId> missing = host.use.residents;
  for (const auto& [vm, part] : host.passing)
    missing.insert(vm);
  for (const auto& [id, migration] : pool_.migrations)
    if (migration.plan().target == host.plan.name) missing.insert(migration.plan().vm);
  for (const ports::DomainLook& look : domains)
    missing.erase(look.vm);
  for (const VmId& vm : missing)
    place(host, {.vm = vm, .state = DomainState::absent});
}

void Sightings::take(const input::Unlinked& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  host->linked = host->known = false;
  stage_.touch(*host);
  migrations_.unlinked(event.host);
}

void Sightings::take(const input::News& event) {
  const auto& [host, vm, news] = event.news;
  if (!pool_.find(host)) return;
  if (const auto known = pool_.vms.find(vm); known != pool_.vms.end() &&
                                             known->second.actor.host() == host &&
                                             news != ports::News::suspended_migrating)
    known->second.migrated_away = news == ports::News::stopped_migrated;
  if (const auto side = migrations_.side(host, vm)) {
    if (side->end == End::target && news == ports::News::shut_down)
      note_shutdown(stage_, pool_.hosts.at(host), vm);
    return migrations_.tell(side->id, Heard{side->end, news});
  }
  if (news == ports::News::suspended_migrating) return;
  if (news == ports::News::started) migrations_.runs_elsewhere(vm, host);
  const bool other_definitions =
      news == ports::News::changed || news == ports::News::started || news == ports::News::saved;
  if (other_definitions) surveys_.ask(host, vm);
  const bool comes = news == ports::News::arriving || news == ports::News::started;
  if (comes && !pool_.residents(host).contains(vm)) stage_.may_run(vm, pool_.hosts.at(host));
  stage_.ask(effect::LookAt{host, vm});
}

void Sightings::take(const input::LookDone& event) {
  if (event.look) {
    const bool is_new = !pool_.residents(event.host).contains(event.vm);
    if (Host* host = pool_.find(event.host)) place(*host, *event.look);
    if (is_new && pool_.residents(event.host).contains(event.vm))
      surveys_.ask(event.host, event.vm);  // what we know of its definition is from another host
  } else if (const auto side = migrations_.side(event.host, event.vm)) {
    migrations_.tell(side->id, Looked{side->end, std::nullopt});
  } else if (Host* host = pool_.find(event.host)) {
    stage_.may_run(event.vm, *host);
  }
}

void Sightings::place(Host& host, ports::DomainLook look) {
  const HostId& here = host.plan.name;
  if (const auto side = migrations_.side(here, look.vm)) return migrations_.looked(*side, look);
  const auto kept = pool_.kept.find(look.vm);
  const bool may_migrate = kept != pool_.kept.end() && !is_over(kept->second.move.stage);
  if (is_restored(look) && !may_migrate) look.state = DomainState::paused;
  if (runs_here(look.state)) migrations_.runs_elsewhere(look.vm, here);
  if (rests(look) && found_twice(host, look)) return;
  note_passing(host, look);
  if (look.state == DomainState::paused_postcopy_failed) note_broken(host, look.vm);
  if (is_gone(look.state) && host.use.residents.contains(look.vm)) return vanished(here, look);
  if (rests(look)) place_whole(host, look);
}

// Marks the VM as being in somebody else's broken migration. If the complete VM is on another host,
// there is no migration to resume.
void Sightings::note_broken(const Host& host, const VmId& vm) {
  const auto known = pool_.vms.find(vm);
  if (known == pool_.vms.end() || known->second.actor.host() != host.plan.name) return;
  if (!hosts_where(pool_, vm, ports::runs_here).empty()) return;
  if (std::exchange(known->second.in_hands, ReasonCode::broken_by_owner) !=
      ReasonCode::broken_by_owner)
    surveys_.judge(vm);
}

// After a migration the source has no definition, so libvirt cannot tell how the VM ended.
void Sightings::vanished(const HostId& here, const ports::DomainLook& look) {
  bool& migrated = pool_.vms.at(look.vm).migrated_away;
  if (look.ending == ports::Ending::migrated) migrated = true;  // the event may have been missed
  const bool left = migrated;
  const ports::Ending how = left ? ports::Ending::migrated : look.ending;
  vms_.tell(look.vm, Vanished{{.code = ReasonCode::stopped,
                               .about = here.text,
                               .detail = std::string{words_of(how)}}});
  if (left && !passes(pool_, look.vm)) seek(look.vm, pool_.hosts.at(here));
}

// Searches for a VM that has left its host and that no other host has shown. Perhaps nemuri mistook
// its arrival for a part of its own migration. Or its new host fell asleep at the same moment: then
// the VM is frozen, and nobody reports it. So hosts that just fell asleep are woken.
//
// A compromised host can report any number of such VMs. So each host may cause about ten wakes at
// once, and then one every two minutes. Each search also uses one second of this budget.
void Sightings::seek(const VmId& vm, Host& left) {
  constexpr Duration kJustNow{60'000}, kSearch{1'000}, kWake{120'000};
  if (left.searches.debt(stage_.now) > kWake * 10) return;
  left.searches.spend(stage_.now, kSearch);
  for (auto& [id, host] : pool_.hosts) {
    const HostState state = host.actor.state();
    const bool just = stage_.now - host.actor.since() < kJustNow;
    if (host.linked) stage_.ask(effect::LookAt{id, vm});
    if (state != HostState::suspending && (state != HostState::asleep || !just)) continue;
    stage_.may_run(vm, host);
    left.searches.spend(stage_.now, kWake);
  }
}

// If the VM has a saved migration, that migration ended while no controller ran. libvirt's state is
// not enough to detect this: it forgets an arrival when somebody pauses the VM, and does not show a
// failure.
void Sightings::place_whole(const Host& host, const ports::DomainLook& look) {
  if (!pool_.migration_of(look.vm)) describe(look);  // else it may be a wrong copy
  note_left_over(host, look.vm);
  note_second_copies(host, look.vm);
  const bool moved = look.state == DomainState::running_migrated || pool_.kept.contains(look.vm);
  vms_.tell(look.vm, Placed{host.plan.name, host.terms.stay, moved});
  surveys_.judge(look.vm);
}

// Marks parts of the VM on other hosts as left over. Otherwise nemuri could mistake one for a part
// of a later migration, and the VM would get old memory. The exception is a migration that still
// runs between two other hosts: it is a second copy, and perhaps the right one.
void Sightings::note_left_over(const Host& whole, const VmId& vm) {
  if (migrates_elsewhere(pool_, vm, whole.plan.name)) return;
  for (auto& [id, host] : pool_.hosts) {
    const auto here = host.passing.find(vm);
    if (&host != &whole && here != host.passing.end() && is_part(here->second.state))
      here->second.left_over = true;
  }
}

// Marks the complete copies that other hosts showed earlier. If such a host still shows its copy at
// the next look, the VM did not just migrate: it runs twice.
void Sightings::note_second_copies(const Host& whole, const VmId& vm) {
  for (auto& [id, host] : pool_.hosts) {
    const auto here = host.passing.find(vm);
    if (&host != &whole && here != host.passing.end() && here->second.rests())
      here->second.maybe_twice = true;
  }
}

void Sightings::describe(const ports::DomainLook& look) {
  Vm& vm = pool_.vms[look.vm];
  vm.name = look.name;
  vm.vcpus = look.vcpus;
  vm.max_memory = look.max_memory;
  vm.run = look.run;
  vm.in_hands = hands_on(look);
  vm.migrated_away = false;
}

// Tracks domains that need more looks: a VM that is migrating, a VM with a running job, and a VM
// that somebody else moved here while our own migration of it has not ended.
void Sightings::note_passing(Host& host, const ports::DomainLook& look) {
  stage_.touch_use(host);
  const bool taken = rests(look) && pool_.migration_of(look.vm) != nullptr;
  if ((rests(look) && look.job == ports::Job::none && !taken) || is_gone(look.state)) {
    const auto was_there = host.passing.extract(look.vm);
    if (was_there && is_gone(look.state)) part_gone(host, look, was_there.mapped());
    return;
  }
  Part& part = host.passing[look.vm];
  if (part.run != look.run) part = {.run = look.run};
  part.set_state(look.state);
  part.maybe_twice = false;
  part.migrates = look.job == ports::Job::migration;
  part.name = look.name;
  part.max_memory = look.max_memory;
}

// If the tail has reported this part of an unknown VM, it also reports that the part is gone. This
// line ends the alert about a broken migration.
void Sightings::part_gone(const Host& host, const ports::DomainLook& look, const Part& part) {
  if (pool_.vms.contains(look.vm)) return surveys_.judge(look.vm);
  if (!part.said || pool_.kept.contains(look.vm)) return;
  say(host, look.vm, part, VmState::gone,
      {.code = ReasonCode::stopped,
       .about = host.plan.name.text,
       .detail = std::string{words_of(look.ending)}});
}

void Sightings::look_again(Host& host) {
  if (host.passing.empty() || stage_.now < host.look_again) return;
  host.look_again = stage_.now + pool_.settings.migration.look_again;
  for (auto& [vm, part] : host.passing) {
    stage_.ask(effect::LookAt{host.plan.name, vm});
    const auto known = pool_.vms.find(vm);
    if (known != pool_.vms.end() && migrates_elsewhere(pool_, vm, known->second.actor.host()))
      part.left_over = false;
    look_if_whole(host, vm, part);
    tell_if_alone(host, vm, part);
    tell_if_broken(host, vm, part);
  }
}

// Checks the VM's known host. If the complete VM rests there, this part is left over.
void Sightings::look_if_whole(const Host& host, const VmId& vm, const Part& part) {
  const auto known = pool_.vms.find(vm);
  if (known == pool_.vms.end() || !is_part(part.state) || part.left_over) return;
  const HostId& home = known->second.actor.host();
  if (home != host.plan.name) stage_.ask(effect::LookAt{home, vm});
}

// Reports a part of a VM that no known migration explains, once it has been alone for a while.
void Sightings::tell_if_alone(Host& host, const VmId& vm, Part& part) {
  if (!is_alone(vm, part)) return part.alone_since.reset();
  if (!host.linked) return;  // its URI may lead to another machine by now
  if (!part.alone_since) {
    part.alone_since = stage_.now;
    if (!part.left_over) seek(vm, host);
  }
  constexpr Duration kLeftOverAfter{30'000};
  const Duration limit = part.left_over ? kLeftOverAfter : pool_.settings.migration.resume_limit;
  if (stage_.now - *part.alone_since < limit) return;
  Reason why = why_alone(host, vm, part);
  why.values = {limit.count()};
  if (std::exchange(part.said, why.code) != why.code) say(host, vm, part, VmState::unknown, why);
}

// Reports somebody else's broken migration of a VM that nemuri has not seen at rest on these hosts.
// For other VMs, note_broken() does this when the source has noticed the break.
void Sightings::tell_if_broken(const Host& host, const VmId& vm, Part& part) {
  if (!has_switched(part.state)) return;
  if (hosts_where(pool_, vm, ports::is_failed).empty()) {
    if (part.said == ReasonCode::broken_by_owner) part.said.reset();  // somebody has resumed it
    return;
  }
  const auto ends = ends_of(pool_, vm);
  if (!ends || ends->source != host.plan.name || third_copy_on(pool_, vm, *ends)) return;
  if (!may_adopt(vm, *ends) || pool_.migration_of(vm) || moved_by_us(pool_, vm, *ends)) return;
  const Reason why{.code = ReasonCode::broken_by_owner};
  if (std::exchange(part.said, why.code) != why.code) say(host, vm, part, VmState::unknown, why);
}

void Sightings::say(const Host& host, const VmId& vm, const Part& part, VmState to,
                    const Reason& why) {
  stage_.say({ActorKind::vm,
              vm.text(),
              part.name.empty() ? vm.text() : part.name,
              std::string{name_of(VmState::unknown)},
              std::string{name_of(to)},
              why,
              {},
              host.plan.name.text});
}

// Any host can falsely claim to run the VM. So the reason never gives a command that destroys a
// part if another host has the matching part.
Reason Sightings::why_alone(const Host& host, const VmId& vm, const Part& part) const {
  using enum ReasonCode;
  const std::string& here = host.plan.name.text;
  const auto ends = ends_of(pool_, vm);
  if (const auto third = ends ? third_copy_on(pool_, vm, *ends) : std::nullopt)
    return {.code = parts_and_copy, .about = ends->source.text, .detail = third->text};
  const auto known = pool_.vms.find(vm);
  if (known == pool_.vms.end() || known->second.actor.host() == host.plan.name)
    return {.code = other_end_missing, .about = here, .detail = std::string{name_of(part.state)}};
  if (has_both_parts(pool_, vm))
    return {.code = parts_and_copy, .about = here, .detail = known->second.actor.host().text};
  const Trouble trouble{.vm = vm, .source_uri = pool_.libvirt_uri(host), .source_run = part.run};
  return {.code = part_left_over, .about = here, .detail = commands_for(part_left_over, trouble)};
}

// True if no known migration explains this part. A loss that only an earlier controller reported is
// reported again, because the tail of that controller is gone.
bool Sightings::is_alone(const VmId& vm, const Part& part) const {
  const auto kept = pool_.kept.find(vm);
  const bool explained =
      kept != pool_.kept.end() && (kept->second.told || !is_over(kept->second.move.stage));
  const auto ends = ends_of(pool_, vm);
  const bool watched = ends && (pool_.vms.contains(vm) || !third_copy_on(pool_, vm, *ends));
  return is_part(part.state) && !explained && !pool_.migration_of(vm) && !watched;
}

// False if the complete VM is on another host, or may be on a host that has not answered yet. The
// parts on `ends` may then be from an older migration.
bool Sightings::may_adopt(const VmId& vm, const Ends& ends) const {
  if (!guard_.seen_all()) return false;
  const auto known = pool_.vms.find(vm);
  if (known == pool_.vms.end()) return true;
  const VmActor& actor = known->second.actor;
  return actor.state() == VmState::unknown &&
         (actor.host() == ends.source || actor.host() == ends.target);
}

// The migration needs no ticket, because an earlier controller gave one.
void Sightings::adopt(const ports::KeptMove& move, Found found) {
  const Ends ends{move.source, move.target};
  if (!may_adopt(move.vm, ends)) return;
  const ports::DomainLook look{.vm = move.vm,
                               .name = move.name,
                               .vcpus = static_cast<std::int32_t>(move.vcpus),
                               .max_memory = move.max_memory};
  adopt(look, ends, found);
}

void Sightings::adopt(const ports::DomainLook& look, const Ends& ends, Found found) {
  describe(look);
  pool_.vms.at(look.vm).run = pool_.hosts.at(ends.source).passing[look.vm].run;
  for (const HostId& end : {ends.source, ends.target})
    pool_.hosts.at(end).passing.erase(look.vm);
  migrations_.adopt(look.vm, ends, found);
  for (const HostId& end : {ends.source, ends.target})
    if (pool_.hosts.at(end).linked) surveys_.ask(end, look.vm);
  surveys_.judge(look.vm);
}

// A second host shows the VM. It takes over the VM's record only if the VM leaves the known host,
// or that host owes an answer about it. So no host can keep a record by never showing the VM at
// rest. The host without the record is checked again.
bool Sightings::record_stays(Host& host, Host& known, const ports::DomainLook& look) {
  const Vm& vm = pool_.vms.at(look.vm);
  const auto there = known.passing.find(look.vm);
  const bool leaves = there != known.passing.end() && !there->second.rests();
  const bool moved = leaves || (vm.migrated_away && look.name == vm.name);
  if (!moved) {
    stage_.ask(effect::LookAt{known.plan.name, look.vm});
    host.look_again = stage_.now + pool_.settings.migration.look_again;
  }
  Host& second = moved ? known : host;
  Part& part = second.passing[look.vm];
  part.set_state(DomainState::running);
  part.migrates = false;
  part.run = moved ? vm.run : look.run;
  part.name = moved ? vm.name : look.name;
  stage_.touch_use(second);
  return !moved;
}

// A VM that rests here should have left its known host, so check that host once more. If the VM
// rests there too, it runs twice. nemuri repairs this only if its own migration may be the cause:
// the migration's record then suspends the second copy. In all other cases, nemuri leaves the VM
// alone.
bool Sightings::found_twice(Host& host, const ports::DomainLook& look) {
  const auto known = pool_.vms.find(look.vm);
  Host* other = known == pool_.vms.end() ? nullptr : pool_.find(known->second.actor.host());
  if (!other || other == &host || !other->linked || pool_.migration_of(look.vm)) return false;
  const auto here = host.passing.find(look.vm);
  if (here == host.passing.end() || !here->second.maybe_twice)
    return record_stays(host, *other, look);
  const HostId &one = host.plan.name, &two = other->plan.name;
  for (const Ends& ends : {Ends{one, two}, Ends{two, one}}) {
    if (!moved_by_us(pool_, look.vm, ends)) continue;
    adopt(look, ends, Found::under_way);
    return true;
  }
  if (!std::exchange(here->second.told, true))
    surveys_.judge(look.vm);  // reports that the VM is left alone from now on
  return true;
}

}  // namespace actors
