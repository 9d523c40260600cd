// Records what the pool learns for its policy: the load of each VM, and the watts of each host.
#pragma once

#include "actors/reconciler/turn_context.h"

namespace actors {

class Recorder {
 public:
  explicit Recorder(TurnContext& context) : context_(context), pool_(context.pool) {}

  void take(const input::Leading& event);
  void take(const input::ClockSet& event) { pool_.history.local_time = event.local_time; }
  void take(const input::Calibrated& event);
  /// Adds a slot to the history of each VM, if one has ended.
  void tick();

 private:
  void record(Host& host);
  void forget_old();

  TurnContext& context_;
  Pool& pool_;
};

}  // namespace actors
