// Writes the energy files, and keeps those of a standby equal to the leader's.
//
// These files only grow, so they are not mirrored as a whole. The leader also adds its new lines to
// the stream `energy`, and a standby appends them to its own files. The file energy/position has
// the id of the last entry that the files contain. Each controller sums up the hours of its own
// files.
#pragma once

#include <deque>

#include "drivers/energy/minute_files.h"
#include "drivers/os/disk_queue.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "tools/daemon/energy_view.h"

namespace tools::daemon {

class EnergyLog {
 public:
  enum class Of : std::size_t { hosts, vms, dry_run };

  /// `name`: of this controller.
  EnergyLog(drivers::redis::Connection& redis, drivers::os::DiskQueue& disk,
            const drivers::redis::Keys& keys, const std::string& state_dir, std::string name);

  drivers::energy::MinuteFiles files(Of of) const;
  /// The lines reach the file later. Errors go to the log.
  void append(Of of, const std::vector<actors::ports::EnergyEntry>& lines);

  /// While on, append() drops its lines, because another controller may record the same minutes.
  void discard(bool on) { discards_ = on; }

  // Call one of these again and again, if the pool may have a standby.
  void push();
  void pull();
  bool is_complete() const { return complete_; }  ///< the files have all that pull() found

 private:
  void write(Of of, std::vector<actors::ports::EnergyEntry> lines);
  void sum_up_ended_days();
  void sum_up_next_day();
  void reached(const std::string& id);

  drivers::redis::Connection& redis_;
  drivers::os::DiskQueue& disk_;
  const EnergyFolders folders_;
  const std::string key_, name_;
  std::string position_;
  std::deque<drivers::redis::Words> unsent_;
  std::vector<std::pair<Of, std::string>> days_to_sum_up_;  ///< the last one is in work
  reactor::Duration next_sums_at_{};                        ///< since 1970
  bool pulling_ = false, complete_ = false, discards_ = false;
};

}  // namespace tools::daemon
