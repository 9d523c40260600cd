#include "actors/policy/growth.h"

#include <algorithm>

namespace actors {

void Growth::observe(reactor::Instant now, Mcores load, reactor::Duration within) {
  using namespace std::chrono_literals;
  std::erase_if(recent_, [&](const Point& then) { return now - then.at > within; });
  std::erase_if(hours_, [&](const Point& hour) { return now - hour.at >= 24h; });
  if (hours_.empty() || now - hours_.back().at >= 1h) {
    hours_.push_back({now, {}});
    recent_.clear();  // so that one jump does not count for two hours
  }
  recent_.push_back({now, load});
  const Mcores grown{load.count - std::ranges::min(recent_, {}, &Point::cpu).cpu.count};
  hours_.back().cpu = std::max(hours_.back().cpu, grown);
  hours_.back().highest = std::max(hours_.back().highest, load);
}

Mcores Growth::likely() const {
  constexpr std::size_t kHours = 2;
  if (hours_.size() < kHours || recent_.empty()) return {};
  std::vector<Point> sorted = hours_;
  std::ranges::sort(sorted, std::ranges::greater{}, &Point::cpu);
  const Mcores highest = std::ranges::max(hours_, {}, &Point::highest).highest;
  return std::min(sorted[kHours - 1].cpu, {highest.count - recent_.back().cpu.count});
}

}  // namespace actors
