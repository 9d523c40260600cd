// Starts and manages nemuri's own redis-server, if conf.yaml names no other one.
//
// The server is a child process with a unix socket in the state folder. Its only user is the
// controller, with a secret from `state_dir`/secrets. If the controller is killed,
// the server continues to run, and the next controller adopts it. The server holds a lock on its
// folder, so two servers never use the same data. If the server dies, it is started again, with
// pauses of up to 10 s. Source: design.md §5.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/base/ids.h"
#include "actors/ports/done.h"
#include "drivers/os/process.h"
#include "drivers/redis/access.h"
#include "drivers/redis/backoff.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/damage.h"
#include "drivers/settings.h"
#include "reactor/timer.h"

namespace drivers::redis {

/// redis-server or valkey-server from PATH, or else the link in nemuri's Debian package.
std::string server_program();
/// The same, but prefers the program that has written the data in this state folder. Redis from
/// 7.4 on and Valkey from 9 on write files that the other one cannot read.
std::string server_program(const std::string& state_dir);

struct ServerSettings {
  std::string state_dir;  ///< mode 0700; locked by this controller (see Holder)
  std::string pool;
  std::string user = "nemuri-controller";
  std::string program{};  ///< empty: server_program(state_dir), at each start of the server
  std::int64_t max_bytes = 2LL << 30;  ///< see memory_limit()
};

/// The proxy and the trimmer keep Redis below this limit. If they fail, Redis refuses the writes of
/// hosts, but not those of the controller.
std::int64_t memory_limit(const RedisSettings& redis, std::size_t hosts);

/// The address of nemuri's own server, and the login of the controller. The server need not run.
Endpoint endpoint_of_own(const std::string& state_dir, const std::string& user);
/// Like endpoint_of_own(), but uses `redis.url` if that is set. Errors: malformed.
reactor::Result<Endpoint> endpoint_of(const DriverSettings& settings, const std::string& pool);

class Server {
 public:
  Server(reactor::Loop& loop, ServerSettings settings);
  /// Without stop(), the server continues to run, and the next controller adopts it. Do not call
  /// this from inside a `done`.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Starts or adopts the server. `done` gets its address when it takes commands.
  /// Errors: refused, with the reason. Then the server does not run.
  void start(actors::ports::Done<Endpoint> done);

  void limit_memory(std::int64_t max_bytes);

  /// Has the server save what it keeps only in memory (kInMemory). Then ends it with SIGTERM, and
  /// with SIGKILL after 10 s. `done` runs once.
  void stop(std::function<void()> done);

  /// What was repaired before a start of the server, since the last call.
  std::vector<Damage> take_damage() { return std::exchange(damage_, {}); }
  bool adopted() const { return adopted_; }
  pid_t pid() const { return process_.pid(); }

 private:
  enum class Phase { idle, starting, running, failing, saving, stopping };

  reactor::Result<reactor::Unit> prepare();
  void bring_up();
  reactor::Result<reactor::Unit> spawn(int lock);
  void adopt();
  void step();
  void watch_start();
  void watch_save();
  void finish_end();
  bool terminate();
  void set_up();
  void configure(actors::ports::Done<reactor::Unit> done);
  void ready();
  void fault(const reactor::Error& error);
  void ended(const std::string& how);
  std::string last_log_line() const;

  reactor::Loop& loop_;
  ServerSettings settings_;
  const std::string folder_;  ///< the server's working folder
  const Endpoint endpoint_;
  os::Process process_;
  reactor::Timer step_;
  Backoff backoff_;
  std::unique_ptr<Connection> admin_;
  Phase phase_ = Phase::idle;
  bool adopted_ = false;
  std::vector<Damage> damage_;
  actors::ports::Done<Endpoint> started_;
  std::function<void()> stopped_;
  std::string why_;  ///< why the start failed; reported when the process has ended
  reactor::Instant save_until_{}, began_{}, next_try_{}, ready_{}, signalled_{};
  pid_t set_up_pid_ = 0;                          ///< the server that has our settings
  std::optional<reactor::Instant> set_up_again_;  ///< next try after set_up() was refused
};

}  // namespace drivers::redis
