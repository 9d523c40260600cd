// The subcommands of nemuri. Each add_X() declares one, with its options, help and example. Its
// callback runs it and sets the exit code: 0 ok, 1 failed, 2 bad usage or configuration.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace commands {

inline constexpr int kFailed = 1;
inline constexpr int kBadUsage = 2;

/// Prints what `nemuri doctor` finds, and returns its exit code.
int run_doctor(const std::string& config_file);

void add_all(CLI::App& app, int& exit_code);
/// Turns `vm start web1` into `start web1`, `host ready h1` into `maintenance --end h1`, and so on.
std::vector<std::string> without_noun(std::vector<std::string> words);

void add_run(CLI::App& app, int& exit_code);
/// The agent also reads options from a file, so wrong options are a CLI::ParseError.
void add_agent(CLI::App& app, int& exit_code);
void add_tail(CLI::App& app, int& exit_code);
void add_status(CLI::App& app, int& exit_code);
void add_explain(CLI::App& app, int& exit_code);
void add_energy(CLI::App& app, int& exit_code);
void add_report(CLI::App& app, int& exit_code);
void add_calibrate(CLI::App& app, int& exit_code);
void add_power(CLI::App& app, int& exit_code);
void add_maintenance(CLI::App& app, int& exit_code);
void add_sleep(CLI::App& app, int& exit_code);
void add_migrate(CLI::App& app, int& exit_code);
void add_start(CLI::App& app, int& exit_code);
void add_stop(CLI::App& app, int& exit_code);
/// Also adds `place`.
void add_create(CLI::App& app, int& exit_code);
/// Also adds `resume`.
void add_pause(CLI::App& app, int& exit_code);
void add_join(CLI::App& app, int& exit_code);
void add_doctor(CLI::App& app, int& exit_code);
void add_wake(CLI::App& app, int& exit_code);
void add_replay(CLI::App& app, int& exit_code);
void add_sim(CLI::App& app, int& exit_code);
void add_version(CLI::App& app, int& exit_code);

}  // namespace commands
