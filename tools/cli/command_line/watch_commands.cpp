// The options and help texts of the commands that only read.
#include <memory>

#include "tools/base/moment.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/commands.h"

namespace tools::cli {

namespace {

/// Adds --json, and lets the command ask the controller.
void on_status(CLI::App& command, int& exit_code, const std::shared_ptr<StatusOptions>& options,
               int (*action)(const StatusOptions&)) {
  command.add_flag("--json", options->json, "Print one line of JSON");
  on_pool(command, exit_code, Needs::controller, options, action);
}

void on_tables(CLI::App& command, int& exit_code, const std::shared_ptr<StatusOptions>& options,
               int (*action)(const StatusOptions&)) {
  command.add_flag("--wide", options->wide, "Show all rows and columns, and break no line");
  on_status(command, exit_code, options, action);
}

void add_status(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App& command = add_command(
      app, kWatch, "status", "Shows the hosts, and the VMs that move, wait or need attention",
      "Example: nemuri status --json | python3 -m json.tool\n"
      "MEMORY of a host: what its VMs have or use, and the most that nemuri admits there.\n"
      "NEEDED: what their guests need of that. It is less only with memory.reclaim.");
  command.add_flag("--power", options->power, "Show how reliably and how fast each host wakes");
  command.add_flag("--meters", options->meters, "Show what each watt meter reads, or why it fails");
  on_tables(command, exit_code, options, cli::status);
}

void add_lists(CLI::App& app, int& exit_code) {
  on_tables(add_command(*app.get_subcommand("vm"), kVms, "list",
                        "Lists the VMs, also those that are shut off", "Example: nemuri vm list"),
            exit_code, std::make_shared<StatusOptions>(), cli::list_vms);
  on_tables(add_command(*app.get_subcommand("host"), kHosts, "list",
                        "Lists the hosts, with their versions", "Example: nemuri host list"),
            exit_code, std::make_shared<StatusOptions>(), cli::list_hosts);
}

// It has no section, so the help does not list it.
void add_names(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App& command =
      add_command(app, "", "names", "Prints the names that the shell completes", "");
  command.add_option("kind", options->name)
      ->required()
      ->check(CLI::IsMember({"vms", "hosts", "all"}));
  on_pool(command, exit_code, Needs::controller, options, cli::print_names);
}

void add_tail(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<TailOptions>();
  CLI::App& command =
      add_command(app, kWatch, "tail", "Shows each change when it happens, and the reason",
                  "Examples: nemuri tail --vm web1 --since 10m\n"
                  "          nemuri tail --since 02:00 --until 03:00");
  command.add_option("--vm", options->vm, "Show only this VM (name or UUID)");
  command.add_option("--host", options->host, "Show only this host");
  command.add_flag("--json", options->json, "Print all lines as JSON");
  command.add_flag("--verbose", options->verbose, "Also show each step of a migration");
  CLI::Option* since = as_moment(command.add_option(
      "--since", options->since, "Begin with the lines of the last 10m or 3d, or since 02:50"));
  as_moment(
      command.add_option("--until", options->until, "End with the past lines up to this time"))
      ->needs(since);
  command.add_flag("!--no-follow", options->follow, "End after the past lines")->needs(since);
  on_pool(command, exit_code, Needs::controller, options, cli::tail);
}

void add_explain(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App& command =
      add_command(app, kWatch, "explain",
                  "Shows why a host does not sleep, where a VM could move, or why it was slow",
                  "Examples: nemuri explain srv2\n          nemuri explain web1\n"
                  "          nemuri explain web1 --since 12h");
  as_moment(command.add_option("--since", options->since,
                               "For a VM: show its load, waits, hosts and moves, for up to 7d"));
  command.add_option("name", options->name, "A host, or a VM (name or UUID)")->required();
  on_status(command, exit_code, options, cli::explain);
}

/// Adds --since and --month, and lets the command read the energy files.
void on_energy(CLI::App& command, int& exit_code, const std::shared_ptr<EnergyOptions>& options,
               int (*action)(const EnergyOptions&)) {
  const auto check_month = [](const std::string& text) -> std::string {
    if (month_of(text, wall_clock())) return {};
    return "'" + text + "' is no month; write one such as 2027-03, last or this";
  };
  CLI::Option* since = as_time(command.add_option(
      "--since", options->since_ms, "How far back, such as 12h or 30d; default: 24h"));
  command.add_option("--month", options->month, "A calendar month: 2027-03, last or this")
      ->option_text("MONTH")
      ->check(CLI::Validator{check_month, ""})
      ->excludes(since);
  on_pool(command, exit_code, Needs::records, options, action);
}

void add_energy(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App& command =
      add_command(app, kWatch, "energy", "Prints how much energy the pool used and saved",
                  "Examples: nemuri energy --by host\n"
                  "          nemuri energy --since 30d --csv > energy.csv");
  command.add_option("--by", options->by, "pool, host, vm or cause")
      ->check(CLI::IsMember({"pool", "host", "vm", "cause"}))
      ->capture_default_str();
  CLI::Option* json =
      command.add_flag("--json", options->json, "Print everything as JSON, in joules");
  command
      .add_flag("--csv", options->csv,
                "Print a row for each host or VM, in joules, for a spreadsheet")
      ->excludes(json);
  on_energy(command, exit_code, options, cli::print_energy);
}

void add_report(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App& command = add_command(
      app, kWatch, "report", "Writes a web page on the energy, money and CO2 that the pool saved",
      "Example: nemuri report --month last --out /tmp/month.html");
  command.add_option("--out", options->out, "The page")->capture_default_str();
  on_energy(command, exit_code, options, cli::write_report);
}

void add_calibrate(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App& command =
      add_command(app, kStudy, "calibrate", "Prints the power of a host that has a watt meter",
                  "Example: nemuri calibrate srv1");
  command.add_option("host", options->host, "Name of the host")->required();
  command.add_flag("--json", options->json, "Print one line of JSON");
  on_energy(command, exit_code, options, cli::calibrate);
}

}  // namespace

void add_watch_commands(CLI::App& app, int& exit_code) {
  add_status(app, exit_code);
  add_lists(app, exit_code);
  add_names(app, exit_code);
  add_tail(app, exit_code);
  add_explain(app, exit_code);
  add_energy(app, exit_code);
  add_report(app, exit_code);
  add_calibrate(app, exit_code);
}

}  // namespace tools::cli
