#include "actors/policy/cloud_limits.h"

#include <algorithm>

#include "actors/ports/text.h"

namespace actors {

namespace {

using CloudVms = std::vector<const ports::CloudVm*>;

/// The VMs that are on their way to the host, or will be.
CloudVms coming_to(const Pool& pool, const Host& host, const Planned& planned) {
  std::set<VmId> ids = host.use.coming;
  if (const auto sent = planned.coming.find(host.name()); sent != planned.coming.end())
    ids.insert(sent->second.begin(), sent->second.end());
  CloudVms out;
  for (const VmId& id : ids)
    if (const ports::CloudVm* vm = pool.in_cloud(id)) out.push_back(vm);
  return out;
}

// A running migration is in the books of its target already.
ports::Allocation not_booked(const Pool& pool, const CloudVms& vms) {
  ports::Allocation sum;
  for (const ports::CloudVm* vm : vms)
    if (!pool.migration_of(vm->vm)) sum = sum + vm->size;
  return sum;
}

}  // namespace

std::optional<Reason> cloud_against(const Pool& pool, const VmId& vm, const Host& to,
                                    const Planned& planned) {
  const ports::CloudVm* known = pool.in_cloud(vm);
  if (!known || !to.cloud) return std::nullopt;
  const ports::CloudHost &here = pool.hosts.at(pool.vms.at(vm).actor.host()).cloud->last(),
                         &there = to.cloud->last();
  if (here.zone != there.zone)
    return Reason{ReasonCode::other_zone, {}, to.name().text, in_quotes(there.zone)};
  CloudVms coming = coming_to(pool, to, planned);
  std::erase(coming, known);
  if (!(not_booked(pool, coming) + known->size).fits_in(there.free))
    return Reason{ReasonCode::cloud_full,
                  {there.free.vcpus, there.free.memory.count, there.free.disk_gib},
                  to.name().text};
  if (known->group.empty()) return std::nullopt;
  const auto members = std::ranges::count(there.vms, known->group, &ports::CloudVm::group) +
                       std::ranges::count(coming, known->group, &ports::CloudVm::group);
  if (members < known->at_most) return std::nullopt;
  return Reason{ReasonCode::group_full, {members}, to.name().text, known->group};
}

bool has_headroom(const Pool& pool, const Host& host, const Planned& planned) {
  const ports::CloudHost& cloud = host.cloud->last();
  return (not_booked(pool, coming_to(pool, host, planned)) + cloud.headroom).fits_in(cloud.free);
}

}  // namespace actors
