// The commands for hosts: maintenance, sleep, wake, wake test.
#include <fmt/ranges.h>

#include "actors/base/text.h"
#include "actors/commands/departures.h"
#include "actors/pool/blockers.h"
#include "actors/pool/start_checks.h"
#include "actors/pool/vm_lookup.h"
#include "actors/views/status.h"

namespace actors::commands {

using reactor::Instant;
using reactor::Result;

namespace {

/// True if the command waits for nothing. Otherwise adds why the pool does not work on it.
Result<bool> nothing_left(const Context& context, api::Progress& out) {
  if (out.waits_for.empty()) return true;
  if (context.pool.settings.dry_run)
    return refusal("this waits until the dry run ends: nemuri pool dry-run off");
  if (const auto waits = pool_waits(context.now, context.reconciler))
    out.waits_for.push_back(
        fmt::format("the pool is {}: {}", name_of(context.reconciler.pool_state()), waits->why));
  return false;
}

std::string why_still_there(const api::VmStatus& vm) {
  std::string why{vm.state};
  if (vm.waits)
    why += ": " + vm.waits->why;
  else if (vm.state == name_of(VmState::running))
    why += "; if it stays, see nemuri explain " + vm.host.text;
  return fmt::format("{} on {} ({})", shown_name(vm.name, vm.id), vm.host.text, why);
}

void say_empty(const Pool& pool, const std::vector<HostId>& hosts, std::vector<std::string>& out) {
  std::string end = "When you are done: nemuri maintenance --end";
  for (const HostId& id : hosts) {
    const Host& host = pool.hosts.at(id);
    if (host.actor.state() == HostState::asleep && host.actor.record().alarm_works() != false &&
        host.actor.profile().max_sleep > Duration{})
      out.push_back(id.text +
                    " sleeps, and its clock may switch it on (power.max_sleep); unplug it before "
                    "you open it");
    out.push_back(why_may_be_on(host)
                      ? id.text + " has not answered, so nemuri cannot see whether VMs run there"
                      : "no VM runs on " + id.text + " any more");
    if (std::ranges::contains(inactive_vms(pool), id, &InactiveVm::host))
      out.push_back(fmt::format(
          "VMs that are shut off stay there; {}",
          host.actor.connected()
              ? "`nemuri recover " + id.text + "` moves them, or says why it cannot"
              : "nemuri moves them when the host is awake; type `nemuri wake " + id.text + "`"));
    end += " " + id.text;
  }
  out.push_back(end);
}

bool ends_in_migration(const Change& change) {
  return change.kind == ActorKind::vm && change.to == name_of(VmState::gone) &&
         (change.from == name_of(VmState::moving) || change.from == name_of(VmState::stranded));
}

struct UntilEmpty {
  std::vector<HostId> hosts;
  std::vector<std::string> lost{};  ///< names of VMs

