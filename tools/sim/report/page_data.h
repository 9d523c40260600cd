// Writes a report as JSON for the page's scripts (page/data.js). To save space, hosts and VMs
// without a shown name are summed, and series of numbers are stored as differences.
#pragma once

#include <nlohmann/json.hpp>

#include "tools/sim/report/report.h"

namespace report {

nlohmann::ordered_json page_data(const Report& report);

}  // namespace report
