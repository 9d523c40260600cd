// A running controller: connects its parts, handles signals, and shuts down. Decides nothing.
#pragma once

#include <optional>
#include <string>

#include "actors/controller/controller.h"
#include "actors/ports/relay.h"
#include "drivers/config/config.h"
#include "drivers/local/exec_alert.h"
#include "drivers/local/line_server.h"
#include "drivers/redis/lease.h"
#include "drivers/redis/redis_store.h"
#include "drivers/redis/server.h"
#include "reactor/loop.h"
#include "tools/commands/commands.h"
#include "tools/commands/enrolment.h"
#include "tools/commands/live_page.h"
#include "tools/commands/pool_hosts.h"
#include "tools/commands/requests.h"
#include "tools/recover/service.h"

namespace commands {

class Running {
 public:
  /// The caller creates `holder` and `redis` first, because that can fail. Events of `hosts` arrive
  /// through `relay`.
  Running(reactor::Loop& loop, RunOptions options, drivers::config::Loaded config,
          const drivers::redis::Holder& holder, drivers::redis::Server* own_redis,
          const drivers::redis::Endpoint& redis, PoolHosts& hosts, actors::ports::Relay& relay);
  ~Running();
  Running(const Running&) = delete;
  Running& operator=(const Running&) = delete;

  /// Opens the live page and both sockets. Errors: refused (a socket cannot be opened).
  reactor::Result<reactor::Unit> open();
  /// Acts like SIGTERM: starts no new migrations, waits up to a minute for the running ones, then
  /// stops. A second call stops at once, and libvirt continues the migrations.
  void wind_down();

 private:
  actors::ControllerSetup setup();
  void publish(const std::string& line);
  void read_config_again();
  void take(drivers::config::Loaded config);
  void keep_settings(const std::string& why);
  void pass_settings(const std::string& difference);
  void leave_when_done();
  void leave();

  reactor::Loop& loop_;
  RunOptions options_;
  drivers::config::Loaded config_;
  drivers::redis::Server* own_redis_;  ///< null: Redis is external
  drivers::local::LineServer tail_, commands_;
  PoolHosts& hosts_;
  actors::ports::Relay& relay_;
  drivers::redis::RedisStore stream_;
  drivers::local::ExecAlert alert_;
  actors::Controller controller_;
  recover::Service recover_;
  EnergyRecorder energy_;
  DryRun dry_run_;
  LivePage page_;
  Requests requests_;
  std::optional<Enrolment> enrolment_;          ///< none: no host can join
  std::optional<reactor::Instant> leaving_at_;  ///< deadline of the shutdown, once it was requested
  bool left_ = false;
};

}  // namespace commands
