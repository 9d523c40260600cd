// The parts of the command line that `nemuri` and `nemuri-agent` share.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace tools::agent {

/// Adds `nemuri agent`. Its callback reads an options file, so it may throw
/// CLI::ParseError.
void add_agent(CLI::App& app, int& exit_code);

/// Returns an error text if `text` is not an IP address or a host name. Empty: it is valid.
std::string no_address(const std::string& text);

}  // namespace tools::agent
