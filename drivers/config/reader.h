// Reads the YAML tree by a table of settings, and collects all faults with their places.
//
// It continues after each fault, so that an operator sees all of them at once. It remembers the
// place of each key for the checks in contradictions.h.
#pragma once

#include <yaml-cpp/yaml.h>

#include <map>
#include <set>

#include "drivers/config/config.h"
#include "drivers/config/setting.h"

namespace drivers::config {

/// The position of each key in conf.yaml.
using Places = std::map<std::string, YAML::Mark>;

class Reader {
 public:
  /// A YAML map and the settings that it may contain. Faults name a key as `label` + the setting's
  /// key. `path` is the section that is being read.
  struct Section {
    const Table& table;
    std::string label, path;
    std::set<std::string> besides;  ///< keys that are read elsewhere
  };

  void map(const YAML::Node& node, const Section& section);
  void fault(const YAML::Mark& mark, std::string key, std::string message);
  /// Returns a message with the place of this key, for Loaded::warnings.
  Fault warning(const std::string& key, std::string message) const;
  /// Reads an argument list. Returns false if the list has a fault.
  bool command(const std::string& key, const YAML::Node& node, std::vector<std::string>& into);

  const Places& places() const { return places_; }
  /// The position of the key, or `other` if the key is missing.
  YAML::Mark place(const std::string& key, const YAML::Mark& other = {}) const;
  /// Reports a fault for each misspelt host or label in the list at `key`.
  void check_hosts(const std::string& key, const std::vector<std::string>& words,
                   const std::vector<actors::HostConfig>& hosts);
  /// True if this key has a fault. Do not rely on its value then.
  bool faulty(const std::string& key) const { return faulty_.contains(key); }
  bool any_fault() const { return !faults_.empty(); }
  Faults take_faults() &&;

 private:
  void entry(const Section& section, const YAML::Node& key, const YAML::Node& value);
  void unknown(const Section& section, const std::string& key, const YAML::Mark& mark);
  void subsection(const Section& section, const std::string& path, const YAML::Node& value);
  void value(const Setting& setting, const std::string& key, const YAML::Node& node);
  void list(const Setting& setting, const std::string& key, const YAML::Node& node);
  bool texts(const std::string& key, const YAML::Node& node, std::vector<std::string>& into);
  void read(const Names& slot, const std::string& key, const YAML::Node& node);
  void read(const Command& slot, const std::string& key, const YAML::Node& node);

  Faults faults_;
  std::set<std::string> faulty_;
  Places places_;
};

}  // namespace drivers::config
