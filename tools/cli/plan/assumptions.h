// Names all that `nemuri plan` has assumed, each with the way to correct it.
#pragma once

#include "tools/cli/plan/answer.h"
#include "tools/cli/plan/source.h"

namespace tools::cli {

/// The price and the CO2 of a kWh, if neither conf.yaml nor an option gives them.
inline constexpr const char* kAssumedPrice = "0.30 EUR";
inline constexpr std::int64_t kAssumedCo2Grams = 400;

std::vector<std::string> assumptions_of(const PlanSource& source, const planning::Levels& levels,
                                        const PlanAnswer& answer);

}  // namespace tools::cli
