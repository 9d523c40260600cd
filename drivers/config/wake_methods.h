// The list `wake` of a host. Each wake method is a map with one key, which names its kind.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

/// One wake method of each kind, with its defaults.
const std::vector<WakeMethodSettings>& wake_methods();

/// The keys that have no default.
std::set<std::string> required_keys(const WakeMethodSettings& method);

/// The settings of one method. Empty for `exec`, which is an argument list.
Table wake_method_table(WakeMethodSettings& method);

/// The settings of `ipmi` besides its address and its login, with `prefix` before each key.
Table ipmi_connection_table(IpmiSettings& method, const std::string& prefix);

/// Reads a host's `wake` list. `key` names the list in faults, such as "hosts.h1.wake".
void read_wake_methods(Reader& reader, const std::string& key, const YAML::Node& node,
                       std::vector<WakeMethodSettings>& into);

/// Formats the method as in conf.yaml.
std::string show(const WakeMethodSettings& method);

/// Returns the prefix of error messages about one entry of a `wake` list. `place` counts from 0,
/// the text from 1: place 1 gives "hosts.h1.wake[2].ipmi.".
std::string label_of(const std::string& key, std::size_t place, const WakeMethodSettings& method);

}  // namespace drivers::config
