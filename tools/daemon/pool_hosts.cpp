#include "tools/daemon/pool_hosts.h"

#include "drivers/libvirt/hypervisor.h"
#include "drivers/openstack/cloud.h"
#include "drivers/power/meters.h"
#include "drivers/power/power_driver_factory.h"
#include "drivers/sim/models.h"
#include "reactor/scheduler.h"
#include "tools/base/wall_clock.h"
#include "tools/sim/live/redis_agents.h"

namespace tools::daemon {

using drivers::config::Loaded;

namespace {

// Wraps a scheduler so that its time begins at zero, because a scenario counts the times of its
// loads and faults from zero.
class SinceStart final : public reactor::Scheduler {
 public:
  explicit SinceStart(reactor::Scheduler& loop)
      : loop_(loop), start_(loop.now().time_since_epoch()) {}

  reactor::Instant now() const override { return loop_.now() - start_; }
  void post(reactor::Work work) override { loop_.post(std::move(work)); }
  void after(reactor::Duration delay, reactor::Work work) override {
    loop_.after(delay, std::move(work));
  }

 private:
  reactor::Scheduler& loop_;
  const reactor::Duration start_;
};

class RealHosts final : public PoolHosts {
 public:
  RealHosts(reactor::Loop& loop, const Loaded& config, actors::ports::HypervisorListener& domains)
      : loop_(loop),
        meters_(loop),
        wake_(loop, make_power_drivers(config), config.drivers.wake.operations),
        hypervisor_(loop, config.drivers.libvirt, domains) {
    meters_.configure(config.drivers);
    if (config.settings.manager)
      cloud_ = drivers::openstack::make_cloud(loop, config.drivers.openstack);
  }

  actors::ports::Hypervisor& hypervisor() override { return hypervisor_; }
  actors::ports::HostWake& wake() override { return wake_; }
  actors::ports::Meter& meter() override { return meters_; }
  actors::ports::Cloud* cloud() override { return cloud_.get(); }
  void configure(const Loaded& config) override {
    meters_.configure(config.drivers);
    for (const actors::HostId& host : config.drivers.revoked)
      hypervisor_.reconnect(host, "its key is revoked");
    wake_.configure(make_power_drivers(config), config.drivers.wake.operations);
  }

 private:
  drivers::power::PoolDrivers make_power_drivers(const Loaded& config) {
    const drivers::WakeSettings& wake = config.drivers.wake;
    drivers::power::PoolDrivers out = drivers::power::make_drivers(loop_, wake);
    for (const actors::HostConfig& host : config.settings.hosts)
      if (host.verify == actors::SuspendCheck::watts)
        out.at(host.name).reader =
            meters_.state_reader(host.name, {wake.hosts.at(host.name).asleep_below_mw});
    return out;
  }

  reactor::Loop& loop_;
  drivers::power::Meters meters_;
  drivers::power::Waker wake_;
  drivers::libvirt::Hypervisor hypervisor_;
  std::unique_ptr<actors::ports::Cloud> cloud_;
};

/// The hosts are simulated, but their agents use a real Redis.
class SimulatedHosts final : public PoolHosts {
 public:
  SimulatedHosts(reactor::Loop& loop, const Loaded& config, const drivers::sim::Scenario& scenario,
                 const drivers::redis::HostPort& proxy, actors::ports::HypervisorListener& domains)
      : clock_(loop),
        agents_(loop,
                {.proxy = proxy,
                 .secrets = config.drivers.state_dir + "/secrets",
                 .pool = config.settings.pool},
                host_names(config),
                [this](std::size_t host, const tools::agent::ReceivedCommand& heard) {
                  models_.agents().hear(host, heard.id, heard.command);
                }),
        models_(clock_, scenario, wall_clock(), &agents_) {
    models_.start(domains);
  }

  actors::ports::Hypervisor& hypervisor() override { return models_.hypervisor(); }
  actors::ports::HostWake& wake() override { return models_.wake(); }
  actors::ports::Meter& meter() override { return models_.meter(); }
  void configure(const Loaded& /*config*/) override {}

 private:
  SinceStart clock_;
  sim::RedisAgents agents_;
  drivers::sim::Models models_;
};

}  // namespace

std::unique_ptr<PoolHosts> real_hosts(reactor::Loop& loop, const Loaded& config,
                                      actors::ports::HypervisorListener& domains) {
  return std::make_unique<RealHosts>(loop, config, domains);
}

std::unique_ptr<PoolHosts> simulated_hosts(reactor::Loop& loop, const Loaded& config,
                                           const drivers::sim::Scenario& scenario,
                                           const drivers::redis::HostPort& proxy,
                                           actors::ports::HypervisorListener& domains) {
  return std::make_unique<SimulatedHosts>(loop, config, scenario, proxy, domains);
}

}  // namespace tools::daemon
