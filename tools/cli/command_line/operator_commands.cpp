// The options and help texts of the commands that act on VMs, hosts and the pool.
#include <memory>

#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/commands.h"
#include "tools/cli/uri.h"

namespace tools::cli {

namespace {

void add_no_wait(CLI::App& command, api::Command& request, const char* what) {
  request.wait = true;
  command.add_flag_callback("--no-wait", [&request] { request.wait = false; }, what);
}

void add_definition(CLI::App& command, DefinitionOptions& options) {
  command.add_option("file", options.file, "Definition of the VM in libvirt's XML")
      ->required()
      ->check(CLI::ExistingFile);
  command.add_option("--on", options.request.to.text, "Host; default: nemuri chooses one");
}

void add_uri(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<UriOptions>();
  CLI::App& command = add_command(
      app, kVms, "uri", "Prints the libvirt address of the whole pool, for virsh and other tools",
      "Examples: nemuri uri\n"
      "          nemuri uri --ssh root@srv1\n"
      "Give it to `virsh -c`, or put it into LIBVIRT_DEFAULT_URI. It is for root and "
      "socket.admin_group.");
  command.add_option("--ssh", options->ssh,
                     "Print the address for another machine, which logs in here as USER@MACHINE");
  command.add_flag("--read-only", options->read_only,
                   "Print the address for monitoring, which socket.group may use");
  on_pool(command, exit_code, Needs::controller, options, print_uri);
}

void add_create(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<DefinitionOptions>();
  CLI::App& command =
      add_command(app, kVms, "create", "Creates a VM and starts it",
                  "Examples: nemuri create web1.xml\n"
                  "          nemuri create --on srv2 web1.xml\n"
                  "nemuri wakes a host if no awake host has room. Create the disks before.");
  add_definition(command, *options);
  add_no_wait(command, options->request, "Do not wait until it runs");
  on_pool(command, exit_code, Needs::controller, options, cli::create);
}

void add_place(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<DefinitionOptions>();
  CLI::App& command =
      add_command(app, kVms, "place", "Prints the host on which nemuri would create a VM",
                  "Example: nemuri place web1.xml\n"
                  "For tools that create VMs themselves. Changes nothing.");
  add_definition(command, *options);
  command.add_flag("--json", options->json, "Print one line of JSON");
  on_pool(command, exit_code, Needs::controller, options, cli::place);
}

void add_vm_name(CLI::App& command, auto& request) {
  command.add_option("vm", request.name, "Name or UUID of the VM")->required();
  add_no_wait(command, request, "Do not wait until it is done");
}

void add_start(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(
      app, kVms, "start", "Starts a VM that is shut off",
      "Example: nemuri start web1\n"
      "nemuri starts the VM on the host that defines it, and wakes this host if it sleeps. If that "
      "host lacks room, storage or a network, nemuri moves the VM to another one.\n"
      "It refuses if several hosts define the VM. It also refuses if the VM might be running, for "
      "example while a host does not answer.");
  add_vm_name(command, sends<api::Start>(command, exit_code));
}

void add_stop(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(app, kVms, "stop", "Shuts a VM down",
                                  "Examples: nemuri stop web1\n"
                                  "          nemuri stop --now web1\n"
                                  "The command waits until the VM is off. If the guest does not "
                                  "react, press Ctrl-C and use --now.");
  auto& request = sends<api::Stop>(command, exit_code);
  add_vm_name(command, request);
  command.add_flag(
      "--now", request.at_once,
      "Do not ask the guest: like pulling the power cord. Also works during a migration");
}

void add_migrate(CLI::App& app, int& exit_code) {
  CLI::App& command =
      add_command(app, kVms, "migrate", "Moves a VM to another host",
                  "Examples: nemuri migrate web1 srv2\n"
                  "          nemuri migrate web1\n"
                  "          nemuri migrate --cancel web1\n"
                  "nemuri wakes the host if it sleeps. The VM then stays there for hold.manual.");
  const auto request = std::make_shared<api::Migrate>();
  add_vm_name(command, *request);
  CLI::Option* host = command.add_option("host", request->to.text,
                                         "Host to which it moves; default: nemuri chooses one");
  const CLI::Option* cancel =
      command.add_flag("--cancel")
          ->description("Call off its move, unless it has switched to postcopy")
          ->excludes(host);
  on_pool(command, exit_code, Needs::controller, [request, cancel](const PoolAddress& pool) {
    if (cancel->count() == 0) return run_command("migrate", pool.socket, *request);
    return run_command("migrate", pool.socket,
                       api::CancelMigration{{request->wait}, request->name});
  });
}

/// The time until the next local time `clock`, such as 18:00. None: `clock` is not HH:MM.
std::optional<std::chrono::seconds> time_until(const std::string& clock) {
  const std::time_t now = std::time(nullptr);
  std::tm then{};
  localtime_r(&now, &then);
  then.tm_sec = 0;
  const char* end = strptime(clock.c_str(), "%H:%M", &then);
  if (end == nullptr || *end != '\0') return std::nullopt;
  then.tm_isdst = -1;  // daylight saving time may begin or end before then
  if (std::tm today = then; std::mktime(&today) <= now) ++then.tm_mday;
  return std::chrono::seconds{std::mktime(&then) - now};
}

/// Replaces a time of day by the milliseconds until then. Returns an error text, or nothing.
std::string clock_to_ms(std::string& text) {
  const auto left = time_until(text);
  if (!left) return text + " is no time of day; write it like 18:00";
  text = std::to_string(std::chrono::milliseconds{*left}.count());
  return {};
}

std::string no_length(const std::string& ms) {
  constexpr double kMax = 366.0 * 24 * 3'600'000;
  const double length = std::strtod(ms.c_str(), nullptr);
  return length >= 1 && length <= kMax ? "" : "must be from 1ms to 366d";
}

/// Adds --for and --until. Both set `time`.
void add_end_time(CLI::App& command, std::optional<reactor::Duration>& time) {
  const auto set = [&time](std::int64_t ms) { time.emplace(ms); };
  CLI::Option* length = as_time(command.add_option_function<std::int64_t>(
                                    "--for", set, "End it after this time, such as 30m or 2h"))
                            ->check(CLI::Validator{no_length, ""});
  command
      .add_option_function<std::int64_t>("--until", set,
                                         "End it at this time of day, such as 18:00")
      ->option_text("HH:MM")
      ->transform(CLI::Validator{clock_to_ms, ""})
      ->excludes(length);
}

void add_maintenance(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(
      app, kHosts, "maintenance", "Moves all VMs away from a host, so that you can work on it",
      "Examples: nemuri maintenance srv2 --until 18:00\n"
      "          nemuri maintenance --end srv2\n"
      "Without --for and --until, the maintenance lasts until you use --end.\n"
      "The command waits until the host is empty. Ctrl-C ends only the waiting.");
  auto& request = sends<api::Maintenance>(command, exit_code);
  add_host_names(command, request.hosts, "Names of hosts")->required();
  add_end_time(command, request.time);
  command
      .add_flag_callback(
          "--end", [&request] { request.on = false; },
          "End the maintenance: the host takes VMs again, and may sleep")
      ->excludes("--for")
      ->excludes("--until");
  command
      .add_flag_callback(
          "--dry-run", [&request] { request.dry_run = true; },
          "Only show where the VMs would go; exit code 1 if one cannot leave")
      ->excludes("--end");
  add_no_wait(command, request, "Do not wait until the hosts are empty");
}

void add_reboot(CLI::App& app, int& exit_code, const std::vector<std::string>& program) {
  auto options = std::make_shared<RebootOptions>();
  CLI::App& command = add_command(
      app, kHosts, "reboot", "Reboots hosts in turn, while their VMs run on the others",
      "Examples: nemuri reboot srv2\n"
      "          nemuri reboot --all -- ./upgrade.sh\n"
      "nemuri wakes each host, empties it, runs your command with the host's name in NEMURI_HOST, "
      "reboots it, and checks its storage. It stops at the first host that fails.\n"
      "Ctrl-C interrupts your command while it runs. Otherwise it ends only this program, and the "
      "next host that needs the command waits.");
  add_host_names(command, options->hosts, "Names of hosts");
  command.add_flag("--all", options->all,
                   "All hosts that serve no storage, and are not in maintenance");
  command.add_flag("--continue", options->resumes,
                   "Follow the last reboot again, and retry its host if it has stopped");
  command.add_flag("--cancel", options->cancels, "Give the last reboot up");
  command
      .add_flag("--dry-run", options->dry_run,
                "Only check that all VMs can move, and show the order")
      ->excludes("--continue")
      ->excludes("--cancel");
  as_time(command.add_option("--timeout", options->timeout_ms,
                             "The longest time for each run of the command; default: 1h"));
  on_pool(command, exit_code, Needs::controller, options,
          [&program](const RebootOptions& given) { return cli::reboot(given, program); });
}

void add_sleep(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(
      app, kHosts, "sleep", "Puts an empty host to sleep, even if you have just used it",
      "Example: nemuri sleep srv2\n"
      "Without this command, the host stays awake for power.manual_grace after you used it.\n"
      "The host still waits for power.idle_before_sleep and power.min_awake.");
  auto& request = sends<api::Sleep>(command, exit_code);
  add_host_names(command, request.hosts, "Names of hosts")->required();
  add_no_wait(command, request, "Do not wait until the hosts sleep");
}

void add_wake(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<WakeOptions>();
  CLI::App& command = add_command(
      app, kHosts, "wake", "Wakes hosts as conf.yaml says; works without the controller",
      "Examples: nemuri wake server1 server2\n"
      "          nemuri wake --all\n"
      "Tries the `wake` entries of a host in order. It tries the next one if a request fails, or\n"
      "if the power state is not on after --watch. Until then, it repeats the request every 10 s.\n"
      "If the controller runs, the host stays awake for power.manual_grace.\n"
      "Exit codes: 0 all requests were sent, 1 not all, 2 wrong usage or configuration.");
  command.add_option("HOST", options->hosts, "Names of hosts in conf.yaml");
  command.add_flag("--all", options->all, "Wake all hosts that have `wake` in conf.yaml");
  as_time(
      command.add_option("--watch", options->watch_ms,
                         "How long to wait until the power state is on, 0s to 10m; default: 1m"))
      ->check(CLI::Range(0, 600'000));
  on_pool(command, exit_code, Needs::hosts, options, cli::wake_them);
}

void add_inhibit(CLI::App& app, int& exit_code, const std::vector<std::string>& program) {
  auto options = std::make_shared<InhibitOptions>();
  api::Inhibit& request = options->request;
  CLI::App& command =
      add_command(app, kPool, "inhibit", "Keeps VMs where they are, and their hosts awake",
                  "Examples: nemuri inhibit web1 -- ./backup.sh web1\n"
                  "          nemuri inhibit srv2 --for 2h\n"
                  "          nemuri inhibit --all --what sleep --until 18:00\n"
                  "          nemuri inhibit --end web1\n"
                  "nemuri first wakes the hosts, and waits for running migrations. With a command, "
                  "the inhibitor ends when that does, and NEMURI_HOST names the host. `nemuri "
                  "status` lists all inhibitors.");
  command.add_option("subject", request.subject, "A VM or a host");
  command.add_flag("--all", options->all, "All VMs and hosts");
  const auto set_what = [&request](const std::string& word) {
    request.what = word == "sleep" ? actors::Inhibit::sleep : actors::Inhibit::all;
  };
  command
      .add_option_function<std::string>(
          "--what", set_what, "With sleep, VMs still move to end an overload; default: all")
      ->check(CLI::IsMember({"all", "sleep"}));
  add_end_time(command, request.time);
  command.add_option("--name", request.name,
                     "Name of the inhibitor; default: yours, or the command's");
  command.add_option("--why", request.why, "The reason, for `nemuri status`");
  command
      .add_flag("--end", request.end,
                "End its inhibitors; if there are several, or a program is at work, add --name")
      ->excludes("--for")
      ->excludes("--until");
  add_no_wait(command, request, "Do not wait for wakes and migrations");
  on_pool(command, exit_code, Needs::controller, options,
          [&program](const InhibitOptions& given) { return cli::inhibit(given, program); });
}

api::Inhibit& sends_pause(CLI::App& command, int& exit_code) {
  return sends<api::Inhibit>(command, exit_code) = {{},
                                                    "",
                                                    actors::kPauseName,
                                                    actors::Inhibit::pause,
                                                    "somebody typed nemuri pool pause"};
}

void add_pause(CLI::App& app, int& exit_code) {
  CLI::App& command =
      add_command(*app.get_subcommand("pool"), kPool, "pause",
                  "Stops nemuri from moving VMs and from putting hosts to sleep",
                  "Example: nemuri pool pause --for 2h --wait\n"
                  "Without --for and --until, the pause lasts until `nemuri pool resume`.\n"
                  "Migrations that have begun continue. Ctrl-C ends only the waiting for them.");
  auto& request = sends_pause(command, exit_code);
  add_end_time(command, request.time);
  command.add_flag("--wait", request.wait, "Wait until no migration runs");
}

void add_resume(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(*app.get_subcommand("pool"), kPool, "resume", "Ends a pause",
                                  "Example: nemuri pool resume");
  sends_pause(command, exit_code).end = true;
}

void add_recover(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<RecoverOptions>();
  CLI::App& command = add_command(
      app, kVms, "recover", "Repairs a VM, or starts the VMs of a dead host elsewhere",
      "Examples: nemuri recover web1\n"
      "          nemuri recover srv2\n"
      "The command lists all copies, says what it would do, and asks you. If it is not sure, it "
      "changes nothing.\n"
      "For a host in maintenance, it moves the VMs that are shut off and are still there, or says "
      "why it cannot.");
  command.add_option("name", options->request.name, "A host, or the name or UUID of a VM")
      ->required();
  actors::RepairOptions& known = options->request.options;
  const auto add_host = [&](const char* name, std::optional<actors::HostId>& host,
                            const char* what) {
    const auto set = [&host](const std::string& text) { host = actors::HostId{text}; };
    command.add_option_function<std::string>(name, set, what)->type_name("HOST");
  };
  add_host("--keep", known.keep, "The host that has the right copy or definition");
  add_host("--on", known.on, "The host that gets a VM which runs nowhere");
  command.add_flag("--give-up", known.give_up, "Drop the VM's memory, and boot it again");
  command.add_flag("--host-is-off", known.host_is_off,
                   "You have cut the host's power. If it still runs, its VMs will run twice");
  auto* yes = command.add_flag("--yes", options->yes, "Do not ask");
  command.add_flag("--dry-run", options->dry_run, "Only show the plan")->excludes(yes);
  command.add_flag("--json", options->json, "Only show the plan, as JSON")->excludes(yes);
  on_pool(command, exit_code, Needs::controller, options, cli::run_recover);
}

}  // namespace

void add_operator_commands(CLI::App& app, int& exit_code, const std::vector<std::string>& program) {
  add_uri(app, exit_code);
  add_create(app, exit_code);
  add_place(app, exit_code);
  add_start(app, exit_code);
  add_stop(app, exit_code);
  add_migrate(app, exit_code);
  add_recover(app, exit_code);
  add_maintenance(app, exit_code);
  add_reboot(app, exit_code, program);
  add_sleep(app, exit_code);
  add_wake(app, exit_code);
  add_inhibit(app, exit_code, program);
  add_pause(app, exit_code);
  add_resume(app, exit_code);
}

}  // namespace tools::cli
