// What nemuri would save in a year. Source: design.md §17.
#pragma once

#include "tools/sim/plan/settle.h"

namespace planning {

/// What nemuri would save in a year, if the VMs stayed as they are.
struct Projection {
  reactor::Duration watched{};  ///< the time for which the loads are known
  std::int64_t hosts = 0;
  std::int64_t usually_awake = 0;    ///< hosts, at the usual load
  std::int64_t fewest_awake = 0;     ///< at a quiet time
  std::int64_t most_awake = 0;       ///< at a busy time
  std::int64_t all_awake_j = 0;      ///< the energy of a year with all hosts awake
  std::int64_t least_saved_j = 0;    ///< the lower end of the range
  std::int64_t most_saved_j = 0;     ///< its upper end
  std::int64_t least_saved_pct = 0;  ///< of the energy with all hosts awake
  std::int64_t most_saved_pct = 0;
  bool guesses_watts = false;  ///< the range of joules is wider, because some watts are not known
  static void fields(auto& archive, auto& self) {
    archive("watched_ms", self.watched)("hosts", self.hosts)("usually_awake", self.usually_awake);
    archive("fewest_awake", self.fewest_awake)("most_awake", self.most_awake);
    archive("all_awake_j", self.all_awake_j)("least_saved_j", self.least_saved_j);
    archive("most_saved_j", self.most_saved_j)("least_saved_pct", self.least_saved_pct);
    archive("most_saved_pct", self.most_saved_pct)("guesses_watts", self.guesses_watts);
  }
};

/// By how much the range of joules grows to each side if the watts of all hosts are guessed.
inline constexpr std::int64_t kGuessedWattsPct = 30;

inline std::int64_t joules_of_year(actors::Milliwatts power) {
  return (power * std::chrono::days{365}).count / 1'000;
}

/// `usual` is the pool at `levels.usual`.
Projection project(const Picture& picture, const Levels& levels, const Settled& usual);
Projection project(const Picture& picture);

}  // namespace planning
