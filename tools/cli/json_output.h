// What commands print with --json, unless that is an answer of the controller (actors/api/).
#pragma once

#include "actors/api/progress.h"
#include "actors/api/status.h"
#include "tools/daemon/dry_run.h"

namespace tools::cli {

using namespace std::string_view_literals;

/// The output of `nemuri host list --json`.
struct HostList {
  static constexpr auto kKind = "hosts"sv;
  std::vector<api::HostStatus> hosts{};
  static void fields(auto& archive, auto& self) { archive("hosts", self.hosts); }
};

/// The output of `nemuri vm list --json`.
struct VmList {
  static constexpr auto kKind = "vms"sv;
  std::vector<api::VmStatus> vms{};
  std::vector<api::InactiveVmStatus> shut_off{};
  static void fields(auto& archive, auto& self) {
    archive("vms", self.vms)("shut_off", self.shut_off);
  }
};

struct EnergyUse {
  std::int64_t used_j = 0;
  std::int64_t all_awake_j = 0;  ///< if no host had slept
  std::int64_t ideal_j = 0;      ///< with as few hosts as the CPU load needs
  std::int64_t covered_s = 0;    ///< time that was counted, summed over hosts
  std::int64_t metered_s = 0;    ///< the part of it that watt meters have measured
  std::map<std::string, std::int64_t> causes_j{};  ///< as with `--by cause`
  std::int64_t swap_written_kib = 0;               ///< by hosts that have swap for `memory.reclaim`
  std::int64_t asleep_s = 0;                       ///< the part of `covered_s` in which hosts slept
  std::int64_t migrations = 0;                     ///< complete ones; of a host: away from it
  std::int64_t cpu_wait_s = 0;                     ///< time that VMs waited for a core
  static void fields(auto& archive, auto& self) {
    archive("used_j", self.used_j)("all_awake_j", self.all_awake_j)("ideal_j", self.ideal_j);
    archive("covered_s", self.covered_s)("metered_s", self.metered_s)("causes_j", self.causes_j);
    archive("swap_written_kib", self.swap_written_kib)("asleep_s", self.asleep_s);
    archive("migrations", self.migrations)("cpu_wait_s", self.cpu_wait_s);
  }
};

/// The output of `nemuri energy --json`.
struct EnergyReport : EnergyUse {
  static constexpr auto kKind = "energy"sv;
  std::optional<daemon::DryRunReport> dry_run{};  ///< all of a dry run that goes on now
  std::optional<EnergyUse> if_acted{};          ///< what a dry run has simulated in the chosen time
  std::map<std::string, EnergyUse> hosts{};     ///< also switches
  std::map<std::string, std::int64_t> vms_j{};  ///< only with `--by vm`
  static void fields(auto& archive, auto& self) {
    EnergyUse::fields(archive, self);
    archive("dry_run", self.dry_run)("if_acted", self.if_acted)("hosts", self.hosts);
    archive("vms_j", self.vms_j);
  }
};

/// The output of `nemuri calibrate --json`.
struct Calibration {
  static constexpr auto kKind = "calibration"sv;
  std::string host{};
  std::int64_t idle_mw = 0;
  std::int64_t full_mw = 0;   ///< at full CPU load
  std::int64_t error_mw = 0;  ///< standard deviation of the readings around that line
  std::int64_t minutes = 0;   ///< that were used
  std::optional<std::int64_t> asleep_mw{};
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("idle_mw", self.idle_mw)("full_mw", self.full_mw);
    archive("error_mw", self.error_mw)("minutes", self.minutes)("asleep_mw", self.asleep_mw);
  }
};

struct SettingHelp {
  std::string key{};
  std::string initial{};
  std::string allowed{};  ///< for people
  bool needs_restart = false;
  std::string help{};
  static void fields(auto& archive, auto& self) {
    archive("key", self.key)("default", self.initial)("allowed", self.allowed);
    archive("needs_restart", self.needs_restart)("help", self.help);
  }
};

/// The output of `nemuri settings --json`.
struct SettingList {
  static constexpr auto kKind = "settings"sv;
  std::vector<SettingHelp> settings{};
  static void fields(auto& archive, auto& self) { archive("settings", self.settings); }
};

/// The output of `nemuri explain VM --since TIME --json`.
struct ExplainedPast : api::Explanation {
  std::vector<api::TailLine> changes{};  ///< the VM's lines of the tail in that time
  static void fields(auto& archive, auto& self) {
    api::Explanation::fields(archive, self);
    archive("changes", self.changes);
  }
};

/// The output of `nemuri replay --json`, if no decision differs.
struct ReplayIdentical {
  static constexpr auto kKind = "replay"sv;
  bool identical = true;           ///< true
  std::int64_t turns = 0;          ///< that were replayed
  std::int64_t entries = 0;        ///< of the journal
  std::int64_t states = 0;         ///< full states that were compared
  std::int64_t skipped_turns = 0;  ///< without a full state before them
  std::int64_t runs_left_out = 0;  ///< earlier starts of the controller
  reactor::Duration from{};        ///< the time of the first entry that was replayed, since 1970
  reactor::Duration until{};       ///< the time of the last one
  static void fields(auto& archive, auto& self) {
    archive("identical", self.identical)("turns", self.turns)("entries", self.entries);
    archive("states", self.states)("skipped_turns", self.skipped_turns);
    archive("runs_left_out", self.runs_left_out)("from_ms", self.from)("until_ms", self.until);
  }
};

/// The output of `nemuri replay --json`, if a decision differs.
struct ReplayDifference {
  static constexpr auto kKind = "replay"sv;
  bool identical = false;  ///< false
  std::int64_t turn = 0;   ///< the first that differs
  std::string what{};      ///< the part that differs
  std::string journal{};   ///< an excerpt
  std::string replay{};    ///< the same excerpt
  static void fields(auto& archive, auto& self) {
    archive("identical", self.identical)("turn", self.turn)("what", self.what);
    archive("journal", self.journal)("replay", self.replay);
  }
};

}  // namespace tools::cli
