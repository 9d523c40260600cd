#include "actors/pool/local_disks.h"

#include <algorithm>

#include "actors/migration/resources.h"

namespace actors {

using ports::DiskMove;
using ports::DiskRecord;
using ports::DiskState;

namespace {

/// Null: no host has a record of the VM.
const DiskRecord* latest_record(const Pool& pool, const VmId& vm) {
  const DiskRecord* latest = nullptr;
  for (const auto& [id, host] : pool.hosts)
    if (const DiskRecord* one = disk_record(host, vm); one && (!latest || one->move > latest->move))
      latest = one;
  return latest;
}

bool is_alive(const Pool& pool, const HostId& host) {
  return pool.hosts.contains(host) && !pool.hosts.at(host).actor.record().is_dead();
}

}  // namespace

bool copies_disks(const Pool& pool, const VmId& vm) {
  if (!moves_local_disks(pool.settings)) return false;
  const auto& blockers = pool.vms.at(vm).attachments.blockers;
  if (blockers.empty()) return false;
  const std::vector<std::string> allowed = pool.rules.allowed_for(vm);
  return std::ranges::any_of(blockers,
                             [&](const auto& one) { return preflight::needs_copy(allowed, one); });
}

bool has_copier(const Host& host) {
  return host.info() && host.info()->facts && host.info()->facts->copier;
}

const DiskRecord* disk_record(const Host& host, const VmId& vm) {
  if (!host.info() || !host.info()->disks) return nullptr;
  const std::vector<DiskRecord>& all = *host.info()->disks;
  const auto found = std::ranges::lower_bound(all, vm, {}, &DiskRecord::vm);
  return found != all.end() && found->vm == vm ? &*found : nullptr;
}

const DiskRecord* disk_record(const Pool& pool, const HostId& host, const VmId& vm) {
  return pool.hosts.contains(host) ? disk_record(pool.hosts.at(host), vm) : nullptr;
}

// A copy that was broken off saves as much as it has got.
bool has_old_copy(const Host& host, const VmId& vm) {
  const DiskRecord* record = disk_record(host, vm);
  return record && record->state == DiskState::copy && record->copy_size > Kib{};
}

bool was_accepted(const Pool& pool, const VmId& vm, DiskMove move) {
  return std::ranges::any_of(pool.hosts, [&](const auto& named) {
    const DiskRecord* record = disk_record(named.second, vm);
    return record && record->accepted >= move;
  });
}

// The host's own info may be older than its record, so the word of a source counts, too.
bool awaits_disks(const Pool& pool, const Host& host, const VmId& vm) {
  const DiskRecord* own = disk_record(host, vm);
  if (own && forbids_start(own->state)) return true;
  return std::ranges::any_of(pool.settling(), [&](const HostId& other) {
    const DiskRecord* record = disk_record(pool, other, vm);
    return record && record->state == DiskState::released && record->peer == host.name() &&
           (!own || own->accepted < record->move);
  });
}

bool settles_disks(const Pool& pool, const VmId& vm) {
  return std::ranges::any_of(pool.settling(), [&](const HostId& id) {
    const Host& host = pool.hosts.at(id);
    return host.unsettled_disks.contains(vm) && host.actor.answers();
  });
}

bool moves_disks_now(const Pool& pool, const HostId& host) {
  const auto has_it = [&](const auto& plan) { return plan.source == host || plan.target == host; };
  if (pool.repair_copy && has_it(pool.repair_copy->plan())) return true;
  return std::ranges::any_of(pool.migrations, [&](const auto& named) {
    return named.second.plan().disk_move && has_it(named.second.plan());
  });
}

DiskMove next_disk_move(reactor::Instant now, const Pool& pool, const VmId& vm) {
  const DiskRecord* latest = latest_record(pool, vm);
  return std::max((now.time_since_epoch() + pool.history.local_time).count(),
                  (latest ? latest->move : 0) + 1);
}

std::optional<DiskMove> move_to_continue(const Pool& pool, const VmId& vm, const Ends& ends) {
  using enum DiskState;
  const DiskRecord *from = disk_record(pool, ends.source, vm),
                   *to = disk_record(pool, ends.target, vm);
  if (!from || !to || from->move != to->move || from->peer != ends.target) return std::nullopt;
  const bool has_frozen = from->state == frozen || from->state == released;
  const bool receives = to->state == receiving || to->state == received || to->state == incoming;
  return has_frozen && receives ? std::optional{from->move} : std::nullopt;
}

Duration age_of(reactor::Instant now, const Pool& pool, DiskMove move) {
  return std::max(now.time_since_epoch() + pool.history.local_time - Duration{move}, Duration{});
}

// nemuri forgets the VMs of a host that is dead or removed. So a VM that no host has counts as
// deleted only if both hosts of its last move are still there.
CopyWorth worth_of_copies(const Pool& pool, const VmId& vm) {
  const VmEntry& entry = pool.inventory.at(vm);
  const auto home = entry.runs() ? std::optional{entry.home} : last_host_of(entry);
  if (home) {
    const bool is_reachable =
        pool.connected(*home) ||
        (is_alive(pool, *home) && pool.hosts.at(*home).actor.state() == HostState::asleep);
    return is_reachable && !settles_disks(pool, vm) ? CopyWorth::spare : CopyWorth::last;
  }
  const DiskRecord* latest = latest_record(pool, vm);
  const auto is_settled_on = [&](const HostId& host) {
    const DiskRecord* record = disk_record(pool, host, vm);
    return is_alive(pool, host) && record && record->move == latest->move &&
           is_settled(record->state);
  };
  const DiskRecord* other = latest ? disk_record(pool, latest->peer, vm) : nullptr;
  const bool is_unknown = !pool.inventory.all().contains(vm) && !pool.is_in_repair(vm);
  return is_unknown && other && is_settled_on(latest->peer) && is_settled_on(other->peer)
             ? CopyWorth::deleted
             : CopyWorth::last;
}

const DiskRecord* copy_to_give_up(const Pool& pool, const Host& host, const VmId& for_vm) {
  const DiskRecord* oldest = nullptr;
  if (!host.info() || !host.info()->disks) return oldest;
  for (const DiskRecord& record : *host.info()->disks)
    if (record.state == DiskState::copy && record.vm != for_vm &&
        (!oldest || record.move < oldest->move) &&
        worth_of_copies(pool, record.vm) != CopyWorth::last)
      oldest = &record;
  return oldest;
}

// A host's certificate names its address, not that for migrations.
effect::SendCommand disk_command(const Pool& pool, std::int64_t epoch, const HostId& host,
                                 ports::DiskOrder order) {
  const HostActor& to = pool.hosts.at(host).actor;
  if (order.link) {
    const ports::HostInfo* peer = pool.hosts.at(order.peer).info();
    const ports::HostInfo* target = is_for_source(order.step) ? peer : pool.hosts.at(host).info();
    if (peer) order.link->peer_name = peer->address;
    if (target)
      order.link->address =
          target->migration_address.empty() ? target->address : target->migration_address;
    order.link->bandwidth_mib_s = pool.settings.migration.bandwidth_mib_s;
  }
  return {host,
          {.kind = ports::CommandKind::disks,
           .boot = to.boot(),
           .epoch = to.epoch_for(epoch),
           .ttl = ports::DiskOrder::kTimeToLive,
           .of = {},
           .disks = std::move(order)}};
}

effect::SendCommand disk_command(const Pool& pool, std::int64_t epoch, const DiskCopy& copy) {
  ports::DiskOrder order = copy.order();
  const DiskCopy::Plan& plan = copy.plan();
  const bool to_source = is_for_source(order.step);
  order.peer = to_source ? plan.target : plan.source;
  return disk_command(pool, epoch, to_source ? plan.source : plan.target, std::move(order));
}

}  // namespace actors
