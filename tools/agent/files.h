// Reads and writes small files of /proc, /sys and cgroups, and reads the clocks of this host.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/time.h"

namespace tools::agent {

/// Returns the whole file. None: it cannot be read, or has more than 1 MiB.
std::optional<std::string> read_file(const std::string& path);

/// The same, but empty if it cannot be read.
std::string text_of(const std::string& path);

/// In a text with lines of the form "KEY NUMBER", the number after `key`.
std::optional<std::int64_t> value_of(std::string_view text, std::string_view key);

/// Reads a file of Linux's pressure stall information (PSI). Returns the time in which some task
/// has waited. 0: the kernel does not measure that.
std::int64_t stall_us_in(const std::string& path);

/// Returns the first word of a file. Empty: it cannot be read, or has none.
std::string first_word(const std::string& path);

/// Reads a file that contains one number. None: it cannot be read, or contains something else, such
/// as "max".
std::optional<std::int64_t> read_number(const std::string& path);

/// The names in a folder, sorted. Empty: it cannot be read.
std::vector<std::string> names_in(const std::string& folder);

/// The path of a system file for the join. Tests have a file system of their own in $NEMURI_ROOT.
std::string path_of(const std::string& path);
/// The path of a file in the folder of the join's keys, certificates and lists.
std::string pki_file(const std::string& name);

using Failure = std::optional<std::string>;  ///< an error message; none: success

/// Writes the text with one write(), because files of /sys need that. A failure also sets errno.
Failure write_file(const std::string& path, std::string_view text);

/// Removes the first line from `text` and returns it. Empty if there is none left.
std::string_view next_line(std::string_view& text);
/// Removes the first word from `text` and returns it. Empty if there is none left.
std::string_view next_word(std::string_view& text);

/// During a sleep, BOOTTIME continues, and the steady clock of the loop stops.
reactor::Duration boottime();
reactor::Duration steady_time();

}  // namespace tools::agent
