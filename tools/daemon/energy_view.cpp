#include "tools/daemon/energy_view.h"

#include <fmt/format.h>

#include <cmath>
#include <cstdlib>

namespace tools::daemon {

namespace {

constexpr double kCentsPerUnit = 100, kGramsPerKg = 1'000;

EnergySums sums_of(const actors::ports::Joules& joules) {
  return {.used_j = joules.total(),
          .all_awake_j = joules.all_awake,
          .covered_ms = joules.covered_ms,
          .metered_ms = joules.metered_ms,
          .asleep_ms = joules.asleep_ms};
}

EnergyFigures figures_of(drivers::energy::Usage usage, const drivers::EnergySettings& settings) {
  EnergyFigures out{sums_of(usage.sum)};
  out.spent = cost_of(out.used_j, settings);
  out.saved = cost_of(out.all_awake_j - out.used_j, settings);
  out.recorded = usage.recorded;
  out.moves = usage.sum.moves;
  out.counts_all_moves = usage.counts_all_moves;
  out.waited_ms = usage.sum.waited_ms;
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out.causes_j.emplace(names(actors::Cause{})[i], usage.sum.used[i]);
  for (const auto& [name, joules] : usage.by_name) {
    auto& table = drivers::energy::is_switch(joules) ? out.switches : out.hosts;
    table.emplace(name, sums_of(joules));
  }
  out.step = usage.step;
  out.points = std::move(usage.points);
  return out;
}

}  // namespace

EnergyCost cost_of(std::int64_t joules, const drivers::EnergySettings& settings) {
  EnergyCost out;
  const double kwh = static_cast<double>(joules) / kJoulesPerKwh;
  if (!settings.price.empty()) {
    char* currency = nullptr;
    out.cents = std::llround(kwh * std::strtod(settings.price.c_str(), &currency) * kCentsPerUnit);
    out.currency = currency;
  }
  if (settings.co2_g > 0) out.co2_g = std::llround(kwh * static_cast<double>(settings.co2_g));
  return out;
}

std::string to_text(const EnergyCost& cost) {
  std::string out;
  if (cost.cents)
    out +=
        fmt::format("  {:.2f}{}", static_cast<double>(*cost.cents) / kCentsPerUnit, cost.currency);
  if (cost.co2_g)
    out += fmt::format("  {:.2f} kg CO2", static_cast<double>(*cost.co2_g) / kGramsPerKg);
  return out;
}

EnergyView read_energy_view(const std::string& state_dir, const drivers::energy::Period& period,
                            const drivers::EnergySettings& settings, const std::string& host) {
  using drivers::energy::MinuteFiles;
  const EnergyFolders folders{state_dir};
  auto real = read_usage(MinuteFiles{folders.hosts}, period, host);
  auto dry_run = read_usage(MinuteFiles{folders.dry_run}, period, host);
  EnergyView out{.from = period.from,
                 .until = period.until,
                 .damaged_lines = real.damaged_lines + dry_run.damaged_lines};
  out.real = figures_of(std::move(real), settings);
  if (dry_run.sum.covered_ms > 0) out.dry_run = figures_of(std::move(dry_run), settings);
  return out;
}

}  // namespace tools::daemon
