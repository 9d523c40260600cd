#include "actors/policy/suitability.h"

#include <algorithm>

#include "actors/migration/resources.h"

namespace actors {

using ports::Resource;
using ports::ResourceStatus;

const ResourceStatus* status_in(const Survey& survey, const std::optional<HostId>& host,
                                const Resource& resource) {
  const auto found = host ? survey.find(*host) : survey.end();
  if (found == survey.end() || !found->second.contains(resource)) return nullptr;
  return &found->second.at(resource);
}

// Not for a raw image: its guest can write anything into the first bytes.
std::vector<Resource> with_backing_files(std::vector<Resource> resources, const Survey& survey) {
  std::set<Resource> out{resources.begin(), resources.end()};
  for (const auto& [host, found] : survey)
    for (const Resource& disk : resources)
      if (const auto* status = disk.grows ? status_in(survey, host, disk) : nullptr)
        for (const std::string& path : status->backing_files.value_or(std::vector<std::string>{}))
          out.insert({.id = path});
  resources.assign(out.begin(), out.end());
  return resources;
}

std::vector<Resource> without_local_disks(std::vector<Resource> resources, const Survey& survey,
                                          const HostId& home) {
  std::erase_if(resources, [&](const Resource& one) {
    const ResourceStatus* status = status_in(survey, home, one);
    return status && preflight::is_left_to_copier({}, *status);
  });
  return resources;
}

Suitability::Suitability(const Pool& pool, const Survey& survey,
                         const std::vector<Resource>& resources,
                         const std::optional<HostId>& home) {
  const std::vector<Resource> needed = with_backing_files(resources, survey);
  for (const auto& [id, found] : survey) {
    const auto has_answer = [&](const Resource& one) { return found.contains(one); };
    if (!pool.hosts.contains(id) || !std::ranges::all_of(needed, has_answer)) continue;
    checked_[id] = {};
    for (const Resource& resource : needed)
      check(pool.hosts.at(id), found.at(resource), status_in(survey, home, resource), home);
  }
}

// Keeps the gravest finding of each host.
void Suitability::check(const Host& host, const ResourceStatus& status,
                        const ResourceStatus* at_home, const std::optional<HostId>& home) {
  const bool is_home = host.name() == home;
  const auto other_data =
      home ? preflight::examine_handover(at_home, host.name(), status) : std::nullopt;
  auto finding = preflight::examine_start(
      {.host = host.name(), .info = host.info(), .silent_port = {}}, status);
  const bool lacks_mount = finding && is_lost_mount(*finding);
  if (other_data && is_home && !lacks_mount) local_disk_ = status.resource.id;
  if (!lacks_mount) note_local_storage(status);
  const bool is_excluded = lacks_mount || (other_data && !is_home);
  if (is_excluded && !lacks_mount) finding = other_data;
  const Fit fit = is_excluded ? Fit::excluded : Fit::lacks;
  Checked& so_far = checked_.at(host.name());
  const bool home_lacks_it = at_home && is_broken(at_home->condition);
  const bool is_worse = finding && (is_excluded || !home_lacks_it);
  if (finding && std::pair{fit, is_worse} > std::pair{so_far.fit, so_far.is_worse_than_home})
    so_far = {fit, with_fix(*finding), is_worse};
}

// Shared file systems and LUNs have a backend, and the volumes of a storage server have an
// identity.
void Suitability::note_local_storage(const ResourceStatus& status) {
  const bool exists = status.condition == ports::Condition::ok || is_local(status.condition);
  if (exists && is_storage(status.resource.kind) && status.backend.empty() &&
      status.identity.empty())
    (status.resource.writable ? writes_local_storage_ : reads_local_storage_) = true;
}

std::optional<bool> Suitability::is_as_good_as_home(const HostId& host) const {
  if (!checked_.contains(host)) return std::nullopt;
  return !checked_.at(host).is_worse_than_home;
}

bool Suitability::any(Fit fit) const {
  return std::ranges::any_of(checked_, [fit](const auto& host) { return host.second.fit == fit; });
}

bool Suitability::is_lacking_everywhere() const {
  return any(Fit::lacks) && !any(Fit::passed);
}

bool Suitability::is_likely(const HostId& host) const {
  return is_possible(host) &&
         (checked_.contains(host) || (!any(Fit::lacks) && !reads_local_storage_));
}

bool Suitability::is_possible(const HostId& host) const {
  const auto found = checked_.find(host);
  if (found == checked_.end()) return !writes_local_storage_;
  const Fit fit = found->second.fit;
  return fit == Fit::passed || (fit == Fit::lacks && is_lacking_everywhere());
}

std::optional<std::string> Suitability::lack_on(const HostId& host) const {
  const auto found = checked_.find(host);
  if (found == checked_.end() || found->second.fit == Fit::passed) return std::nullopt;
  return found->second.why;
}

HostView* Suitability::place(ClusterView& cluster, const ports::VmRequirements& vm,
                             const std::function<bool(const HostView&)>& suits) const {
  for (const auto is_good_enough : {&Suitability::is_likely, &Suitability::is_possible}) {
    const auto may_go_to = [&](const HostView& to) {
      return (this->*is_good_enough)(to.host->name()) && (!suits || suits(to));
    };
    if (HostView* best = cluster.place(vm, may_go_to)) return best;
  }
  return nullptr;
}

}  // namespace actors
