#include "actors/views/live_view.h"

#include "actors/base/text.h"
#include "actors/pool/reachability.h"
#include "actors/ports/broker.h"
#include "actors/views/status.h"

namespace actors {

using reactor::Instant;

namespace {

// A VM that nemuri moves is paused for a moment, but that is not what people want to know.
bool is_shown_as_paused(const Pool& pool, const api::VmStatus& vm) {
  const bool rests = vm.state == name_of(VmState::running) ||
                     vm.state == name_of(VmState::unmanaged) ||
                     vm.state == name_of(VmState::unknown);
  return rests && pool.inventory.at(vm.id).on(vm.host).state == ports::DomainState::paused;
}

// True if an inhibitor keeps the VM on its host. The page says so at the VM, because it has no list
// of inhibitors, as the status has.
bool is_kept_in_place(const api::Wait& wait) {
  return wait.code == ReasonCode::inhibited || wait.code == ReasonCode::in_use;
}

std::string with_time_left(const api::Wait& wait) {
  return wait.why + (wait.clears_in ? " (" + age_text(*wait.clears_in) + " to go)" : "");
}

LiveVm live_vm(const Pool& pool, const api::VmStatus& vm) {
  LiveVm out{.id = vm.id,
             .name = vm.name,
             .host = vm.host,
             .state = is_shown_as_paused(pool, vm) ? "paused" : vm.state,
             .target = vm.target,
             .cpu = vm.cpu,
             .vcpus = vm.vcpus,
             .memory = vm.max_memory};
  if (vm.cpu_wait >= api::kNotableCpuWait) out.cpu_wait = vm.cpu_wait;
  if (vm.waits && (vm.notable || is_kept_in_place(*vm.waits))) out.note = with_time_left(*vm.waits);
  if (const Migration* migration = pool.migration_of(vm.id)) {
    if (const auto copy = precopy_status(*migration)) out.note = to_text(*copy);
    if (const auto copy = disk_copy_status(*migration)) out.note = to_text(*copy);
  }
  return out;
}

LiveVm live_vm(const Pool& pool, const api::InactiveVmStatus& vm) {
  return {.id = vm.id,
          .name = vm.name,
          .host = vm.host,
          .state = std::string{name_of(vm.state)},
          .memory = pool.inventory.at(vm.id).on(vm.host).max_memory,
          .note = vm.waits ? std::optional{vm.waits->why} : vm.why_not};
}

std::optional<std::string> note_on(const api::HostStatus& host, const EnergyAccounts& accounts) {
  if (host.waits) return (host.waits->code ? "" : "waits for ") + with_time_left(*host.waits);
  const auto meter = accounts.meters().find(host.name.text);
  if (meter != accounts.meters().end() && !meter->second.refused.empty())
    return "its watt meter fails; see `nemuri status --meters`";
  if (!host.power.may_sleep && host.power.duties) return "never sleeps: " + *host.power.duties;
  return std::nullopt;
}

// Each move begins a new window on its hosts. Until that has an average, the last sample counts.
LiveHost live_host(const Pool& pool, const EnergyAccounts& accounts, const api::HostStatus& host) {
  const Host& known = pool.hosts.at(host.name);
  std::optional<Mcores> cpu = host.cpu;
  if (!cpu && host.state == HostState::awake) cpu = known.load.latest();
  return {.name = host.name,
          .state = host.state,
          .age = host.age,
          .powers_off = known.actor.profile().powers_off(),
          .maintenance = host.maintenance,
          .cpu = cpu,
          .capacity = host.capacity,
          .memory_given = host.memory_given,
          .memory_needed = host.memory_needed,
          .memory_limit = host.memory_limit,
          .milliwatts = accounts.power_of(host.name),
          .metered = accounts.is_metered(host.name),
          .note = note_on(host, accounts)};
}

// Shows a failed host as `unreachable` or `faulty` while nemuri tries to wake it. Its actor is then
// `asleep` or `waking`, which would look harmless.
void show_failure(Instant now, const Host& host, const std::vector<Alert>& alerts, LiveHost& out) {
  if (out.state != HostState::asleep && out.state != HostState::waking) return;
  const auto alert = std::ranges::find_if(alerts, [&](const Alert& one) {
    return one.kind == AlertKind::faulty && one.id == host.name().text;
  });
  if (alert == alerts.end() && !went_down_with_vms(host)) return;
  if (out.state == HostState::waking) out.note = "nemuri tries to wake it";
  if (went_down_with_vms(host)) {
    out.state = HostState::unreachable;
    out.age = now - host.load.sampled_at().value_or(host.actor.since());
  } else {
    out.state = HostState::faulty;
    out.age = now - alert->since;
  }
}

bool is_lost(const VmId& vm, const std::vector<Alert>& alerts) {
  return std::ranges::any_of(
      alerts, [&](const Alert& one) { return one.kind == AlertKind::lost && one.id == vm.text(); });
}

std::string command_for(const Alert& alert) {
  if (const auto vm = VmId::parse(alert.id); vm && alert.actor == ActorKind::vm)
    return "nemuri explain " + vm_word(alert.name, *vm);
  if (alert.actor == ActorKind::host) return "nemuri explain " + shell_word(alert.id);
  return "nemuri status";
}

}  // namespace

LiveView live_view(Instant now, const Controller& controller, const EnergyAccounts& accounts) {
  const Pool& pool = controller.reconciler().pool();
  const api::Status status = status_of(now, controller.reconciler(), controller.definitions());
  LiveView out{.pool = status.pool,
               .state = status.state,
               .why = status.why,
               .dry_run = status.dry_run,
               .used_mw = accounts.power().now,
               .all_awake_mw = accounts.power().all_awake,
               .notes = status.warnings};
  if (status.repair) out.notes.push_back("A repair is at work: " + *status.repair);
  if (status.reboot) out.notes.push_back("Reboot: " + *status.reboot);
  const std::vector<Alert> alerts = controller.reconciler().alerts().open();
  for (const Alert& alert : alerts)
    out.alerts.push_back({.actor = alert.actor,
                          .id = alert.id,
                          .name = alert.name,
                          .age = now - alert.since,
                          .text = to_text(alert.reason),
                          .command = command_for(alert)});
  for (const api::HostStatus& host : status.hosts) {
    out.hosts.push_back(live_host(pool, accounts, host));
    show_failure(now, pool.hosts.at(host.name), alerts, out.hosts.back());
  }
  for (const api::VmStatus& vm : status.vms)
    out.vms.push_back(live_vm(pool, vm));
  const auto lost_with_host = unrecovered(pool, controller.definitions());
  for (const api::InactiveVmStatus& vm : status.shut_off) {
    out.vms.push_back(live_vm(pool, vm));
    if (is_lost(vm.id, alerts) ||
        std::ranges::contains(lost_with_host, vm.id, &api::InactiveVmStatus::id))
      out.vms.back().state = name_of(ports::Reachability::stopped);
  }
  return out;
}

}  // namespace actors
