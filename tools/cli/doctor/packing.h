// Estimates how many hosts could sleep, by first fit. The doctor compares two such estimates.
// It knows no peaks, rules or reserves, so only the difference between them means something. Pure.
#pragma once

#include <vector>

#include "actors/base/units.h"

namespace doctor {

struct PackedHost {
  actors::Load room{};
  actors::Milliwatts sleep_saves{};  ///< 0: it never sleeps
};

struct PackedVm {
  actors::Load need{};
  std::vector<std::size_t> hosts{};  ///< the places of those that can run it
};

struct Sleepers {
  std::int64_t hosts = 0;
  actors::Milliwatts saved{};
};

Sleepers pack(const std::vector<PackedHost>& hosts, std::vector<PackedVm> vms);

}  // namespace doctor
