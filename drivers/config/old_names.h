// The keys of earlier versions of nemuri, so that an old conf.yaml still works.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

std::span<const OldName> old_names();

/// Reads the settings of settings_table() by their new and old names. Reader::Section explains
/// `label` and `besides`.
void read_settings(Reader& reader, const YAML::Node& node, const std::string& label,
                   std::set<std::string> besides, Loaded& into);

}  // namespace drivers::config
