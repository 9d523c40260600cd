// The memory ledger of one host. It is the one place that answers whether a VM fits there.
//
// The ledger has a budget for ordinary memory, one for each size of huge pages, and one for each
// set of NUMA nodes to which a VM is bound. It also books what only one VM of a host can have.
// A ledger is a cheap value. Admission, planner and starts each add their own bookings to those of
// the running VMs: tickets, planned moves, or the VM that starts. Source: design.md §13.
#pragma once

#include <vector>

#include "actors/base/reason.h"
#include "actors/ports/binding.h"

namespace actors {

/// The bindings of some VMs. They point into the pool, and are valid until it changes.
using Bindings = std::vector<const ports::Binding*>;

inline Bindings bindings_of(const std::optional<ports::Binding>& binding) {
  return binding ? Bindings{&*binding} : Bindings{};
}

/// Names one budget.
struct BudgetId {
  Kib page_size{};           ///< 0: ordinary memory
  ports::NumaNodes nodes{};  ///< empty: the whole host
  friend auto operator<=>(const BudgetId&, const BudgetId&) = default;
};

/// For people: "huge pages of 2 MiB on NUMA node 0".
std::string to_text(const BudgetId& id);

struct MemoryBudget {
  BudgetId id;
  Kib size, booked;
};

/// In all functions, `ordinary` is the ordinary memory of some VMs, with the part that their
/// `bindings` tie to NUMA nodes.
class MemoryLedger {
 public:
  /// `limit`: the ordinary memory that the host admits. Without a `layout`, the ledger has only
  /// that budget. The `taken` of its pools must come from without_bound_vms().
  MemoryLedger(Kib limit, const std::optional<ports::MemoryLayout>& layout)
      : limit_(limit), layout_(layout ? &*layout : nullptr) {}

  void book(Kib ordinary, const Bindings& bindings = {}) {
    booked_ += ordinary;
    if (!bindings.empty()) bound_.insert(bound_.end(), bindings.begin(), bindings.end());
  }
  void release(Kib ordinary, const Bindings& bindings = {});

  bool fits(Kib ordinary, const Bindings& bindings = {}) const {
    if (booked_ + ordinary > limit_) return false;
    return bindings.empty() || !why_not_bound(bindings);
  }
  /// Why the bindings do not fit, even if the ordinary memory does. The caller adds the host.
  std::optional<Reason> why_not_bound(const Bindings& bindings) const;
  /// How much memory these VMs would lack, in all their budgets together.
  Kib lack(Kib ordinary, const Bindings& bindings) const;

  /// From now on, only the VMs that are bound to a node count against it.
  void ignore_unbound_on_nodes() { counts_unbound_ = false; }

  Kib free() const { return limit_ - booked_; }
  /// The budgets for huge pages, and for the NUMA nodes to which VMs are bound.
  std::vector<MemoryBudget> special_budgets() const;

 private:
  Kib size_of(const BudgetId& id) const;
  Kib use_of(const BudgetId& budget, const Bindings& bindings) const;
  Kib booked_in(const BudgetId& budget) const;
  std::vector<BudgetId> budgets_for(const Bindings& bindings) const;
  std::optional<std::string> taken_twice(const Bindings& bindings) const;

  Kib limit_, booked_;
  const ports::MemoryLayout* layout_;
  Bindings bound_;
  bool counts_unbound_ = true;
};

/// A VM with a binding, and the ordinary memory that its process has now.
struct BoundResident {
  const ports::Binding* binding;
  Kib resident;
};

/// Takes the memory of these VMs out of what the host has measured on their nodes. The ledger books
/// them in full, so only the rest is news to it: the memory of VMs that may use any node.
ports::MemoryLayout without_bound_vms(ports::MemoryLayout layout,
                                      const std::vector<BoundResident>& vms);

}  // namespace actors
