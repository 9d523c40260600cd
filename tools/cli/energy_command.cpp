// nemuri energy, report and calibrate: what the pool used and saved, and the power of one host.
// They read the files that the controller writes.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/energy/minute_files.h"
#include "tools/base/load_config.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/commands.h"
#include "tools/cli/json_output.h"
#include "tools/cli/pool_report.h"
#include "tools/daemon/dry_run.h"
#include "tools/daemon/power_fit.h"
#include "tools/sim/report/page.h"
#include "tools/sim/result_folder.h"

namespace tools::cli {

using actors::age_text;
using actors::ports::Joules;

namespace {

constexpr std::int64_t kPercent = 100;

struct Use {
  Joules pool;
  std::map<std::string, Joules> hosts;
  std::int64_t damaged = 0;
};

Use read_use(const std::string& folder, reactor::Duration since) {
  Use out;
  out.damaged =
      drivers::energy::MinuteFiles{folder}.read(wall_clock() - since, [&](const auto& minute) {
        out.pool += minute.joules;
        out.hosts[minute.name] += minute.joules;
      });
  return out;
}

std::int64_t share(std::int64_t part, std::int64_t whole) {
  return whole > 0 ? (part * kPercent + whole / 2) / whole : 0;
}

std::string kwh(std::int64_t joules) {
  const double all = static_cast<double>(joules) / daemon::kJoulesPerKwh;
  return std::abs(all) < 1 ? fmt::format("{:.1f} Wh", all * 1'000) : fmt::format("{:.2f} kWh", all);
}

void print_row(const char* name, std::int64_t joules, const drivers::EnergySettings& settings,
               const std::string& more = "") {
  fmt::print("{:<20}{:>14}{}{}\n", name, kwh(joules), daemon::cost(joules, settings), more);
}

void print_pool(const Joules& all, const drivers::EnergySettings& settings) {
  const std::int64_t saved = all.all_awake - all.total(), max = all.all_awake - all.ideal;
  print_row("all hosts awake", all.all_awake, settings);
  print_row("used", all.total(), settings);
  print_row("saved", saved, settings, fmt::format("  {} %", share(saved, all.all_awake)));
  fmt::print("\nnemuri saved {} % of what could be saved under this load.\n",
             std::min(share(saved, max), kPercent));
}

void print_dry_run(const daemon::DryRunReport& savings, const drivers::EnergySettings& settings) {
  fmt::print(
      "This is a dry run since {:%Y-%m-%d %H:%M}. If nemuri had acted for the {} that it "
      "watched:\n",
      fmt::localtime(savings.since.count() / 1'000),
      age_text(std::chrono::seconds{savings.covered_s}));
  print_row("all hosts awake", savings.all_awake_j, settings);
  print_row("would have used", savings.used_j, settings);
  print_row("would have saved", savings.saved_j, settings,
            fmt::format("  {} %", share(savings.saved_j, savings.all_awake_j)));
  fmt::print("{:<20}{:>14}\n{:<20}{:>14}\n", "migrations", savings.migrations, "sleeps of hosts",
             savings.sleeps);
  if (const auto& other = savings.other) {
    fmt::print("\nWith `memory.reclaim: {}`:\n", other->reclaim);
    print_row("would have saved", other->saved_j, settings,
              fmt::format("  {} %", share(other->saved_j, savings.all_awake_j)));
    fmt::print("{:<20}{:>14}\n", "migrations", other->migrations);
    if (!other->donors.empty()) fmt::print("\nThese VMs can give most memory:\n");
    for (const std::string& vm : other->donors)
      fmt::print("  {}\n", actors::clean(vm));
    fmt::print(
        "With reclaim, each host is assumed to have swap, and a guest that is not measured to use "
        "half of its memory.\nGuests are measured while `memory.reclaim` is true and their host "
        "has swap; see `nemuri doctor`.\n");
  }
  const auto& limits = savings.limits;
  if (!limits.empty()) fmt::print("\nWhat prevents more, and for how much of the time:\n");
  for (const auto& limit : limits)
    fmt::print("{:>4} %  {}\n", share(limit.lasted_s, savings.covered_s),
               actors::clean(limit.text));
  fmt::print(
      "\nThis is a simulation with your real loads. `nemuri energy --by host` shows what the hosts "
      "really used.\n");
}

void print_causes(const Joules& all, const drivers::EnergySettings& settings) {
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    fmt::print("{:<12}{:>14} {:>4} %{}\n", names(actors::Cause{})[i], kwh(all.used[i]),
               share(all.used[i], all.total()), daemon::cost(all.used[i], settings));
}

void print_hosts(const std::map<std::string, Joules>& hosts) {
  fmt::print("{:<20}{:>14}{:>16}{:>8}{:>10}\n", "HOST", "USED", "IF AWAKE", "SAVED", "MEASURED");
  for (const auto& [host, joules] : hosts)
    fmt::print("{:<20}{:>14}{:>16}{:>6} %{:>8} %\n", actors::clean(host), kwh(joules.total()),
               kwh(joules.all_awake), share(joules.all_awake - joules.total(), joules.all_awake),
               share(joules.metered_ms, joules.covered_ms));
}

void print_swap_writes(const std::map<std::string, Joules>& hosts) {
  constexpr double kKibOfGib = 1 << 20;
  std::string rows;
  for (const auto& [host, joules] : hosts)
    if (joules.swap_written_kib > 0)
      rows += fmt::format("{:<20}{:>10.1f} GiB\n", actors::clean(host),
                          static_cast<double>(joules.swap_written_kib) / kKibOfGib);
  if (!rows.empty()) fmt::print("\nWritten to swap, for memory.reclaim:\n{}\n", rows);
}

// Prints the energy that each VM added to its hosts' idle power, the largest first.
void print_vms(const std::map<std::string, Joules>& vms, const drivers::EnergySettings& settings) {
  std::vector<std::pair<std::int64_t, std::string>> max;
  std::int64_t all = 0;
  for (const auto& [vm, joules] : vms) {
    max.emplace_back(joules.total(), vm);
    all += joules.total();
  }
  std::ranges::sort(max, std::greater{});
  for (const auto& [joules, vm] : max)
    fmt::print("{:<32}{:>14} {:>4} %{}\n", actors::as_name(vm), kwh(joules), share(joules, all),
               daemon::cost(joules, settings));
  fmt::print("The current hour is added when it ends.\n");
}

EnergyUse use_of(const Joules& joules) {
  EnergyUse out{joules.total(), joules.all_awake, joules.ideal, joules.covered_ms / 1'000,
                joules.metered_ms / 1'000};
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out.causes_j.emplace(names(actors::Cause{})[i], joules.used[i]);
  out.swap_written_kib = joules.swap_written_kib;
  return out;
}

void print_json(const Use& use, const Use& vms,
                const std::optional<daemon::DryRunReport>& savings) {
  EnergyReport out{use_of(use.pool)};
  out.dry_run = savings;
  for (const auto& [host, joules] : use.hosts)
    out.hosts[host] = use_of(joules);
  for (const auto& [vm, joules] : vms.hosts)
    out.vms_j[vm] = joules.total();
  print_answer(out);
}

void print_csv(const std::map<std::string, Joules>& hosts) {
  fmt::print("name,covered_s,metered_s,all_awake_j,ideal_j,used_j");
  for (const std::string_view cause : names(actors::Cause{}))
    fmt::print(",{}_j", cause);
  for (const auto& [host, joules] : hosts)
    fmt::print("\n{},{},{},{},{},{},{}", actors::clean(host), joules.covered_ms / 1'000,
               joules.metered_ms / 1'000, joules.all_awake, joules.ideal, joules.total(),
               fmt::join(joules.used, ","));
  fmt::print("\n");
}

void print_table(const std::string& by, const Use& use, const Use& vms,
                 const drivers::EnergySettings& settings) {
  if (by == "pool") print_pool(use.pool, settings);
  if (by == "host") print_hosts(use.hosts);
  if (by == "vm") print_vms(vms.hosts, settings);
  if (by == "cause") print_causes(use.pool, settings);
  if (by == "pool" || by == "host") print_swap_writes(use.hosts);
  const std::int64_t metered = share(use.pool.metered_ms, use.pool.covered_ms);
  fmt::print(
      "Recorded: {} for each host. Of this time, watt meters measured {} %, and {} % is "
      "estimated.\n",
      age_text(reactor::Duration{use.pool.covered_ms} / std::ssize(use.hosts)), metered,
      kPercent - metered);
}

int print_power_line(const std::string& host, const daemon::PowerLine& line) {
  const auto mw = [](double watts) { return std::lround(watts * 1'000); };
  Calibration out{host, mw(line.idle), mw(line.full), mw(line.error), line.minutes};
  if (line.asleep) out.asleep_mw = mw(*line.asleep);
  return print_answer(out);
}

void warn_of_skipped_lines(const char* command, const std::string& folder, std::int64_t lines) {
  if (lines == 0) return;
  fmt::print(
      stderr,
      "nemuri {}: damaged lines skipped in {}: {}; if a spreadsheet or an editor has saved a "
      "file there, restore it\n",
      command, folder, lines);
}

int no_figures(const char* command, const std::string& folder) {
  if (access(folder.c_str(), R_OK) != 0 && errno == EACCES)
    return fail(command, folder + " cannot be read: Permission denied; type the command as root");
  return fail(command, "no figures for this time in " + folder +
                           ". The controller writes them at the end of each minute; check that it "
                           "runs");
}

}  // namespace

int print_energy(const EnergyOptions& options) {
  auto config = load_config(options.config, options.state_dir);
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  const std::string folder = config->drivers.state_dir + "/energy";
  const reactor::Duration since{options.since_ms};
  std::optional<daemon::DryRunReport> savings;
  if (const auto both = daemon::read_savings(config->drivers.state_dir))
    savings = savings_view(*both, config->settings.reclaim, config->drivers.energy);
  if (savings && options.by == "pool" && !options.json && !options.csv) {
    print_dry_run(*savings, config->drivers.energy);
    return 0;
  }
  const Use use = read_use(folder, since);
  warn_of_skipped_lines("energy", folder, use.damaged);
  if (use.pool.covered_ms == 0 && !(savings && options.json)) return no_figures("energy", folder);
  const bool by_vm = options.by == "vm";
  const Use vms =
      by_vm ? read_use(folder + "/vms", since + (wall_clock() - since) % std::chrono::hours{1})
            : Use{};
  if (by_vm && vms.hosts.empty())
    return fail("energy", "no figures of VMs yet; they are written at the end of each hour");
  if (options.json)
    print_json(use, vms, savings);
  else if (options.csv)
    print_csv(by_vm ? vms.hosts : use.hosts);
  else
    print_table(options.by, use, vms, config->drivers.energy);
  return 0;
}

int write_report(const EnergyOptions& options) {
  auto config = load_config(options.config, options.state_dir);
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  const std::string folder = config->drivers.state_dir + "/energy";
  const reactor::Duration now = wall_clock();
  PoolReport report{now};
  const std::int64_t damaged = drivers::energy::MinuteFiles{folder}.read(
      now - reactor::Duration{options.since_ms}, [&](const auto& minute) { report.add(minute); });
  warn_of_skipped_lines("report", folder, damaged);
  if (report.empty()) return no_figures("report", folder);
  const std::string page = report::page(report.made(config->settings.pool));
  const auto written = sim::write_file(options.out, page);
  if (!written.ok()) return fail("report", written.error().detail);
  fmt::print(stderr, "the report is in {}\n", options.out);  // the report itself may go to stdout
  return 0;
}

int calibrate(const EnergyOptions& options) {
  auto config = load_config(options.config, options.state_dir);
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  daemon::PowerFit fit;
  drivers::energy::MinuteFiles{config->drivers.state_dir + "/energy"}.read(
      wall_clock() - reactor::Duration{options.since_ms}, [&](const auto& minute) {
        if (minute.name == options.host) fit.add(minute.joules);
      });
  const auto line = fit.line();
  if (!line)
    return fail("calibrate",
                fmt::format("{}: found {} whole minutes in which it was awake and measured. "
                            "Needed: 10, with and without load. Check nemuri status --meters, let "
                            "all its cores work for 5 minutes, and try again as root",
                            options.host, fit.minutes()));
  if (options.json) return print_power_line(options.host, *line);
  fmt::print("{}: idle {:.1f} W, with all cores busy {:.1f} W", options.host, line->idle,
             line->full);
  if (line->asleep) fmt::print(", asleep {:.1f} W", *line->asleep);
  fmt::print("\nError: {:.1f} W. Measured for {} minutes.\n", line->error, line->minutes);
  fmt::print("\nFor equal hosts without a watt meter, write to `energy:` in conf.yaml:\n");
  fmt::print("  idle: {:.0f}W\n  full: {:.0f}W\n", line->idle, line->full);
  if (line->asleep) fmt::print("  asleep: {:.0f}W\n", *line->asleep);
  return 0;
}

}  // namespace tools::cli
