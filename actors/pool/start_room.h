// Whether a host has room for a VM that is about to start there.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// One start, against the ledger of its host. The owner has defined the VM on this host, so only
/// what is certain counts: not its pinned cores, which it may share on purpose, and not the pages
/// that unbound VMs happen to have on its NUMA node.
class StartRoom {
 public:
  /// `ledger` contains the start already, as Pool::ledger_of() does.
  StartRoom(MemoryLedger ledger, const Start& start);

  bool fits() const { return others_.lack(memory_, bindings_) == Kib{}; }
  /// True if the start would fit this ledger.
  bool fits_in(const MemoryLedger& other) const { return other.lack(memory_, bindings_) == Kib{}; }
  /// True if the start would lack less memory after this VM has left.
  bool gains_from(Kib ordinary, const Bindings& bindings) const;
  /// Why its huge pages or its NUMA nodes have no room. None: they have.
  std::optional<Reason> why_not_bound() const;

 private:
  MemoryLedger others_;
  Kib memory_;
  Bindings bindings_;
};

}  // namespace actors
