// The options and help texts of the commands that set up a pool.
#include <memory>

#include "tools/command_line/options.h"
#include "tools/command_line/pool_options.h"
#include "tools/commands/commands.h"

namespace command_line {

using commands::Needs;

namespace {

void add_run(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<commands::RunOptions>();
  CLI::App& command = add_command(
      app, kSetUp, "run", "Runs the controller: decides which VMs move and which hosts sleep",
      "Examples: nemuri run --config /etc/nemuri/conf.yaml --dry-run\n"
      "          nemuri run --simulate tests/scenarios/day --state-dir /tmp/day\n"
      "Signals: SIGHUP reads conf.yaml again; SIGTERM and SIGINT wait for running migrations, then "
      "end.");
  command
      .add_option("--config", options->config,
                  "Settings of the pool; `nemuri settings` explains them")
      ->envname("NEMURI_CONFIG")
      ->capture_default_str();
  command.add_flag("--dry-run", options->dry_run,
                   "Show what nemuri would do; move no VM and put no host to sleep");
  command.add_flag("--check", options->check, "Check the settings, list all faults, and end");
  auto* simulate =
      command.add_option("--simulate", options->simulate,
                         "Simulate the hosts of this scenario in real time; no libvirt is needed");
  command
      .add_option("--state-dir", options->state_dir,
                  "Folder for the Redis and the socket of a simulation; default: a temporary one")
      ->needs(simulate);
  command.callback([options, &exit_code] { exit_code = commands::run_controller(*options); });
}

void add_join(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<commands::JoinOptions>();
  CLI::App& command = add_command(
      app, kSetUp, "join", "Prints a command that sets up the agent of a host",
      "Examples: nemuri join srv2 10.0.0.2\n"
      "          nemuri join srv2 10.0.0.2 | ssh 10.0.0.2 sh\n"
      "The printed command works once, and for an hour. The package nemuri-agent must be\n"
      "installed on the host. If you type `nemuri join` in a terminal, it waits until the host\n"
      "has joined, and then prints what `nemuri doctor` finds.");
  command.add_option("host", options->host, "Name of the host in conf.yaml")->required();
  command
      .add_option("address", options->address,
                  "Address at which the controller and other hosts reach it")
      ->required()
      ->check(CLI::Validator{no_address, ""});
  on_pool(command, exit_code, Needs::hosts, options, commands::join);
}

void add_doctor(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<commands::DoctorOptions>();
  CLI::App& command = add_command(
      app, kSetUp, "doctor",
      "Checks which VM can migrate to which host, and says what to do if it cannot",
      "Example: nemuri doctor web1\n"
      "Changes no VM. Without Redis, it checks only hosts that have libvirt_uri.\n"
      "Exit codes: 0 every VM can migrate to every host that answered, 1 a VM cannot, or no host\n"
      "answered, 2 wrong usage or configuration.");
  command.add_option(
      "VM", options->vms,
      "Names or UUIDs of VMs, or XML files of VMs that do not run yet; default: all running VMs");
  command.add_flag("--json", options->json, "Print one line of JSON");
  command
      .add_option("--limit", options->limit_ms,
                  "How long to wait for Redis and for each libvirt, 1s to 60s; default: 5s")
      ->option_text("TIME")
      ->transform(time_with_unit())
      ->check(CLI::Range(1'000, 60'000));
  on_pool(command, exit_code, Needs::hosts, options, commands::run_doctor);
}

void add_power_test(CLI::App& app, int& exit_code) {
  CLI::App& power = add_command(app, kSetUp, "power", "Tests that hosts can sleep and wake",
                                "Example: nemuri power test --all-empty");
  power.require_subcommand(1);
  auto options = std::make_shared<commands::TestOptions>();
  CLI::App& command = add_command(
      power, kSetUp, "test", "Puts empty hosts to sleep and wakes them again, one after the other",
      "Example: nemuri power test server1\n"
      "Exit codes: 0 every host slept and woke, 1 one did not, 2 wrong usage.");
  command.add_option("host", options->hosts, "Names of hosts without VMs");
  command.add_flag("--all-empty", options->all_empty, "Test all hosts without VMs that may sleep");
  on_pool(command, exit_code, Needs::controller, options, commands::test_power);
}

void add_settings(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(app, kSetUp, "settings",
                                  "Explains all settings of conf.yaml, with their defaults",
                                  "Example: nemuri settings | grep timeout");
  auto json = std::make_shared<bool>(false);
  command.add_flag("--json", *json, "Print one line of JSON");
  command.callback([json, &exit_code] { exit_code = commands::print_settings(*json); });
}

}  // namespace

void add_set_up_commands(CLI::App& app, int& exit_code) {
  add_join(app, exit_code);
  add_doctor(app, exit_code);
  add_power_test(app, exit_code);
  add_settings(app, exit_code);
  add_run(app, exit_code);
  add_agent(app, exit_code);
  app.get_subcommand("agent")->group(kSetUp);
}

}  // namespace command_line
