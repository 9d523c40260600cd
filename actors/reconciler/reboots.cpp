#include "actors/reconciler/reboots.h"

#include "actors/pool/inhibited.h"

namespace actors {

namespace {

constexpr const char* kRebootInhibitor = "reboot";

}  // namespace

// The controller's own host ends the client, so it comes last.
std::pair<bool, std::size_t> reboot_rank(const Pool& pool, const HostId& id) {
  const auto host = pool.hosts.find(id);
  if (host == pool.hosts.end()) return {};
  return {host->second.actor.runs_controller(), host->second.use.residents.size()};
}

void Reboots::tell(const auto& event) {
  RollingReboot& reboot = pool_.reboot;
  const auto progress = [&] { return std::pair{reboot.plan().step, reboot.plan().boot}; };
  const auto before = progress();
  const RebootOutcome outcome = reboot.on(context_.now, event);
  if (outcome.line) context_.report_pool(*outcome.line);
  if (outcome.gives_back) hosts_.take(input::MaintenanceAsked{*outcome.gives_back, false});
  if (progress() == before) return;
  if (reboot.plan().step == RebootStep::wake)
    reboot.order_by([this](const HostId& id) { return reboot_rank(pool_, id); });
  if (reboot.plan().step == RebootStep::reboot)
    if (Host* host = pool_.find(*reboot.current())) add_probe_vm(*host);
  unsaved_ = true;
  keep_inhibitors();
  context_.touch_all();
}

void Reboots::take(const input::RebootAsked& event) {
  tell(event);
  unsaved_ = true;
}

// After an interruption, our own plan is the newest, and Redis may have lost it.
void Reboots::take(const input::Leading& event) {
  unsaved_ = !event.reboot && !pool_.reboot.plan().client.empty();
  if (const RollingReboot saved{context_.now, event.reboot.value_or(RebootPlan{})};
      event.reboot && saved.consistent())
    pool_.reboot = saved;
  keep_inhibitors();
  keep_maintenance();
}

void Reboots::tick() {
  if (!pool_.reboot.current()) return;
  tell(facts());
  keep_inhibitors();
  keep_maintenance();
}

// The other order could leave a host in maintenance that the next controller counts as done.
void Reboots::save() {
  if (std::exchange(unsaved_, false)) context_.ask(effect::SaveReboot{});
}

// A host that has left conf.yaml counts as switched off.
RebootFacts Reboots::facts() const {
  const bool may_act = guard_.may_act() && !pool_.settings.dry_run;
  const Host* host = pool_.find(*pool_.reboot.current());
  if (!host) return {may_act, HostState::switched_off};
  const HostActor& actor = host->actor;
  const Rejection* not_ready = actor.rejections().why_not_ready();
  const Inhibitor* inhibitor = forbids_reboot(pool_, *host);
  return {.may_act = may_act,
          .state = actor.state(),
          .answers = actor.answers(),
          .vms = Pool::needed_by(*host),
          .boot = actor.boot(),
          .is_checked = actor.record().probe_vms().empty() || host->readiness.boot == actor.boot(),
          .why_not_ready = not_ready ? not_ready->why : "",
          .inhibited = inhibitor ? to_text(inhibitor->reason()) : ""};
}

// A drain to save power could fill a host that is emptied next.
void Reboots::keep_inhibitors() {
  std::vector<Inhibitor> wanted;
  if (const HostId* host = pool_.reboot.current()) {
    wanted.push_back(
        {{{}, {}, kRebootInhibitor}, Inhibit::drain, Holder::nemuri, "`nemuri reboot` is at work"});
    wanted.push_back(
        {{{}, *host, kRebootInhibitor}, Inhibit::sleep, Holder::nemuri, "it is its turn"});
  }
  std::vector<InhibitorId> old;
  for (const Inhibitor& one : pool_.inhibitors.all())
    if (one.holder == Holder::nemuri && one.id.name == kRebootInhibitor &&
        std::ranges::count(wanted, one.id, &Inhibitor::id) == 0)
      old.push_back(one.id);
  for (const InhibitorId& id : old)
    inhibitions_.take(input::InhibitEnded{id});
  for (const Inhibitor& one : wanted)
    if (!pool_.inhibitors.find(one.id)) inhibitions_.take(input::InhibitAsked{one});
}

void Reboots::keep_maintenance() {
  const Host* host = pool_.reboot.current() ? pool_.find(*pool_.reboot.current()) : nullptr;
  if (host && pool_.reboot.holds(host->name()) && !host->actor.in_maintenance())
    hosts_.take(input::MaintenanceAsked{host->name(), true});
}

// The check after a boot needs a VM that runs elsewhere, and no VM may have left this host yet.
void Reboots::add_probe_vm(Host& host) {
  const std::set<VmId>& running = pool_.in_state(VmState::running);
  if (std::ranges::any_of(host.actor.record().probe_vms(),
                          [&](const VmId& vm) { return pool_.vms.contains(vm); }))
    return;
  const auto fits = std::ranges::find_if(running, [&](const VmId& vm) {
    return !pool_.obstacle(host, vm) && !pool_.vms.at(vm).attachments.backends.empty();
  });
  if (fits == running.end()) return;
  host.actor.add_probe_vm(*fits);
  host.actor.save_soon();
}

}  // namespace actors
