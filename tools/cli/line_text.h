// How the lines of the tail look on a terminal.
#pragma once

#include "actors/api/progress.h"
#include "tools/base/command.h"

namespace tools::cli {

/// For example:
/// "14:03:07.412  vm web1           running -> waiting        h1 is overloaded: ..."
std::string to_terminal(const api::TailLine& line, bool colour);

/// True if the line is about this VM (name or UUID) and this host. An empty argument matches all.
bool is_about(const api::TailLine& line, const std::string& vm, const std::string& host);

}  // namespace tools::cli
