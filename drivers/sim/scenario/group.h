// Groups of equal hosts or VMs: `name: vm{n}, count: 100` stands for vm0 to vm99.
#pragma once

#include <optional>
#include <string>

#include "drivers/sim/scenario/reading.h"

namespace drivers::sim {

inline constexpr std::int64_t kMaxOfAGroup = 1'000'000;

/// Returns an error message, or none if the name is valid. The name may contain `{n}`.
std::optional<std::string> bad_pattern(const std::string& text);

bool is_pattern(const std::string& name);

/// Replaces `{n}` in the name by `n`.
std::string numbered(const std::string& pattern, std::int64_t n);

/// Reports a fault if the entry has a `count` but no `{n}` in its name, or `{n}` but no `count`.
void check_group(Reading& in, const YAML::Node& node, const std::string& label,
                 const std::string& name);

}  // namespace drivers::sim
