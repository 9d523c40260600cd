#include "drivers/openstack/compute_service.h"

#include "actors/base/text.h"

namespace drivers::openstack {

namespace {

bool is_same_host(const std::string& a, const std::string& b) {
  return a == b || a == b.substr(0, b.find('.')) || b == a.substr(0, a.find('.'));
}

bool connects_ports(const std::string& type) {
  return type == "Open vSwitch agent" || type == "Linux bridge agent" ||
         type.starts_with("OVN Controller");
}

// A distributed router serves only the servers of its own host.
bool serves_other_hosts(const Json& agent) {
  const std::string type = text_at(agent, "agent_type");
  const std::string mode = text_at(agent.value("configurations", Json{}), "agent_mode");
  return type == "DHCP agent" || type == "OVN Controller Gateway agent" ||
         (type == "L3 agent" && mode != "dvr" && mode != "dvr_no_external");
}

ComputeService own_service(Api& api, const HostId& host) {
  ComputeService service = service_of(api, host);
  if (const std::string why = service.why_closed(); !why.empty()) throw Failure{Errc::refused, why};
  return service;
}

reactor::Unit change(Api& api, const ComputeService& service, const Json& body) {
  api.send(Method::put, Service::nova, "/os-services/" + service.id, body);
  return {};
}

}  // namespace

std::string ComputeService::why_closed() const {
  if (forced_down) return "somebody has forced its compute service down";
  if (enabled || is_cordoned()) return {};
  return "somebody has disabled its compute service" +
         (disabled_reason.empty() ? "" : ": " + actors::in_quotes(disabled_reason));
}

std::vector<ComputeService> read_services(Api& api) {
  const Json answer = api.get(Service::nova, "/os-services?binary=nova-compute");
  std::vector<ComputeService> out;
  for (const Json& one : answer.at("services"))
    if (text_at(one, "status") != "UNKNOWN")  // its cell does not answer
      out.push_back({text_at(one, "id"), text_at(one, "host"), text_at(one, "status") == "enabled",
                     text_at(one, "state") == "up", one.value("forced_down", false),
                     text_at(one, "disabled_reason"), text_at(one, "updated_at")});
  return out;
}

const ComputeService* find_service(const std::vector<ComputeService>& all, const HostId& host) {
  const auto exact = std::ranges::find(all, host.text, &ComputeService::host);
  if (exact != all.end()) return &*exact;
  const auto matches = [&](const ComputeService& one) { return is_same_host(one.host, host.text); };
  return std::ranges::count_if(all, matches) == 1 ? &*std::ranges::find_if(all, matches) : nullptr;
}

std::string no_service_of(const HostId& host) {
  return "Nova has no compute service on " + host.text +
         "; a host needs its name in `openstack compute service list`";
}

ComputeService service_of(Api& api, const HostId& host) {
  const std::vector<ComputeService> all = read_services(api);
  if (const ComputeService* found = find_service(all, host)) return *found;
  throw Failure{Errc::refused, no_service_of(host)};
}

Json read_agents(Api& api) {
  if (!api.token().urls.contains(Service::neutron)) return Json::array();
  return api.list(Service::neutron, "/v2.0/agents", "agents");
}

NetworkAgents agents_on(const Json& agents, const std::string& host) {
  NetworkAgents out;
  for (const Json& agent : agents) {
    if (!is_same_host(text_at(agent, "host"), host) || !agent.value("admin_state_up", true))
      continue;
    const std::string type = text_at(agent, "agent_type");
    if (serves_other_hosts(agent)) out.duty = "it runs Neutron's " + type;
    if (connects_ports(type))
      out.heartbeat =
          out.heartbeat.value_or("") +
          (agent.value("alive", false) ? text_at(agent, "heartbeat_timestamp") + ' ' : "");
  }
  return out;
}

reactor::Unit disable(Api& api, const HostId& host) {
  const ComputeService service = own_service(api, host);
  if (!service.enabled) return {};
  return change(api, service, {{"status", "disabled"}, {"disabled_reason", kAsleep}});
}

// A service counts as up for a minute after its last report, and an agent for 75 s. So only a new
// report shows that they work again. If Nova enables a service that does not work, Placement keeps
// the host barred. nova-compute reports each 10 s, and Neutron's agents each 30 s.
reactor::Unit enable(Api& api, const HostId& host) {
  constexpr reactor::Duration kEvery{2'000}, kMax{46'000};
  const ComputeService first = own_service(api, host);
  if (first.enabled) return {};
  const NetworkAgents first_agents = agents_on(read_agents(api), first.host);
  std::string silent;
  for (reactor::Duration waited{}; waited < kMax; waited += kEvery) {
    api.wait(kEvery);
    const NetworkAgents agents = agents_on(read_agents(api), first.host);
    const ComputeService service = own_service(api, host);
    if (service.enabled) return {};
    if (!service.up || service.heartbeat == first.heartbeat)
      silent = "nova-compute";
    else if (agents.is_down() || (agents.heartbeat && agents.heartbeat == first_agents.heartbeat))
      silent = "Neutron's agent";
    else
      return change(api, service, {{"status", "enabled"}});
  }
  throw Failure{Errc::busy, silent + " does not report from " + host.text + "; check it there"};
}

}  // namespace drivers::openstack
