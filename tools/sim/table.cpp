#include "tools/sim/table.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>

#include "actors/base/fields.h"
#include "tools/base/text_table.h"
#include "tools/sim/comparison.h"
#include "tools/sim/summary.h"

namespace tools::sim {

using drivers::sim::PaperFigure;
using drivers::sim::RunKind;
using experiments::RunSummary;

namespace {

struct Column {
  const char* head;
  int places;  ///< decimal places
  std::function<std::optional<double>(const RunSummary&)> value;
};

template <class T>
double number(T value) {
  return static_cast<double>(value);
}

const std::vector<Column>& columns() {
  static const std::vector<Column> all{
      {"energy (Ws)", 0, [](const RunSummary& r) { return number(r.energy.total_mj()) / kMilli; }},
      {"saved (%)", 1, [](const RunSummary& r) { return r.saved_pct; }},
      {"of avoidable (%)", 1, [](const RunSummary& r) { return r.eliminated_pct; }},
      {"lost CPU (s)", 1, [](const RunSummary& r) { return number(r.lost_cpu_ms) / kMilli; }},
      {"migrations", 0, [](const RunSummary& r) { return number(r.migrations); }},
      {"hosts on", 2, [](const RunSummary& r) { return number(r.hosts_on_milli) / kMilli; }},
      {"downtime p99 (ms)", 0,
       [](const RunSummary& r) -> std::optional<double> {
         if (!r.downtime_ms_p99) return std::nullopt;
         return number(*r.downtime_ms_p99);
       }},
      {"SLATAH (%)", 2, [](const RunSummary& r) { return r.slatah_pct; }},
      {"PDM (%)", 4, [](const RunSummary& r) { return r.pdm_pct; }}};
  return all;
}

// A short run needs more decimal places for its energy.
std::vector<Column> columns_of_policies(double kwh) {
  std::vector<Column> out{{"energy (kWh)", kwh < 10 ? 4 : 1, [](const RunSummary& r) {
                             return number(r.energy.total_mj()) / kMilli / kJoulesPerKwh;
                           }}};
  for (const std::string_view head : {"migrations", "lost CPU (s)", "SLATAH (%)", "hosts on"})
    out.push_back(*std::ranges::find(columns(), head, &Column::head));
  return out;
}

using Line = std::vector<std::string>;

std::string cell(std::optional<double> value, int places) {
  if (!value) return "-";
  const bool zero = std::round(*value * std::pow(10, places)) == 0;  // not "-0.0"
  return fmt::format("{:.{}f}", zero ? 0 : *value, places);
}

std::string name_of(RunKind kind) {
  if (kind == RunKind::none) return "no consolidation";
  std::string out{actors::name_of(kind)};
  std::ranges::replace(out, '_', ' ');
  return out;
}

std::optional<report::Spread> spread(const std::vector<RunSummary>& rows, const Column& column) {
  std::vector<double> values;
  for (const RunSummary& row : rows)
    if (const auto value = column.value(row)) values.push_back(*value);
  return spread_of(std::move(values));
}

Line heads_of(const std::vector<Column>& shown) {
  Line out{" "};
  for (const Column& column : shown)
    out.push_back(std::string{">"} + column.head);
  return out;
}

std::vector<RunSummary> rows_with(std::vector<RunSummary> rows, auto field, const auto& value) {
  std::erase_if(rows, [&](const RunSummary& row) { return row.*field != value; });
  return rows;
}

void add_measured(const std::string& name, const std::vector<RunSummary>& rows,
                  const std::vector<Column>& shown, std::vector<Line>& out) {
  Line median{name}, range{"  10-90 %"};
  for (const Column& column : shown) {
    const auto all = spread(rows, column);
    median.push_back(cell(all ? std::optional{all->median} : std::nullopt, column.places));
    range.push_back(all ? cell(all->low, column.places) + "-" + cell(all->high, column.places)
                        : "-");
  }
  out.push_back(std::move(median));
  if (rows.size() > 1) out.push_back(std::move(range));
}

void add_paper(const std::vector<RunSummary>& paper, RunKind kind, std::vector<Line>& out) {
  const auto row = std::ranges::find(paper, kind, &RunSummary::kind);
  if (row == paper.end()) return;
  Line line{"  paper", cell(number(row->energy.total_mj()) / kMilli, 0), cell(row->saved_pct, 1),
            cell(row->eliminated_pct, 1)};
  line.resize(columns().size() + 1);
  out.push_back(std::move(line));
}

// The line below the table with the writes and the worst wait of all runs, because the columns show
// only what `memory.reclaim` saves. Empty if no run has written a whole GiB.
std::string line_about_swap(const std::vector<RunSummary>& rows) {
  double worst_pct = 0;
  std::int64_t written_gib = 0;
  for (const RunSummary& row : rows) {
    worst_pct = std::max(worst_pct, row.worst_stall_pct.value_or(0));
    written_gib = std::max(written_gib, row.swap_written_gib);
  }
  if (written_gib == 0) return {};
  return fmt::format(
      "swap: up to {} GiB written in a run; one VM waited for {:.1f} % of its worst hour\n",
      written_gib, worst_pct);
}

std::string aligned(TextTable lines) {
  for (Line& line : lines)
    line.emplace_back();
  return to_text(std::move(lines), kAnyWidth);
}

}  // namespace

std::string table_of(const std::vector<RunSummary>& rows, const std::vector<PaperFigure>& paper) {
  std::vector<Line> lines{heads_of(columns())};
  const std::vector<RunSummary> papers_rows = paper_rows(paper);
  for (std::size_t place = 0; place < names(RunKind{}).size(); ++place) {
    const auto kind = static_cast<RunKind>(place);
    const std::vector<RunSummary> own = rows_with(rows, &RunSummary::kind, kind);
    if (own.empty()) continue;
    add_measured(name_of(kind), own, columns(), lines);
    add_paper(papers_rows, kind, lines);
  }
  return aligned(lines) + line_about_swap(rows);
}

std::string table_of_policies(const std::vector<RunSummary>& rows) {
  const std::vector<Score> scores = scores_of(rows);
  const std::vector<Column> shown = columns_of_policies(scores.front().kwh);
  std::vector<Line> lines{heads_of(shown)};
  for (const RunKind kind : {RunKind::none, RunKind::ideal})
    if (const auto own = rows_with(rows, &RunSummary::kind, kind); !own.empty())
      add_measured(name_of(kind), own, shown, lines);
  for (const Score& it : scores)
    add_measured(it.policy + (it.beats_pack ? " *" : ""),
                 rows_with(rows, &RunSummary::policy, it.policy), shown, lines);
  return aligned(lines) + (std::ranges::any_of(scores, &Score::beats_pack) ? "*" : "no policy") +
         " beats pack in energy, lost CPU and migrations at once\n";
}

}  // namespace tools::sim
