#include "drivers/sim/scenario/trace_grid.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>

#include "actors/base/text.h"

namespace drivers::sim {

namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestGap = 2h;  // covers the hour that summer time skips
constexpr float kMissing = std::numeric_limits<float>::quiet_NaN();

// Returns the median of the steps between the times of each list, and 0 if there is no step.
std::variant<Duration, CsvFault> usual_step(const std::vector<TimeStamps>& stamps) {
  std::vector<Duration> steps;
  for (TimeStamps sorted : stamps) {
    std::ranges::stable_sort(sorted, {}, &TimeStamp::at);
    for (std::size_t i = 1; i < sorted.size(); ++i) {
      if (sorted[i].at == sorted[i - 1].at)
        return CsvFault{sorted[i].line,
                        fmt::format("repeats a time of line {}; export one series for each VM, and "
                                    "the times in UTC, which has no end of summer time",
                                    sorted[i - 1].line)};
      steps.push_back(sorted[i].at - sorted[i - 1].at);
    }
  }
  if (steps.empty()) return Duration{};
  const auto median = steps.begin() + (std::ssize(steps) - 1) / 2;
  std::ranges::nth_element(steps, median);
  return std::max<Duration>(std::chrono::round<std::chrono::seconds>(*median), 1s);
}

const TimeStamps& stamps_of(const std::vector<TimeStamps>& stamps, std::size_t row) {
  return stamps[stamps.size() == 1 ? 0 : row];
}

// The times at which at least one VM has a value, sorted.
TimeStamps measured_times(const Trace& trace, const std::vector<TimeStamps>& stamps) {
  TimeStamps out;
  const auto has_value = [](const TraceRow& row, std::size_t i) {
    return !std::isnan(row.values[i]);
  };
  for (std::size_t list = 0; list < stamps.size(); ++list) {
    const auto rows =
        stamps.size() == 1 ? std::span{trace.rows} : std::span{trace.rows}.subspan(list, 1);
    for (std::size_t i = 0; i < stamps[list].size(); ++i)
      if (std::ranges::any_of(rows, [&](const TraceRow& row) { return has_value(row, i); }))
        out.push_back(stamps[list][i]);
  }
  std::ranges::stable_sort(out, {}, &TimeStamp::at);
  return out;
}

}  // namespace

std::optional<CsvFault> put_into_steps(Trace& trace, const std::vector<TimeStamps>& stamps) {
  const auto found = usual_step(stamps);
  if (const auto* fault = std::get_if<CsvFault>(&found)) return *fault;
  const Duration step = std::get<Duration>(found);
  if (step == Duration{}) return std::nullopt;
  const TimeStamps measured = measured_times(trace, stamps);
  if (measured.empty()) return CsvFault{0, "has no load"};
  for (std::size_t i = 1; i < measured.size(); ++i)
    if (const Duration gap = measured[i].at - measured[i - 1].at;
        gap > std::max(kLongestGap, 3 * step))
      return CsvFault{measured[i].line,
                      fmt::format("comes {} after line {}, and no VM has a load in between; remove "
                                  "the times before or after this gap",
                                  actors::age_text(gap), measured[i - 1].line)};

  const auto place_of = [&](Duration at) { return (at - measured.front().at + step / 2) / step; };
  const auto length = static_cast<std::size_t>(place_of(measured.back().at) + 1);
  if (length > kMaxTraceValues / trace.rows.size())
    return CsvFault{0, "has more than 64 000 000 values; export longer steps, or a shorter time"};
  for (std::size_t row = 0; row < trace.rows.size(); ++row) {
    std::vector<float> in_steps(length, kMissing);
    const std::vector<float>& values = trace.rows[row].values;
    for (std::size_t i = 0; i < values.size(); ++i)
      if (!std::isnan(values[i]))
        in_steps[static_cast<std::size_t>(place_of(stamps_of(stamps, row)[i].at))] = values[i];
    trace.rows[row].values = std::move(in_steps);
  }
  trace.every = step;
  return std::nullopt;
}

void merge_series(Trace& trace) {
  std::vector<TraceRow> merged;
  std::map<std::string, std::size_t> places;
  for (TraceRow& row : trace.rows) {
    const auto [place, is_new] = places.try_emplace(row.name, merged.size());
    if (is_new) {
      merged.push_back(std::move(row));
      continue;
    }
    TraceRow& sum = merged[place->second];
    sum.peak = std::max(sum.peak, row.peak);
    for (std::size_t i = 0; i < row.values.size(); ++i) {
      const bool has_both = !std::isnan(sum.values[i]) && !std::isnan(row.values[i]);
      sum.values[i] =
          has_both ? sum.values[i] + row.values[i] : std::fmax(sum.values[i], row.values[i]);
    }
  }
  trace.rows = std::move(merged);
}

void fill_gaps(Trace& trace) {
  constexpr int kMissedSteps = 2;
  std::vector<bool> has_any(trace.length());
  for (const TraceRow& row : trace.rows)
    for (std::size_t i = 0; i < row.values.size(); ++i)
      if (!std::isnan(row.values[i])) has_any[i] = true;
  for (TraceRow& row : trace.rows) {
    float last = 0;
    int missed = 0;
    for (std::size_t i = 0; i < row.values.size(); ++i) {
      if (!std::isnan(row.values[i])) {
        last = row.values[i];
        missed = 0;
        continue;
      }
      if (has_any[i]) ++missed;
      if (missed > kMissedSteps) ++row.idle_by_default;
      row.values[i] = missed > kMissedSteps ? 0 : last;
    }
  }
}

}  // namespace drivers::sim
