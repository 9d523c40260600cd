// The controller that leads: connects its parts, handles signals, and shuts down. Decides nothing.
#pragma once

#include <optional>
#include <string>

#include "actors/broker/broker.h"
#include "actors/controller/controller.h"
#include "actors/ports/relay.h"
#include "drivers/archive/writer.h"
#include "drivers/config/config.h"
#include "drivers/gateway/gateway.h"
#include "drivers/local/definition_folder.h"
#include "drivers/redis/redis_store.h"
#include "reactor/loop.h"
#include "tools/daemon/daemon.h"
#include "tools/daemon/energy_recorder.h"
#include "tools/daemon/enrolment.h"
#include "tools/daemon/live_page.h"
#include "tools/daemon/pool_hosts.h"
#include "tools/daemon/requests.h"
#include "tools/daemon/run.h"

namespace tools::daemon {

class Leader final : public DaemonRole {
 public:
  /// Events of `hosts` arrive through `relay`.
  Leader(reactor::Loop& loop, RunOptions options, Daemon& daemon, PoolHosts& hosts,
         actors::ports::Relay& relay);
  ~Leader() override;
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  /// Opens the live page and the sockets. Errors: refused (a socket cannot be opened).
  reactor::Result<reactor::Unit> open();
  std::string answer(const std::string& request, bool may_act) override;
  void confirm(std::string answer, std::function<void(const std::string&)> send) override;
  void reload() override;
  /// Starts no new migrations, and waits up to a minute for the running ones, unless a standby can
  /// continue them. A second call stops at once, and libvirt continues the migrations.
  void wind_down() override;

 private:
  reactor::Result<reactor::Unit> open_gateway();
  actors::ControllerSetup setup();
  void publish(const api::TailLine& change);
  Peers::Hosts hosts_to_keep_off() const;
  void watch_standby();
  void step_down();
  std::optional<drivers::config::Loaded> read_settings();
  void take(drivers::config::Loaded config);
  void configure_hosts();
  void keep_settings(const std::string& why);
  void pass_settings(const std::string& difference);
  void leave_when_done();
  void leave();

  reactor::Loop& loop_;
  RunOptions options_;
  Daemon& daemon_;
  drivers::config::Loaded& config_;  ///< the daemon's
  PoolHosts& hosts_;
  actors::ports::Relay& relay_;
  drivers::archive::Writer archive_;
  drivers::redis::RedisStore stream_;
  drivers::local::DefinitionFolder definitions_{daemon_.disk(),
                                                config_.drivers.state_dir + "/definitions"};
  actors::Controller controller_;
  EnergyRecorder energy_;
  DryRun dry_run_;
  LivePage page_;
  Requests requests_;
  actors::Broker broker_{loop_, controller_};
  drivers::gateway::Gateway gateway_{loop_, broker_, config_.drivers.libvirt.pki_path};
  std::optional<Enrolment> enrolment_;          ///< none: no host can join
  std::optional<reactor::Instant> leaving_at_;  ///< deadline of the shutdown, once it was requested
  reactor::Instant done_at_{}, standby_watched_at_{};
  std::string standby_lacks_;  ///< as the controller was last told
  bool hands_over_ = false, left_ = false, settings_faulty_ = false;
};

}  // namespace tools::daemon
