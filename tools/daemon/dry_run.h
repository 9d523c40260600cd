// Runs the two shadows of a dry run beside the controller. Keeps their totals in one file, and the
// minutes of the shadow with the present settings in energy/dry-run/.
#pragma once

#include <optional>

#include "actors/controller/controller.h"
#include "drivers/os/disk_queue.h"
#include "drivers/os/forked_work.h"
#include "drivers/settings.h"
#include "reactor/timer.h"
#include "tools/base/command.h"
#include "tools/daemon/energy_log.h"
#include "tools/sim/experiments/shadow.h"
#include "tools/sim/plan/projection.h"

namespace tools::daemon {

/// A VM or a setting that has kept a host awake.
struct SavingLimit {
  std::string text{};
  std::int64_t lasted_s = 0;
  static void fields(auto& archive, auto& self) {
    archive("text", self.text)("lasted_s", self.lasted_s);
  }
};

/// The saving if `memory.reclaim` had its other value.
struct OtherSaving {
  bool reclaim = false;  ///< that value
  std::int64_t saved_j = 0;
  std::int64_t migrations = 0;
  std::vector<std::string> donors{};  ///< the VMs that can give most memory, for people
  static void fields(auto& archive, auto& self) {
    archive("reclaim", self.reclaim)("saved_j", self.saved_j)("migrations", self.migrations);
    archive("donors", self.donors);
  }
};

/// What nemuri would have saved.
struct DryRunReport {
  reactor::Duration since{};     ///< when the dry run began, since 1970
  std::int64_t covered_s = 0;    ///< time that was counted
  std::int64_t all_awake_j = 0;  ///< energy with all hosts awake
  std::int64_t used_j = 0;       ///< energy if nemuri had acted
  std::int64_t saved_j = 0;
  std::int64_t migrations = 0;
  std::int64_t sleeps = 0;
  std::vector<SavingLimit> limits{};        ///< the most important first
  std::optional<std::string> saved_cost{};  ///< money and CO2, for people
  std::optional<OtherSaving> other{};
  std::optional<planning::Projection> projection{};  ///< none: in the first minutes
  std::optional<std::string> projection_text{};      ///< for people
  static void fields(auto& archive, auto& self) {
    archive("since_ms", self.since)("covered_s", self.covered_s)("all_awake_j", self.all_awake_j);
    archive("used_j", self.used_j)("saved_j", self.saved_j)("migrations", self.migrations);
    archive("sleeps", self.sleeps)("limits", self.limits)("saved_cost", self.saved_cost);
    archive("other", self.other)("projection", self.projection)("projection_text",
                                                                self.projection_text);
  }
};

/// The figures without and with `memory.reclaim`.
struct BothSavings {
  experiments::Savings without{}, with{};
  std::optional<planning::Projection> projection{};  ///< with the present settings
  static void fields(auto& archive, auto& self) {
    experiments::Savings::fields(archive, self.without);
    archive("with_reclaim", self.with)("projection", self.projection);
  }
};

class DryRun {
 public:
  /// `settings` may change later. `tail` gets lines of the tail.
  DryRun(reactor::Loop& loop, drivers::os::DiskQueue& disk, EnergyLog& log,
         const drivers::DriverSettings& settings, const actors::Controller& controller,
         std::function<void(const api::TailLine&)> tail);

  /// For the live page. None: this is no dry run.
  std::optional<DryRunReport> view() const;
  /// The hosts that would sleep now.
  std::set<actors::HostId> would_sleep() const;
  /// Saves the figures, and simulates no more.
  void stop();

 private:
  void second();
  bool reclaims() const { return controller_.reconciler().pool().settings.reclaim; }
  BothSavings savings() const { return {without_->savings(), with_->savings(), projection_}; }
  void begin();
  void end();
  void save();
  void close_minute();
  void project();

  reactor::Loop& loop_;
  drivers::os::DiskQueue& disk_;
  EnergyLog& log_;
  const drivers::DriverSettings& settings_;
  const std::string state_dir_;
  const actors::Controller& controller_;
  std::function<void(const api::TailLine&)> tail_;
  std::optional<experiments::Shadow> without_, with_;  ///< `memory.reclaim`
  bool may_have_file_ = true;   ///< of the totals; an earlier controller may have left one
  reactor::Duration minute_{};  ///< when the current one began, since 1970
  std::optional<planning::Projection> projection_;
  reactor::Instant began_{}, project_at_{};
  drivers::os::ForkedWork projector_;
  reactor::Timer timer_;
};

/// Reads the text of energy/dry-run.json. None: it is damaged.
std::optional<BothSavings> parse_savings(std::string_view text);
/// The figures of the pool's dry run. None: there is no dry run, or its file is damaged.
std::optional<BothSavings> read_savings(const std::string& state_dir);
/// For `nemuri energy --json` and the live page.
DryRunReport savings_view(const BothSavings& both, bool reclaims,
                          const drivers::EnergySettings& settings);

}  // namespace tools::daemon
