// Starts the VMs that libvirt would have started at a boot, unless they run elsewhere by now.
// Source: design.md §6 "Autostart".
#include "actors/base/backoff.h"
#include "actors/pool/start_checks.h"
#include "actors/reconciler/vm_commands.h"

namespace actors {

namespace {

// After a power cut, some hosts boot slower than others, and one may be broken.
constexpr Duration kWaitsForHosts{300'000};
constexpr Duration kFirstRetry{15'000}, kLatestRetry{600'000};
constexpr Duration kEachStart{1'000}, kMaxAtOnce{600'000};  // each start asks all hosts

}  // namespace

// The agent's list lags behind, so a VM that is done must not become pending again in this boot. If
// the list still has such a VM, the agent may have missed its command.
void VmCommands::take(const input::InfoRead& event) {
  Host* host = pool_.find(event.host);
  if (!host || !host->actor.info()) return;
  const ports::HostInfo& info = *host->actor.info();
  const bool is_up = info.state == ports::AgentState::up;
  std::set<VmId> listed;
  if (info.autostart) listed.insert(info.autostart->begin(), info.autostart->end());
  Autostart& all = host->autostart;
  for (const auto& [vm, attempts] : std::map{all.pending})
    if (!is_up || !listed.contains(vm)) {
      end_autostart(*host, vm);
      all.done.erase(vm);
    }
  const bool booted = std::exchange(all.boot, info.boot) != info.boot;
  std::erase_if(all.done,
                [&](const VmId& vm) { return booted || (is_up && !listed.contains(vm)); });
  if (!is_up) return;
  if (!all.done.empty()) cancel_autostart(*host, VmId{*all.done.begin()});
  for (const VmId& vm : listed)
    if (!all.done.contains(vm)) all.pending.try_emplace(vm);
}

// Cancels the autostart of an old definition if the VM has no other one, because its owner has then
// deleted it. In a maintenance, cancels that of each old definition: nemuri starts nothing there,
// but the agent would soon start a VM with `manage=no` by itself.
void VmCommands::cancel_outdated_autostarts(Host& host) {
  for (auto next = host.autostart.pending.begin(); next != host.autostart.pending.end();) {
    if (host.searches.debt(context_.now) > kMaxAtOnce) return;
    const VmId id = next++->first;
    const VmEntry& vm = pool_.inventory.at(id);
    const Copy& copy = vm.on(host.name());
    if (!copy.is_shut_off() || !copy.is_old() || vm.operation || pool_.is_in_repair(id)) continue;
    const bool is_deleted = vm.copies.size() == 1 && !vm.runs();
    if (!is_deleted && !host.actor.in_maintenance()) continue;
    host.searches.spend(context_.now, kEachStart);
    say(host, id, {ReasonCode::autostart_outdated});
    cancel_autostart(host, id);
  }
}

void VmCommands::autostart(Host& host) {
  if (!host.starts.empty() || !host.actor.answers()) return;
  cancel_outdated_autostarts(host);
  if (host.actor.in_maintenance()) return;
  for (auto next = host.autostart.pending.begin(); next != host.autostart.pending.end();) {
    if (host.searches.debt(context_.now) > kMaxAtOnce) return;
    auto& [id, attempts] = *next++;
    const VmEntry& vm = pool_.inventory.at(id);
    if (vm.is_followed() || vm.is_inherited() || !vm.on(host.name()).is_shut_off()) continue;
    if (pool_.is_in_repair(id)) continue;
    if (vm.runs()) {
      if (!pool_.connected(vm.home)) continue;
      host.searches.spend(context_.now, kEachStart);
      say(host, id, {.code = ReasonCode::autostart_elsewhere, .detail = vm.home.text});
      cancel_autostart(host, VmId{id});
    } else if (context_.now >= attempts.next && !awaits_hosts(host, id, attempts)) {
      host.searches.spend(context_.now, kEachStart);
      return want(host.name(), id, {StartKind::autostart, pool_.name_of_vm(id)});
    }
  }
}

bool VmCommands::awaits_hosts(Host& host, const VmId& vm, Autostart::Attempts& attempts) {
  constexpr Duration kAgain{1'000};
  const reactor::Instant until = host.actor.connection().since + kWaitsForHosts;
  const auto other = context_.now < until ? may_run_on(pool_, vm) : std::nullopt;
  if (!other) return false;
  if (std::exchange(attempts.next, context_.now + kAgain) != reactor::Instant{}) return true;
  host.searches.spend(context_.now, kEachStart);
  say(host, vm, {ReasonCode::autostart_waits, {(until - context_.now).count()}, {}, other->text});
  return true;
}

void VmCommands::autostart_failed(Host& host, const VmId& vm, std::string why) {
  constexpr std::int64_t kMaxFailures = 16;
  const auto found = host.autostart.pending.find(vm);
  if (found == host.autostart.pending.end()) return;
  Autostart::Attempts& attempts = found->second;
  attempts.next = context_.now + doubled(kFirstRetry, attempts.failures, kLatestRetry);
  attempts.failures = std::min(attempts.failures + 1, kMaxFailures);
  say(host, vm,
      {.code = ReasonCode::autostart_failed, .detail = std::move(why), .clears_at = attempts.next});
}

// The VM has not run on this host, so its agent would list it for the next controller, too.
void VmCommands::cancel_autostart(Host& host, const VmId& vm) {
  constexpr Duration kExpires{60'000};
  end_autostart(host, vm);
  context_.ask(effect::SendCommand{host.name(),
                                   {.kind = ports::CommandKind::end_autostart,
                                    .boot = host.actor.boot(),
                                    .epoch = host.actor.epoch_for(context_.epoch),
                                    .ttl = kExpires,
                                    .of = {},
                                    .vm = vm}});
}

void VmCommands::end_autostart(Host& host, const VmId& vm) {
  const auto ended = host.autostart.pending.extract(vm);
  if (!ended) return;
  host.autostart.done.insert(vm);
  if (host.autostart.pending.empty()) host.autostart.lacks_room = false;
  if (ended.mapped().failures > 0) say(host, vm, {ReasonCode::autostart_over});
  context_.touch_use(host);
}

}  // namespace actors
