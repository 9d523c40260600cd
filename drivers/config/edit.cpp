#include "drivers/config/edit.h"

#include <yaml-cpp/yaml.h>

#include <sstream>

namespace drivers::config {

namespace {

std::string lines_by_key(const std::string& text, const std::string& key, bool of_key) {
  std::istringstream lines{text};
  std::string out;
  bool inside = false;
  for (std::string line; std::getline(lines, line);) {
    const bool goes_on = line.empty() || line.starts_with(' ') || line.starts_with('#');
    inside = line.starts_with(key + ":") || (inside && goes_on);
    if (inside == of_key || line.empty() || line.starts_with('#')) out += line + "\n";
  }
  return out;
}

}  // namespace

std::string without_key(const std::string& text, const std::string& key) {
  return lines_by_key(text, key, false);
}

std::string only_key(const std::string& text, const std::string& key) {
  return lines_by_key(text, key, true);
}

std::string with_values(const std::string& text, const std::string& section,
                        const std::map<std::string, std::string>& values) {
  YAML::Node out;
  for (const auto& pair : YAML::Load(text)[section])
    if (!values.contains(pair.first.Scalar())) out[section][pair.first.Scalar()] = pair.second;
  for (const auto& [key, value] : values)
    if (!value.empty()) out[section][key] = value;
  return without_key(text, section) + YAML::Dump(out) + "\n";
}

}  // namespace drivers::config
