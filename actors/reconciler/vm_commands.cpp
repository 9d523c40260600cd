#include "actors/reconciler/vm_commands.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/pool/start_checks.h"

namespace actors {

using ports::DomainAct;

namespace {

constexpr Duration kStartTakes{120'000};  // a busy host may need long for a large VM
// After its hold, a VM that fits on another host begins to leave within this time.
constexpr Duration kLeavesWithin{15'000};
// How long a start waits for a connected host to say whether it has the VM.
constexpr Duration kAnswersWithin{30'000};
constexpr Duration kUsualStart{5'000};  // people are told of a start that takes longer

constexpr const char* kLockAdvice =
    "a disk is locked; check that the VM runs nowhere, and that no other VM or program uses the "
    "disk; an NFSv3 server keeps a dead host's locks until one of them restarts; ";

bool is_starting(const Host& host) {
  return std::ranges::any_of(host.to_start,
                             [](const auto& vm) { return vm.second.step >= StartStep::ordered; });
}

bool any_leaves(const Pool& pool, const Host& host) {
  return std::ranges::any_of(host.use.residents, [&](const VmId& vm) {
    return !pool.vms.at(vm).place.target.text.empty();
  });
}

}  // namespace

void VmCommands::take(const input::StopAsked& event) {
  for (auto& [id, host] : pool_.hosts) {
    if (host.to_start.contains(event.vm) && host.to_start.at(event.vm).step < StartStep::ordered)
      refuse(host, event.vm, "somebody typed `nemuri stop`");
    if (host.autostart.pending.contains(event.vm)) cancel_autostart(host, event.vm);
  }
  if (!pool_.vms.contains(event.vm) || !why_not_stop(pool_, event.vm).empty()) return;
  vms_.tell(event.vm, ToldToStop{});
  const Vm& vm = pool_.vms.at(event.vm);
  const DomainAct act = event.at_once ? DomainAct::switch_off : DomainAct::shut_down;
  context_.ask(effect::Act{{vm.actor.host(), event.vm, act, vm.name}});
}

void VmCommands::take(const input::CreateAsked& event) {
  want(event.host, event.vm,
       {.name = event.name, .memory = event.memory, .kind = StartKind::create});
}

void VmCommands::take(const input::StartAsked& event) {
  want(event.host, event.vm, {.name = pool_.name_of_vm(event.vm)});
}

void VmCommands::want(const HostId& on, const VmId& vm, const Start& start) {
  Host* host = pool_.find(on);
  if (!host) return;
  Start& known = host->to_start.try_emplace(vm, start).first->second;
  context_.touch_use(*host);
  say(*host, vm,
      {.code = start.kind == StartKind::autostart ? ReasonCode::autostart_begun
                                                  : ReasonCode::start_asked});
  if (known.waits) say(*host, vm, *known.waits);  // somebody has repeated the command
}

// Asks every connected host whether the VM runs there. Somebody may be starting it with `virsh
// create` or `virsh restore`. These need no definition, and libvirt sends no event until they end.
void VmCommands::ask_hosts(const VmId& vm) {
  for (auto& [id, host] : pool_.hosts) {
    if (!host.actor.connected()) continue;
    context_.may_run(vm, host);
    context_.ask(effect::ReadStatus{id, vm});
  }
}

// Only libvirt knows the size of a VM that is shut off.
void VmCommands::take(const input::StatusRead& event) {
  Host* host = pool_.find(event.host);
  if (!host || !event.status || !host->to_start.contains(event.vm)) return;
  Kib& memory = host->to_start.at(event.vm).memory;
  memory = std::max(memory, event.status->max_memory);
}

// libvirt gets one start at a time, because a busy host needs seconds for each.
void VmCommands::go_on(Host& host) {
  const HostState state = host.actor.state();
  const bool comes =
      state == HostState::asleep || state == HostState::waking || state == HostState::suspending;
  const std::map<VmId, Start> all = host.to_start;
  for (const auto& [vm, before] : all) {
    Start& start = host.to_start.at(vm);
    if (comes && !host.actor.in_maintenance()) {
      wait(host, vm, {ReasonCode::awaits_host});
    } else if (start.step > StartStep::ordered) {
      check_started(host, vm, before);
    } else if (start.step >= StartStep::locked && context_.now < start.until) {
      context_.queue.set_deadline(host, start.until);
    } else if (start.step == StartStep::ordered) {
      wait(host, vm, {ReasonCode::start_slow});
    } else if (!is_starting(host)) {
      step(host, vm, start);
    } else {
      if (start.step == StartStep::checked) start.step = StartStep::wanted;  // too old by then
      wait(host, vm, {ReasonCode::start_queued});
    }
  }
}

// Says each wait once. The attempts during the wait for a lock are a part of that wait.
void VmCommands::wait(Host& host, const VmId& vm, Reason why) {
  Start& start = host.to_start.at(vm);
  const bool is_attempt =
      why.code == ReasonCode::start_slow || why.code == ReasonCode::start_queued;
  if (start.locked_since && is_attempt) return;
  why.about = host.name().text;
  if (std::exchange(start.waits, why) != why) say(host, vm, std::move(why));
}

// Somebody else may have started the VM since the operator asked, or removed its saved memory. A
// host that has woken meanwhile may show another definition. So we check again before the start.
void VmCommands::step(Host& host, const VmId& vm, Start& start) {
  if (host.actor.in_maintenance()) return refuse(host, vm, "the host is in maintenance");
  if (host.actor.state() != HostState::awake || !host.actor.connected())
    return refuse(host, vm, "the host does not answer");
  if (start.step == StartStep::locked) start.step = StartStep::wanted;
  if (const auto other = may_run_on(pool_, vm, start.kind)) {
    if (!is_asked(pool_, *other, vm)) return refuse(host, vm, why_it_may_run(pool_, vm, *other));
    if (start.step == StartStep::checked) return wait_for_answer(host, vm, start, *other);
    const bool boots = !pool_.hosts.at(*other).actor.connected();
    if (boots && start.step != StartStep::no_room)
      wait(host, vm, {.code = ReasonCode::start_awaits_other, .detail = other->text});
    if (boots) return;
  }
  const std::string why =
      start.step == StartStep::checked ? why_not_boot(pool_, host, vm, start.kind) : "";
  if (!why.empty()) return refuse(host, vm, why);
  if (start.step != StartStep::wanted && !has_room(host, start))
    return wait_for_room(host, vm, start);
  if (start.step == StartStep::checked) return command(host, vm, start);
  start.step = StartStep::checked;
  start.until = context_.now + kAnswersWithin;
  ask_hosts(vm);
  context_.touch_use(host);
}

// VMs that ran together before a power cut may have more memory than the host. If nemuri could not
// make room for them, the free memory decides.
bool VmCommands::has_room(const Host& host, const Start& start) const {
  const Kib max = host.terms.admission.max.memory, promised = host.admission.promised().memory;
  if (pool_.memory_of(host) + promised <= max) return true;
  return start.kind == StartKind::autostart && host.autostart.lacks_room &&
         host.load.memory() + promised + start.memory <= host.actor.info()->memory;
}

// Delays the start until the host `other` says whether the VM runs there. If `other` is still
// waking, all hosts are asked again after its wake. If only its libvirt answers, the start fails.
void VmCommands::wait_for_answer(Host& host, const VmId& vm, Start& start, const HostId& other) {
  if (!pool_.hosts.at(other).actor.connected())
    start.step = StartStep::wanted;
  else if (context_.now < start.until)
    context_.queue.set_deadline(host, start.until);
  else
    refuse(host, vm,
           "it may run on " + other.text +
               ", whose libvirt did not answer within 30 s; restart libvirtd or virtqemud there, "
               "then try again");
}

// Waits while evacuate() moves other VMs away. Refuses the start if no room appears in time.
void VmCommands::wait_for_room(Host& host, const VmId& vm, Start& start) {
  const bool first = std::exchange(start.step, StartStep::no_room) != StartStep::no_room;
  if (first || any_leaves(pool_, host))
    start.until = context_.now + host.terms.stay.hold + kLeavesWithin;
  const Kib if_alone = pool_.min_memory(start.memory) + pool_.beyond_reserve(host);
  if (context_.now >= start.until || if_alone > host.terms.admission.max.memory) {
    host.autostart.lacks_room |= start.kind == StartKind::autostart;
    return refuse(host, vm,
                  "the host has too little free memory, and nemuri cannot make room; stop another "
                  "VM or program there");
  }
  wait(host, vm, {ReasonCode::start_needs_room});
}

void VmCommands::command(const Host& host, const VmId& vm, Start& start) {
  start.step = StartStep::ordered;
  start.until = context_.now + kUsualStart;
  if (!start.locked_since) start.waits.reset();
  if (start.kind == StartKind::create) return context_.ask(effect::Create{host.name(), vm});
  context_.ask(effect::Act{{host.name(), vm, DomainAct::start, start.name}});
}

void VmCommands::take(const input::ActDone& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (event.act == DomainAct::start && host->to_start.contains(event.vm))
    answered(*host, event.vm, event.failure);
  if (!ports::stops(event.act) || !event.failure) return;
  const Reason why{.code = ReasonCode::not_stopped,
                   .about = event.host.text,
                   .detail = in_quotes(event.failure->detail)};
  say(*host, event.vm, why);
  if (event.failure->code != reactor::Errc::outcome_unknown) vms_.tell(event.vm, Refused{why});
}

void VmCommands::answered(Host& host, const VmId& vm,
                          const std::optional<input::Failure>& failure) {
  if (failure && failure->code == reactor::Errc::locked) return wait_for_lock(host, vm, *failure);
  if (failure && failure->code != reactor::Errc::outcome_unknown) {
    // Somebody may have moved the VM's definition unnoticed, so ask all hosts.
    for (const auto& [id, other] : pool_.hosts)
      if (other.actor.connected()) context_.ask(effect::ReadStatus{id, vm});
    return refuse(host, vm, in_quotes(failure->detail));
  }
  Start& start = host.to_start.at(vm);
  start.step = failure ? StartStep::late : StartStep::started;
  start.until = context_.now + kStartTakes;
  context_.may_run(vm, host);
}

// An autostart has its own retries, and would delay the other VMs of its host.
void VmCommands::wait_for_lock(Host& host, const VmId& vm, const input::Failure& failure) {
  Start& start = host.to_start.at(vm);
  if (!start.locked_since) start.locked_since = context_.now;
  const reactor::Instant end = *start.locked_since + kLockLasts;
  if (start.kind == StartKind::autostart || context_.now >= end)
    return refuse(host, vm, kLockAdvice + in_quotes(failure.detail));
  start.step = StartStep::locked;
  start.until = context_.now + kLockRetry;
  wait(host, vm,
       {.code = ReasonCode::start_locked, .values = {kLockLasts.count()}, .clears_at = end});
  context_.touch(host);
}

void VmCommands::check_started(Host& host, const VmId& vm, const Start& start) {
  if (host.use.residents.contains(vm)) {
    say(host, vm, {.code = ReasonCode::start_done});
    host.to_start.erase(vm);
    end_autostart(host, vm);
  } else if (start.step == StartStep::started && !host.watched().contains(vm)) {
    refuse(host, vm, "it ended right after its start");
    end_autostart(host, vm);
  } else if (context_.now >= start.until) {
    refuse(host, vm, "libvirt has not started it in time, and still may");
  } else {
    if (start.step == StartStep::late) wait(host, vm, {ReasonCode::start_slow});
    context_.queue.set_deadline(host, start.until);
  }
}

void VmCommands::refuse(Host& host, const VmId& vm, std::string why) {
  if (host.to_start.at(vm).kind == StartKind::autostart)
    autostart_failed(host, vm, std::move(why));
  else
    say(host, vm, {.code = ReasonCode::not_started, .detail = std::move(why)});
  host.to_start.erase(vm);
  context_.touch_use(host);
}

void VmCommands::say(const Host& host, const VmId& vm, Reason reason) {
  reason.about = host.name().text;
  const bool starts = host.to_start.contains(vm);
  context_.report(vm, host.name(), std::move(reason), starts ? host.to_start.at(vm).name : "");
}

}  // namespace actors
