// The section `rules` of conf.yaml: what the operator demands of some VMs.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

/// Call this after read_hosts(), because rules may name hosts.
void read_rules(Reader& reader, const YAML::Node& node, actors::Settings& into);

}  // namespace drivers::config
