// Records the energy of a running pool: each second in memory, each minute in files. Also fits a
// power model to the meter readings of each host.
#pragma once

#include <deque>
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
  /// Writes the last, incomplete minute and hour, and records no more.
  void stop();

  const actors::EnergyAccounts& accounts() const { return accounts_; }
  /// Energy since midnight, including the time before this controller started.
  actors::ports::Joules today() const;
  /// Power during the last hour, one point every ten seconds.
  struct Point {
    reactor::Duration at;  ///< since 1970
    actors::EnergyAccounts::Power power;
  };
  const std::deque<Point>& points() const { return points_; }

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
  reactor::Duration minute_, hour_, midnight_;
  actors::ports::Joules earlier_;      ///< energy that earlier controllers recorded today
  actors::ports::Joules at_midnight_;  ///< the total energy at midnight
  std::deque<Point> points_;
  reactor::Timer timer_;
};

/// The last midnight in this machine's time zone. Both `now` and the result count from 1970.
reactor::Duration midnight_before(reactor::Duration now);

}  // namespace tools::daemon