  Result<bool> operator()(const Context& context, api::Progress& out) {
    for (const api::TailLine& line : std::exchange(out.changes, {}))
      if (ends_in_migration(line)) lost.push_back(as_name(line.name));
    if (auto unknown = unknown_host(context.pool, hosts)) return *std::move(unknown);
    for (const HostId& id : hosts) {
      const Host& host = context.pool.hosts.at(id);
      if (!host.actor.in_maintenance())
        return refusal("the maintenance of " + id.text + " has ended");
      const bool is_moving = host.in_repair && context.pool.repair->saved().plan.question.is_move();
      if (is_moving || !definitions_to_move(context.pool, host).empty())
        out.waits_for.push_back(id.text + " still has VMs that are shut off");
      if (!is_moving) add_what_is_left(context, host, out.waits_for);
    }
    if (!out.waits_for.empty()) return nothing_left(context, out);
    say_empty(context.pool, hosts, out.messages);
    if (lost.empty()) return true;
    return refusal(fmt::format("{} stopped running during the migration; see nemuri vm list",
                               fmt::join(lost, ", ")));
  }
};

// The answer comes first, and then a line for each VM.
Accepted rehearse_maintenance(const Context& context, const std::vector<HostId>& hosts) {
  ClusterView cluster{context.now, context.pool};
  for (HostView& host : cluster.hosts())
    host.usable &= !std::ranges::contains(hosts, host.host->name());
  Accepted out;
  std::vector<std::string>& lines = out.answer.messages;
  for (const HostId& id : std::set(hosts.begin(), hosts.end())) {
    const Departures found = departures_from(context, cluster, context.pool.hosts.at(id));
    const bool empties = found.staying.empty();
    lines.push_back(fmt::format("{} {} be emptied: {}", id.text, empties ? "can" : "cannot",
                                summary_of(found)));
    for (const std::string& vm : found.staying)
      lines.push_back("  stays: " + vm);
    for (const std::string& move : found.moves)
      lines.push_back("  " + move);
    if (const auto off = std::ranges::count(inactive_vms(context.pool), id, &InactiveVm::host);
        off > 0)
      lines.push_back(fmt::format(
          "  VMs that are shut off: {}; each moves if another host has its disks", off));
    if (!empties) out.answer.error = "some VMs cannot leave; `nemuri explain VM` has the details";
  }
  if (context.pool.settings.dry_run)
    lines.emplace_back(
        "The pool is in a dry run, so no VM moves before `nemuri pool dry-run off`.");
  lines.emplace_back("Nothing was changed. A target is checked in full only before each move.");
  return out;
}

Result<bool> all_sleep(const std::vector<HostId>& hosts, const Context& context,
                       api::Progress& out) {
  if (auto unknown = unknown_host(context.pool, hosts)) return *std::move(unknown);
  for (const HostId& id : hosts) {
    const Host& host = context.pool.hosts.at(id);
    const HostState state = host.actor.state();
    if (state == HostState::asleep) continue;
    if (state == HostState::faulty)
      return refusal(fmt::format("{0} is faulty; see nemuri explain {0}", id.text));
    if (Pool::needed_by(host) > 0)
      return refusal(id.text + " is needed again, so it does not sleep");
    const auto why = host.actor.left_awake(context.now, context.pool.settings.power);
    if (why && why->code == ReasonCode::manual_use) return refusal(id.text + " " + to_text(*why));
    out.waits_for.push_back(fmt::format("{} is {}", id.text, name_of(state)));
  }
  return nothing_left(context, out);
}

/// True: the host has passed its wake test. None: this line has no result.
std::optional<bool> result_of_test(const Change& change) {
  using enum ReasonCode;
  const ReasonCode code = change.reason.code;
  const bool clock_follows = code == wake_test_passed && change.reason.values.at(1) == 1;
  if ((code == wake_test_passed && !clock_follows) || code == alarm_works || code == alarm_fails)
    return true;
  const auto is = [&](HostState state) { return change.to == name_of(state); };
  const bool gave_up = change.from == name_of(HostState::suspending) && is(HostState::awake);
  if (code == wake_test_impossible || code == wake_test_failed || gave_up ||
      is(HostState::faulty) || is(HostState::unreachable))
    return false;
  return std::nullopt;
}

struct UntilTested {
  std::set<std::string> untested;
  bool all_passed = true;

