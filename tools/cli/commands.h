// The commands of nemuri. Each takes its options and returns the exit code: 0, kFailed or
// kBadUsage. The help texts in tools/cli/command_line/ explain them.
#pragma once

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "tools/base/command.h"

namespace tools::cli {

struct TailOptions {
  std::string socket, vm, host;
  std::string since, until;  ///< for moment_of(); empty: not given
  bool json = false, verbose = false, follow = true;
};
int tail(const TailOptions& given);

struct StatusOptions {
  std::string socket, name;
  std::string since;  ///< for moment_of(); empty: not given
  bool json = false, power = false, meters = false, wide = false;
};
int status(const StatusOptions& options);
int list_hosts(const StatusOptions& options);
int list_vms(const StatusOptions& options);
/// For the shell's completion. `name` is "vms", "hosts" or "all".
int print_names(const StatusOptions& options);
int explain(const StatusOptions& options);

struct EnergyOptions {
  std::string config = kConfigFile;
  std::string state_dir;                 ///< empty: use the state folder of `config`
  std::optional<std::int64_t> since_ms;  ///< none: a day, or all of a dry run
  std::string month;                     ///< for month_of(); empty: not given
  std::string by = "pool";
  bool json = false, csv = false;
  std::string out = "report.html";
  std::string host;
};
int print_energy(const EnergyOptions& options);
int write_report(const EnergyOptions& options);
int calibrate(const EnergyOptions& options);

struct DoctorOptions {
  std::string config = kConfigFile;
  std::vector<std::string> vms{};
  bool json = false;
  std::int64_t limit_ms = 5'000;
};
int run_doctor(const DoctorOptions& options);

struct WakeOptions {
  std::string config = kConfigFile;
  std::vector<std::string> hosts;
  bool all = false;
  std::int64_t watch_ms = 60'000;
};
int wake_them(const WakeOptions& options);

struct ReplayOptions {
  std::string config = kConfigFile, state_dir, file, save, policy;
  std::vector<std::string> set;
  bool tail = false;
  TailOptions lines;  ///< which lines --tail prints; `json` and the times also apply to a replay
  bool what_if = false;
  bool all_runs = false;
};
int replay(const ReplayOptions& options);

/// `state_dir`: empty for a temporary folder.
int demo(const std::string& state_dir);

int print_settings(bool json);

}  // namespace tools::cli
