#include "drivers/sim/models.h"

#include <utility>

namespace drivers::sim {

Models::Models(reactor::Scheduler& loop, const Scenario& scenario, Duration wall,
               AgentOutlet* outlet)
    : loop_(loop),
      faults_(loop, scenario.faults),
      world_(loop, scenario),
      migrator_(loop, world_, scenario.link),
      hands_(loop, world_, migrator_, faults_, scenario.deeds),
      stream_(loop, faults_, wall),
      hypervisor_(loop, world_, migrator_, faults_),
      wake_(loop, world_, faults_,
            [this](const HostId& host) { fail(FaultKind::host_dead, host, {}); }),
      agents_({loop, world_, migrator_, outlet ? *outlet : stream_, faults_, wall}, stream_),
      meter_(loop, world_, scenario.switches) {}

void Models::start(actors::ports::HypervisorListener& domains) {
  hypervisor_.tell(domains);
  agents_.start();
  hands_.start();
  for (const Fault& fault : faults_.all()) {
    const auto now = loop_.now().time_since_epoch();
    loop_.after(fault.at - now, [this, &fault] { begins(fault); });
    if (fault.until < Duration::max())
      loop_.after(fault.until - now, [this, &fault] { ends(fault); });
  }
}

void Models::on_controller(std::function<void()> kill, std::function<void()> start) {
  kill_controller_ = std::move(kill);
  start_controller_ = std::move(start);
}

void Models::fail(FaultKind kind, const HostId& host, Duration by) {
  const Fault fault{kind, host, loop_.now().time_since_epoch(), Duration::max(), by};
  faults_.add(fault);
  begins(fault);
}

void Models::mend(FaultKind kind, const HostId& host) {
  faults_.remove(kind, host);
  ends({kind, host});
}

void Models::begins(const Fault& fault) {
  const std::size_t host = world_.find(fault.host).value_or(0);
  if (fault.kind == FaultKind::switched_off) agents_.stop(host);
  if (std::ranges::count(kPowerLosses, fault.kind) > 0) {
    world_.crash(host);
    migrator_.host_died(host);
  }
  if (fault.kind == FaultKind::libvirtd_killed) {
    migrator_.daemon_died(host);
    hypervisor_.reset(host);
  }
  if (fault.kind == FaultKind::guest_off) shut_one_down(host);
  if (fault.kind == FaultKind::controller_killed) kill_controller_();
  faults_changed();
}

void Models::shut_one_down(std::size_t host) {
  const Host& there = world_.hosts()[host];
  std::optional<std::size_t> chosen;
  for (const Domain& domain : there.domains) {
    if (there.power != HostPower::awake || !executes(domain.state)) continue;
    if (!chosen || migrator_.migrating(domain.vm)) chosen = domain.vm;
  }
  if (!chosen) return;
  hands_.end(*chosen, host, actors::ports::ShutoffReason::shut_down);
}

// Does nothing while another fault of the same kind is active on this host. After a boot, old
// libvirt connections to the host are dead, so they are reset.
void Models::ends(const Fault& fault) {
  if (faults_.now(fault.kind, fault.host)) return;
  if (fault.kind == FaultKind::controller_killed) start_controller_();
  if (fault.kind == FaultKind::redis_emptied) stream_.empty();
  if (fault.kind == FaultKind::shutdown_hangs) world_.finish_shutdown(*world_.find(fault.host));
  if (std::ranges::count(kPowerLosses, fault.kind) > 0) {
    const std::size_t host = *world_.find(fault.host);
    if (std::ranges::any_of(kPowerLosses,
                            [&](FaultKind kind) { return faults_.now(kind, fault.host); }))
      return;
    world_.boot(host);
    hypervisor_.reset(host);
  }
  faults_changed();
  if (fault.kind == FaultKind::redis_gone || fault.kind == FaultKind::redis_emptied)
    agents_.reconnected();
}

// Most faults are looked up when a model needs them. The models below must react at once.
void Models::faults_changed() {
  hypervisor_.check_links();
  stream_.check();
  agents_.check();
  for (std::size_t host = 0; host < world_.hosts().size(); ++host)
    hold(host);
}

void Models::hold(std::size_t host) {
  const HostId& name = world_.hosts()[host].model.plan.name;
  migrator_.hold(host, faults_.now(FaultKind::migration_stalled, name),
                 faults_.now(FaultKind::migration_cut, name));
  world_.spoil_swap(host, faults_.now(FaultKind::swap_slow, name),
                    faults_.now(FaultKind::swap_full, name));
  migrator_.deafen(host, who_notices(name));
  if (faults_.now(FaultKind::postcopy_broken, name)) migrator_.break_postcopies(host);
}

Migrator::Notices Models::who_notices(const HostId& host) const {
  if (faults_.now(FaultKind::half_open, host)) return Migrator::Notices::neither;
  return faults_.now(FaultKind::half_told, host) ? Migrator::Notices::libvirt
                                                 : Migrator::Notices::both;
}

}  // namespace drivers::sim
