// Numbers and lists in the sentences of `nemuri plan`.
#pragma once

#include "tools/sim/plan/picture.h"

namespace tools::cli {

/// "1 host", "1 200 hosts".
std::string counted(std::int64_t count, std::string_view noun);
/// "a", "a and b", "a, b and c".
std::string and_list(const std::vector<std::string>& parts);
/// The same for names from outside. A long list ends with "and 9 more".
std::string some_names(const std::vector<std::string>& names);
/// "0.5 GiB", "902 GiB".
std::string gib_text(actors::Kib memory);
/// "45 seconds", "20 minutes", "3 days".
std::string period_text(reactor::Duration time);
/// Says that the picture lacks the host, and names those that it has.
std::string no_such_host(const planning::Picture& picture, const std::string& name);

}  // namespace tools::cli
