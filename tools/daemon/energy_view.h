// The energy of a period as the live page and `nemuri report` show it, with its money and CO2.
// drivers/web/shared/energy.ts has the same types.
#pragma once

#include "drivers/energy/usage.h"
#include "drivers/settings.h"

namespace tools::daemon {

inline constexpr double kJoulesPerKwh = 3.6e6;

/// The folders of the energy files in a state folder.
struct EnergyFolders {
  explicit EnergyFolders(const std::string& state_dir)
      : hosts(state_dir + "/energy"), vms(hosts + "/vms"), dry_run(hosts + "/dry-run") {}
  std::string hosts, vms;
  std::string dry_run;  ///< what the hosts would have used if nemuri had acted
};

/// What some energy costs. A figure is missing if the settings do not give its rate.
struct EnergyCost {
  std::optional<std::int64_t> cents{};
  std::string currency{};  ///< what follows the number in `energy.price`, such as " EUR"
  std::optional<std::int64_t> co2_g{};
  static void fields(auto& archive, auto& self) {
    archive("cents", self.cents)("currency", self.currency)("co2_g", self.co2_g);
  }
};
EnergyCost cost_of(std::int64_t joules, const drivers::EnergySettings& settings);
/// For a terminal: "  1.98 EUR  2.50 kg CO2".
std::string to_text(const EnergyCost& cost);

/// The sums of a host, a switch or the whole pool.
struct EnergySums {
  std::int64_t used_j = 0, all_awake_j = 0;
  std::int64_t covered_ms = 0, metered_ms = 0, asleep_ms = 0;
  static void fields(auto& archive, auto& self) {
    archive("used_j", self.used_j)("all_awake_j", self.all_awake_j)("covered_ms", self.covered_ms);
    archive("metered_ms", self.metered_ms)("asleep_ms", self.asleep_ms);
  }
};

struct EnergyFigures : EnergySums {
  EnergyCost spent{}, saved{};
  reactor::Duration recorded{};
  std::int64_t moves = 0;
  bool counts_all_moves = true;
  std::int64_t waited_ms = 0;
  std::map<std::string, std::int64_t> causes_j{};
  std::map<std::string, EnergySums> hosts{}, switches{};
  reactor::Duration step{};
  std::vector<drivers::energy::Point> points{};
  static void fields(auto& archive, auto& self) {
    EnergySums::fields(archive, self);
    archive("spent", self.spent)("saved", self.saved);
    archive("recorded_ms", self.recorded)("moves", self.moves);
    archive("counts_all_moves", self.counts_all_moves)("waited_ms", self.waited_ms);
    archive("causes_j", self.causes_j)("hosts", self.hosts)("switches", self.switches);
    archive("step_ms", self.step)("points", self.points);
  }
};

struct EnergyView {
  reactor::Duration from{}, until{};
  EnergyFigures real{};
  std::optional<EnergyFigures> dry_run{};  ///< none: nemuri made no dry run in this period
  std::int64_t damaged_lines = 0;
  static void fields(auto& archive, auto& self) {
    archive("from_ms", self.from)("until_ms", self.until)("real", self.real);
    archive("dry_run", self.dry_run)("damaged_lines", self.damaged_lines);
  }
};

/// Reads files, and so may block. `host`: only this one counts; empty: the whole pool does.
EnergyView read_energy_view(const std::string& state_dir, const drivers::energy::Period& period,
                            const drivers::EnergySettings& settings, const std::string& host = {});

}  // namespace tools::daemon
