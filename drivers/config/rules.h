// The section `rules` of conf.yaml: what the operator demands of some VMs.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

/// Call this after read_hosts(), because rules may name hosts. `key`: the list's name in faults.
void read_rules(Reader& reader, const YAML::Node& node, const std::string& key,
                actors::Settings& into);

}  // namespace drivers::config
