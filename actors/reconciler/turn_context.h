// Shared by all parts of the reconciler during a turn: the pool, the time, the work queue, and the
// changes and effects so far.
#pragma once

#include "actors/messages/effect.h"
#include "actors/messages/input.h"
#include "actors/pool/work_queue.h"

namespace actors {

struct TurnContext {
  TurnContext() = default;
  TurnContext(TurnContext&&) = delete;  // all parts refer to it

  Pool pool;
  std::int64_t epoch = 0;          ///< the epoch of this controller
  reactor::Instant leads_since{};  ///< when this controller last began to lead
  reactor::Instant reads_since{};  ///< it has read samples without a gap since then

  std::int64_t room_changes = 0;  ///< grows whenever a host may have more or less room for VMs
  WorkQueue queue;

  // The current turn.
  reactor::Instant now{};
  Turn out;

  HostContext host_context() {
    return {now, pool.settings, epoch, out, pool.inhibitors, reads_since};
  }

  // These queue a changed host. Use touch_use() if its room for VMs may have changed.
  void touch(Host& host) { queue.add(host); }
  void touch_use(const HostId& host);
  void touch_use(Host& host);
  void touch_all();
  /// Records that the VM may run on this host. The host stays awake until it has answered.
  void may_run(const VmId& vm, Host& host);

  // These add a line without a change of state to the tail, and return it.
  Change& report(const VmId& vm, const HostId& host, Reason reason, std::string name = {});
  Change& report_pool(Reason reason, std::string_view state = "running");
  void ask(Effect effect);

  static void fields(auto& archive, auto& self) {
    archive("pool", self.pool)("epoch", self.epoch)("leads_since", self.leads_since);
    archive("reads_since", self.reads_since)("room_changes", self.room_changes);
  }
};

}  // namespace actors
