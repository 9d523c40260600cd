// Runs the shadow of a dry run beside the controller, and keeps its figures in one file.
#pragma once

#include <optional>

#include "actors/controller/controller.h"
#include "drivers/settings.h"
#include "reactor/timer.h"
#include "tools/sim/experiments/shadow.h"

namespace tools::daemon {

class DryRun {
 public:
  /// `settings` may change later. `tail` gets lines of the tail, as JSON.
  DryRun(reactor::Loop& loop, const drivers::DriverSettings& settings,
         const actors::Controller& controller, std::function<void(const std::string&)> tail);
  ~DryRun() { save(); }
  DryRun(const DryRun&) = delete;
  DryRun& operator=(const DryRun&) = delete;

  /// For the live page. Null if this is no dry run.
  actors::Json view() const;

 private:
  void second();
  void begin();
  void end();
  void save();

  reactor::Loop& loop_;
  const drivers::DriverSettings& settings_;
  const std::string state_dir_;
  const actors::Controller& controller_;
  std::function<void(const std::string&)> tail_;
  std::optional<experiments::Shadow> shadow_;
  reactor::Instant save_at_{};
  bool saving_fails_ = false;
  reactor::Timer timer_;
};

/// The figures of the pool's dry run. None: there is no dry run, or its file is damaged.
std::optional<experiments::Savings> read_savings(const std::string& state_dir);
/// For `nemuri energy --json` and the live page.
actors::Json savings_view(const experiments::Savings& savings,
                          const drivers::EnergySettings& settings);
inline constexpr double kJoulesPerKwh = 3.6e6;
/// The price and the CO2 of this energy, if the settings give them: "  1.98 EUR  2.50 kg CO2".
std::string cost(std::int64_t joules, const drivers::EnergySettings& settings);

}  // namespace tools::daemon
