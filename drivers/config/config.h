// Reads conf.yaml. The result is either all settings or all faults.
//
// A file with a fault is refused completely, because half of the settings may be worse than
// none. A warning is a mistake that cannot harm a VM or a host, so the pool runs in spite of it.
// table.h lists the settings.
#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/settings.h"
#include "drivers/settings.h"

namespace drivers::config {

struct Fault {
  int line = 1, column = 1;  ///< from 1, as in editors; 0: not in the file
  std::string key;           ///< "paper2011.min_relief"; empty: the file as a whole
  std::string message;       ///< what is wrong, and what to write
};
using Faults = std::vector<Fault>;  ///< sorted by line and column

struct Loaded {
  actors::Settings settings;
  DriverSettings drivers;
  std::string text{};  ///< of the file
  Faults warnings{};
};

std::vector<actors::HostId> host_names(const Loaded& config);

/// Explains all settings, in Markdown. This is the text of docs/settings.md.
std::string reference();

/// Parses the text of a conf.yaml.
std::variant<Loaded, Faults> read(std::string_view text);

/// Reads a file of at most 4 MiB. An unreadable file is a fault, too. Adds the hosts that have
/// joined the pool (members.h), except for `left_out`.
std::variant<Loaded, Faults> load(const std::string& path, const std::string& left_out = {});

/// Like load(), for a text that was read already.
std::variant<Loaded, Faults> load_text(std::string_view text, const std::string& left_out = {});

/// Reads what it can of a file that may have faults, but none of its lists. That is enough
/// to find a controller's socket, or to send an alert. None: the file cannot be read.
std::optional<Loaded> load_leniently(const std::string& path);

/// "conf.yaml:12:5: paper2011.min_relief: ..."
std::string to_text(const Fault& fault, std::string_view file);
/// Formats all faults.
std::string to_text(const Faults& faults, std::string_view file, std::string_view between = "\n");

struct Change {
  std::string text;            ///< "window: 10s -> 20s"
  bool needs_restart = false;  ///< the old value applies until nemuri restarts
};

/// The differences between two configurations, in the order of the table.
std::vector<Change> difference(Loaded before, Loaded after);

}  // namespace drivers::config
