// The section `schedule` of conf.yaml: office hours and minimums.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

/// The settings of one entry. They do not set its `time`.
Table schedule_table(actors::ScheduleEntry& entry);

/// `key`: the list's name in faults.
void read_schedule(Reader& reader, const YAML::Node& node, const std::string& key,
                   actors::Settings& into);

}  // namespace drivers::config
