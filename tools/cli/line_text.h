// Lines of the tail socket, and how they look on a terminal.
#pragma once

#include <string>

#include "actors/base/fields.h"

namespace tools::cli {

/// The name to print for a line of the tail or an entry of the status. If a VM's name looks like a
/// UUID, returns its own UUID. A command would take that name for the UUID of another VM.
std::string shown_name(const actors::Json& entry);

/// Formats a line of the tail for a terminal, for example:
/// "14:03:07.412  vm web1           running -> waiting        h1 is overloaded: ..."
std::string to_terminal(const actors::Json& line, bool colour);

/// True if the line is about this VM (name or UUID) and this host. An empty argument matches all.
bool is_about(const actors::Json& line, const std::string& vm, const std::string& host);

/// Formats an age for the status: "1m 5s", "20.1s".
std::string age_text(std::int64_t ms);
}  // namespace tools::cli
