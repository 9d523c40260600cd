// nemuri plan: will it pay, and will it fit? Source: design.md §17.
#pragma once

#include <string>
#include <vector>

#include "tools/base/find_pool.h"

namespace tools::cli {

struct PlanOptions {
  std::vector<std::string> uris{};  ///< empty: the plan is for the running pool
  PoolAddress pool{};

  // Where the loads come from.
  std::optional<std::int64_t> watch_ms{};  ///< none: a minute, or not at all with `loads`
  std::string loads{}, unit = "auto";
  std::optional<std::int64_t> every_ms{};

  // Corrections of what nemuri would assume.
  std::vector<std::string> shared{}, watts{}, set{};
  std::string price{};
  std::optional<std::int64_t> co2_g{};

  // Questions.
  std::vector<std::string> without{}, add_hosts{};
  std::string fit{};

  bool json = false;
  std::string report{}, scenario{};
};

/// Returns the exit code.
int plan(const PlanOptions& options);

}  // namespace tools::cli
