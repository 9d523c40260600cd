// The commands for VMs: place, create, start, stop, migrate.
#include <fmt/format.h>

#include "actors/base/text.h"
#include "actors/commands/commands.h"
#include "actors/policy/cluster_view.h"
#include "actors/policy/filters.h"
#include "actors/pool/blockers.h"
#include "actors/pool/departure.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/reachability.h"
#include "actors/pool/start_checks.h"
#include "actors/pool/vm_lookup.h"

namespace actors::commands {

using reactor::Errc;
using reactor::Result;

namespace {

/// A command that is done when `ends` says so about a line of the VM.
Accepted until_line(Input input, const VmId& vm, const HostId& host,
                    Result<bool> (*ends)(const Change&, const HostId&)) {
  const auto watch = [host, ends](const Context&, api::Progress& out) -> Result<bool> {
    for (const api::TailLine& line : out.changes)
      if (auto done = ends(line, host); !done.ok() || done.value()) return done;
    return false;
  };
  return {{std::move(input)}, {.vm = vm, .host = host}, {vm.text()}, watch};
}

/// Also waits a moment until no other host may have a copy, and until the hosts have finished the
/// move of its local disks. Then the next command is accepted.
Watch then_settles(Watch first, const VmId& vm) {
  constexpr reactor::Duration kLongest{3'000}, kLongestForDisks{60'000};
  return [=, first = std::move(first), done_at = std::optional<reactor::Instant>{}](
             const Context& context, api::Progress& out) mutable -> Result<bool> {
    if (!done_at) {
      if (auto done = first(context, out); !done.ok() || !done.value()) return done;
      done_at = context.now;
    }
    if (settles_disks(context.pool, vm)) return context.now >= *done_at + kLongestForDisks;
    return is_settled(context.pool.inventory.at(vm)) || context.now >= *done_at + kLongest;
  };
}

bool enters(const Change& change, VmState state) {
  return change.kind == ActorKind::vm && change.to == name_of(state);
}

Result<bool> has_started(const Change& change, const HostId& /*host*/) {
  if (change.reason.code == ReasonCode::not_started) return refusal("the VM has not started");
  return change.reason.code == ReasonCode::start_done;
}

Result<bool> has_stopped(const Change& change, const HostId& host) {
  const ReasonCode code = change.reason.code;
  if (code == ReasonCode::not_stopped || code == ReasonCode::migrated_away)
    return refusal("the VM has not stopped");
  if (code == ReasonCode::runs_on_both)
    return refusal("the VM now runs twice, and only one copy was told to stop");
  if (change.kind == ActorKind::host && change.to == name_of(HostState::unreachable))
    return refusal(host.text + " does not report, so the VM may still run; see nemuri status");
  if (!enters(change, VmState::gone)) return false;
  if (change.host == host.text) return true;
  return refusal("a copy on another host has stopped, but the VM may still run on " + host.text);
}

// A VM that migrates may end on either host.
Result<bool> has_stopped_anywhere(const Change& change, const HostId& source) {
  return enters(change, VmState::gone) ? Result<bool>{true} : has_stopped(change, source);
}

Result<bool> has_moved(const Change& change, const HostId& target) {
  if (enters(change, VmState::gone)) return refusal("the VM no longer runs");
  if (!enters(change, VmState::running) && !enters(change, VmState::unmanaged)) return false;
  if (change.host == target.text) return true;
  return refusal("the VM has not moved to " + target.text);
}

Result<bool> has_stayed(const Change& change, const HostId& source) {
  if (enters(change, VmState::gone)) return refusal("the VM no longer runs");
  if (enters(change, VmState::stranded)) return refusal("its migration broke; see nemuri status");
  if (!enters(change, VmState::running) && !enters(change, VmState::unmanaged)) return false;
  if (change.host == source.text) return true;
  return refusal("too late: the VM has arrived on " + change.host);
}

// The operator may just have repaired the host, so an earlier target check does not count. An
// operator may also send a VM to a host from which it cannot return.
Result<HostId> allowed_target(const Placement& placement) {
  const HostId& host = placement.target.name();
  const auto why = why_not_in_detail(placement);
  constexpr std::array kOverruled{ReasonCode::target_rejected, ReasonCode::disks_refused,
                                  ReasonCode::no_way_back};
  if (!why || std::ranges::contains(kOverruled, why->code)) return host;
  return refusal(host.text + ": " + text_after(host, *why));
}

// Terraform defines many VMs at once, and starts them a moment later.
void count_new_vms(const Pool& pool, ClusterView& cluster) {
  std::set<VmId> counted;
  for (const Inhibitor& one : pool.inhibitors.of_vms()) {
    const VmId& vm = *one.id.vm;
    const auto host = pool.hosts.find(host_of(pool, one));
    if (one.memory == Kib{} || pool.vms.contains(vm) || host == pool.hosts.end()) continue;
    HostView* view = cluster.find(host->second);
    if (!view || host->second.starts.contains(vm) || !counted.insert(vm).second) continue;
    view->memory = view->memory + one.memory + pool.settings.vm_overhead;
    ++view->vms;
  }
}

reactor::Error lacks_room(const Pool& pool, const Suitability& hosts) {
  std::vector<const Host*> suited = pool.in_order();
  std::erase_if(suited, [&](const Host* host) {
    return !hosts.is_possible(host->name()) || host->actor.record().is_dead();
  });
  const auto in_maintenance = [](const Host* host) { return host->actor.in_maintenance(); };
  const auto lacks = [&](const Host* host) { return hosts.lack_on(host->name()).has_value(); };
  const auto passed =
      std::ranges::find_if(suited, [&](const Host* host) { return hosts.is_likely(host->name()); });
  if (passed != suited.end() && std::ranges::all_of(suited, in_maintenance) &&
      std::ranges::any_of(pool.in_order(), lacks))
    return refusal(
        fmt::format("only hosts in maintenance have the disks and networks of this VM; "
                    "type `nemuri maintenance --end {}`",
                    (*passed)->name().text));
  std::string why = "no host that the rules allow has room for this VM";
  for (const Host* host : pool.in_order())
    if (const auto lack = hosts.lack_on(host->name()); lack && !hosts.is_possible(host->name())) {
      why += ", and its disks and networks (" + *lack + ")";
      break;
    }
  return refusal(why + "; with --on HOST, nemuri tries to make room there");
}

// On a host that the operator has named, or that has the VM's state files, nemuri makes room.
Result<HostId> host_for(const Pool& pool, const ports::VmRequirements& vm, const HostId& named,
                        const Suitability& hosts) {
  if (std::string why = why_not_create(pool, vm.vm, clean(vm.name)); !why.empty())
    return refusal(std::move(why));
  if (const auto fault = label_fault(vm)) return refusal("the VM has " + *fault);
  if (const auto fault = label_without_host(vm.labels, pool.settings.hosts))
    return refusal("the VM has " + *fault);
  const HostId wanted = named.text.empty() ? hosts.has_state.value_or(named) : named;
  if (wanted.text.empty()) {
    ClusterView cluster{{}, pool};
    count_new_vms(pool, cluster);
    if (const HostView* best = hosts.place(cluster, vm)) return best->host->name();
    return lacks_room(pool, hosts);
  }
  if (auto unknown = unknown_host(pool, {wanted})) return *std::move(unknown);
  const Host& host = pool.hosts.at(wanted);
  if (host.actor.info() && !fits_empty_host(host, vm))
    return refusal(wanted.text + " has too little memory" +
                   (vm.binding ? " of the kind that is needed" : "") +
                   " for this VM, even without other VMs");
  return allowed_target(
      {.pool = pool, .target = host, .vm = vm.vm, .asker = Asker::planner, .new_vm = &vm});
}

std::string see_explanation(const Pool& pool, const VmId& vm) {
  return "; see nemuri explain " + vm_word(pool.name_of_vm(vm), vm);
}

/// Empty: an operator may move the VM, also during its hold.
std::string why_not_migrate(const Context& context, const VmId& vm) {
  const Pool& pool = context.pool;
  const PoolState state = context.reconciler.pool_state();
  if (state == PoolState::paused)
    return "the pool is paused: " + to_text(*context.reconciler.why_held());
  if (pool.settings.dry_run) return "this is a dry run; nemuri pool dry-run off ends it";
  if (state != PoolState::leading) return "nemuri moves no VM now; nemuri status says why";
  const auto why = why_stays({context.now, pool, vm, Motive::asked});
  if (!why) return "";
  if (pool.vms.at(vm).actor.state() != VmState::running)
    return as_name(pool.name_of_vm(vm)) + " cannot move now: " + to_text(*why);
  if (why->code == ReasonCode::source_away) return to_text(*why) + "; check the host and its agent";
  if (keeps_in_place(pool, vm, Motive::asked))
    return "it is " + to_text(*why) + "; wait for that, or see nemuri inhibit --help";
  return (why->code == ReasonCode::stop_asked ? "it " : "") + to_text(*why) +
         see_explanation(pool, vm);
}

Result<HostId> target_for(const Context& context, const VmId& vm, const HostId& wanted) {
  const Pool& pool = context.pool;
  if (std::string why = why_not_migrate(context, vm); !why.empty()) return refusal(std::move(why));
  if (wanted.text.empty()) {
    ClusterView cluster{context.now, pool};
    if (const HostView* best = cluster.place(cluster.vm(vm), Partners::stay))
      return best->host->name();
    return refusal("no other host can take it now" + see_explanation(pool, vm));
  }
  if (auto unknown = unknown_host(pool, {wanted})) return *std::move(unknown);
  if (wanted == pool.vms.at(vm).actor.host()) return refusal("it is already on " + wanted.text);
  return allowed_target({pool, pool.hosts.at(wanted), vm});
}

/// The VM runs, or waits for its start.
Result<VmId> vm_to_stop(const Pool& pool, const std::string& name) {
  VmNames vms = running_vms(pool);
  const auto uuid = VmId::parse(name);
  for (const auto& [id, its_name] : vms)
    if (uuid && id != *uuid && its_name == name)
      return refusal("this UUID is also the name of a VM on " + pool.vms.at(id).actor.host().text +
                     "; to stop that VM, give its own UUID " + id.text());
  for (const auto& [id, host] : pool.hosts) {
    for (const auto& [vm, start] : host.starts)
      vms.emplace_back(vm, start.name());
    for (const auto& [vm, attempts] : host.autostart.pending)
      vms.emplace_back(vm, pool.name_of_vm(vm));
  }
  return find_vm(vms, name);
}

Decision cancel_start(const Pool& pool, const VmId& vm) {
  for (const auto& [id, host] : pool.hosts)
    if (host.starts.contains(vm) && host.starts.at(vm).is_committed())
      return refusal("libvirt is starting the VM; try again when it runs");
  return Accepted{{input::StopAsked{vm}}, {.vm = vm, .messages = {"its start is cancelled"}}};
}

Result<bool> has_moved_shut_off(const Context&, api::Progress& out) {
  for (const api::TailLine& line : out.changes) {
    const ReasonCode code = line.reason.code;
    if (code == ReasonCode::stays_defined || code == ReasonCode::move_failed)
      return refusal("the VM has not moved");
    if (code == ReasonCode::move_done) return true;
  }
  return false;
}

// A move of local disks may still be undone after its last step.
Watch until_moved_shut_off(const VmId& vm, const HostId& source) {
  return [=, settles = then_settles(has_moved_shut_off, vm)](const Context& context,
                                                             api::Progress& out) -> Result<bool> {
    if (auto done = settles(context, out); !done.ok() || !done.value()) return done;
    out.host = last_host_of(context.pool.inventory.at(vm));
    if (out.host == source) return refusal("the VM has not moved");
    return true;
  };
}

Decision migrate_shut_off(const Context& context, const api::Migrate& request) {
  const Pool& pool = context.pool;
  const auto found = find_inactive(pool, request.name);
  if (!found.ok()) return found.error();
  const InactiveVm& vm = found.value();
  if (!moves_definitions(pool) || context.reconciler.pool_state() != PoolState::leading)
    return refusal("the VM is shut off, and nemuri moves no such VM now; nemuri status says why");
  if (pool.repair) return refusal("nemuri is moving or repairing a VM; try again after that");
  if (!vm.defined || !vm.defined->last->actor.answers())
    return refusal(
        fmt::format("the VM is shut off on {0}, which does not answer; type `nemuri "
                    "wake {0}`, and try again",
                    vm.host.text));
  if (request.to == vm.host) return refusal("it is already on " + vm.host.text);
  if (!request.to.text.empty())
    if (auto unknown = unknown_host(pool, {request.to})) return *std::move(unknown);
  return Accepted{{input::MoveAsked{vm.id, request.to}},
                  {.vm = vm.id},
                  {vm.id.text(), pool.settings.pool},
                  until_moved_shut_off(vm.id, vm.host)};
}

}  // namespace

Decision accept(const Context& context, const api::Place& request, const ports::VmRequirements& vm,
                const Suitability& hosts) {
  const auto host = host_for(context.pool, vm, request.to, hosts);
  if (!host.ok()) return host.error();
  return Accepted{{}, {.vm = vm.vm, .host = host.value(), .messages = {host.value().text}}};
}

Decision accept(const Context& context, const api::Create& request, const ports::VmRequirements& vm,
                const Suitability& hosts) {
  const auto host = host_for(context.pool, vm, request.to, hosts);
  if (!host.ok()) return host.error();
  if (context.pool.is_in_repair(vm.vm)) return refusal(to_text({ReasonCode::in_repair}));
  Accepted out =
      until_line(input::CreateAsked{vm.vm, host.value(), vm.name, vm.memory, false, vm.binding},
                 vm.vm, host.value(), has_started);
  out.answer.messages = {host.value().text};
  if (hosts.has_state && hosts.has_state != host.value())
    out.answer.messages.push_back("the VM does not get the UEFI variables or TPM state that " +
                                  hosts.has_state->text + " has kept");
  return out;
}

Decision accept(const Context& context, const api::Start& request) {
  const Pool& pool = context.pool;
  const auto runs = find_vm(running_vms(pool), request.name);
  if (runs.ok()) {
    const Vm& vm = pool.vms.at(runs.value());
    if (const std::string why = why_out_of_reach(context.now, pool, vm); !why.empty())
      return refusal("'" + request.name + "' " + why);
    return refusal("a VM '" + request.name + "' runs or migrates on " + vm.actor.host().text +
                   see_explanation(pool, runs.value()));
  }
  if (runs.error().code != Errc::vanished) return runs.error();
  const auto found = find_inactive(pool, request.name);
  if (!found.ok()) return found.error();
  const InactiveVm& vm = found.value();
  if (!vm.defined || !may_try_start(pool, *vm.defined->last, vm.id))
    return refusal(as_name(vm.name) + " is defined on " + vm.host.text +
                   ", but not started: " + why_not_start(pool, vm));
  return until_line(input::StartAsked{vm.id, vm.host}, vm.id, vm.host, has_started);
}

Decision accept(const Context& context, const api::Stop& request) {
  const auto found = vm_to_stop(context.pool, request.name);
  if (!found.ok()) return found.error();
  const VmId& vm = found.value();
  if (!context.pool.vms.contains(vm)) return cancel_start(context.pool, vm);
  if (std::string why = why_not_stop(context.pool, vm, request.at_once); !why.empty())
    return refusal(std::move(why));
  const HostId& host = context.pool.vms.at(vm).actor.host();
  const auto ends = context.pool.migration_of(vm) ? has_stopped_anywhere : has_stopped;
  Accepted out = until_line(input::StopAsked{vm, request.at_once}, vm, host, ends);
  out.subjects.insert(host.text);
  return out;
}

Decision accept(const Context& context, const api::Migrate& request) {
  const auto vm = find_vm(running_vms(context.pool), request.name);
  if (!vm.ok() && find_inactive(context.pool, request.name).ok())
    return migrate_shut_off(context, request);
  if (!vm.ok()) return vm.error();
  const auto target = target_for(context, vm.value(), request.to);
  if (!target.ok()) return target.error();
  Accepted out = until_line(input::MoveAsked{vm.value(), target.value()}, vm.value(),
                            target.value(), has_moved);
  if (copies_disks(context.pool, vm.value()))
    out.watch = then_settles(std::move(out.watch), vm.value());
  if (context.pool.is_one_way(context.pool.hosts.at(target.value()), vm.value()))
    out.answer.messages = {
        to_text({.code = ReasonCode::no_way_back, .about = target.value().text})};
  return out;
}

Decision accept(const Context& context, const api::CancelMigration& request) {
  const auto& copy = context.pool.repair_copy;
  if (const auto off = find_inactive(context.pool, request.name);
      off.ok() && copy && copy->plan().vm == off.value().id) {
    const auto at_once = [](const Context&, api::Progress&) -> Result<bool> { return true; };
    const VmId& id = off.value().id;
    return Accepted{{input::CancelAsked{id}}, {.vm = id}, {id.text()}, then_settles(at_once, id)};
  }
  const auto vm = find_vm(running_vms(context.pool), request.name);
  if (!vm.ok()) return vm.error();
  const VmActor& actor = context.pool.vms.at(vm.value()).actor;
  if (actor.target().text.empty())
    return refusal("nemuri is not moving this VM; `virsh domjobabort` stops a migration of others");
  const Migration* migration = context.pool.migration_of(vm.value());
  if (migration && migration->broken())
    return refusal("its migration is broken" + type_recover(request.name, vm.value()));
  if (migration && migration->phase() == Phase::handing_over)
    return refusal("too late: the VM has arrived on " + migration->plan().target.text);
  if (migration && !migration->may_cancel())
    return refusal(
        "it moves by postcopy, so a cancel would lose the VM; wait until it has arrived");
  Accepted out = until_line(input::CancelAsked{vm.value()}, vm.value(), actor.host(), has_stayed);
  out.watch = then_settles(std::move(out.watch), vm.value());
  return out;
}

}  // namespace actors::commands
