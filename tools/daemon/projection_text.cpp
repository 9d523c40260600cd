#include "tools/daemon/projection_text.h"

#include <fmt/format.h>

#include <cmath>

#include "actors/base/text.h"
#include "tools/daemon/energy_view.h"

namespace tools::daemon {

namespace {

// Rounds to a whole number with two significant digits.
std::string roughly(double value, double (*round)(double)) {
  const double step = value < 100 ? 1 : std::pow(10, std::floor(std::log10(value)) - 1);
  return grouped(std::llround(round(value / step) * step));
}

// The rounded range contains the exact one.
std::string range_of(std::int64_t least, std::int64_t most, double unit) {
  return roughly(static_cast<double>(least) / unit, std::floor) + " to " +
         roughly(static_cast<double>(most) / unit, std::ceil);
}

}  // namespace

std::string grouped(std::int64_t number) {
  std::string out = fmt::format("{}", fmt::group_digits(number));
  std::ranges::replace(out, ',', ' ');
  return out;
}

std::string kwh_text(std::int64_t joules) {
  return roughly(static_cast<double>(joules) / kJoulesPerKwh, std::round) + " kWh";
}

std::string saving_sentence(const planning::Projection& projection,
                            const drivers::EnergySettings& rates) {
  constexpr double kCents = 100, kGrams = 1'000;
  if (projection.most_saved_j == 0)
    return "nemuri would save nothing of the about " + kwh_text(projection.all_awake_j) +
           " that the hosts use in a year.";
  const EnergyCost least = cost_of(projection.least_saved_j, rates),
                   most = cost_of(projection.most_saved_j, rates);
  std::string out =
      fmt::format("In a year, nemuri would save {} kWh",
                  range_of(projection.least_saved_j, projection.most_saved_j, kJoulesPerKwh));
  if (least.cents && most.cents)
    out += fmt::format(", {}{}", range_of(*least.cents, *most.cents, kCents), most.currency);
  if (least.co2_g && most.co2_g)
    out += fmt::format(", and {} kg of CO2", range_of(*least.co2_g, *most.co2_g, kGrams));
  return out + fmt::format(". {} {} to {} % of the energy with all hosts awake, which is about {}.",
                           projection.guesses_watts ? "If the guessed watts are right, it saves"
                                                    : "That is",
                           projection.least_saved_pct, projection.most_saved_pct,
                           kwh_text(projection.all_awake_j));
}

std::string projection_text(const planning::Projection& projection,
                            const drivers::EnergySettings& rates) {
  const bool is_weak = projection.watched < std::chrono::hours{20};
  return fmt::format(
      "When the pool has come to rest, {} of {} hosts are awake. {} This rests on the load of "
      "{}{}; `nemuri plan` has the assumptions.",
      projection.usually_awake, projection.hosts, saving_sentence(projection, rates),
      actors::age_text(projection.watched), is_weak ? ", which is weak evidence" : "");
}

}  // namespace tools::daemon
