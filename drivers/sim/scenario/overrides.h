// Replaces values of a scenario file (`nemuri sim --set key=value`).
#pragma once

#include <yaml-cpp/yaml.h>

#include "drivers/sim/scenario.h"

namespace drivers::sim {

/// Writes the overrides into the tree, so that they are read and checked like values of the file.
/// Returns a fault for each override that has no place in the tree.
config::Faults apply(const std::vector<Override>& overrides, YAML::Node& root);

/// For each fault in a value that came from an override, replaces the key by `--set key=value`.
void name_overrides(const std::vector<Override>& overrides, config::Faults& faults);

}  // namespace drivers::sim
