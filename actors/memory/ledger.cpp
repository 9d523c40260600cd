#include "actors/memory/ledger.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <set>

namespace actors {

namespace {

// Returns amount * part / whole without an overflow, for part <= whole.
Kib scaled(Kib amount, Kib part, Kib whole) {
  __extension__ using Wide = __int128;
  if (whole <= Kib{}) return {};
  return {static_cast<std::int64_t>(Wide{amount.count} * part.count / whole.count)};
}

bool includes_node(const ports::NumaNodes& nodes, std::int64_t node) {
  return nodes.empty() || std::ranges::count(nodes, node) > 0;
}

bool overlap(const BudgetId& one, const BudgetId& other) {
  const auto is_in_other = [&](std::int64_t node) { return includes_node(other.nodes, node); };
  return one.page_size == other.page_size &&
         (one.nodes.empty() || std::ranges::any_of(one.nodes, is_in_other));
}

// A binding to all nodes of the host is the same as a binding to none.
BudgetId id_of(const ports::MemoryLayout& layout, const ports::BoundMemory& part) {
  const bool has_default_pages = part.page_size == Kib{};
  BudgetId id{has_default_pages ? layout.default_page_size : part.page_size.value_or(Kib{}),
              part.nodes};
  const auto is_included = [&](const ports::PagePool& pool) {
    return includes_node(id.nodes, pool.node);
  };
  if (std::ranges::all_of(layout.pools, is_included)) id.nodes.clear();
  return id;
}

Kib sum_of(Kib ports::PagePool::* field, const ports::MemoryLayout& layout, const BudgetId& id) {
  Kib sum;
  for (const ports::PagePool& pool : layout.pools)
    if (pool.page_size == id.page_size && includes_node(id.nodes, pool.node)) sum += pool.*field;
  return sum;
}

// Returns how much of `amount` counts against `budget`, if it is bound to `source`. Memory that is
// bound to several nodes counts against each of them by its size.
Kib share_in(const ports::MemoryLayout& layout, const BudgetId& budget, const BudgetId& source,
             Kib amount) {
  if (!overlap(budget, source)) return {};
  if (budget.nodes.empty() || budget.nodes == source.nodes) return amount;
  BudgetId common{budget.page_size, {}};
  std::ranges::copy_if(budget.nodes, std::back_inserter(common.nodes),
                       [&](std::int64_t node) { return includes_node(source.nodes, node); });
  return scaled(amount, sum_of(&ports::PagePool::size, layout, common),
                sum_of(&ports::PagePool::size, layout, source));
}

std::string page_text(Kib size) {
  constexpr std::int64_t kMib = 1 << 10, kGib = 1 << 20;
  if (size.count % kGib == 0) return fmt::format("{} GiB", size.count / kGib);
  if (size.count % kMib == 0) return fmt::format("{} MiB", size.count / kMib);
  return fmt::format("{} KiB", size.count);
}

}  // namespace

std::string to_text(const BudgetId& id) {
  std::string kind = id.page_size == Kib{} ? "memory" : "huge pages of " + page_text(id.page_size);
  if (id.nodes.empty()) return kind;
  return fmt::format("{} on NUMA node{} {}", kind, id.nodes.size() > 1 ? "s" : "",
                     fmt::join(id.nodes, ", "));
}

void MemoryLedger::release(Kib ordinary, const Bindings& bindings) {
  booked_ -= ordinary;
  for (const ports::Binding* binding : bindings)
    if (const auto found = std::ranges::find(bound_, binding); found != bound_.end())
      bound_.erase(found);
}

// Each node keeps its share of the ordinary memory that the host keeps for itself.
Kib MemoryLedger::size_of(const BudgetId& id) const {
  const Kib size = sum_of(&ports::PagePool::size, *layout_, id);
  if (id.page_size > Kib{}) return size;
  return scaled(limit_, size, sum_of(&ports::PagePool::size, *layout_, {}));
}

// Memory that may be on any node counts only against the whole host.
Kib MemoryLedger::use_of(const BudgetId& budget, const Bindings& bindings) const {
  Kib sum;
  for (const ports::Binding* binding : bindings)
    for (const ports::BoundMemory& part : binding->memory) {
      const BudgetId source = id_of(*layout_, part);
      if (budget.nodes.empty() || !source.nodes.empty())
        sum += share_in(*layout_, budget, source, part.size);
    }
  return sum;
}

// Linux does not move the pages of unbound VMs away for a VM that needs their node. So they count
// as the host has measured them, but not beyond what is booked: some may have left since.
Kib MemoryLedger::booked_in(const BudgetId& budget) const {
  const Kib bound = use_of(budget, bound_);
  if (budget.nodes.empty() || !counts_unbound_) return bound;
  Kib unbound = budget.page_size == Kib{} ? booked_ : use_of({budget.page_size, {}}, bound_);
  for (const ports::Binding* binding : bound_)
    for (const ports::BoundMemory& part : binding->memory)
      if (const BudgetId id = id_of(*layout_, part);
          id.page_size == budget.page_size && !id.nodes.empty())
        unbound -= part.size;
  return bound + std::clamp(unbound, Kib{}, sum_of(&ports::PagePool::taken, *layout_, budget));
}

// Returns the budgets that VMs with these bindings must fit, besides that of ordinary memory.
// Memory that may be on any node needs no room on a certain one, because Linux takes it elsewhere.
std::vector<BudgetId> MemoryLedger::budgets_for(const Bindings& bindings) const {
  if (!layout_) return {};
  std::set<BudgetId> ids;
  for (const ports::Binding* binding : bindings)
    for (const ports::BoundMemory& part : binding->memory) {
      const BudgetId id = id_of(*layout_, part);
      ids.insert({id, BudgetId{id.page_size, {}}});
      if (id.nodes.empty()) continue;
      for (const ports::Binding* other : bound_)
        for (const ports::BoundMemory& its_part : other->memory)
          if (overlap(id, id_of(*layout_, its_part))) ids.insert(id_of(*layout_, its_part));
    }
  ids.erase(BudgetId{});
  return {ids.begin(), ids.end()};
}

std::optional<std::string> MemoryLedger::taken_twice(const Bindings& bindings) const {
  for (const ports::Binding* binding : bindings)
    for (const std::string& name : binding->exclusive) {
      const auto has_it = [&](const ports::Binding* other) {
        return std::ranges::binary_search(other->exclusive, name);
      };
      if (std::ranges::any_of(bound_, has_it)) return name;
    }
  return std::nullopt;
}

std::optional<Reason> MemoryLedger::why_not_bound(const Bindings& bindings) const {
  if (auto name = taken_twice(bindings))
    return Reason{.code = ReasonCode::exclusive_taken, .detail = *std::move(name)};
  for (const BudgetId& id : budgets_for(bindings)) {
    const Kib booked = booked_in(id), needed = use_of(id, bindings);
    if (booked + needed > size_of(id))
      return Reason{.code = ReasonCode::budget_does_not_fit,
                    .values = {booked.count, needed.count, size_of(id).count},
                    .detail = to_text(id)};
  }
  return std::nullopt;
}

Kib MemoryLedger::lack(Kib ordinary, const Bindings& bindings) const {
  Kib sum = std::max(ordinary - free(), Kib{});
  for (const BudgetId& id : budgets_for(bindings)) {
    const Kib wanted = booked_in(id) + use_of(id, bindings);
    sum += std::max(wanted - size_of(id), Kib{});
  }
  return sum;
}

std::vector<MemoryBudget> MemoryLedger::special_budgets() const {
  if (!layout_) return {};
  const std::vector<BudgetId> in_use = budgets_for(bound_);
  std::set<BudgetId> ids{in_use.begin(), in_use.end()};
  for (const ports::PagePool& pool : layout_->pools)
    if (pool.page_size > Kib{}) ids.insert(BudgetId{pool.page_size, {}});
  std::vector<MemoryBudget> out;
  out.reserve(ids.size());
  for (const BudgetId& id : ids)
    out.push_back({id, size_of(id), booked_in(id)});
  return out;
}

// QEMU takes all huge pages at its start. A guest touches its ordinary memory only bit by bit.
ports::MemoryLayout without_bound_vms(ports::MemoryLayout layout,
                                      const std::vector<BoundResident>& vms) {
  for (auto [binding, resident] : vms)
    for (const ports::BoundMemory& part : binding->memory) {
      const BudgetId source = id_of(layout, part);
      if (source.nodes.empty()) continue;
      const Kib present = part.page_size ? part.size : std::min(part.size, resident);
      if (!part.page_size) resident -= present;
      for (ports::PagePool& pool : layout.pools)
        pool.taken -=
            std::min(pool.taken, share_in(layout, {pool.page_size, {pool.node}}, source, present));
    }
  return layout;
}

}  // namespace actors
