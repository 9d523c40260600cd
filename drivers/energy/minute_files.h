// Keeps the energy of each minute for years: one file a day, STATE_DIR/energy/2026-12-17.csv. So
// a new controller needs to read only the files of the last days. The energy of VMs is in
// energy/vms/, by the hour.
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

/// The lines of a file, and back. Damaged lines are skipped.
std::string to_lines(const std::vector<actors::ports::EnergyEntry>& minutes);
std::vector<actors::ports::EnergyEntry> from_lines(const std::string& text);

class MinuteFiles {
 public:
  explicit MinuteFiles(std::string folder) : folder_(std::move(folder)) {}

  /// Appends the minutes to the file of their day (UTC). All must be of one day. Errors: refused.
  reactor::Result<reactor::Unit> append(
      const std::vector<actors::ports::EnergyEntry>& minutes) const;

  /// Calls `use` for each minute at or after `from` (time since 1970), oldest day first. Skips
  /// damaged lines and returns their number.
  std::int64_t read(reactor::Duration from,
                    const std::function<void(const actors::ports::EnergyEntry&)>& use) const;

 private:
  std::string folder_;
};

}  // namespace drivers::energy
