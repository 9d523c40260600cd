// OpenStack's services on one host: nova-compute, and the agents of Neutron. nemuri's cordon is a
// disabled compute service with the reason kAsleep. Functions that take an Api throw Failure.
#pragma once

#include "actors/ports/cloud.h"
#include "drivers/openstack/api.h"

namespace drivers::openstack {

inline constexpr std::string_view kAsleep = "nemuri: asleep";

struct ComputeService {
  std::string id, host;
  bool enabled = false, up = false, forced_down = false;
  std::string disabled_reason;
  std::string heartbeat;  ///< changes with each report

  bool is_cordoned() const { return !enabled && !forced_down && disabled_reason == kAsleep; }
  /// For people. Empty: it is enabled, or cordoned.
  std::string why_closed() const;
};
std::vector<ComputeService> read_services(Api& api);
/// The service of this name. If only one of both names has a domain, they match without it, unless
/// that fits several services. Null: there is none.
const ComputeService* find_service(const std::vector<ComputeService>& all, const HostId& host);
/// Like find_service(), but reads the services, and throws if there is none.
ComputeService service_of(Api& api, const HostId& host);
std::string no_service_of(const HostId& host);

struct NetworkAgents {
  std::string duty;  ///< for people: what they do for other hosts; empty: nothing
  /// Of the agents that connect ports, and are alive. None: the host has no such agent.
  std::optional<std::string> heartbeat;
  bool is_down() const { return heartbeat && heartbeat->empty(); }
};
/// `agents`: the result of read_agents().
NetworkAgents agents_on(const Json& agents, const std::string& host);
/// Empty if the cloud has no Neutron.
Json read_agents(Api& api);

// See Cloud::cordon(). Both succeed at once if there is nothing to do.
reactor::Unit disable(Api& api, const HostId& host);
reactor::Unit enable(Api& api, const HostId& host);

}  // namespace drivers::openstack
