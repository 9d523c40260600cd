#include "tools/sim/plan/projection.h"

#include <algorithm>

namespace planning {

namespace {

// The range is wider by this share of the pool's energy, because a pool at rest has no migrations
// and boots. The number is an estimate; plan.md compares the ranges with simulated weeks.
constexpr std::int64_t kModelErrorPct = 3;

std::int64_t awake_in(const Picture& picture, const Settled& settled) {
  return std::ssize(picture.scenario.hosts) - std::ssize(settled.placement.asleep);
}

actors::Milliwatts saving_of(const Settled& settled) {
  return settled.all_awake - settled.power;
}

}  // namespace

Projection project(const Picture& picture, const Levels& levels, const Settled& usual) {
  const std::array all{usual, settle(picture, levels.quiet, usual.placement),
                       settle(picture, levels.busy, usual.placement)};
  Projection out{.watched = picture.watched,
                 .hosts = std::ssize(picture.scenario.hosts),
                 .usually_awake = awake_in(picture, usual),
                 .fewest_awake = awake_in(picture, usual),
                 .all_awake_j = joules_of_year(power_with_all_awake(picture, levels.average)),
                 .guesses_watts = !picture.guessed_watts.empty()};
  for (const Settled& one : all) {
    out.fewest_awake = std::min(out.fewest_awake, awake_in(picture, one));
    out.most_awake = std::max(out.most_awake, one.most_awake);
  }
  if (out.fewest_awake == out.hosts || out.all_awake_j <= 0) return out;

  const auto [worst, best] = std::ranges::minmax(all, {}, saving_of);
  const std::int64_t error = out.all_awake_j * kModelErrorPct / 100;
  const std::int64_t least = std::max<std::int64_t>(joules_of_year(saving_of(worst)) - error, 0);
  const std::int64_t most =
      std::clamp(joules_of_year(saving_of(best)) + error, least, out.all_awake_j);
  out.least_saved_pct = least * 100 / out.all_awake_j;
  out.most_saved_pct = (most * 100 + out.all_awake_j - 1) / out.all_awake_j;
  const std::int64_t wider_pct = kGuessedWattsPct * std::ssize(picture.guessed_watts) / out.hosts;
  out.least_saved_j = least * (100 - wider_pct) / 100;
  out.most_saved_j = most * (100 + wider_pct) / 100;
  return out;
}

Projection project(const Picture& picture) {
  const Levels levels = levels_of(picture);
  return project(picture, levels, settle(picture, levels.usual, real_placement(picture)));
}

}  // namespace planning
