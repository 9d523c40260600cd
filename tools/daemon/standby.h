// A controller that waits for the lease. It has no reconciler and no connection to libvirt, so it
// cannot disturb the leader. It only says who leads. Source: design.md §9.
#pragma once

#include "drivers/web/http_server.h"
#include "tools/daemon/daemon.h"

namespace tools::daemon {

class Standby final : public DaemonRole {
 public:
  /// Runs the loop until this controller may lead (true), or is told to end (false). Errors:
  /// refused (a socket cannot be opened).
  static reactor::Result<bool> wait(reactor::Loop& loop, Daemon& daemon,
                                    const std::string& config_file);

  std::string answer(const std::string& request, bool may_act) override;
  void confirm(std::string answer, std::function<void(const std::string&)> send) override;
  void reload() override;
  void wind_down() override { end(false); }

 private:
  Standby(reactor::Loop& loop, Daemon& daemon, const std::string& config_file)
      : loop_(loop), daemon_(daemon), config_file_(config_file) {}

  void look();
  void open();
  void end(reactor::Result<bool> outcome);
  actors::Reason why() const;

  reactor::Loop& loop_;
  Daemon& daemon_;
  const std::string& config_file_;
  std::optional<drivers::web::HttpServer> web_;
  std::optional<api::ControllerRole> state_;  ///< none: it has not had to wait yet
  std::optional<reactor::Result<bool>> outcome_;
};

}  // namespace tools::daemon
