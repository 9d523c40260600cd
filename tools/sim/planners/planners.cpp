#include "tools/sim/planners/planners.h"

#include <algorithm>
#include <array>

#include "tools/sim/planners/cbc.h"
#include "tools/sim/planners/common.h"

namespace planners {

namespace {

struct Entry {
  std::string_view name;
  std::unique_ptr<Planner> (*make)(const Setup&);
};

constexpr std::array kPlanners{
    Entry{"sandpiper", make_sandpiper}, Entry{"threshold", make_threshold},
    Entry{"trend", make_trend},         Entry{"turning_points", make_turning_points},
    Entry{"entropy", make_entropy},     Entry{"network_aware", make_network_aware},
    Entry{"genetic", make_genetic}};

}  // namespace

std::vector<std::string_view> names() {
  std::vector<std::string_view> out(kPlanners.size());
  std::ranges::transform(kPlanners, out.begin(), &Entry::name);
  return out;
}

actors::PolicyFactory factory(Setup setup) {
  return [setup = std::move(setup)](std::string_view name) -> std::unique_ptr<actors::Policy> {
    const auto found = std::ranges::find(kPlanners, name, &Entry::name);
    if (found == kPlanners.end()) return actors::make_policy(name);
    return found->make(setup);
  };
}

std::optional<std::string> why_unavailable(std::string_view name) {
  if (name != "entropy" || has_cbc()) return std::nullopt;
  return "it needs the solver `cbc`, which is not in PATH; on Debian, type `apt install "
         "coinor-cbc`";
}

}  // namespace planners
