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

// A binding to all nodes of the host is the same as a binding to none.
BudgetId MemoryLedger::id_of(const ports::BoundMemory& part) const {
  const bool has_default_pages = part.page_size == Kib{};
  BudgetId id{has_default_pages ? layout_->default_page_size : part.page_size.value_or(Kib{}),
              part.nodes};
  const auto is_included = [&](const ports::PagePool& pool) {
    return includes_node(id.nodes, pool.node);
  };
  if (std::ranges::all_of(layout_->pools, is_included)) id.nodes.clear();
  return id;
}

Kib MemoryLedger::physical_size(const BudgetId& id) const {
  Kib sum;
  for (const ports::PagePool& pool : layout_->pools)
    if (pool.page_size == id.page_size && includes_node(id.nodes, pool.node)) sum += pool.size;
  return sum;
}

// Each node keeps its share of the ordinary memory that the host keeps for itself.
Kib MemoryLedger::size_of(const BudgetId& id) const {
  if (id.page_size > Kib{}) return physical_size(id);
  return scaled(limit_, physical_size(id), physical_size({}));
}

// Returns how much of `amount` counts against `budget`, if Linux may take it from `source`. Nobody
// knows on which of the permitted nodes that memory is, so it counts by the sizes of the nodes.
Kib MemoryLedger::share_in(const BudgetId& budget, const BudgetId& source, Kib amount) const {
  if (!overlap(budget, source)) return {};
  if (budget.nodes.empty() || budget.nodes == source.nodes) return amount;
  BudgetId common{budget.page_size, {}};
  std::ranges::copy_if(budget.nodes, std::back_inserter(common.nodes),
                       [&](std::int64_t node) { return includes_node(source.nodes, node); });
  return scaled(amount, physical_size(common), physical_size(source));
}

Kib MemoryLedger::use_of(const BudgetId& budget, Kib ordinary, const Bindings& bindings) const {
  Kib sum, unbound = ordinary;
  for (const ports::Binding* binding : bindings)
    for (const ports::BoundMemory& part : binding->memory) {
      sum += share_in(budget, id_of(part), part.size);
      if (!part.page_size) unbound -= part.size;
    }
  return sum + share_in(budget, {}, std::max(unbound, Kib{}));
}

// Returns the budgets that VMs with these bindings must fit, besides that of ordinary memory.
// Memory that may be on any node needs no room on a certain one, because Linux takes it elsewhere.
std::vector<BudgetId> MemoryLedger::budgets_for(const Bindings& bindings) const {
  if (!layout_) return {};
  std::set<BudgetId> ids;
  for (const ports::Binding* binding : bindings)
    for (const ports::BoundMemory& part : binding->memory) {
      const BudgetId id = id_of(part);
      ids.insert({id, BudgetId{id.page_size, {}}});
      if (id.nodes.empty()) continue;
      for (const ports::Binding* other : bound_)
        for (const ports::BoundMemory& its_part : other->memory)
          if (overlap(id, id_of(its_part))) ids.insert(id_of(its_part));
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

std::optional<Reason> MemoryLedger::why_not_bound(Kib ordinary, const Bindings& bindings) const {
  if (auto name = taken_twice(bindings))
    return Reason{.code = ReasonCode::exclusive_taken, .detail = *std::move(name)};
  for (const BudgetId& id : budgets_for(bindings)) {
    const Kib booked = use_of(id, booked_, bound_), needed = use_of(id, ordinary, bindings);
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
    const Kib wanted = use_of(id, booked_, bound_) + use_of(id, ordinary, bindings);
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
    out.push_back({id, size_of(id), use_of(id, booked_, bound_)});
  return out;
}

}  // namespace actors
