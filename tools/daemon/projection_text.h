// Says what a projection means, for `nemuri plan` and for the dry run.
#pragma once

#include "drivers/settings.h"
#include "tools/sim/plan/projection.h"

namespace tools::daemon {

/// "12 400".
std::string grouped(std::int64_t number);
/// With two significant digits: "1 200 kWh".
std::string kwh_text(std::int64_t joules);

/// "In a year, nemuri would save 1 400 to 3 400 kWh, ...". Money and CO2 count if `rates` has them.
std::string saving_sentence(const planning::Projection& projection,
                            const drivers::EnergySettings& rates);
/// The same for a dry run, with the hosts and the evidence.
std::string projection_text(const planning::Projection& projection,
                            const drivers::EnergySettings& rates);

}  // namespace tools::daemon
