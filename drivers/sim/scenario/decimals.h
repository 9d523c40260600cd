// Reads decimal numbers of scenario files, such as "0.05%" of a core and "89.4W". conf.yaml has
// only whole numbers, but the paper's idle VMs use under 0.001 cores. Results are
// integers.
#pragma once

#include <optional>
#include <string>

#include "drivers/sim/scenario.h"

namespace drivers::sim {

/// Parses a percentage of one core. None: the text is invalid. Limits: four digits after the point,
/// 100 000 %.
std::optional<Ucores> parse_percent(std::string_view text);
/// Returns milliwatts, or none if the text is invalid. Limits: three digits after the point, 1 000
/// 000 W.
std::optional<std::int64_t> parse_watts(std::string_view text);

/// Returns an error message, or none if the text is valid.
std::optional<std::string> bad_percent(const std::string& text);
std::optional<std::string> bad_watts(const std::string& text);

}  // namespace drivers::sim
