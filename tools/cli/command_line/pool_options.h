// What the declarations of all commands share: their section in --help, and the way to their pool.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <memory>

#include "tools/base/find_pool.h"
#include "tools/cli/operation.h"

namespace tools::cli {

// The sections of `nemuri --help`. A command without one is listed at the end.
inline constexpr const char* kSetUp = "Set up";
inline constexpr const char* kWatch = "Watch";
inline constexpr const char* kVms = "VMs";
inline constexpr const char* kHosts = "Hosts";
inline constexpr const char* kPool = "Pool";
inline constexpr const char* kStudy = "Study";

/// Declares a command. `parent` is the program, or one of its groups `vm`, `host` and `pool`.
CLI::App& add_command(CLI::App& parent, const char* section, const char* name, const char* what,
                      const char* footer);

/// The words that name a command, without the program: "pool pause".
std::string words_of(const CLI::App& command);

/// Declares --config, --state-dir and --socket. Returns what the user gives there.
std::shared_ptr<PoolAddress> add_pool_options(CLI::App& command);

/// Declares these options, too. The command then finds its pool, and calls `action`.
void on_pool(CLI::App& command, int& exit_code, Needs needs,
             std::function<int(const PoolAddress&)> action);

/// The same for a command whose options have a member `socket`, `config` or `state_dir`.
template <class T>
void on_pool(CLI::App& command, int& exit_code, Needs needs, const std::shared_ptr<T>& options,
             std::invocable<const T&> auto action) {
  on_pool(command, exit_code, needs, [options, action](const PoolAddress& pool) {
    if constexpr (requires { options->socket; }) options->socket = pool.socket;
    if constexpr (requires { options->config; }) options->config = pool.config;
    if constexpr (requires { options->state_dir; }) options->state_dir = pool.state_dir;
    return action(*options);
  });
}

/// Lets the command send a request to the controller, and print its progress. Returns the request,
/// for the command's options to fill.
template <class Request>
Request& sends(CLI::App& command, int& exit_code) {
  const auto request = std::make_shared<Request>();
  on_pool(command, exit_code, Needs::controller, [&command, request](const PoolAddress& pool) {
    return run_command(words_of(command), pool.socket, *request);
  });
  return *request;
}

/// Declares the names of hosts.
CLI::Option* add_host_names(CLI::App& command, std::vector<actors::HostId>& hosts,
                            const char* what);

// Each of these declares the commands of its file. Their callbacks set the exit code.
void add_set_up_commands(CLI::App& app, int& exit_code);
void add_plan_command(CLI::App& app, int& exit_code);
void add_watch_commands(CLI::App& app, int& exit_code);
/// `program` gets the words after the `--` of `inhibit` and `reboot`, before they run.
void add_operator_commands(CLI::App& app, int& exit_code, const std::vector<std::string>& program);
void add_study_commands(CLI::App& app, int& exit_code);

/// Parses a time option (`500ms`, `10s`, `5m`, `1h`) into milliseconds. The unit is required.
CLI::Option* as_time(CLI::Option* option);
/// Checks that a text option is a period before now, a time of day, or a date; see moment_of().
CLI::Option* as_moment(CLI::Option* option);

}  // namespace tools::cli
