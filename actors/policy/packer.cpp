#include "actors/policy/packer.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"

namespace actors {

namespace {

/// Calls `take` for the items in the order of their rank, until it returns false.
template <class Rank, class Item>
void best_first(std::vector<std::pair<Rank, Item>>& items, const auto& take) {
  std::ranges::make_heap(items, std::ranges::greater{});
  for (auto end = items.end(); end != items.begin(); --end) {
    std::ranges::pop_heap(items.begin(), end, std::ranges::greater{});
    if (!take(end[-1].second)) return;
  }
}

// Lets a cost that comes once count in the choice between targets.
Milliwatts rate_of(const Cost& cost) {
  return cost.rate() +
         Milliwatts{cost.migrations.count / (tuning::kDrainHorizon / std::chrono::seconds{1})};
}

}  // namespace

Packer::Packer(ClusterView& cluster, Shortage shortage)
    : cluster_(cluster), model_(cluster, shortage) {
  for (HostView& host : cluster.hosts())
    if (host.is_in_use()) targets_.push_back(&host);
}

void Packer::undo(const Mark& mark) {
  cluster_.undo(mark.steps);
  cost_ = mark.cost;
  targets_ = mark.targets;
}

// Only groups whose VMs may all move, and would arrive.
std::vector<Packer::Group> Packer::groups_on(const HostView& host, Motive motive) {
  const auto may_move = [&](const VmView* vm) {
    return vm->may_move(motive) && cluster_.transfer(*vm).arrives(motive);
  };
  std::vector<Group> out;
  std::set<const VmView*> partners;
  for (VmView* vm : cluster_.vms_on(host)) {
    if (partners.contains(vm)) continue;
    Group group{cluster_.group_of(*vm)};
    if (group.vms.size() > 1) partners.insert(group.vms.begin(), group.vms.end());
    if (!std::ranges::all_of(group.vms, may_move)) continue;
    for (const VmView* each : group.vms) {
      group.cpu.add(each->cpu);
      group.memory += each->memory;
      std::ranges::copy(each->bindings, std::back_inserter(group.bindings));
      if (each->host == each->from) group.migrations += model_.migration(*each);
    }
    out.push_back(std::move(group));
  }
  return out;
}

// A host that refuses to sleep is always awake, and would collect VMs.
bool Packer::is_doubtful(const Group& group, const HostView& to) const {
  return to.refused_sleep || group.vms.front()->vm->actor.failed_to_reach(to.host->name());
}

// An empty host admits any one VM, but no group that is too large for it.
bool Packer::allows(const Group& group, const HostView& to) const {
  return (group.vms.size() == 1 || group.cpu.now <= to.max.cpu) &&
         std::ranges::none_of(
             group.vms, [&](const VmView* vm) { return cluster_.why_not(*vm, to).has_value(); });
}

Millijoules Packer::surcharge(const Group& group, const HostView& to) const {
  Millijoules out;
  if (!cluster_.settings().migration.local_disks) return out;
  for (const VmView* vm : group.vms)
    if (vm->host == vm->from) out += model_.surcharge(*vm, to);
  return out;
}

// Rates the host that was opened last, and the next hosts after the group's own that have room.
std::optional<Packer::Target> Packer::best_target(const Group& group, bool doubtful_too) {
  if (targets_.empty()) return std::nullopt;
  std::vector<HostView*> hosts;
  const auto add = [&](HostView* host) {
    if (host != &group.host() && group.fits(*host) && (doubtful_too || !is_doubtful(group, *host)))
      hosts.push_back(host);
  };
  add(targets_.back());
  const std::size_t others = targets_.size() - 1;
  const std::size_t first = *group.host().host->position * others / cluster_.hosts().size();
  for (std::size_t next = 0; next < others; ++next) {
    add(targets_[first + next < others ? first + next : first + next - others]);
    if (hosts.size() < tuning::kTargetsRated) continue;
    if (const auto best = best_of(std::exchange(hosts, {}), group)) return best;
  }
  return best_of(hosts, group);
}

std::optional<Packer::Target> Packer::best_of(const std::vector<HostView*>& hosts,
                                              const Group& group) {
  using Rank = std::tuple<bool, std::int64_t, std::int64_t>;
  const Load need{group.cpu.now, group.memory};
  const bool urgent = group.host().cpu.lack > Mcores{};
  // All targets of a slow drain should make room at the same time, and keep some for growth.
  const bool spreads = cluster_.counting() == Counting::reservations;
  const auto rank_of = [&](const HostView& host, Milliwatts cost) {
    const Milliwatts delay =
        urgent && (!host.awake || !host.has_ticket()) ? tuning::kDelayPenalty : Milliwatts{};
    if (group.memory > host.unclaimed) cost += tuning::kSwapPenalty;
    const std::int64_t steps = (cost + delay).count / tuning::kCostStep.count;
    if (spreads) return Rank{is_doubtful(group, host), host.fullness(need), steps};
    return Rank{is_doubtful(group, host), steps, -host.fullness(need)};
  };
  std::vector<std::pair<Rank, HostView*>> candidates;
  candidates.reserve(hosts.size());
  for (HostView* host : hosts) {
    CpuDemand sum = host->cpu;
    sum.add(group.cpu);
    const Milliwatts more = model_.estimate(*host, sum) - model_.estimate(*host, host->cpu);
    candidates.emplace_back(rank_of(*host, rate_of({more, {}, surcharge(group, *host)})), host);
  }
  std::optional<Target> best;
  std::size_t tried = 0;
  best_first(candidates, [&](HostView* host) {
    if (!allows(group, *host)) return true;
    const Cost cost = model_.of(*host, group.vms) - model_.of(*host) +
                      Cost{.migrations = surcharge(group, *host)};
    if (!best || rank_of(*host, rate_of(cost)) < rank_of(*best->host, rate_of(best->cost)))
      best = {host, cost};
    return ++tried < tuning::kTargetsTried;
  });
  return best;
}

void Packer::move(const Group& group, HostView& to, Motive motive, const Why& why) {
  HostView& from = group.host();
  const Cost before = model_.of(from) + model_.of(to);
  const Millijoules migrations = group.migrations + surcharge(group, to);
  for (VmView* vm : group.vms)
    cluster_.move(*vm, to, motive, why(*vm));
  cost_ = cost_ + model_.of(from) + model_.of(to) - before + Cost{.migrations = migrations};
}

// Tries the hosts that lack the least memory for the group.
bool Packer::move_with_room(const Group& group, Motive motive, const Why& why) {
  std::vector<std::pair<Kib, HostView*>> candidates;
  for (HostView* host : targets_)
    if (host != &group.host() && !is_doubtful(group, *host) &&
        group.memory + cluster_.pool().beyond_reserve(*host->host) <= host->max.memory &&
        host->cpu.now + group.cpu.now <= host->max.cpu)
      candidates.emplace_back(Kib{host->memory.count - host->max.memory.count}, host);
  const Mark before = mark();
  std::size_t tried = 0;
  bool moved = false;
  best_first(candidates, [&](HostView* host) {
    if (!allows(group, *host)) return true;
    moved = make_room(*host, group, motive) && allows(group, *host);
    moved ? move(group, *host, motive, why) : undo(before);
    return !moved && ++tried < tuning::kTargetsTried;
  });
  return moved;
}

// Smaller VMs leave, the largest of them first. If an overloaded host sends the group, it may take
// them in exchange, as long as they need much less CPU.
bool Packer::make_room(HostView& on, const Group& group, Motive motive) {
  const bool exchanges = motive == Motive::overload;
  const Motive own = exchanges ? Motive::exchange : motive;
  const Why why = [&](const VmView&) {
    return Reason{.code = ReasonCode::makes_room_for,
                  .about = on.host->name().text,
                  .detail = as_name(group.vms.front()->vm->name)};
  };
  std::vector<Group> others = groups_on(on, own);
  std::erase_if(others,
                [&](const Group& other) { return !exchanges && other.memory >= group.memory; });
  const auto lacking = [&] { return (on.memory + group.memory).count - on.max.memory.count; };
  HostView& source = group.host();
  std::int64_t cpu_left = group.cpu.now.count * tuning::kMaxExchangeCpuPct / 100;
  for (std::size_t tries = 0; lacking() > 0 && !others.empty() && tries < 2 * tuning::kGroupsTried;
       ++tries) {
    const auto next = std::ranges::min_element(others, {}, [&](const Group& other) {
      const std::int64_t spare = other.memory.count - lacking();
      return std::tuple{exchanges && other.cpu.now.count > cpu_left, spare < 0, std::abs(spare),
                        other.cpu.now};
    });
    const Group other = std::move(*next);
    others.erase(next);
    if (const auto to = best_target(other, false)) {
      move(other, *to->host, own, why);
    } else if (exchanges && other.cpu.now.count <= cpu_left &&
               source.ledger().fits(other.memory, other.bindings) && allows(other, source)) {
      cpu_left -= other.cpu.now.count;
      move(other, source, own, why);
    }
  }
  return group.fits(on);
}

// Makes the move that gains the most for what its migrations cost. False: none pays.
bool Packer::move_best(const Relief& relief) {
  const auto merit = [&](const Cost& change) {
    return -change.over(relief.horizon).count /
           std::max<std::int64_t>(change.migrations.count / 1'000, 1);
  };
  const Cost stays = model_.of(relief.host);
  const std::vector<Group> groups = groups_on(relief.host, relief.motive);
  std::vector<Cost> leaves;
  std::vector<std::pair<std::int64_t, std::size_t>> candidates;
  for (const Group& group : groups) {
    const Cost& change = leaves.emplace_back(model_.of(relief.host, group.vms, -1) - stays +
                                             Cost{.migrations = group.migrations});
    if (const std::int64_t gain = merit({{}, change.shortage, change.migrations}); gain > 0)
      candidates.emplace_back(-gain, leaves.size() - 1);
  }
  std::vector<const Group*> homeless;
  std::tuple<std::int64_t, const Group*, HostView*> best{};
  std::size_t tried = 0;
  best_first(candidates, [&](std::size_t at) {
    const auto to = best_target(groups[at], relief.doubtful_too);
    if (!to && homeless.size() < tuning::kTargetsTried) homeless.push_back(&groups[at]);
    const bool helps =
        to && to->cost.shortage * 100 <= -leaves[at].shortage * tuning::kMaxMovedShortagePct;
    if (helps && merit(leaves[at] + to->cost) > std::get<0>(best))
      best = {merit(leaves[at] + to->cost), &groups[at], to->host};
    return !to || ++tried < tuning::kGroupsTried;
  });
  if (const auto& [gain, group, to] = best; group) {
    move(*group, *to, relief.motive, relief.why);
    return true;
  }
  return relief.motive == Motive::overload &&
         std::ranges::any_of(homeless, [&](const Group* group) {
           const Mark before = mark();
           if (move_with_room(*group, relief.motive, relief.why) && merit(since(before)) > 0)
             return true;
           undo(before);
           return false;
         });
}

void Packer::shed(const Relief& relief) {
  while (model_.of(relief.host).shortage > Milliwatts{} && move_best(relief)) {
  }
}

// Tries one empty host of each kind, and uses the cheapest. A slow host gains less, because the
// VMs still lack CPU while it wakes.
bool Packer::shed_to_spare(const Relief& relief) {
  const Mark before = mark();
  if (model_.of(relief.host).shortage == Milliwatts{}) return false;
  std::pair<Millijoules, HostView*> best{};
  std::size_t tried = 0;
  for (HostView* spare : spare_kinds()) {
    if (CostModel::to_keep_on(*spare) > model_.of(relief.host).rate()) continue;
    open(*spare);
    shed(relief);
    const Cost change = since(before);
    const bool is_used = spare->vms > 0;
    undo(before);
    const Duration delay = std::min(spare->host->actor.ready_in(), relief.horizon / 2);
    const Millijoules total = change.over(relief.horizon) - change.shortage * delay;
    const bool is_worse = best.second && !spare->host->actor.record().is_reliable();
    if (is_used && total < best.first && !is_worse) best = {total, spare};
    if (is_used && ++tried == tuning::kKindsTried) break;
  }
  if (!best.second) return false;
  open(*best.second);
  shed(relief);
  return true;
}

void Packer::relieve(HostView& host, Motive motive, Duration horizon, const Why& why) {
  for (const bool doubtful_too : {false, true}) {
    if (doubtful_too && !is_last_resort()) return;
    const Relief relief{host, motive, horizon, why, doubtful_too};
    shed(relief);
    while (shed_to_spare(relief)) {
    }
  }
}

void Packer::relieve_at_once(HostView& host, Duration horizon, const Why& why) {
  std::erase_if(targets_, [](const HostView* target) { return !target->awake; });
  shed({host, Motive::overload, horizon, why, false});
}

// Hosts are of one kind if neither the cost nor the filters are likely to tell them apart.
std::vector<HostView*> Packer::spare_kinds() const {
  const bool rotate = cluster_.settings().power.rotate;
  const bool has_rules = !cluster_.pool().rules.all().empty();
  using Kind = std::tuple<ReadyRank, bool, bool, Milliwatts, Milliwatts, Mcores, Kib,
                          std::string_view, const HostView*>;
  std::map<Kind, HostView*> kinds;
  auto last = kinds.end();  // neighbours in conf.yaml are usually of one kind
  std::vector<HostView*> opened;
  std::ranges::remove_copy_if(targets_, std::back_inserter(opened), &HostView::is_in_use);
  for (HostView& host : cluster_.hosts()) {
    if (!host.usable || host.is_in_use() || std::ranges::count(opened, &host) > 0) continue;
    const HostActor& actor = host.host->actor;
    const bool differs = has_rules || !actor.rejections().all().empty() || is_last_resort();
    const Kind kind{host.rank,
                    host.refused_sleep,
                    actor.profile().next_cycle_at.has_value(),
                    host.watts.idle,
                    host.watts.full,
                    host.capacity,
                    host.max.memory,
                    cpu_kind_of(host.host->info()),
                    differs ? &host : nullptr};
    if (last == kinds.end() || last->first != kind) last = kinds.try_emplace(kind, &host).first;
    HostView*& best = last->second;
    if (rotate && actor.record().sleeps() < best->host->actor.record().sleeps()) best = &host;
  }
  std::vector<HostView*> out;
  out.reserve(kinds.size());
  for (const auto& [kind, host] : kinds)
    out.push_back(host);
  return out;
}

void Packer::open(HostView& host) {
  targets_.push_back(&host);
  cost_.power += CostModel::to_keep_on(host);
}

// The largest VM comes first, because it is the hardest to place.
std::optional<Cost> Packer::drain(HostView& host, std::optional<Duration> horizon) {
  const Mark before = mark();
  std::vector<Group> groups = groups_on(host, Motive::drain);
  std::ranges::stable_sort(groups, std::ranges::greater{}, [&](const Group& group) {
    return std::max(group.cpu.usual.count * 1'000 / std::max<std::int64_t>(host.max.cpu.count, 1),
                    group.memory.count * 1'000 / std::max<std::int64_t>(host.max.memory.count, 1));
  });
  std::int64_t vms = 0;
  Millijoules migrations_left;
  for (const Group& group : groups) {
    vms += std::ssize(group.vms);
    migrations_left += group.migrations;
  }
  if (vms < host.vms) return std::nullopt;
  const Why why = [&](const VmView&) {
    return Reason{.code = ReasonCode::host_drained, .about = host.host->name().text};
  };
  close(host);
  cost_.power -= CostModel::to_keep_on(host);
  for (const Group& group : groups) {
    const Cost at_best = since(before) - model_.of(host) + Cost{.migrations = migrations_left};
    if (horizon && !at_best.pays_within(*horizon)) break;
    migrations_left -= group.migrations;
    if (const auto to = best_target(group, true))
      move(group, *to->host, Motive::drain, why);
    else if (!move_with_room(group, Motive::drain, why))
      break;
  }
  if (host.vms == 0 && (!horizon || since(before).pays_within(*horizon))) return since(before);
  undo(before);
  return std::nullopt;
}

}  // namespace actors
