// Files that only the user of nemuri may read: secrets, access lists, names.
#pragma once

#include <string>
#include <string_view>

#include "reactor/fd.h"
#include "reactor/result.h"

namespace drivers::os {

/// Mode bits that let other users enter the state folder, so that they can reach its sockets.
inline constexpr unsigned kPassThrough = 0011;

/// Creates the folder with mode 0700, and its parents. An existing folder must belong to our user,
/// and others must have no rights there but those in the mode `allowed`.
reactor::Result<reactor::Unit> make_private_folder(const std::string& path, unsigned allowed = 0);

/// Replaces the file atomically, with mode 0600. The new file survives a power cut.
reactor::Result<reactor::Unit> write_private_file(const std::string& path, std::string_view text);

/// Returns the file's text without newlines at its end. Empty if there is no such file.
reactor::Result<std::string> read_small_file(const std::string& path);

/// Returns the first line of the file. Errors: unreachable (missing or not readable), refused
/// (others may read it, too), malformed (empty or longer than 512 bytes).
reactor::Result<std::string> read_password(const std::string& path);

}  // namespace drivers::os
