#include "actors/pool/start_room.h"

#include <utility>

namespace actors {

StartRoom::StartRoom(MemoryLedger ledger, const Start& start)
    : others_(std::move(ledger)), memory_(start.memory()), bindings_(bindings_of(start.binding())) {
  others_.release(memory_, bindings_);
  others_.ignore_unbound_on_nodes();
}

bool StartRoom::gains_from(Kib ordinary, const Bindings& bindings) const {
  MemoryLedger after = others_;
  after.release(ordinary, bindings);
  return after.lack(memory_, bindings_) < others_.lack(memory_, bindings_);
}

std::optional<Reason> StartRoom::why_not_bound() const {
  if (bindings_.empty()) return std::nullopt;
  const ports::Binding only_memory{.memory = bindings_.front()->memory};
  return others_.why_not_bound({&only_memory});
}

}  // namespace actors
