// Finds what prevents a larger saving. It takes each cause away, and simulates the pool again.
#pragma once

#include "tools/sim/plan/settle.h"

namespace planning {

/// What an operator can change.
enum class Remedy {
  cpu_model,
  shared_storage,
  local_disks,
  bridged_network,
  no_host_devices,
  same_software,
  no_exclusions,
  no_rules,
  no_spares,
  no_minimum,
  all_may_sleep,
  reclaim
};
constexpr auto names(Remedy) {
  using namespace std::string_view_literals;
  return std::array{"cpu_model"sv,       "shared_storage"sv, "local_disks"sv,   "bridged_network"sv,
                    "no_host_devices"sv, "same_software"sv,  "no_exclusions"sv, "no_rules"sv,
                    "no_spares"sv,       "no_minimum"sv,     "all_may_sleep"sv, "reclaim"sv};
}

struct Gain {
  std::vector<Remedy> remedies{};  ///< one, or several that are applied together
  std::int64_t more_asleep = 0;    ///< hosts
  actors::Milliwatts saves{};
};

/// The remedies that help by themselves, the best first. If several together help more than the
/// best one, they follow as the last entry. `usual` is the pool at `level`.
std::vector<Gain> gains_of(const Picture& picture, const Level& level, const Settled& usual);

/// The names of the VMs or hosts that the remedy would change. Empty: it changes only a setting.
std::vector<std::string> subjects_of(const Picture& picture, Remedy remedy);

}  // namespace planning
