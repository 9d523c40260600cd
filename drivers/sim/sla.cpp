#include "drivers/sim/sla.h"

#include <algorithm>
#include <cmath>

namespace drivers::sim {

namespace {

constexpr double kPercent = 100, kMillion = 1e6;

// Rounds to a millionth of a percent, because a good PDM is below a thousandth of a percent.
std::optional<double> percent(std::int64_t part, std::int64_t whole) {
  if (whole == 0) return std::nullopt;
  const double share = static_cast<double>(part) / static_cast<double>(whole);
  return std::round(share * kPercent * kMillion) / kMillion;
}

}  // namespace

Sla& Sla::operator+=(const Sla& other) {
  awake += other.awake;
  lacking += other.lacking;
  asked_ns += other.asked_ns;
  lacked_migrating_ns += other.lacked_migrating_ns;
  guests += other.guests;
  guests_short += other.guests_short;
  worst_hour = std::max(worst_hour, other.worst_hour);
  swap_written += other.swap_written;
  shortages += other.shortages;
  killed += other.killed;
  return *this;
}

std::optional<double> Sla::slatah_pct() const {
  return percent(lacking.count(), awake.count());
}

std::optional<double> Sla::memory_short_pct() const {
  return percent(guests_short.count(), guests.count());
}

std::optional<double> Sla::worst_hour_pct() const {
  return percent(worst_hour.count(), reactor::Duration{std::chrono::hours{1}}.count());
}

std::optional<double> Sla::pdm_pct() const {
  return percent(lacked_migrating_ns, asked_ns);
}

}  // namespace drivers::sim
