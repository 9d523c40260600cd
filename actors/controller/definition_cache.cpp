#include "actors/controller/definition_cache.h"

#include "actors/base/text.h"

namespace actors::repair {

namespace {

constexpr reactor::Duration kScanEvery{1'000}, kReadEvery{60'000};
constexpr std::int64_t kVmsOfScan = 2'000;           // a larger pool is scanned less often
constexpr std::chrono::hours kDeletedStays{7 * 24};  // a recovery may have failed half way

// Each new definition is a file to write. Thousands at once would delay all other writes.
constexpr std::size_t kReadsInTick = 4;

// In a large pool, repeated reads take half of that rate, so that new VMs get their turn.
reactor::Duration read_interval(const Pool& pool) {
  constexpr reactor::Duration kForEachVm{50};
  return std::max(kReadEvery, kForEachVm * std::ssize(pool.inventory.all()));
}

bool is_out_of_reach(const KeptDefinition* kept, const Pool& pool) {
  if (!kept || !pool.hosts.contains(kept->host)) return false;
  const HostActor& host = pool.hosts.at(kept->host).actor;
  return host.record().is_dead() || (!host.connected() && host.state() != HostState::asleep);
}

std::optional<std::string> tie_of(const Vm& vm) {
  using enum ports::Condition;
  for (const ports::ResourceStatus& one : vm.attachments.blockers)
    if (is_local_file(one.condition) || one.condition == local_device)
      return std::string{ports::kHasLocalDisk} + in_quotes(one.resource.id);
  return vm.unmovable;
}

// Until its restore, a VM that has migrated lacks its snapshots and its autostart flag.
bool is_in_transit(const Pool& pool, const VmId& vm) {
  return pool.is_in_repair(vm) || pool.is_migrating(vm);
}

}  // namespace

std::optional<KeptDefinition> definition_of(const VmId& vm, const HostId& host,
                                            const ports::Description& description) {
  const auto& [xml, snapshots, persistent, summary] = description;
  if (!summary || summary->needs.vm != vm) return std::nullopt;
  using enum ports::SnapshotKind;
  const auto has = [&](auto kind) {
    return std::ranges::count(description.snapshots, kind, &ports::VmSnapshot::kind) > 0;
  };
  ports::VmSnapshots without_flag = snapshots;
  std::erase_if(without_flag, [](const auto& one) { return one.kind == autostart; });
  return KeptDefinition{.host = host,
                        .name = clean_name(summary->needs.name),
                        .autostart = has(autostart),
                        .persistent = persistent,
                        .has_snapshots = has(snapshot),
                        .has_checkpoints = has(checkpoint),
                        .xml = xml,
                        .summary = *summary,
                        .snapshots = std::move(without_flag)};
}

void DefinitionCache::tick(reactor::Instant now, reactor::Duration wall, const Pool& pool) {
  wall_ = wall;
  if (now >= next_scan_) {
    next_scan_ = now + kScanEvery * (1 + std::ssize(pool.inventory.all()) / kVmsOfScan);
    find_due(now, pool);
    forget_deleted(wall, pool);
  }
  auto next = due_.upper_bound(last_asked_);
  for (std::size_t step = 0, begun = 0; step < due_.size() && begun < kReadsInTick; ++step) {
    if (next == due_.end()) next = due_.begin();
    auto& [host, vms] = *next++;
    if (vms.empty() || asked_.contains(host)) continue;
    const VmId vm = vms.extract(vms.begin()).value();
    if (source_of(pool, vm, pool.inventory.at(vm)) != host) continue;
    asked_.insert(host);
    ++begun;
    last_asked_ = host;
    read(now, pool, host, vm, [this, name = host] { asked_.erase(name); });
  }
}

void DefinitionCache::refresh(reactor::Instant now, const Pool& pool, const VmId& vm,
                              const std::function<void()>& done) {
  const auto host = source_of(pool, vm, pool.inventory.at(vm));
  host ? read(now, pool, *host, vm, done) : done();
}

// The host that has the current definition, if that is clear. No other host may replace it.
std::optional<HostId> DefinitionCache::host_of(const VmId& id, const VmEntry& vm) const {
  if (vm.is_followed() || !is_settled(vm)) return std::nullopt;
  if (vm.runs()) return vm.home;
  std::vector<HostId> hosts;
  for (const auto& [host, copy] : vm.copies)
    if (copy.is_shut_off() && !copy.is_old()) hosts.push_back(host);
  const KeptDefinition* kept = definitions_.find(id);
  if (kept && kept->outdated_on && kept->outdated_on != kept->host)
    std::erase(hosts, *kept->outdated_on);
  return hosts.size() == 1 ? std::optional{hosts[0]} : std::nullopt;
}

// While the VM's host is silent, a definition on another host proves nothing.
std::optional<HostId> DefinitionCache::source_of(const Pool& pool, const VmId& id,
                                                 const VmEntry& vm) const {
  auto host = host_of(id, vm);
  if (!host || !pool.connected(*host) || is_in_transit(pool, id)) return std::nullopt;
  return vm.runs() || !is_out_of_reach(definitions_.find(id), pool) ? host : std::nullopt;
}

DefinitionCache::Version DefinitionCache::version_of(const Pool& pool, const HostId& host,
                                                     const VmId& vm) {
  const auto runs = pool.vms.find(vm);
  return {host, pool.inventory.at(vm).on(host).domain_id,
          runs == pool.vms.end() ? std::nullopt : runs->second.attachments.state_version};
}

void DefinitionCache::find_due(reactor::Instant now, const Pool& pool) {
  due_.clear();
  std::erase_if(reads_, [&](const auto& read) {
    return now >= read.second.again || pool.is_in_repair(read.first);
  });
  for (const auto& [id, vm] : pool.inventory.all()) {
    const auto host = source_of(pool, id, vm);
    if (!host) continue;
    const auto last = reads_.find(id);
    if (last != reads_.end() && last->second.version == version_of(pool, *host, id)) continue;
    due_[*host].insert(id);
  }
}

void DefinitionCache::read(reactor::Instant now, const Pool& pool, const HostId& host,
                           const VmId& vm, const std::function<void()>& done) {
  const Version version = version_of(pool, host, vm);
  reads_[vm] = {version, now + read_interval(pool)};
  hypervisor_.describe_at_rest(
      host, vm, [=, this, &pool, runs = pool.vms.contains(vm)](const auto& read) {
        auto next = read.ok() ? definition_of(vm, host, read.value()) : std::nullopt;
        if (!next || is_in_transit(pool, vm)) return done();
        const KeptDefinition* kept = definitions_.find(vm);
        next->runs = runs;
        if (kept) next->unmovable = kept->unmovable;
        if (kept && !next->summary.state_files.empty()) next->state = kept->state;
        if (pool.vms.contains(vm)) next->unmovable = tie_of(pool.vms.at(vm));
        if (kept && (kept->outdated_on != host || (kept->host == host && !runs)))
          next->outdated_on = kept->outdated_on;
        if (definitions_.put(vm, *std::move(next)).ok()) copy_state(pool, vm, version);
        done();
      });
}

// Only a VM that runs changes its state files. So they are read when its agent has seen a change,
// and when the VM has started, stopped or moved. After a failure, the next read() tries again.
void DefinitionCache::copy_state(const Pool& pool, const VmId& vm, const Version& version) {
  const KeptDefinition& kept = *definitions_.find(vm);
  const auto last = copied_.find(vm);
  const bool is_current = last != copied_.end() && last->second == version && kept.has_state_copy();
  if (kept.summary.state_files.empty() || is_current) return;
  hypervisor_.read_files(
      version.host, kept.summary.state_files,
      [this, &pool, vm, version, began = wall_](const reactor::Result<ports::StateFiles>& files) {
        const KeptDefinition* now = definitions_.find(vm);
        if (!files.ok() || !now) return;
        // A migration or an undefine may have deleted the files before they were read. But the host
        // of a VM is also unclear for a moment after its start, so the next scan tries again.
        if (source_of(pool, vm, pool.inventory.at(vm)) != version.host) {
          reads_.erase(vm);
          return;
        }
        KeptDefinition next = *now;
        next.state = {files.value(), began};
        if (definitions_.put(vm, std::move(next)).ok()) copied_[vm] = version;
      });
}

// A VM is deleted if its host answers, and no host has it. A lost VM has an operation. The
// definitions of a removed host stay, because they may be the last ones.
void DefinitionCache::forget_deleted(reactor::Duration wall, const Pool& pool) {
  std::vector<VmId> deleted, expired;
  for (const auto& [vm, kept] : definitions_.all()) {
    const bool is_known = pool.inventory.all().contains(vm) || pool.is_in_repair(vm);
    if (is_known || (pool.hosts.contains(kept.host) && !pool.connected(kept.host) && !kept.gone_at))
      continue;
    if (!kept.gone_at) deleted.push_back(vm);
    if (kept.gone_at && wall - *kept.gone_at > kDeletedStays && pool.hosts.contains(kept.host))
      expired.push_back(vm);
  }
  for (const VmId& vm : deleted) {
    KeptDefinition next = *definitions_.find(vm);
    next.gone_at = wall;
    (void)definitions_.put(vm, std::move(next));
  }
  for (const VmId& vm : expired)
    definitions_.drop(vm);
  std::erase_if(copied_, [this](const auto& copy) { return !definitions_.find(copy.first); });
}

// The pool forgets the VMs of a dead host, so their definitions must say which of them ran.
void DefinitionCache::prepare(const Findings& findings, const ports::Done<reactor::Unit>& done) {
  std::vector<VmId> chosen;
  for (const Case& one : findings.cases) {
    const KeptDefinition* kept = definitions_.find(one.vm);
    const auto step = std::ranges::find_if(one.verdict.steps, &RepairStep::defines);
    const bool is_new = step != one.verdict.steps.end() && step->from != HostId{};
    if (!kept && !is_new) continue;
    KeptDefinition next = is_new ? one.definitions.at(step->from) : *kept;
    if (kept)
      std::tie(next.outdated_on, next.unmovable, next.state) =
          std::tie(kept->outdated_on, kept->unmovable, kept->state);
    if (findings.declares_dead) next.outdated_on = findings.question.host;
    if (findings.declares_dead && one.facts.kept_from_dead) next.runs = one.facts.interrupted;
    const auto put = definitions_.put(one.vm, std::move(next));
    if (is_new && !put.ok()) return done(put);
    if (put.ok() && (is_new || findings.declares_dead)) chosen.push_back(one.vm);
  }
  definitions_.confirm(chosen, done);
}

// After a takeover, this controller's copy may be older than the one that prepare() has saved.
std::optional<reactor::Error> DefinitionCache::lacks_definition(const VmRepair& vm) const {
  const KeptDefinition* kept = definitions_.find(vm.id);
  if (std::ranges::none_of(vm.steps, &RepairStep::defines) ||
      (kept && kept->summary.disks_digest == vm.disks_digest))
    return std::nullopt;
  return reactor::Error{reactor::Errc::refused, "this controller lacks the chosen definition"};
}

// The host may die before the definition is first read. An earlier VM with this UUID may have left
// its state files, so their copy stays.
void DefinitionCache::create(const HostId& host, const ports::Description& vm,
                             const ports::Done<reactor::Unit>& done) {
  hypervisor_.start(host, vm.xml, ports::Definition::add, [=, this](const auto& result) {
    const VmId& id = vm.summary->needs.vm;
    const KeptDefinition* kept = definitions_.find(id);
    if (result.ok() && (!kept || kept->gone_at)) {
      KeptDefinition first = definition_of(id, host, vm).value();
      first.runs = true;
      if (kept) first.state = kept->state;
      (void)definitions_.put(id, std::move(first));
    }
    done(result);
  });
}

void DefinitionCache::use(const VmRepair& vm, const HostId& host, ports::Definition how,
                          const ports::Done<reactor::Unit>& done) {
  if (const auto lack = lacks_definition(vm)) return done(*lack);
  KeptDefinition moved = definitions_.all().at(vm.id);
  moved.host = host;
  moved.runs = how == ports::Definition::add;
  moved.gone_at.reset();
  hypervisor_.start(host, moved.xml, how, [this, id = vm.id, moved, done](const auto& result) {
    if (result.ok()) (void)definitions_.put(id, moved);
    done(result);
  });
}

}  // namespace actors::repair
