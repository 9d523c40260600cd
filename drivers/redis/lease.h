// The lease in Redis ensures that a pool has only one controller. It also assigns the epoch.
//
// The key `lease` contains "NAME PID" and expires by itself. The controller renews it three times
// in its lifetime. A second controller learns who holds the lease. The same controller after a
// restart (same NAME) takes over at once. A new epoch is one more than the highest that Redis or
// any host knows, so agents can detect an old controller's commands. Renewing is a write, so the
// lease is also lost if Redis takes no writes (a replica, a full disk), or if no replica confirms
// them. Source: design.md §5.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "actors/base/ids.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/replication.h"
#include "reactor/timer.h"

namespace drivers::redis {

/// The identity of a controller in the lease: a name from its state folder, and its
/// process id.
///
/// This object locks the folder while it lives, so two running controllers never have the same
/// name. If a controller finds its own name in the lease, its earlier process has ended, and it can
/// take over at once.
class Holder {
 public:
  /// Creates the folder (mode 0700) and the name if they are missing. Errors: refused (another
  /// process uses the folder, or the folder cannot be used).
  static reactor::Result<Holder> take(const std::string& state_dir);

  const std::string& name() const { return name_; }  ///< "HOST:8 hex digits", without spaces
  /// "NAME PID", the value of the lease.
  std::string lease_value() const;

 private:
  Holder(reactor::Fd lock, std::string name) : lock_(std::move(lock)), name_(std::move(name)) {}

  reactor::Fd lock_;
  std::string name_;
};

struct LeaseSettings {
  Keys keys;
  std::string value;  ///< "NAME PID" (Holder::lease_value)
  reactor::Duration time{5'000};
};

class Lease {
 public:
  /// `changed` runs when the lease is held, lost or refused.
  Lease(reactor::Loop& loop, Connection& connection, LeaseSettings settings,
        std::function<void()> changed);

  /// Asks for the lease, and renews it until disconnected(). Call this after each connect.
  void connected();
  /// Call this when the connection breaks. The lease then counts as lost. This does not call
  /// `changed`, because the caller already knows.
  void disconnected();

  /// Call this when Redis refuses a write. The lease counts as lost until the next renewal works.
  void doubt(const std::string& why);

  /// Runs a Lua script, but only if Redis shows at that moment that we hold the lease in epoch().
  /// Every write of the controller goes through here. Errors: those of Replication::write(). The
  /// outcome is also unknown if the lease has run out when the answer arrives.
  void run_fenced(const std::string& script, const Words& keys, Words arguments, ReplyDone done);

  bool held() const { return held_; }
  std::int64_t epoch() const { return epoch_; }  ///< valid while the lease is held

  /// Why the lease is not held. If another controller holds it, the text names that controller.
  const std::string& why_not() const { return why_not_; }
  bool is_taken() const { return taken_; }  ///< another controller holds it

  /// Gives the lease back, so that another controller need not wait until it expires.
  void release(std::function<void()> done);

  /// Sets the hosts whose hashes are read for a new epoch: they may contain the highest epoch.
  void set_hosts(std::vector<actors::HostId> hosts) { hosts_ = std::move(hosts); }

 private:
  static constexpr const char* kAsking = "asking for the lease";

  void ask();
  void answered(const reactor::Result<Value>& reply, reactor::Instant asked);
  void lose(const std::string& why);

  reactor::Loop& loop_;
  Connection& connection_;
  Replication replication_;
  const LeaseSettings settings_;
  std::vector<actors::HostId> hosts_;
  const std::function<void()> changed_;
  reactor::Timer renew_;
  bool asked_ = false, held_ = false, taken_ = false;
  std::string why_not_ = kAsking;
  std::int64_t epoch_ = 0;
  reactor::Instant held_until_{};
};

/// The NAME in the lease's value.
inline std::string holder_of(const std::string& lease) {
  return lease.substr(0, lease.find(' '));
}

}  // namespace drivers::redis
