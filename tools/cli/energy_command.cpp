// nemuri energy and calibrate: what the pool used and saved, and the power of one host.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "tools/base/text_table.h"
#include "tools/cli/commands.h"
#include "tools/cli/energy_records.h"
#include "tools/cli/json_output.h"
#include "tools/daemon/dry_run.h"
#include "tools/daemon/power_fit.h"

namespace tools::cli {

using actors::age_text;
using actors::ports::Joules;
using drivers::energy::MinuteFiles;
using drivers::energy::Usage;

namespace {

constexpr std::int64_t kPercent = 100;

std::int64_t share(std::int64_t part, std::int64_t whole) {
  return whole > 0 ? (part * kPercent + whole / 2) / whole : 0;
}

std::string kwh(std::int64_t joules) {
  const double all = static_cast<double>(joules) / daemon::kJoulesPerKwh;
  return std::abs(all) < 1 ? fmt::format("{:.1f} Wh", all * 1'000) : fmt::format("{:.2f} kWh", all);
}

std::string cost_text(std::int64_t joules, const drivers::EnergySettings& settings) {
  return to_text(daemon::cost_of(joules, settings));
}

void print_row(const char* name, std::int64_t joules, const drivers::EnergySettings& settings,
               const std::string& more = "") {
  fmt::print("{:<20}{:>14}{}{}\n", name, kwh(joules), cost_text(joules, settings), more);
}

void print_pool(const Joules& all, const drivers::EnergySettings& settings) {
  const std::int64_t saved = all.all_awake - all.total(), max = all.all_awake - all.ideal;
  print_row("all hosts awake", all.all_awake, settings);
  print_row("used", all.total(), settings);
  print_row("saved", saved, settings, fmt::format("  {} %", share(saved, all.all_awake)));
  fmt::print("\nnemuri saved {} % of what could be saved under this load.\n",
             std::min(share(saved, max), kPercent));
}

void print_would_have(std::int64_t all_awake, std::int64_t used, std::int64_t migrations,
                      const drivers::EnergySettings& settings) {
  print_row("all hosts awake", all_awake, settings);
  print_row("would have used", used, settings);
  print_row("would have saved", all_awake - used, settings,
            fmt::format("  {} %", share(all_awake - used, all_awake)));
  fmt::print("{:<20}{:>14}\n", "migrations", migrations);
}

void print_dry_run_in_period(const Usage& dry_run, const drivers::EnergySettings& settings) {
  fmt::print("\nFor {} of this time, nemuri made a dry run. If it had acted then:\n",
             age_text(dry_run.recorded));
  print_would_have(dry_run.sum.all_awake, dry_run.sum.total(), dry_run.sum.moves, settings);
}

void print_dry_run(const daemon::DryRunReport& savings, const drivers::EnergySettings& settings) {
  if (savings.projection_text)
    fmt::print("{}\n", wrapped("", *savings.projection_text, 0, kTerminalWidth));
  fmt::print(
      "This is a dry run since {:%Y-%m-%d %H:%M}. If nemuri had acted for the {} that it "
      "watched:\n",
      fmt::localtime(savings.since.count() / 1'000),
      age_text(std::chrono::seconds{savings.covered_s}));
  print_would_have(savings.all_awake_j, savings.used_j, savings.migrations, settings);
  fmt::print("{:<20}{:>14}\n", "sleeps of hosts", savings.sleeps);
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
               share(all.used[i], all.total()), cost_text(all.used[i], settings));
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
               cost_text(joules, settings));
  fmt::print("The current hour is added when it ends.\n");
}

EnergyUse use_of(const Joules& joules) {
  EnergyUse out{joules.total(), joules.all_awake, joules.ideal, joules.covered_ms / 1'000,
                joules.metered_ms / 1'000};
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out.causes_j.emplace(names(actors::Cause{})[i], joules.used[i]);
  out.swap_written_kib = joules.swap_written_kib;
  out.asleep_s = joules.asleep_ms / 1'000;
  out.migrations = joules.moves;
  out.cpu_wait_s = joules.waited_ms / 1'000;
  return out;
}

void print_json(const Usage& use, const Usage& vms, const Usage& dry_run,
                const std::optional<daemon::DryRunReport>& savings) {
  EnergyReport out{use_of(use.sum)};
  out.dry_run = savings;
  if (dry_run.sum.covered_ms > 0) out.if_acted = use_of(dry_run.sum);
  for (const auto& [host, joules] : use.by_name)
    out.hosts[host] = use_of(joules);
  for (const auto& [vm, joules] : vms.by_name)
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

void print_table(const std::string& by, const Usage& use, const Usage& vms,
                 const drivers::EnergySettings& settings) {
  if (by == "pool") print_pool(use.sum, settings);
  if (by == "host") print_hosts(use.by_name);
  if (by == "vm") print_vms(vms.by_name, settings);
  if (by == "cause") print_causes(use.sum, settings);
  if (by == "pool" || by == "host") print_swap_writes(use.by_name);
  const std::int64_t metered = share(use.sum.metered_ms, use.sum.covered_ms);
  fmt::print(
      "Recorded: {} for each host. Of this time, watt meters measured {} %, and {} % is "
      "estimated.\n",
      age_text(reactor::Duration{use.sum.covered_ms} / std::ssize(use.by_name)), metered,
      kPercent - metered);
}

int print_power_line(const std::string& host, const daemon::PowerLine& line) {
  const auto mw = [](double watts) { return std::lround(watts * 1'000); };
  Calibration out{host, mw(line.idle), mw(line.full), mw(line.error), line.minutes};
  if (line.asleep) out.asleep_mw = mw(*line.asleep);
  return print_answer(out);
}

}  // namespace

int print_energy(const EnergyOptions& options) {
  const auto records = EnergyRecords::find("energy", options);
  if (!records) return kBadUsage;
  const drivers::DriverSettings& settings = records->config.drivers;
  std::optional<daemon::DryRunReport> savings;
  if (const auto both = daemon::read_savings(settings.state_dir))
    savings = savings_view(*both, records->config.settings.reclaim, settings.energy);
  const bool is_pool_table = options.by == "pool" && !options.json && !options.csv;
  if (savings && is_pool_table && !options.since_ms && options.month.empty()) {
    print_dry_run(*savings, settings.energy);
    return 0;
  }

  const daemon::EnergyFolders folders{settings.state_dir};
  const Usage use = read_usage(MinuteFiles{folders.hosts}, records->period);
  const Usage dry_run = read_usage(MinuteFiles{folders.dry_run}, records->period);
  records->warn_of(use.damaged_lines + dry_run.damaged_lines);
  if (use.sum.covered_ms == 0 && !(savings && options.json)) return records->fail_for_no_figures();
  const bool by_vm = options.by == "vm";
  const drivers::energy::Period hours{std::chrono::floor<std::chrono::hours>(records->period.from),
                                      records->period.until};
  const Usage vms = by_vm ? read_usage(MinuteFiles{folders.vms}, hours) : Usage{};
  if (by_vm && vms.by_name.empty())
    return fail("energy", "no figures of VMs yet; they are written at the end of each hour");

  if (options.json)
    print_json(use, vms, dry_run, savings);
  else if (options.csv)
    print_csv(by_vm ? vms.by_name : use.by_name);
  else
    print_table(options.by, use, vms, settings.energy);
  if (is_pool_table && dry_run.sum.covered_ms > 0)
    print_dry_run_in_period(dry_run, settings.energy);
  return 0;
}

int calibrate(const EnergyOptions& options) {
  const auto records = EnergyRecords::find("calibrate", options);
  if (!records) return kBadUsage;
  daemon::PowerFit fit;
  MinuteFiles{daemon::EnergyFolders{records->config.drivers.state_dir}.hosts}.read(
      records->period, MinuteFiles::Detail::minutes, [&](const auto& minute) {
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
