#include "tools/sim/summary.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"

namespace tools::sim {

using actors::Json;
using drivers::sim::PaperFigure;
using drivers::sim::RunKind;
using experiments::RunSummary;

namespace {

// Rounds to three decimals. Further digits would only be noise from the division.
double rounded(double value) {
  return std::round(value * kMilli) / kMilli;
}

// Whole numbers without ".0".
Json number(const std::optional<double>& value) {
  if (!value) return nullptr;
  return *value == std::round(*value) ? Json(std::llround(*value)) : Json(*value);
}

Json row_json(const RunSummary& row) {
  Json out = Json::object();
  out["policy"] = row.policy.empty() ? Json(nullptr) : Json(row.policy);
  out["migration"] = actors::name_of(row.kind);
  for (const auto& [name, figure] : figures_of(row))
    out[name] = number(figure);
  return out;
}

void compare(RunSummary& row, std::int64_t none_mj, std::optional<std::int64_t> ideal_mj) {
  const auto saved = [&](std::int64_t mj) { return static_cast<double>(none_mj - mj); };
  if (none_mj == 0 || row.kind == RunKind::none) return;
  const std::int64_t mj = row.energy.total_mj();
  row.saved_pct = rounded(saved(mj) * 100 / static_cast<double>(none_mj));
  // A run that needs less than the ideal has not done the same work: its VMs lacked CPU.
  if (ideal_mj && none_mj > *ideal_mj && mj >= *ideal_mj)
    row.eliminated_pct = rounded(saved(mj) * 100 / saved(*ideal_mj));
}

}  // namespace

report::Figures figures_of(const RunSummary& row) {
  return {{"seed", row.seed},
          {"energy_j", static_cast<double>(row.energy.total_mj()) / kMilli},
          {"saved_pct", row.saved_pct},
          {"eliminated_pct", row.eliminated_pct},
          {"lost_cpu_s", static_cast<double>(row.lost_cpu_ms) / kMilli},
          {"migrations", row.migrations},
          {"postcopies", row.postcopies},
          {"postcopy_s", static_cast<double>(row.postcopy_ms) / kMilli},
          {"hosts_on_mean", static_cast<double>(row.hosts_on_milli) / kMilli},
          {"downtime_ms_p99", row.downtime_ms_p99},
          {"slatah_pct", row.slatah_pct},
          {"pdm_pct", row.pdm_pct},
          {"wakes", row.wakes},
          {"useless_wakes", row.useless_wakes},
          {"max_cycles_per_day", row.max_cycles_per_day},
          {"vms_killed", row.vms_killed},
          {"memory_shortages", row.memory_shortages},
          {"memory_short_pct", row.memory_short_pct},
          {"worst_stall_pct", row.worst_stall_pct},
          {"swap_written_gib", row.swap_written_gib}};
}

std::string summary_json(const std::vector<RunSummary>& rows) {
  Json out = Json::object();
  out["runs"] = Json::array();
  for (const RunSummary& row : rows)
    out["runs"].push_back(row_json(row));
  return actors::print_json(out, 2) + "\n";
}

void compare_with_baselines(std::vector<RunSummary>& rows) {
  std::map<std::int64_t, std::int64_t> none, ideal;  // by seed
  for (const RunSummary& row : rows) {
    if (row.kind == RunKind::none) none[row.seed] = row.energy.total_mj();
    if (row.kind == RunKind::ideal) ideal[row.seed] = row.energy.total_mj();
  }
  for (RunSummary& row : rows) {
    const auto to = none.find(row.seed), best = ideal.find(row.seed);
    if (to == none.end()) continue;
    compare(row, to->second, best == ideal.end() ? std::nullopt : std::optional{best->second});
  }
}

std::vector<RunSummary> paper_rows(const std::vector<PaperFigure>& paper) {
  std::vector<RunSummary> out;
  for (const PaperFigure& figure : paper) {
    RunSummary row;
    row.kind = figure.kind;
    row.energy.mj[0] = figure.energy_j * 1'000;
    out.push_back(std::move(row));
  }
  compare_with_baselines(out);
  return out;
}

std::optional<report::Spread> spread_of(std::vector<double> values) {
  if (values.empty()) return std::nullopt;
  std::ranges::sort(values);
  const auto at = [&](double share) {
    const double place = share * static_cast<double>(values.size() - 1);
    const auto below = static_cast<std::size_t>(place);
    const std::size_t above = std::min(below + 1, values.size() - 1);
    return std::lerp(values[below], values[above], place - std::floor(place));
  };
  return report::Spread{at(0.1), at(0.5), at(0.9)};
}

}  // namespace tools::sim
