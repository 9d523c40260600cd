// What `nemuri energy`, `report` and `calibrate` share: the pool and the time that the user means,
// and the messages about the energy files.
#pragma once

#include "drivers/config/config.h"
#include "drivers/energy/minute_files.h"
#include "tools/cli/commands.h"

namespace tools::cli {

struct EnergyRecords {
  /// Loads the settings, and works out the period. If conf.yaml has faults, prints them and returns
  /// none.
  static std::optional<EnergyRecords> find(const char* command, const EnergyOptions& options);

  void warn_of(std::int64_t damaged_lines) const;
  /// Prints why the period may have no figures, and returns the exit code.
  int fail_for_no_figures() const;

  const char* command = "";
  drivers::config::Loaded config;
  drivers::energy::Period period;  ///< it ends now at the latest
};

}  // namespace tools::cli
