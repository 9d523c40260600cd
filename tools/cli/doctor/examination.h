// Examines a whole pool once, without its controller: first the agents' hashes in Redis, then
// libvirt on every host, then the VMs' resources. It changes no VM, and all waits time out.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "actors/ports/hypervisor.h"
#include "drivers/config/config.h"
#include "drivers/libvirt/hypervisor.h"
#include "drivers/net/reach.h"
#include "tools/cli/doctor/pool_seen.h"
#include "tools/cli/doctor/redis_probe.h"

namespace doctor {

class Examination final : private actors::ports::HypervisorListener {
 public:
  /// `limit` applies to Redis, then to each host's libvirt. If `redis` is an error, the result
  /// reports it.
  Examination(reactor::Loop& loop, const drivers::config::Loaded& config,
              const reactor::Result<drivers::redis::Endpoint>& redis, reactor::Duration limit);

  /// `done` runs once, on the loop. Each of these steps can take up to `limit`: reading Redis,
  /// connecting to libvirt, the inspection, finding common CPU models, and comparing CPUs.
  void begin(Subjects subjects, std::function<void(PoolSeen)> done);

 private:
  void connected(const actors::HostId& name, actors::ports::HostDomains look) override;
  void disconnected(const actors::HostId& host, std::string why) override;
  void domain_event(actors::ports::EventReport /*event*/) override {}
  void stats(actors::ports::MigrationStats /*stats*/) override {}

  void agents_said(AgentsSaid said);
  void open_links();
  bool has_uri(HostSeen& host) const;
  void knock(HostSeen& host);
  std::vector<actors::ports::TcpPort> ports_of_others(const HostSeen& source) const;
  void inspect(HostSeen& host);
  void synced(HostSeen& host, const reactor::Result<actors::ports::Inspection>& inspection);
  void give_up_links();
  void find_common_cpus();
  void compare_cpus();
  void compared(HostSeen& host, const reactor::Result<actors::ports::Inspection>& inspection);
  void probe_sources();
  void complete_new_vms();
  void probe_targets();
  void send_probes(HostSeen& host, std::vector<actors::ports::Probe> probes);
  void finish();
  /// Counts one answer. After the last one, it calls `next_`.
  void answered();
  HostSeen& seen(const actors::HostId& host);

  reactor::Loop& loop_;
  const drivers::config::Loaded& config_;
  reactor::Duration limit_;
  reactor::Instant retry_until_{};  ///< for probes that need a checksum or a refresh of a pool
  Subjects subjects_;
  PoolSeen pool_;
  std::function<void(PoolSeen)> done_;
  std::size_t waiting_ = 0;
  void (Examination::*next_)() = nullptr;
  std::map<actors::HostId, std::string> uris_;
  std::set<actors::HostId> linking_;  ///< hosts that have not answered yet
  drivers::net::Reach reach_;
  drivers::libvirt::Hypervisor hypervisor_;
  std::optional<RedisProbe> redis_;
};

}  // namespace doctor
