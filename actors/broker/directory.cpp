// What clients see of the pool. None of this wakes a host or holds a VM.
#include <fmt/format.h>

#include <algorithm>

#include "actors/broker/broker.h"
#include "actors/broker/twin.h"
#include "actors/pool/reachability.h"

namespace actors {

namespace {

bool takes_calls(const Host& host) {
  const HostState state = host.actor.state();
  return state == HostState::awake || (host.actor.connected() && !is_usable(state));
}

// A VM without a home may be starting, or migrating since before this controller began.
std::optional<HostId> shown_host(const VmEntry& vm) {
  if (vm.runs()) return vm.home;
  if (const auto ends = ends_of(vm)) return ends->source;
  const auto active = host_where(vm, [](ports::DomainState state) { return !is_gone(state); });
  return active ? active : last_host_of(vm);
}

// If the VMs of a silent host were missing, Terraform would make them again.
bool may_still_exist(const Pool& pool, const ports::KeptDefinition& kept) {
  const auto host = pool.hosts.find(kept.host);
  return !kept.gone_at && host != pool.hosts.end() && !host->second.actor.connected() &&
         (!is_usable(host->second.actor.state()) || host->second.actor.record().is_dead());
}

}  // namespace

std::optional<ports::PoolVm> Broker::find(const VmId& vm) const {
  const VmEntry& entry = pool().inventory.at(vm);
  const auto reachability = [this](const HostId& id) {
    const auto host = pool().hosts.find(id);
    if (host == pool().hosts.end()) return ports::Reachability::unreachable;
    return reachability_on(loop_.now(), pool(), host->second);
  };
  if (const auto host = shown_host(entry)) {
    const Copy& copy = entry.on(*host);
    return {{.id = vm,
             .name = entry.runs() ? pool().name_of_vm(vm) : copy.name,
             .host = *host,
             .active = entry.runs() || !copy.is_shut_off(),
             .paused = copy.state == ports::DomainState::paused,
             .saved = copy.saved == SavedMemory::fresh || copy.saved == SavedMemory::outdated,
             .migrates = pool().is_migrating(vm),
             .reachability = reachability(*host)}};
  }
  const ports::KeptDefinition* kept = definitions().find(vm);
  if (!kept || !(may_still_exist(pool(), *kept) || pool().is_in_repair(vm))) return std::nullopt;
  return {{.id = vm,
           .name = kept->name,
           .host = kept->host,
           .active = kept->runs,
           .reachability = reachability(kept->host)}};
}

std::vector<ports::PoolVm> Broker::vms() const {
  std::vector<ports::PoolVm> out;
  const auto add = [&](const VmId& id) {
    if (auto vm = find(id)) out.push_back(*std::move(vm));
  };
  for (const auto& [id, entry] : pool().inventory.all())
    add(id);
  for (const auto& [id, kept] : definitions().all())
    if (!pool().inventory.all().contains(id)) add(id);
  return out;
}

std::vector<HostId> Broker::hosts() const {
  std::vector<const Host*> found = pool().in_order();
  std::erase_if(found,
                [](const Host* host) { return !host->actor.connected() || !takes_calls(*host); });
  std::ranges::stable_sort(found, {}, [](const Host* host) {
    return std::tuple{host->actor.in_maintenance(), host->actor.may_sleep(),
                      host->use.residents.empty()};
  });
  std::vector<HostId> out(found.size());
  std::ranges::transform(found, out.begin(), &Host::name);
  return out;
}

std::vector<HostId> Broker::all_hosts() const {
  std::vector<HostId> out;
  std::ranges::transform(pool().in_order(), std::back_inserter(out), &Host::name);
  return out;
}

reactor::Result<std::string> Broker::uri_of(const HostId& host) const {
  const auto found = pool().hosts.find(host);
  if (found == pool().hosts.end())
    return reactor::Error{reactor::Errc::unreachable, host.text + " is no longer in the pool"};
  const HostActor& actor = found->second.actor;
  if (takes_calls(found->second)) return actor.connection().verified_uri;
  return reactor::Error{
      reactor::Errc::unreachable,
      fmt::format("{0} is {1}; type `nemuri {2} {0}`", host.text, name_of(actor.state()),
                  is_usable(actor.state()) ? "wake" : "explain")};
}

bool Broker::is_shared(const std::string& path) const {
  const auto holds_it = [&](const std::string& mount) { return path.starts_with(mount + '/'); };
  return std::ranges::any_of(pool().vms, [&](const auto& vm) {
    return std::ranges::any_of(vm.second.attachments.backends, holds_it);
  });
}

// The agent knows the mounts that it has seen go, and those of fstab. Others show in a target
// check.
std::vector<std::string> Broker::missing_mounts(const HostId& host) const {
  std::vector<std::string> out;
  const auto found = pool().hosts.find(host);
  if (found == pool().hosts.end()) return out;
  const HostActor& actor = found->second.actor;
  if (const auto& info = actor.info(); info && info->facts && info->facts->lost_mounts)
    for (const auto& [mount, cause] : *info->facts->lost_mounts)
      out.push_back(mount);
  for (const Rejection& rejection : actor.rejections().all())
    if (rejection.backend.starts_with('/')) out.push_back(rejection.backend);
  return out;
}

std::optional<std::string> Broker::object_name(const std::string& uuid) const {
  for (const auto& [id, host] : pool().hosts)
    if (const auto& info = host.actor.info();
        info && info->facts && info->facts->objects.contains(uuid))
      return info->facts->objects.at(uuid);
  return std::nullopt;
}

std::vector<HostId> Broker::hosts_with(
    const std::function<bool(const ports::HostFacts&)>& has) const {
  std::vector<HostId> out;
  for (const Host* host : pool().in_order())
    if (!host->actor.record().is_dead() && host->info() && host->info()->facts &&
        has(*host->info()->facts))
      out.push_back(host->name());
  return out;
}

std::vector<HostId> Broker::hosts_with_object(const std::string& name, bool is_storage_pool) const {
  return hosts_with([&](const ports::HostFacts& facts) {
    return std::ranges::any_of(facts.objects, [&](const auto& object) {
      const auto& [uuid, its_name] = object;
      return its_name == name &&
             is_storage_pool ==
                 (facts.storage_pools && std::ranges::contains(*facts.storage_pools, uuid));
    });
  });
}

std::vector<HostId> Broker::hosts_with_volume(const std::string& end_of_path) const {
  return hosts_with([&](const ports::HostFacts& facts) {
    const auto is_it = [&](const std::string& path) { return path.ends_with(end_of_path); };
    return facts.local_volumes && std::ranges::any_of(*facts.local_volumes, is_it);
  });
}

ports::Broker::Later<std::vector<HostId>> Broker::hosts_with_twin(
    const HostId& host, const std::string& path, const std::vector<HostId>& users) {
  const auto out = std::make_shared<std::optional<std::vector<HostId>>>();
  const ports::Resource file{.id = path, .writable = true};
  controller_.survey({file}, [=, this](const Survey& survey) {
    const ports::ResourceStatus* own = status_in(survey, host, file);
    const bool is_for_all = own && is_shared_file(*own);
    const std::vector<HostId> reported = hosts_with_volume(path);
    out->emplace();
    for (const HostId& other : all_hosts()) {
      const bool has_twin = is_twin(path, own, status_in(survey, other, file),
                                    std::ranges::contains(reported, other));
      if (other != host && (has_twin || (!is_for_all && std::ranges::contains(users, other))))
        (*out)->push_back(other);
    }
  });
  return out;
}

// A migration polls its hosts itself, and counts their answers.
ports::Broker::Ticket Broker::refresh(const HostId& host, const VmId& vm) {
  const Ticket ticket = ++tickets_;
  if (pool().migration_of(vm)) return ticket;
  refreshes_.insert(ticket);
  controller_.refresh(host, vm, [this, ticket] { refreshes_.erase(ticket); });
  return ticket;
}

}  // namespace actors
