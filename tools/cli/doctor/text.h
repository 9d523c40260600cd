// The doctor's output: a table, then each problem and how to fix it. It can also be JSON.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/doctor/pool_seen.h"

namespace doctor {

std::string as_text(const PoolSeen& pool, const std::vector<Row>& rows);

/// Returns the result as one line of JSON.
std::string as_json(const PoolSeen& pool, const std::vector<Row>& rows);

}  // namespace doctor