  Result<bool> operator()(const Context& /*context*/, api::Progress& out) {
    for (const api::TailLine& line : std::exchange(out.changes, {})) {
      if (line.kind != ActorKind::host || !untested.contains(line.id)) continue;
      out.changes.push_back(line);
      const auto passed = result_of_test(line);
      if (passed) untested.erase(line.id);
      all_passed &= passed.value_or(true);
    }
    if (untested.empty() && !all_passed) return refusal("not every host slept and woke; see above");
    return untested.empty();
  }
};

}  // namespace

// While the host's libvirt does not answer, its VMs may be listed under another host with a copy.
void add_what_is_left(const Context& context, const Host& host, std::vector<std::string>& out) {
  using enum HostState;
  const std::string& name = host.name().text;
  const HostState state = host.actor.state();
  for (const VmId& vm : host.use.residents)
    out.push_back(why_still_there(vm_status(context.now, context.reconciler, vm)));
  if (host.limits.duty) out.push_back(name + " " + to_text(*host.limits.duty));
  const bool stays_off =
      state == switched_off || (state == asleep && !host.actor.power().is_wanted());
  if (state != awake && !stays_off)
    out.push_back(fmt::format("{} is {}", name, name_of(state)));
  else if (Pool::needed_by(host) > 0 && host.use.residents.empty())
    out.push_back(name + " may still have a part of a VM; see nemuri status");
  else if (state == awake && !host.actor.connected())
    out.push_back("libvirt on " + name + " does not answer");
}

std::optional<reactor::Error> unknown_host(const Pool& pool, const std::vector<HostId>& hosts) {
  for (const HostId& host : hosts)
    if (!pool.hosts.contains(host)) return refusal("no host '" + host.text + "' in the pool");
  return std::nullopt;
}

// All hosts begin in one turn, so that no VM moves from one of them to the next.
Decision accept(const Context& context, const api::Maintenance& request) {
  if (auto unknown = unknown_host(context.pool, request.hosts)) return *std::move(unknown);
  if (request.dry_run == true)
    return request.on ? Decision{rehearse_maintenance(context, request.hosts)}
                      : refusal("the end of a maintenance has no dry run");
  const auto until = end_of(context, request.time);
  Accepted out;
  for (const HostId& id : request.hosts) {
    const Host& host = context.pool.hosts.at(id);
    if (context.pool.reboot.will_empty(id) && (request.on || context.pool.reboot.holds(id)))
      return refusal("`nemuri reboot` needs " + id.text +
                     "; to end that, type nemuri reboot --cancel");
    const auto known = host.actor.record().maintenance_until();
    if (request.on && host.actor.in_maintenance() && (!known || ends_later(known, until)))
      out.answer.messages.push_back(
          id.text + " is in maintenance already, and this command does not shorten it");
    else
      out.inputs.emplace_back(input::MaintenanceAsked{id, request.on, until});
    for (const auto* vms : {&host.use.residents, &host.use.coming})
      for (const VmId& vm : *vms)
        out.subjects.insert(vm.text());
  }
  if (request.on) out.watch = UntilEmpty{request.hosts};
  return out;
}

Decision accept(const Context& context, const api::Sleep& request) {
  if (auto unknown = unknown_host(context.pool, request.hosts)) return *std::move(unknown);
  Accepted out{.watch = std::bind_front(all_sleep, request.hosts)};
  for (const HostId& id : request.hosts) {
    const Host& host = context.pool.hosts.at(id);
    std::string why = why_awake(context.pool, context.reconciler.pool_state(), host);
    if (why.empty() && host.reserve)
      why =
          "it is a reserve for growing load, power.reserve_hosts, power.failover_hosts or schedule";
    if (!why.empty()) return refusal(id.text + " stays awake: " + why);
    out.inputs.emplace_back(input::HostReleased{id});
  }
  return out;
}

// `nemuri wake` takes its hosts from conf.yaml, which may be newer. So unknown hosts are no error.
Decision accept(const Context& /*context*/, const api::Wake& request) {
  Accepted out;
  for (const HostId& host : request.hosts)
    out.inputs.emplace_back(input::HostWanted{host});
  return out;
}

Decision accept(const Context& context, const api::TestWake& request) {
  if (auto unknown = unknown_host(context.pool, request.hosts)) return *std::move(unknown);
  input::WakeTestAsked asked;
  std::set<std::string> names;
  for (const auto& [id, host] : context.pool.hosts) {
    const bool is_empty = host.actor.may_sleep() && Pool::needed_by(host) == 0;
    if (!(request.all_empty && is_empty) && std::ranges::count(request.hosts, id) == 0) continue;
    asked.hosts.push_back(id);
    names.insert(id.text);
  }
  if (names.empty())
    return refusal("no host can be tested now: none is empty and allowed to sleep");
  return Accepted{{asked}, {}, names, UntilTested{names}};
}

}  // namespace actors::commands
