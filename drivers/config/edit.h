// Changes the text of a conf.yaml. Comments outside of the changed section stay.
#pragma once

#include <map>
#include <string>

namespace drivers::config {

/// Removes a key of the top level, with the indented lines after it.
std::string without_key(const std::string& text, const std::string& key);
/// Removes all other keys.
std::string only_key(const std::string& text, const std::string& key);

/// Sets these keys in a section, and keeps its other keys. An empty value removes its key. `text`
/// must be valid YAML.
std::string with_values(const std::string& text, const std::string& section,
                        const std::map<std::string, std::string>& values);

}  // namespace drivers::config
