// Records the energy of a running pool: each second in memory, each minute in files. Also fits a
// power model to the meter readings of each host.
#pragma once

#include <functional>

#include "actors/energy/accounts.h"
#include "drivers/settings.h"
#include "reactor/timer.h"
#include "tools/daemon/energy_log.h"
#include "tools/daemon/power_fit.h"

namespace tools::daemon {

class EnergyRecorder {
 public:
  using Pool = std::function<const actors::Pool&()>;
  /// Gets a host's measured power, if the pool's figures for it are wrong by a few per cent.
  using Calibrated = std::function<void(const actors::HostId&, const actors::ports::Watts&)>;

  EnergyRecorder(reactor::Loop& loop, const drivers::EnergySettings& settings, EnergyLog& log,
                 actors::ports::Meter& meter, Pool pool, Calibrated calibrated);
  void configure(const drivers::EnergySettings& settings);
  /// Call this with each line of the tail.
  void note(const actors::Change& line) { accounts_.note(line); }
  /// Writes the last, incomplete minute and hour, and records no more.
  void stop();

  const actors::EnergyAccounts& accounts() const { return accounts_; }

 private:
  void second();
  void close_minute();
  void calibrate();
  void close_hour();

  reactor::Loop& loop_;
  Pool pool_;
  Calibrated calibrated_;
  EnergyLog& log_;
  actors::EnergyAccounts accounts_;
  std::map<std::string, PowerFit> fits_;  ///< by host
  reactor::Instant calibrate_at_{};
  reactor::Duration minute_, hour_;
  reactor::Timer timer_;
};

}  // namespace tools::daemon
