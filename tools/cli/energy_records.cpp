#include "tools/cli/energy_records.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>

#include "tools/base/load_config.h"
#include "tools/base/moment.h"
#include "tools/base/wall_clock.h"
#include "tools/daemon/energy_view.h"

namespace tools::cli {

namespace {

drivers::energy::Period chosen_period(const EnergyOptions& options) {
  constexpr reactor::Duration kDefault = std::chrono::hours{24};
  const reactor::Duration now = wall_clock();
  if (const auto month = month_of(options.month, now))
    return {month->since.value_or(now), std::min(month->until.value_or(now), now)};
  return {now - reactor::Duration{options.since_ms.value_or(kDefault.count())}, now};
}

}  // namespace

std::optional<EnergyRecords> EnergyRecords::find(const char* command,
                                                 const EnergyOptions& options) {
  auto config = load_config(options.config, options.state_dir);
  if (!config) config = load_last_good(options.config);
  if (!config) return std::nullopt;
  return EnergyRecords{command, *std::move(config), chosen_period(options)};
}

void EnergyRecords::warn_of(std::int64_t damaged_lines) const {
  if (damaged_lines == 0) return;
  fmt::print(stderr,
             "nemuri {}: damaged lines skipped in {}: {}; if a spreadsheet or an editor has saved "
             "a file there, restore it\n",
             command, daemon::EnergyFolders{config.drivers.state_dir}.hosts, damaged_lines);
}

int EnergyRecords::fail_for_no_figures() const {
  const std::string folder = daemon::EnergyFolders{config.drivers.state_dir}.hosts;
  if (access(folder.c_str(), R_OK) != 0 && errno == EACCES)
    return fail(command, folder + " cannot be read: Permission denied; type the command as root");
  return fail(command, "no figures for this time in " + folder +
                           ". The controller writes them at the end of each minute; check that it "
                           "runs");
}

}  // namespace tools::cli
