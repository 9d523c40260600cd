// Keeps the energy of each minute for years: one file a day, STATE_DIR/energy/2026-12-17.csv. The
// energy of VMs is in energy/vms/, by the hour.
// So a new controller reads only the last days.
//
// A line has about 50 bytes, so a host needs about 25 MB a year. Spreadsheets can read the files.
// Old ones may be deleted at any time.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "actors/ports/energy.h"
#include "reactor/result.h"

namespace drivers::energy {

class MinuteFiles {
 public:
  explicit MinuteFiles(std::string folder) : folder_(std::move(folder)) {}

  /// Adds these minutes to the file of their day, by UTC. All must be of one day. Errors: refused.
  reactor::Result<reactor::Unit> append(
      const std::vector<actors::ports::EnergyEntry>& minutes) const;

  /// Reads all minutes from `from` on (since 1970), day by day. Returns the number of lines
  /// that were skipped because they are damaged.
  std::int64_t read(reactor::Duration from,
                    const std::function<void(const actors::ports::EnergyEntry&)>& use) const;

 private:
  std::string folder_;
};

}  // namespace drivers::energy
