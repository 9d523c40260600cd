#include "drivers/energy/usage.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <unordered_map>

namespace drivers::energy {

using actors::ports::EnergyEntry;
using actors::ports::Joules;
using reactor::Duration;

namespace {

using namespace std::chrono_literals;

constexpr std::array<Duration, 5> kSteps{1min, 5min, 1h, 6h, 24h};
constexpr std::int64_t kMaxPoints = 800;  // a month by the hour
// Energy is stored in whole joules, so the power of a shorter time would be mostly rounding.
constexpr Duration kLeastForPoint = 5s;

Duration step_for(Duration length) {
  const auto* fits =
      std::ranges::find_if(kSteps, [&](Duration step) { return length / step <= kMaxPoints; });
  return fits == kSteps.end() ? kSteps.back() : *fits;
}

/// Adds entries up, in any order.
class UsageSums {
 public:
  explicit UsageSums(Duration step) : step_(step) {}

  void add(const EnergyEntry& entry) {
    const std::size_t index = index_of(entry.name);
    const Joules& joules = entry.joules;
    totals_[index].second += joules;
    counts_all_moves_ = counts_all_moves_ && entry.counts_moves;
    has_hours_ = has_hours_ || Duration{joules.covered_ms} >= 2min;

    std::vector<Cell>& cells = cells_at(entry.at);
    cells.resize(totals_.size());
    Cell& cell = cells[index];
    cell.used += joules.total();
    cell.all_awake += joules.all_awake;
    cell.covered_ms += joules.covered_ms;
    cell.awake_ms += is_switch(joules) ? 0 : joules.covered_ms - joules.asleep_ms;
    cell.busy_ms += joules.busy_ms;
    cell.waited_ms += joules.waited_ms;
  }

  Usage result() const {
    Usage out;
    out.step = step_;
    out.counts_all_moves = counts_all_moves_;
    out.has_hours = has_hours_;
    for (const auto& [name, joules] : totals_) {
      out.sum += joules;
      out.by_name.emplace(name, joules);
    }
    for (const auto& [at, cells] : steps_) {
      const Duration covered{std::ranges::max(cells, {}, &Cell::covered_ms).covered_ms};
      out.recorded += covered;
      if (covered >= kLeastForPoint) out.points.push_back(point_of(at, cells));
    }
    return out;
  }

 private:
  /// The sums of one host in one step.
  struct Cell {
    std::int64_t used = 0, all_awake = 0;
    std::int64_t covered_ms = 0, awake_ms = 0, busy_ms = 0, waited_ms = 0;
  };

  static Point point_of(Duration at, const std::vector<Cell>& cells) {
    constexpr double kMilli = 1e3, kMilliwattsPerJoulePerMs = 1e6;
    Point out{.at = at};
    for (const Cell& cell : cells) {
      if (cell.covered_ms == 0) continue;
      const auto mean = [&](std::int64_t sum, double scale) {
        return std::llround(static_cast<double>(sum) * scale /
                            static_cast<double>(cell.covered_ms));
      };
      out.used_mw += mean(cell.used, kMilliwattsPerJoulePerMs);
      out.all_awake_mw += mean(cell.all_awake, kMilliwattsPerJoulePerMs);
      out.awake_hosts_milli += mean(cell.awake_ms, kMilli);
      out.busy_hosts_milli += mean(cell.busy_ms, kMilli);
      out.wait_mcores += mean(cell.waited_ms, kMilli);
    }
    return out;
  }

  // Each minute lists its hosts in the same order, so most lookups need no hash.
  std::size_t index_of(const std::string& name) {
    ++last_index_;
    if (last_index_ < totals_.size() && totals_[last_index_].first == name) return last_index_;
    const auto [found, is_new] = indexes_.try_emplace(name, totals_.size());
    if (is_new) totals_.emplace_back(name, Joules{});
    last_index_ = found->second;
    return last_index_;
  }

  // Most entries have the time of the one before them.
  std::vector<Cell>& cells_at(Duration at) {
    if (last_cells_ == nullptr || at != last_at_) last_cells_ = &steps_[at / step_ * step_];
    last_at_ = at;
    return *last_cells_;
  }

  Duration step_;
  std::unordered_map<std::string, std::size_t> indexes_;  ///< into `totals_` and each step's cells
  std::vector<std::pair<std::string, Joules>> totals_;
  std::map<Duration, std::vector<Cell>> steps_;  ///< by their beginning
  std::size_t last_index_ = 0;
  Duration last_at_{};
  std::vector<Cell>* last_cells_ = nullptr;  ///< in `steps_`
  bool counts_all_moves_ = true, has_hours_ = false;
};

Usage read_with_step(const MinuteFiles& files, const Period& period, const std::string& name,
                     Duration step) {
  UsageSums sums{step};
  const auto detail = step < 1h ? MinuteFiles::Detail::minutes : MinuteFiles::Detail::hours;
  const std::int64_t damaged = files.read(period, detail, [&](const EnergyEntry& entry) {
    if (name.empty() || entry.name == name) sums.add(entry);
  });
  Usage out = sums.result();
  out.damaged_lines = damaged;
  return out;
}

}  // namespace

bool is_switch(const Joules& joules) {
  return joules.of(actors::Cause::network) > 0;
}

// The figures of a young pool fill only a part of the period, so they are read again with a shorter
// step.
Usage read_usage(const MinuteFiles& files, const Period& period, const std::string& name) {
  Usage out = read_with_step(files, period, name, step_for(period.until - period.from));
  while (!out.points.empty()) {
    const Duration step = step_for(out.points.back().at + out.step - out.points.front().at);
    if (step >= out.step) break;
    Usage finer = read_with_step(files, period, name, step);
    if (finer.has_hours && step < 1h) break;
    out = std::move(finer);
  }
  return out;
}

}  // namespace drivers::energy
