#include "drivers/openstack/reader.h"

#include <fmt/ranges.h>

#include <utility>

namespace drivers::openstack {

using actors::ports::CloudVm;
using actors::ports::Scheduling;

namespace {

constexpr std::int64_t kLayoutEvery = 12, kAllServersEvery = 720, kLeakAfter = 120;  // readings
constexpr std::int64_t kUnlimited = 1'000'000'000;
// These servers keep their place on a host, but cannot migrate live.
constexpr std::array kStopped{"SHUTOFF", "SUSPENDED", "SHELVED", "ERROR", "SOFT_DELETED", "PAUSED"};

// Nova writes "no swap" as an empty text.
std::int64_t number_at(const Json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number_integer()
             ? std::clamp<std::int64_t>(found->get<std::int64_t>(), 0, kUnlimited)
             : 0;
}

Allocation size_of(const Json& flavor, bool has_root_disk) {
  return {number_at(flavor, "vcpus"),
          {number_at(flavor, "ram") << 10},
          (has_root_disk ? number_at(flavor, "disk") : 0) + number_at(flavor, "ephemeral") +
              number_at(flavor, "OS-FLV-EXT-DATA:ephemeral") +
              (number_at(flavor, "swap") + 1023) / 1024};
}

// A host may lack a class: its disks are in a shared provider, or all its CPUs are dedicated.
Allocation amounts_of(const Json& resources, bool minus_used) {
  const auto amount = [&](const char* name) {
    if (!resources.contains(name)) return kUnlimited;
    const Json& one = resources.at(name);
    return std::max<std::int64_t>(
        number_at(one, "capacity") - (minus_used ? number_at(one, "used") : 0), 0);
  };
  return {amount("VCPU"), {amount("MEMORY_MB") << 10}, amount("DISK_GB")};
}

void judge_scheduling(const ComputeService& service, const NetworkAgents& agents, bool barred,
                      CloudHost& host) {
  host.why_closed = service.why_closed();
  if (!service.enabled || service.forced_down) {
    host.scheduling = service.is_cordoned() ? Scheduling::cordoned : Scheduling::closed;
    return;
  }
  if (barred) host.why_closed = "Placement still counts its compute service as disabled";
  if (agents.is_down()) host.why_closed = "Neutron's agent there is down";
  if (!service.up) host.why_closed = "nova-compute there is down";
  host.scheduling = host.why_closed.empty() ? Scheduling::open : Scheduling::down;
}

// Each service reports every 10 s.
std::chrono::seconds time_in_nova(const std::vector<ComputeService>& services) {
  std::chrono::seconds now{};
  for (const ComputeService& service : services)
    now = std::max(now, parse_time(service.heartbeat).value_or(now));
  return now;
}

}  // namespace

// A change may be committed after a later one. So each reading overlaps the one before.
void Reader::read_servers(Api& api, bool all) {
  all = all || since_.empty();
  const Json list = api.list(
      Service::nova,
      "/servers/detail?all_tenants=true&limit=250" + (all ? "" : "&changes-since=" + since_),
      "servers");
  if (all) servers_.clear();
  since_ = all ? std::exchange(newest_, {}) : newest_;
  for (const Json& one : list) {
    newest_ = std::max(newest_, text_at(one, "updated"));
    const auto id = VmId::parse(text_at(one, "id"));
    if (!id) continue;
    if (text_at(one, "status") == "DELETED") {
      servers_.erase(*id);
      continue;
    }
    groups_are_old_ |= !servers_.contains(*id);  // a new server may be in a group
    servers_[*id] = {text_at(one, "OS-EXT-SRV-ATTR:host"),
                     text_at(one, "status"),
                     text_at(one, "OS-EXT-STS:task_state"),
                     one.value("locked", false),
                     size_of(one.value("flavor", Json{}), one.value("image", Json{}).is_object()),
                     parse_time(text_at(one, "created"))};
  }
}

// An availability zone is an aggregate, too.
void Reader::read_layout(Api& api) {
  providers_.clear();
  for (const Json& one :
       api.list(Service::nova, "/os-hypervisors/detail?limit=1000", "hypervisors"))
    providers_[text_at(one.at("service"), "host")] = text_at(one, "id");
  std::map<std::string, std::set<std::string>> aggregates;
  for (const Json& one : api.list(Service::nova, "/os-aggregates", "aggregates"))
    for (const Json& host : one.at("hosts"))
      aggregates[host].insert(text_at(one, "name"));
  zones_.clear();
  for (const auto& [host, names] : aggregates)
    zones_[host] = fmt::format("{}", fmt::join(names, ", "));
  flavors_.clear();
  for (const Json& one : api.list(Service::nova, "/flavors/detail?is_public=None", "flavors"))
    if (!one.value("OS-FLV-DISABLED:disabled", false)) flavors_.push_back(size_of(one, true));
  groups_are_old_ = true;
}

// This list has no links. A short page need not be the last one, because `max_limit` in nova.conf
// can be lower than our limit. So it ends with the first page that has no new group.
void Reader::read_groups(Api& api) {
  constexpr std::size_t kPage = 1'000, kMax = 100'000;
  groups_.clear();
  std::set<std::string> seen;
  for (std::size_t offset = 0; offset < kMax;) {
    const std::size_t seen_before = seen.size();
    const Json page =
        api.get(Service::nova, fmt::format("/os-server-groups?all_projects=true&limit={}&offset={}",
                                           kPage, offset))
            .at("server_groups");
    for (const Json& one : page) {
      seen.insert(text_at(one, "id"));
      const std::int64_t at_most = number_at(one.value("rules", Json{}), "max_server_per_host");
      for (const Json& member : one.at("members"))
        if (const auto id = VmId::parse(member.get<std::string>()))
          groups_[*id] = {text_at(one, "id"), text_at(one, "policy"),
                          std::max<std::int64_t>(at_most, 1), one.at("members").size()};
    }
    if (seen.size() == seen_before) break;
    offset += page.size();
  }
  groups_are_old_ = false;
}

// Placement lists only providers that have room.
std::optional<Reader::Provider> Reader::provider_of(const Json& summaries,
                                                    const std::string& host) const {
  const auto id = providers_.find(host);
  if (id == providers_.end() || !summaries.contains(id->second)) return std::nullopt;
  const Json &resources = summaries.at(id->second).at("resources"),
             &traits = summaries.at(id->second).at("traits");
  return Provider{amounts_of(resources, false), amounts_of(resources, true),
                  std::count(traits.begin(), traits.end(), "COMPUTE_STATUS_DISABLED") > 0};
}

// A flavor whose disk fits on no host can still boot from a volume.
Allocation Reader::largest_flavor(const Allocation& capacity) const {
  Allocation out;
  for (Allocation flavor : flavors_) {
    if (flavor.disk_gib > capacity.disk_gib) flavor.disk_gib = 0;
    if (flavor.fits_in(capacity))
      out = {std::max(out.vcpus, flavor.vcpus), std::max(out.memory, flavor.memory),
             std::max(out.disk_gib, flavor.disk_gib)};
  }
  return out;
}

// Nova refuses to split an affinity group. It would break the soft policies, but users expect them.
CloudVm Reader::vm_of(const VmId& id, const Server& server) const {
  CloudVm out{id, server.size};
  if (const auto found = groups_.find(id); found != groups_.end() && found->second.members > 1) {
    const Group& group = found->second;
    if (group.policy.ends_with("anti-affinity"))
      std::tie(out.group, out.at_most) = std::tie(group.id, group.at_most);
    else
      out.pinned = "it is in a server group with the policy " + group.policy;
  }
  if (server.locked) out.pinned = "the server is locked";
  if (server.status != "ACTIVE") out.pinned = "its status in Nova is " + server.status;
  if (!server.task.empty()) out.pinned = "Nova is busy with it: " + server.task;
  return out;
}

void Reader::add_servers(const std::map<std::string, CloudHost*>& hosts) const {
  for (const auto& [id, server] : servers_) {
    const auto found = hosts.find(server.host);
    if (found == hosts.end()) continue;
    CloudHost& host = *found->second;
    host.vms.push_back(vm_of(id, server));
    host.allocated = true;
    if (host.duty.empty() && std::ranges::count(kStopped, server.status) > 0)
      host.duty = fmt::format("the server {} is {} there; shelve it, or migrate it by hand",
                              id.text(), server.status);
  }
}

std::vector<actors::ports::Creation> Reader::creations(
    const std::map<std::string, CloudHost*>& hosts) const {
  std::vector<actors::ports::Creation> out;
  for (const auto& [id, server] : servers_) {
    if (!server.created) continue;
    out.push_back({id, *server.created, server.size, {}, server.status == "ERROR"});
    if (!server.host.empty())
      out.back().host = hosts.contains(server.host) ? hosts.at(server.host)->host : HostId{};
  }
  std::ranges::stable_sort(out, {}, &actors::ports::Creation::at);
  return out;
}

// A migration or a new server also has an allocation without a server, but not for long.
void Reader::check_for_leak(CloudHost& host) {
  std::int64_t used_kib = (host.capacity - host.free).memory.count;
  for (const CloudVm& vm : host.vms)
    used_kib -= vm.size.memory.count;
  std::int64_t& readings = unexplained_[host.host];
  readings = used_kib > 0 ? readings + 1 : 0;
  if (readings >= kLeakAfter && host.duty.empty())
    host.duty =
        "Placement has an allocation there that fits no server; confirm open resizes, and see "
        "`nova-manage placement audit`";
}

// The services come first. A server that was placed before its host's cordon is then in the books.
actors::ports::CloudReading Reader::read(Api& api, const std::vector<HostId>& hosts) {
  const std::vector<ComputeService> services = read_services(api);
  const Json summaries = api.get(Service::placement, "/allocation_candidates?resources=MEMORY_MB:1")
                             .at("provider_summaries");
  const Json agents = read_agents(api);
  read_servers(api, readings_ % kAllServersEvery == 0);
  if (readings_ % kLayoutEvery == 0) read_layout(api);
  if (groups_are_old_) read_groups(api);
  ++readings_;

  std::vector<CloudHost> out;
  out.reserve(hosts.size());
  std::map<std::string, CloudHost*> by_nova_name;
  for (const HostId& name : hosts) {
    CloudHost& host = out.emplace_back(CloudHost{.host = name, .why_closed = no_service_of(name)});
    const ComputeService* service = find_service(services, name);
    if (!service) continue;
    by_nova_name[service->host] = &host;
    const NetworkAgents network = agents_on(agents, service->host);
    const auto provider = provider_of(summaries, service->host);
    judge_scheduling(*service, network, provider && provider->barred, host);
    host.duty = network.duty;
    host.zone = zones_[service->host];
    host.allocated = !provider || provider->free.memory < provider->capacity.memory;
    if (provider) std::tie(host.capacity, host.free) = std::tie(provider->capacity, provider->free);
    host.largest_vm = largest_flavor(host.capacity);
  }
  add_servers(by_nova_name);
  for (CloudHost& host : out)
    check_for_leak(host);
  return {out, time_in_nova(services), creations(by_nova_name)};
}

}  // namespace drivers::openstack
