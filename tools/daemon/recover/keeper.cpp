#include "tools/daemon/recover/keeper.h"

#include "actors/base/text.h"
#include "drivers/os/log.h"

namespace recover {

namespace {

constexpr reactor::Duration kScanEvery{1'000}, kReadEvery{60'000};
constexpr std::chrono::hours kDeletedStays{7 * 24};  // a recovery may have failed half way

bool is_out_of_reach(const Definition* kept, const actors::Pool& pool) {
  if (!kept || !pool.hosts.contains(kept->host)) return false;
  const actors::HostActor& host = pool.hosts.at(kept->host).actor;
  return host.record().is_dead() ||
         (!host.connected() && host.state() != actors::HostState::asleep);
}

std::optional<std::string> tie_of(const actors::Vm& vm) {
  using enum actors::ports::Condition;
  for (const actors::ports::ResourceStatus& one : vm.attachments.blockers)
    if (is_local_file(one.condition) || one.condition == local_device)
      return "it has the local disk " + actors::in_quotes(one.resource.id);
  return vm.unmovable;
}

}  // namespace

void DefinitionCache::tick(reactor::Instant now, reactor::Duration wall, const actors::Pool& pool) {
  if (now >= next_scan_) {
    next_scan_ = now + kScanEvery;
    find_due(now, pool);
    forget_deleted(wall, pool);
  }
  for (auto& [host, vms] : due_) {
    if (vms.empty() || !asked_.insert(host).second) continue;
    const Wanted wanted = vms.extract(vms.begin()).mapped();
    reads_[wanted.vm] = {host, pool.inventory.at(wanted.vm).on(host).domain_id, now + kReadEvery};
    read(host, wanted);
  }
}

// The host that has the current definition, if that is clear. No other host may replace it.
std::optional<HostId> DefinitionCache::host_of(const VmId& id, const actors::VmEntry& vm) const {
  if (vm.is_followed() || !is_settled(vm)) return std::nullopt;
  if (vm.runs()) return vm.home;
  std::vector<HostId> hosts;
  for (const auto& [host, copy] : vm.copies)
    if (copy.is_shut_off() && !copy.is_old()) hosts.push_back(host);
  const Definition* kept = definitions_.find(id);
  if (kept && kept->outdated_on && kept->outdated_on != kept->host)
    std::erase(hosts, *kept->outdated_on);
  return hosts.size() == 1 ? std::optional{hosts[0]} : std::nullopt;
}

// While the VM's host is silent, a definition on another host proves nothing.
void DefinitionCache::find_due(reactor::Instant now, const actors::Pool& pool) {
  due_.clear();
  std::erase_if(reads_, [&](const auto& read) { return now >= read.second.again; });
  for (const auto& [id, vm] : pool.inventory.all()) {
    const auto host = host_of(id, vm);
    if (!host || !pool.connected(*host)) continue;
    if (!vm.runs() && is_out_of_reach(definitions_.find(id), pool)) continue;
    const auto last = reads_.find(id);
    if (last != reads_.end() && last->second.host == *host &&
        last->second.domain_id == vm.on(*host).domain_id)
      continue;
    const auto known = pool.vms.find(id);
    due_[*host][id] = {id, vm.runs(),
                       known == pool.vms.end() ? std::nullopt : tie_of(known->second)};
  }
}

void DefinitionCache::read(const HostId& host, const Wanted& wanted) {
  hypervisor_.describe(host, wanted.vm, [this, host, wanted](const auto& read) {
    asked_.erase(host);
    auto next = read.ok() ? definition_of(wanted.vm, host, read.value()) : std::nullopt;
    if (!next) return;
    const Definition* kept = definitions_.find(wanted.vm);
    next->runs = wanted.runs;
    next->unmovable = kept && !wanted.runs ? kept->unmovable : wanted.unmovable;
    if (kept && (kept->outdated_on != host || (kept->host == host && !wanted.runs)))
      next->outdated_on = kept->outdated_on;
    put(wanted.vm, *std::move(next));
  });
}

// A VM is deleted if its host answers, and no host has it. A lost VM has an operation. The
// definitions of a removed host stay, because they may be the last ones.
void DefinitionCache::forget_deleted(reactor::Duration wall, const actors::Pool& pool) {
  std::vector<VmId> deleted, expired;
  for (const auto& [vm, kept] : definitions_.all()) {
    const bool is_known = pool.inventory.all().contains(vm) || pool.in_recovery.contains(vm);
    if (is_known || (pool.hosts.contains(kept.host) && !pool.connected(kept.host) && !kept.gone_at))
      continue;
    if (!kept.gone_at) deleted.push_back(vm);
    if (kept.gone_at && wall - *kept.gone_at > kDeletedStays && pool.hosts.contains(kept.host))
      expired.push_back(vm);
  }
  for (const VmId& vm : deleted) {
    Definition next = *definitions_.find(vm);
    next.gone_at = wall;
    put(vm, std::move(next));
  }
  for (const VmId& vm : expired)
    definitions_.drop(vm);
}

void DefinitionCache::put(const VmId& vm, Definition definition) {
  const auto put = definitions_.put(vm, std::move(definition));
  if (!put.ok() && std::exchange(last_error_, put.error().detail) != put.error().detail)
    drivers::log::error("cannot keep a VM's definition for `nemuri recover`: {}", last_error_);
}

}  // namespace recover
