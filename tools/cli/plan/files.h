// The files that `nemuri plan` can write. Errors of both functions: refused.
#pragma once

#include "tools/cli/plan/answer.h"

namespace tools::cli {

/// One web page with the answer and the loads. drivers/web/plan/ draws it.
reactor::Result<reactor::Unit> write_plan_report(const std::string& file, const PlanAnswer& answer,
                                                 const planning::Picture& picture);

/// A folder for `nemuri sim`. Returns a sentence on what it has.
reactor::Result<std::string> write_plan_scenario(const std::string& folder,
                                                 const planning::Picture& picture,
                                                 const planning::Level& usual);

}  // namespace tools::cli
