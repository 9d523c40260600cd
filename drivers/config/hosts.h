// The section `hosts` of conf.yaml.
#pragma once

#include "drivers/config/members.h"
#include "drivers/config/reader.h"

namespace drivers::config {

/// Reads the list, checks each host, and finds hosts that are listed twice. The list may be
/// missing. Members that it does not name come last.
void read_hosts(Reader& reader, const YAML::Node& node, const Members& members, Loaded& into);

/// The settings of one entry of `meters`.
Table meter_table(MeterSettings& meter);

/// Reads the section `meters`, which may be missing. Call it after read_hosts().
void read_meters(Reader& reader, const YAML::Node& node, Loaded& into);

}  // namespace drivers::config
