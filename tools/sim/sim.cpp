#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <utility>

#include "tools/base/command.h"
#include "tools/sim/campaign.h"
#include "tools/sim/comparison.h"
#include "tools/sim/options.h"
#include "tools/sim/pictures.h"
#include "tools/sim/report/page.h"
#include "tools/sim/summary.h"
#include "tools/sim/table.h"

namespace tools::sim {

using drivers::sim::RunKind;
using experiments::RunSummary;

namespace {

constexpr std::size_t kMaxSaid = 10;  // broken rules shown for a run; later ones are effects

void complain(const std::string& text) {
  fmt::print(stderr, "nemuri sim: {}\n", text);
}

bool check(const PlannedRun& planned, const RunResult& result) {
  if (!result.failure.empty()) complain(result.failure);
  for (std::size_t i = 0; i < std::min(result.broken.size(), kMaxSaid); ++i)
    complain(fmt::format("seed {}: {}", planned.seed, result.broken[i]));
  if (!result.broken.empty()) complain("again: " + planned.repeat);
  return result.failure.empty() && result.broken.empty();
}

bool check_all(const Plan& plan, const std::vector<RunResult>& results) {
  bool good = true;
  for (std::size_t i = 0; i < results.size(); ++i)
    good = check(plan.runs[i], results[i]) && good;
  return good;
}

std::vector<RunSummary> rows_of(const std::vector<RunResult>& results) {
  std::vector<RunSummary> rows;
  std::ranges::transform(results, std::back_inserter(rows), &RunResult::summary);
  compare_with_baselines(rows);
  return rows;
}

std::vector<RunSummary> only_asked(const Plan& plan, const std::vector<RunSummary>& rows) {
  std::vector<RunSummary> out;
  for (std::size_t i = 0; i < rows.size(); ++i)
    if (plan.runs[i].asked) out.push_back(rows[i]);
  return out;
}

void print_table(const Plan& plan, const std::vector<RunSummary>& rows) {
  const std::int64_t seeds = plan.runs.back().seed - plan.runs.front().seed + 1;
  std::set<std::string> policies;  // --chaos chooses a policy for each seed
  for (const RunSummary& row : rows)
    if (!row.policy.empty()) policies.insert(plan.compares ? "all" : row.policy);
  fmt::print("{}, {} s, {}, policy {}\n", plan.scenario.name, plan.scenario.length.count() / 1'000,
             seeds == 1 ? fmt::format("seed {}", plan.runs.front().seed)
                        : fmt::format("{} seeds (medians)", seeds),
             policies.empty() ? plan.scenario.settings.policy
                              : fmt::to_string(fmt::join(policies, " or ")));
  fmt::print("{}", plan.compares ? table_of_policies(rows) : table_of(rows, plan.scenario.paper));
  std::fflush(stdout);
}

std::map<std::string, report::Spread> spreads_of(const std::vector<report::Figures>& runs) {
  std::map<std::string, std::vector<double>> values;
  for (const report::Figures& run : runs)
    for (const auto& [name, figure] : run)
      if (figure) values[name].push_back(*figure);
  std::map<std::string, report::Spread> out;
  for (auto& [name, of_all] : values)
    out[name] = *spread_of(std::move(of_all));
  return out;
}

std::optional<report::Reference> reference_of(const Plan& plan, RunKind kind) {
  const std::vector<RunSummary> rows = paper_rows(plan.scenario.paper);
  const auto row = std::ranges::find(rows, kind, &RunSummary::kind);
  if (row == rows.end()) return std::nullopt;
  return report::Reference{static_cast<double>(row->energy.total_mj()) / kMilli, row->saved_pct,
                           row->eliminated_pct};
}

std::vector<report::Booked> booked_of(const actors::Energy& energy) {
  std::vector<report::Booked> out;
  out.reserve(actors::kCauses);
  for (std::size_t i = 0; i < actors::kCauses; ++i)
    out.push_back({std::string{actors::name_of(static_cast<actors::Cause>(i))},
                   static_cast<double>(energy.mj[i]) / kMilli});
  return out;
}

report::Mode mode_of(const Plan& plan, RunKind kind, std::vector<RunResult>& results,
                     const std::vector<RunSummary>& rows) {
  report::Mode out;
  out.name = actors::name_of(kind);
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (plan.runs[i].kind != kind) continue;
    out.runs.push_back(figures_of(rows[i]));
    if (!results[i].recording) continue;
    out.shown = std::move(results[i].recording);
    out.booked = booked_of(rows[i].energy);
    if (experiments::has_controller(kind)) out.command = plan.runs[i].repeat;
  }
  out.all = spreads_of(out.runs);
  out.reference = reference_of(plan, kind);
  return out;
}

// `rows`: the figures of `results`, compared with the baselines. Moves their recordings out.
report::Report report_of(const Plan& plan, std::vector<RunResult>& results,
                         const std::vector<RunSummary>& rows) {
  report::Report out{.scenario = plan.scenario.name,
                     .version = NEMURI_VERSION,
                     .command = plan.command,
                     .seed = plan.runs.front().seed,
                     .reference = plan.scenario.paper.empty() ? "" : "the paper's Table IV",
                     .pool = pool_of(plan.scenario),
                     .modes = {}};
  for (std::size_t place = 0; place < names(RunKind{}).size(); ++place) {
    const auto kind = static_cast<RunKind>(place);
    if (std::ranges::count(plan.runs, kind, &PlannedRun::kind) > 0)
      out.modes.push_back(mode_of(plan, kind, results, rows));
  }
  return out;
}

bool write(const ResultFolder& folder, const char* name, const std::string& text) {
  const auto written = write_file(folder.path() / name, text);
  if (!written.ok()) complain(written.error().detail);
  return written.ok();
}

bool write_results(const Plan& plan, std::vector<RunResult>& results,
                   const std::vector<RunSummary>& rows) {
  if (!plan.out) return true;
  const bool page =
      plan.compares
          ? write(*plan.out, "comparison.svg", chart_of(plan.scenario.name, scores_of(rows)))
          : write(*plan.out, "report.html", report::page(report_of(plan, results, rows)));
  return write(*plan.out, "summary.json", summary_json(only_asked(plan, rows))) && page;
}

}  // namespace

int simulate(const SimOptions& options) {
  auto planned = make_plan(options);
  if (const auto* bad = std::get_if<BadUsage>(&planned)) return complain(bad->text), kBadUsage;
  Plan plan = std::get<Plan>(std::move(planned));
  if (!options.out.empty()) {
    auto folder = ResultFolder::open(options.out, options.force);
    if (!folder.ok()) return complain(folder.error().detail), kBadUsage;
    plan.out = std::move(folder).value();
  }
  std::vector<RunResult> results = carry_out(plan);
  const std::vector<RunSummary> rows = rows_of(results);
  print_table(plan, rows);
  for (const std::string& note : plan.notes)
    fmt::print("{}\n", note);
  const bool good = check_all(plan, results);
  return write_results(plan, results, rows) && good ? 0 : kFailed;
}

}  // namespace tools::sim
