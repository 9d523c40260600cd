// The parts of `nemuri run` that exist from its start to its end, whether it leads or not: the
// sockets, alert.command, the reports to other controllers, and the wake of all hosts when Redis is
// gone.
#pragma once

#include "actors/messages/change.h"
#include "actors/ports/host_wake.h"
#include "drivers/local/exec_alert.h"
#include "drivers/local/line_server.h"
#include "drivers/os/disk_queue.h"
#include "drivers/redis/proxy/proxy.h"
#include "drivers/redis/server.h"
#include "drivers/redis/tail_stream.h"
#include "tools/daemon/peers.h"
#include "tools/daemon/run.h"

namespace tools::daemon {

/// What the caller starts first, because it can fail.
struct DaemonParts {
  const drivers::redis::Holder& holder;
  drivers::redis::Server* own_redis;  ///< null: Redis is external
  drivers::redis::Endpoint redis;
  drivers::redis::Proxy* proxy;                ///< null: redis.listen is empty
  std::vector<drivers::redis::Damage> damage;  ///< that was found in the state folder
};

/// A standby or a leader, as the sockets see it.
class DaemonRole {
 public:
  virtual ~DaemonRole() = default;
  /// Takes and returns a line of JSON. `may_act`: the client may change something.
  virtual std::string answer(const std::string& request, bool may_act) = 0;
  /// Calls `send` with the answer, as soon as the command can no longer be forgotten.
  virtual void confirm(std::string answer, std::function<void(const std::string&)> send) = 0;
  virtual void reload() = 0;     ///< SIGHUP
  virtual void wind_down() = 0;  ///< SIGTERM or SIGINT
};

class Daemon {
 public:
  Daemon(reactor::Loop& loop, drivers::config::Loaded config, const std::string& config_file,
         DaemonParts parts);

  drivers::config::Loaded& config() { return config_; }
  const DaemonParts& parts() const { return parts_; }
  /// For each write of a file, from the moment at which this controller asks for the lease.
  drivers::os::DiskQueue& disk() { return disk_; }
  Peers& peers() { return peers_; }
  drivers::local::ExecAlert& alert_command() { return alert_; }

  /// `web.listen`. If that names another controller, this one uses its own address instead.
  std::string web_address() const;
  /// The live pages of all controllers, such as "http://10.0.0.2:7380". Empty: there is only one
  /// controller, or `web.listen` is not on the network that they share.
  std::vector<std::string> pages() const;

  /// Null: requests and signals are ignored.
  void set_role(DaemonRole* role) { role_ = role; }
  /// Opens both sockets, unless they are open. Errors: refused.
  reactor::Result<reactor::Unit> open();
  /// Sends a line to the readers of the tail, and to saved_tail().
  void publish(const std::string& line);
  const drivers::local::TailLog& tail_log() const { return tail_.log(); }
  std::shared_ptr<drivers::redis::TailStream> saved_tail() const { return saved_tail_; }
  /// These pass the lines of other controllers to the readers of the tail.
  drivers::redis::TailStream::Readers tail_readers();
  /// Says something about the pool that no reconciler has decided, in the tail and the log.
  void say(std::string_view from, std::string_view to, const actors::Reason& why);
  /// Says in the tail what was damaged, and raises the alert `damaged` if it is grave.
  void report(const std::vector<drivers::redis::Damage>& damage);
  /// Gives the hosts of config() access. Blocks if it creates a password. Errors: refused,
  /// malformed.
  reactor::Result<reactor::Unit> admit_hosts(drivers::redis::Missing missing);
  /// Like admit_hosts(), but disk() creates the missing passwords. Logs its errors.
  void admit_new_hosts();
  /// Call this in each tick.
  void wake_all_if_redis_is_gone(actors::ports::HostWake& wake);

 private:
  void wake_all(actors::ports::HostWake& wake, reactor::Duration outage);

  reactor::Loop& loop_;
  drivers::config::Loaded config_;
  const DaemonParts parts_;
  drivers::os::DiskQueue disk_{loop_};
  Peers peers_;
  drivers::local::ExecAlert alert_{loop_, config_.drivers.alert};
  DaemonRole* role_ = nullptr;
  drivers::local::LineServer tail_, commands_;
  const std::shared_ptr<drivers::redis::TailStream> saved_tail_ =
      std::make_shared<drivers::redis::TailStream>(drivers::redis::Keys{config_.settings.pool});
  bool open_ = false;
  std::size_t wakes_ = 0;  ///< of all hosts, in this outage
};

}  // namespace tools::daemon
