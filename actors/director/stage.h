// Shared by all parts of the director during a turn: the pool, the time, the agenda, and the
// changes and effects so far.
#pragma once

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "actors/messages/change.h"
#include "actors/messages/effect.h"
#include "actors/pool/agenda.h"

namespace actors {

struct Turn {
  std::vector<Change> changes;
  std::vector<Effect> effects;
};

struct Stage {
  Stage() = default;
  Stage(Stage&&) = delete;  // all parts refer to it

  Pool pool;
  std::int64_t epoch = 0;          ///< the epoch of this controller
  reactor::Instant leads_since{};  ///< when this controller last began to lead

  // The state of the current turn.
  reactor::Instant now{};
  Agenda agenda;
  Turn out;
  std::set<HostId> changed_records;

  void begin(reactor::Instant at);
  /// Returns the epoch for orders to this host. The agent refuses an epoch below the one it
  /// reports. Ours can be lower after Redis has lost its data. A false report affects no other
  /// host.
  std::int64_t epoch_for(const Host& host) const {
    return std::max(epoch, host.hello ? host.hello->epoch : 0);
  }

  // These put a changed host on the agenda. Use touch_use() if its room for VMs may have changed.
  void touch(Host& host) { agenda.touch(host); }
  void touch_use(const HostId& host);
  void touch_use(Host& host);
  void touch_all();
  /// Records that the VM may run on this host. The host stays awake until a look has checked this.
  void may_run(const VmId& vm, Host& host);

  void say(Change change);
  /// Reports news about a host that does not change its state.
  void say_of(const Host& host, Reason reason);
  void say_pool(std::string from, std::string to, Reason reason);
  void say_pool(PoolState from, PoolState to, Reason reason);
  void ask(Effect effect);
  /// Writes the host's record to Redis at the end of the turn.
  void keep_record(const HostId& host) { changed_records.insert(host); }

  static void fields(auto& archive, auto& self) {
    archive("pool", self.pool)("epoch", self.epoch)("leads_since", self.leads_since);
  }
};

}  // namespace actors
