#include "actors/policy/cloud_limits.h"

#include <algorithm>

#include "actors/base/text.h"

namespace actors {

namespace {

using CloudVms = std::vector<const ports::CloudVm*>;

/// Null: there is no cloud, or it does not have the VM on its present host.
const ports::CloudVm* in_cloud(const Pool& pool, const VmId& vm) {
  return pool.cloud.empty() ? nullptr : pool.cloud.at(pool.vms.at(vm).actor.host()).find(vm);
}

const ports::CloudHost& in_cloud(const Pool& pool, const Host& host) {
  return pool.cloud.at(host.name()).last();
}

/// The VMs that are on their way to the host, or will be.
CloudVms coming_to(const Pool& pool, const Host& host, const Planned& planned) {
  std::set<VmId> ids = host.use.coming;
  if (const auto sent = planned.coming.find(host.name()); sent != planned.coming.end())
    ids.insert(sent->second.begin(), sent->second.end());
  CloudVms out;
  for (const VmId& id : ids)
    if (const ports::CloudVm* vm = in_cloud(pool, id)) out.push_back(vm);
  return out;
}

// A running migration is in the books of its target already.
ports::Allocation not_booked(const Pool& pool, const CloudVms& vms) {
  ports::Allocation sum;
  for (const ports::CloudVm* vm : vms)
    if (!pool.migration_of(vm->vm)) sum = sum + vm->size;
  return sum;
}

/// The room for new VMs on some hosts of one zone.
struct ZoneRoom {
  // Goes by the list of VMs, not by `free`. So a migration does not count twice, and wakes no host.
  ZoneRoom with(const ports::CloudHost& cloud, const CloudVms& coming = {}) const {
    ports::Allocation room = cloud.capacity;
    for (const ports::CloudVm& vm : cloud.vms)
      room = room - vm.size;
    for (const ports::CloudVm* vm : coming)
      room = room - vm->size;
    return {wanted, fits_largest || wanted.largest.fits_in(room),
            burst + wanted.each.times_in(room, wanted.burst - burst),
            empty_hosts + (cloud.vms.empty() && coming.empty() ? 1 : 0)};
  }
  /// 0: the room is enough. If the largest VM fits nowhere, an empty host takes the smaller ones.
  std::int64_t lacks() const {
    const std::int64_t spares = std::max<std::int64_t>(wanted.spares, fits_largest ? 0 : 1);
    return wanted.burst - burst + std::max<std::int64_t>(spares - empty_hosts, 0);
  }

  Headroom wanted;
  bool fits_largest = false;
  std::int64_t burst = 0, empty_hosts = 0;
};

}  // namespace

std::optional<Reason> cloud_against(const Pool& pool, const VmId& vm, const Host& to,
                                    const Planned& planned) {
  const ports::CloudVm* known = in_cloud(pool, vm);
  if (!known) return std::nullopt;
  const ports::CloudHost &here = pool.cloud.at(pool.vms.at(vm).actor.host()).last(),
                         &there = in_cloud(pool, to);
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

// A host for the largest VM comes first, because it also takes small ones.
void add_headroom(const Pool& pool, const std::vector<const Host*>& spares,
                  std::set<const Host*>& awake) {
  std::map<std::string, ZoneRoom> zones;
  const auto zone_of = [&](const Host& host) -> ZoneRoom& {
    const CloudNode& node = pool.cloud.at(host.name());
    return zones.try_emplace(node.last().zone, ZoneRoom{node.headroom()}).first->second;
  };
  for (const Host* host : pool.in_order())
    if (takes_vms(*host) && (Pool::needed_by(*host) > 0 || awake.contains(host)))
      zone_of(*host) = zone_of(*host).with(in_cloud(pool, *host));
  for (const bool for_largest : {true, false})
    for (const Host* host : spares) {
      ZoneRoom& now = zone_of(*host);
      const ZoneRoom next = now.with(in_cloud(pool, *host));
      const bool helps =
          for_largest ? next.fits_largest != now.fits_largest : next.lacks() < now.lacks();
      if (helps && awake.insert(host).second) now = next;
    }
}

bool leaves_headroom(ClusterView& cluster, const Host& host) {
  if (!host.limits.keeps_headroom) return true;
  const Pool& pool = cluster.pool();
  ZoneRoom before{pool.cloud.at(host.name()).headroom()}, after = before;
  for (const HostView& view : cluster.hosts()) {
    const Host& other = *view.host;
    if (!view.usable || in_cloud(pool, other).zone != in_cloud(pool, host).zone) continue;
    if (other.reserve || !other.use.residents.empty()) before = before.with(in_cloud(pool, other));
    if (other.reserve || view.is_in_use())
      after = after.with(in_cloud(pool, other), coming_to(pool, other, cluster.planned()));
  }
  return after.lacks() == 0 || before.lacks() > 0;
}

}  // namespace actors
