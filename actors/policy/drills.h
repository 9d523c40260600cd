// Tests that hosts wake (drills): an empty host is put to sleep and woken again.
//
// Only one host of the pool is tested at a time. So a common fault (a dead switch, a wrong
// password) costs only one host. Pure. Source: design.md §7; `power.proof` in conf.yaml.
#pragma once

#include <algorithm>
#include <optional>

#include "actors/pool/pool.h"

namespace actors {

class Drills {
 public:
  /// An operator wants to test this host, even if it passed before.
  void ask(const HostId& host);
  bool asked(const HostId& host) const { return std::ranges::count(asked_, host) > 0; }
  bool runs(const HostId& host) const { return running_ == host; }

  /// Starts a drill of this host if one is due or an operator asked for it. No other drill may be
  /// running, no VM may need the host, and the host must be ready to sleep. If an operator asked,
  /// the host may also be asleep already, or be one that nemuri leaves awake.
  void consider(reactor::Instant now, const Host& host, const Settings& settings);
  /// True if the host may sleep: it passed a drill, is in one, or needs none.
  bool may_sleep(reactor::Instant now, const Host& host, const PowerSettings& settings) const;
  /// Call this when a host has a new state. Returns true if this ends its drill.
  bool moved(const HostId& host, HostState to);
  void forget(const HostId& host);

  /// Hosts that can be tested now: they are empty and may sleep.
  static std::vector<HostId> empty_hosts(const Pool& pool);

  static void fields(auto& archive, auto& self) {
    archive("running", self.running_)("asked", self.asked_);
  }

 private:
  std::optional<HostId> running_;
  std::vector<HostId> asked_;  ///< hosts that an operator wants to test, each listed once
};

}  // namespace actors
