// Handles migrations that an earlier controller started and did not see end. Redis still has their
// saved definitions. These are the only trace of a VM whose host died meanwhile, or that is on no
// host any more.
//
// This controller reads the saved migrations each time it begins to lead. Once a VM runs completely
// on one host, its saved definition can go. Otherwise nemuri follows the migration, with the source
// and target that were saved. A VM that is gone everywhere is not started again, because somebody
// may have shut it down.
#pragma once

#include "actors/director/pool_guard.h"
#include "actors/director/sightings.h"

namespace actors {

class KeptMoves {
 public:
  KeptMoves(Stage& stage, const PoolGuard& guard, Sightings& sightings)
      : stage_(stage), pool_(stage.pool), guard_(guard), sightings_(sightings) {}

  void take(const input::Leading& event);
  /// Called each turn: handles the saved migrations that are due.
  void settle();

 private:
  void keep(const ports::KeptMove& move);
  bool is_whole(const VmId& vm) const;
  void drop(const VmId& vm);
  bool ends_met(const ports::KeptMove& move) const;
  bool gone_from_target(const ports::KeptMove& move) const;
  bool may_report_soon(const Host& host) const;
  void follow(Kept& kept);
  void close(ports::KeptMove& move);
  void tell_not_named(Kept& kept);

  Stage& stage_;
  Pool& pool_;
  const PoolGuard& guard_;
  Sightings& sightings_;
};

}  // namespace actors
