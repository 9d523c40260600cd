#include "tools/command_line/command_line.h"

#include <cstdio>
#include <map>
#include <memory>

#include "drivers/config/config.h"
#include "tools/command_line/options.h"
#include "tools/commands/commands.h"
#include "tools/sim/sim.h"

namespace command_line {

using namespace commands;

namespace {

// Each add_X() declares a subcommand with its options, help and example. Its callback runs the
// command and sets the exit code.

void add_run(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<RunOptions>();
  CLI::App* command = app.add_subcommand(
      "run", "Runs the controller: decides which VMs move and which hosts sleep");
  command->footer(
      "Examples: nemuri run --config /etc/nemuri/conf.yaml --dry-run\n"
      "          nemuri run --simulate tests/scenarios/day --state-dir /tmp/day\n"
      "Signals: SIGHUP reads conf.yaml again; SIGTERM and SIGINT wait for running migrations, then "
      "end.");
  command
      ->add_option("--config", options->config,
                   "Settings of the pool; `nemuri settings` explains them")
      ->capture_default_str();
  command->add_flag("--dry-run", options->dry_run,
                    "Show what nemuri would do; move no VM and put no host to sleep");
  command->add_flag("--check", options->check, "Check the settings, list all faults, and end");
  auto* simulate =
      command->add_option("--simulate", options->simulate,
                          "Simulate the hosts of this scenario in real time; no libvirt is needed");
  command
      ->add_option("--state-dir", options->state_dir,
                   "Folder for the Redis and the socket of a simulation; default: a temporary one")
      ->needs(simulate);
  command->callback([options, &exit_code] { exit_code = run_controller(*options); });
}

void add_tail(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<TailOptions>();
  CLI::App* command =
      app.add_subcommand("tail", "Shows each change when it happens, and the reason");
  command->footer("Example: nemuri tail --vm web1 --since 10m");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->add_option("--vm", options->vm, "Show only this VM (name or UUID)");
  command->add_option("--host", options->host, "Show only this host");
  command->add_flag("--json", options->json, "Print lines of JSON");
  command
      ->add_option("--since", options->since_ms, "Begin with the lines of the last 30s, 10m or 1h")
      ->option_text("TIME")
      ->transform(time_with_unit());
  command->callback([options, &exit_code] { exit_code = tail(*options); });
}

void add_explain(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App* command = app.add_subcommand(
      "explain", "Shows why a host does not sleep, or to which hosts a VM could move");
  command->footer("Examples: nemuri explain srv2\n          nemuri explain web1");
  command->add_option("name", options->name, "A host, or a VM (name or UUID)")->required();
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->add_flag("--json", options->json, "Print one line of JSON");
  command->callback([options, &exit_code] { exit_code = explain(*options); });
}

void add_status(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<StatusOptions>();
  CLI::App* command = app.add_subcommand(
      "status", "Shows the state and load of hosts and VMs, and what each waits for");
  command->footer("Example: nemuri status --json | python3 -m json.tool");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->add_flag("--power", options->power, "Show how reliably and how fast each host wakes");
  command->add_flag("--meters", options->meters,
                    "Show what each watt meter reads, or why it fails");
  command->add_flag("--json", options->json, "Print one line of JSON");
  command->callback([options, &exit_code] { exit_code = status(*options); });
}

CLI::App* add_for_energy(CLI::App& app, const char* name, const char* what, const char* footer,
                         EnergyOptions& options) {
  CLI::App* command = app.add_subcommand(name, what);
  command->footer(footer);
  command->add_option("--config", options.config, "Settings of the pool")->capture_default_str();
  command->add_option("--state-dir", options.state_dir,
                      "Folder with the energy files, if there is no conf.yaml");
  command->add_option("--since", options.since_ms, "How far back, such as 24h; default: 24h")
      ->option_text("TIME")
      ->transform(time_with_unit());
  return command;
}

void add_report(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App* command =
      add_for_energy(app, "report", "Writes a web page with charts of the pool's energy",
                     "Example: nemuri report --since 720h --out /tmp/month.html", *options);
  command->add_option("--out", options->out, "The page")->capture_default_str();
  command->callback([options, &exit_code] { exit_code = write_report(*options); });
}

void add_calibrate(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App* command =
      add_for_energy(app, "calibrate", "Prints the power of a host that has a watt meter",
                     "Example: nemuri calibrate srv1", *options);
  command->add_option("host", options->host, "Name of the host")->required();
  command->callback([options, &exit_code] { exit_code = calibrate(*options); });
}

void add_energy(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<EnergyOptions>();
  CLI::App* command =
      add_for_energy(app, "energy", "Prints how much energy the pool used and saved",
                     "Examples: nemuri energy --by host\n"
                     "          nemuri energy --since 720h --csv > energy.csv",
                     *options);
  command->add_option("--by", options->by, "pool, host, vm or cause")
      ->check(CLI::IsMember({"pool", "host", "vm", "cause"}))
      ->capture_default_str();
  CLI::Option* json =
      command->add_flag("--json", options->json, "Print everything as JSON, in joules");
  command
      ->add_flag("--csv", options->csv,
                 "Print a row for each host or VM, in joules, for a spreadsheet")
      ->excludes(json);
  command->callback([options, &exit_code] { exit_code = print_energy(*options); });
}

void add_power(CLI::App& app, int& exit_code) {
  CLI::App* power = app.add_subcommand("power", "Tests that hosts can sleep and wake");
  power->require_subcommand(1);
  power->footer("Example: nemuri power test --all-empty");
  auto options = std::make_shared<TestOptions>();
  CLI::App* command = power->add_subcommand(
      "test", "Puts empty hosts to sleep and wakes them again, one after the other");
  command->footer(
      "Example: nemuri power test server1\n"
      "Exit codes: 0 every host slept and woke, 1 one did not, 2 wrong usage.");
  command->add_option("host", options->hosts, "Names of hosts without VMs");
  command->add_flag("--all-empty", options->all_empty, "Test all hosts without VMs that may sleep");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->callback([options, &exit_code] { exit_code = test_power(*options); });
}

void add_pool(CLI::App& app, int& exit_code) {
  constexpr std::int64_t kLongestPause = 366LL * 24 * 3'600'000;  // ms
  auto socket = std::make_shared<std::string>();
  auto ms = std::make_shared<std::int64_t>(0);
  CLI::App* pool = app.add_subcommand("pool", "Pauses or resumes the decisions of nemuri");
  pool->require_subcommand(1);
  pool->footer("Example: nemuri pool pause --for 2h");
  CLI::App* begin = pool->add_subcommand("pause", "nemuri moves no VM and puts no host to sleep");
  begin->footer("Example: nemuri pool pause --for 2h");
  begin
      ->add_option(
          "--for", *ms,
          "End the pause after this time, such as 30m or 2h; default: until `nemuri pool resume`")
      ->option_text("TIME")
      ->transform(time_with_unit())
      ->check(CLI::Range(std::int64_t{1}, kLongestPause));
  CLI::App* end = pool->add_subcommand("resume", "Ends a pause");
  end->footer("Example: nemuri pool resume");
  for (CLI::App* command : {begin, end}) {
    command->add_option("--socket", *socket, "Socket of `nemuri run`");
    command->callback([=, &exit_code] { exit_code = pause(*socket, command == begin, *ms); });
  }
}

void add_sleep(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<HostOptions>();
  CLI::App* command =
      app.add_subcommand("sleep", "Puts an empty host to sleep, even if you have just used it");
  command->footer(
      "Example: nemuri sleep srv2\n"
      "Without this command, the host stays awake for power.manual_grace after you used it.\n"
      "The host still waits for power.idle_before_sleep and power.min_awake.");
  command->add_option("host", options->hosts, "Names of hosts")->required();
  command->add_flag("--no-wait", options->no_wait, "Do not wait until the hosts sleep");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->callback([options, &exit_code] { exit_code = let_sleep(*options); });
}

void add_maintenance(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<HostOptions>();
  CLI::App* command = app.add_subcommand(
      "maintenance", "Moves all VMs away from a host, so that you can work on it");
  command->footer(
      "Examples: nemuri maintenance srv2 --until 18:00\n"
      "          nemuri maintenance --end srv2\n"
      "The command waits until the host is empty. Ctrl-C ends only the waiting.");
  command->add_option("host", options->hosts, "Names of hosts")->required();
  CLI::Option* end = command->add_flag(
      "--end", options->end, "End the maintenance: the host takes VMs again, and may sleep");
  command
      ->add_option(
          "--until", options->until,
          "End the maintenance at this time, such as 18:00; default: it lasts until you use --end")
      ->option_text("TIME")
      ->excludes(end)
      ->check([](const std::string& text) {
        return time_until(text) ? std::string{} : text + " is no time; write it like 18:00";
      });
  command->add_flag("--no-wait", options->no_wait, "Do not wait until the hosts are empty");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->callback([options, &exit_code] { exit_code = maintain(*options); });
}

CLI::App* add_with_socket(CLI::App& app, const char* name, const char* what, const char* footer,
                          VmOptions& options) {
  CLI::App* command = app.add_subcommand(name, what);
  command->footer(footer);
  command->add_option("--socket", options.socket, "Socket of `nemuri run`");
  return command;
}

/// Like add_with_socket(), for a command about an existing VM.
CLI::App* add_for_vm(CLI::App& app, const char* name, const char* what, const char* footer,
                     VmOptions& options) {
  CLI::App* command = add_with_socket(app, name, what, footer, options);
  command->add_option("vm", options.vm, "Name or UUID of the VM")->required();
  command->add_flag("--no-wait", options.no_wait, "Do not wait until it is done");
  return command;
}

void add_migrate(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command =
      add_for_vm(app, "migrate", "Moves a VM to another host",
                 "Examples: nemuri migrate web1 srv2\n"
                 "          nemuri migrate web1\n"
                 "nemuri wakes the host if it sleeps. The VM then stays there for hold.manual.",
                 *options);
  command->add_option("host", options->host, "Host to which it moves; default: nemuri chooses one");
  command->callback([options, &exit_code] { exit_code = migrate(*options); });
}

void add_start(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command = add_for_vm(
      app, "start", "Starts a VM that is shut off",
      "Example: nemuri start web1\n"
      "nemuri starts the VM on the host that defines it, and wakes this host if it sleeps.\n"
      "It refuses if several hosts define the VM. It also refuses if the VM might be running, for "
      "example while a host does not answer.",
      *options);
  command->callback([options, &exit_code] { exit_code = start(*options); });
}

void add_stop(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<VmOptions>();
  CLI::App* command = add_for_vm(app, "stop", "Shuts a VM down",
                                 "Examples: nemuri stop web1\n"
                                 "          nemuri stop --now web1\n"
                                 "The command waits until the VM is off. If the guest does not "
                                 "react, press Ctrl-C and use --now.",
                                 *options);
  command->add_flag("--now", options->now, "Do not ask the guest: like pulling the power cord");
  command->callback([options, &exit_code] { exit_code = stop(*options); });
}

void add_create(CLI::App& app, int& exit_code) {
  for (const bool only_place : {false, true}) {
    auto options = std::make_shared<VmOptions>();
    CLI::App* command =
        only_place
            ? add_with_socket(app, "place", "Prints the host on which nemuri would create a VM",
                              "Example: nemuri place web1.xml\n"
                              "For tools that create VMs themselves. Changes nothing.",
                              *options)
            : add_with_socket(
                  app, "create", "Creates a VM and starts it",
                  "Examples: nemuri create web1.xml\n"
                  "          nemuri create --on srv2 web1.xml\n"
                  "nemuri wakes a host if no awake host has room. Create the disks before.",
                  *options);
    command->add_option("file", options->file, "Definition of the VM in libvirt's XML")
        ->required()
        ->check(CLI::ExistingFile);
    command->add_option("--on", options->host, "Host; default: nemuri chooses one");
    options->no_wait = only_place;
    if (!only_place) command->add_flag("--no-wait", options->no_wait, "Do not wait until it runs");
    command->callback(
        [=, &exit_code] { exit_code = create(command->get_name().c_str(), *options); });
  }
}

void add_join(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<JoinOptions>();
  CLI::App* command =
      app.add_subcommand("join", "Prints a command that sets up the agent of a host");
  command->footer(
      "Examples: nemuri join srv2 10.0.0.2\n"
      "          nemuri join srv2 10.0.0.2 | ssh 10.0.0.2 sh\n"
      "The printed command works once, and for an hour. The package nemuri-agent must be\n"
      "installed on the host. If you type `nemuri join` in a terminal, it waits until the host\n"
      "has joined, and then prints what `nemuri doctor` finds.");
  command->add_option("host", options->host, "Name of the host in conf.yaml")->required();
  command
      ->add_option("address", options->address,
                   "Address at which the controller and other hosts reach it")
      ->required()
      ->check(CLI::Validator{no_address, ""});
  command->add_option("--config", options->config, "Settings of the pool")->capture_default_str();
  command->callback([options, &exit_code] { exit_code = join(*options); });
}

void add_doctor(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<DoctorOptions>();
  CLI::App* command = app.add_subcommand(
      "doctor", "Checks which VM can migrate to which host, and says what to do if it cannot");
  command->footer(
      "Example: nemuri doctor --config /etc/nemuri/conf.yaml web1\n"
      "Changes no VM. Without Redis, it checks only hosts that have libvirt_uri.\n"
      "Exit codes: 0 every VM can migrate to every host that answered, 1 a VM cannot, or no host\n"
      "answered, 2 wrong usage or configuration.");
  command->add_option(
      "VM", options->vms,
      "Names or UUIDs of VMs, or XML files of VMs that do not run yet; default: all running VMs");
  command->add_option("--config", options->config, "Settings of the pool")->capture_default_str();
  command->add_flag("--json", options->json, "Print one line of JSON");
  command
      ->add_option("--limit", options->limit_ms,
                   "How long to wait for Redis and for each libvirt, 1s to 60s; default: 5s")
      ->option_text("TIME")
      ->transform(time_with_unit())
      ->check(CLI::Range(1'000, 60'000));
  command->callback([options, &exit_code] { exit_code = run_doctor(*options); });
}

void add_wake(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<WakeOptions>();
  CLI::App* command =
      app.add_subcommand("wake", "Wakes hosts as conf.yaml says; works without the controller");
  command->footer(
      "Examples: nemuri wake server1 server2\n"
      "          nemuri wake --all --config /etc/nemuri/conf.yaml\n"
      "Tries the `wake` entries of a host in order. It tries the next one if a request fails, or\n"
      "if the power state is not on after --watch. If the controller runs, the host then stays\n"
      "awake for power.manual_grace.\n"
      "Exit codes: 0 all requests were sent, 1 not all, 2 wrong usage or configuration.");
  command->add_option("HOST", options->hosts, "Names of hosts in conf.yaml");
  command->add_flag("--all", options->all, "Wake all hosts that have `wake` in conf.yaml");
  command->add_option("--config", options->config, "Settings of the pool")->capture_default_str();
  command
      ->add_option("--watch", options->watch_ms,
                   "How long to wait until the power state is on, 0s to 10m; default: 10s")
      ->option_text("TIME")
      ->transform(time_with_unit())
      ->check(CLI::Range(0, 600'000));
  command->callback([options, &exit_code] { exit_code = wake_them(*options); });
}

void add_replay(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<ReplayOptions>();
  CLI::App* command = app.add_subcommand(
      "replay",
      "Repeats the recorded decisions of a controller and reports the first one that differs");
  command->footer(
      "Examples: nemuri replay --what-if --set window=30s\n"
      "          nemuri replay --scenario hour && nemuri sim hour");
  command->add_option("--config", options->config, "Settings of the pool")->capture_default_str();
  command->add_option("--state-dir", options->state_dir,
                      "Folder of `nemuri run --simulate`, which has no conf.yaml");
  command->add_option("--file", options->file,
                      "Read a journal that --save wrote, instead of Redis");
  command->add_option("--save", options->save,
                      "Write journal and samples to this file; replay nothing");
  CLI::Option* lines = command->add_flag(
      "--tail", options->tail, "Print all lines of the tail that the journal has; replay nothing");
  command->add_option("--vm", options->lines.vm, "With --tail: only this VM")->needs(lines);
  command->add_flag("--json", options->lines.json, "With --tail: print JSON")->needs(lines);
  command->add_option("--scenario", options->scenario,
                      "Also write the recorded loads and settings to this folder, for nemuri sim");
  CLI::Option* what_if =
      command->add_flag("--what-if", options->what_if,
                        "Also simulate the recorded loads, with the recorded settings and yours");
  command
      ->add_option("--set", options->set,
                   "With --what-if: a setting of conf.yaml, such as window=30s; may be repeated")
      ->allow_extra_args(false)
      ->needs(what_if);
  command->add_option("--policy", options->policy, "With --what-if: another policy")
      ->needs(what_if);
  command->add_flag("--from-snapshot", options->from_snapshot, "Begin at the last snapshot");
  command->add_flag("--all", options->all_runs,
                    "Replay all runs of the controller, not only the last");
  command->callback([options, &exit_code] { exit_code = replay(*options); });
}

void add_sim(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<sim_tool::SimOptions>();
  CLI::App* command = app.add_subcommand("sim", "Simulates a cluster in virtual time");
  command->footer(
      "Example: nemuri sim tests/scenarios/paper_simple --migration all --out simple\n"
      "The folder of --out gets report.html, summary.json, and for each run seconds.csv and\n"
      "journal.ndjson (for nemuri replay --file). Several runs get a folder runs/SEED-MIGRATION\n"
      "each. The same seed gives the same journal.");
  command->add_option("scenario", options->scenario, "scenario.yaml, or the folder it is in");
  auto* seed = command->add_option("--seed", options->seed, "Seed; default: that of the scenario");
  command->add_option("--seeds", options->seeds, "A..B: one run for each of these seeds")
      ->excludes(seed);
  command->add_option("--policy", options->policy,
                      "pack, paper2011, a published planner such as sandpiper, or all to compare "
                      "them; default: that of the scenario");
  command->add_option("--migration", options->migration,
                      "postcopy, precopy, precopy_then_postcopy, postcopy_after_precopy, none, "
                      "ideal, or all (none, ideal, precopy and postcopy)");
  command
      ->add_option(
          "--set", options->set,
          "Change a value of the scenario, such as link.usable=60%, hosts.pm0.overhead=10% or "
          "conf.window=5s; may be repeated")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--chaos", options->chaos,
          "Random faults a minute. After the length of the scenario the faults stop, and the pool "
          "must come to rest. Without a scenario, pool and loads are random too")
      ->check(CLI::Range(0, 1'000));
  command->add_option("--jobs", options->jobs, "How many runs at the same time")
      ->check(CLI::Range(1, 1'000))
      ->default_str("one for each core");
  command->add_flag("!--no-journal", options->journal, "Write no journal.ndjson");
  command->add_flag("!--no-baselines", options->baselines,
                    "Leave out the runs for comparison, which show how much was saved");
  command->add_option("--out", options->out, "Folder for the results");
  command->add_flag("--force", options->force, "Overwrite earlier results in --out");
  command->callback([options, &exit_code] { exit_code = sim_tool::simulate(*options); });
}

void add_settings(CLI::App& app) {
  app.add_subcommand("settings", "Explains all settings of conf.yaml, with their defaults")
      ->footer("Example: nemuri settings | grep timeout")
      ->callback([] { std::fputs(drivers::config::reference().c_str(), stdout); });
}

void add_version(CLI::App& app, int&) {
  app.add_subcommand("version", "Prints the version")->callback([] {
    std::puts("nemuri " NEMURI_VERSION);
  });
}

void add_all(CLI::App& app, int& exit_code) {
  add_run(app, exit_code);
  add_agent(app, exit_code);
  add_tail(app, exit_code);
  add_status(app, exit_code);
  add_explain(app, exit_code);
  add_energy(app, exit_code);
  add_report(app, exit_code);
  add_calibrate(app, exit_code);
  add_power(app, exit_code);
  add_maintenance(app, exit_code);
  add_sleep(app, exit_code);
  add_migrate(app, exit_code);
  add_start(app, exit_code);
  add_stop(app, exit_code);
  add_create(app, exit_code);
  add_pool(app, exit_code);
  add_join(app, exit_code);
  add_doctor(app, exit_code);
  add_wake(app, exit_code);
  add_replay(app, exit_code);
  add_sim(app, exit_code);
  add_settings(app);
  add_version(app, exit_code);
}

/// Turns `vm start web1` into `start web1`, `host ready h1` into `maintenance --end h1`, and so on.
std::vector<std::string> without_noun(std::vector<std::string> words) {
  if (words.size() < 2) return words;
  const std::map<std::string, std::vector<std::string>> other_names{
      {"vm list", {"status"}},
      {"vm destroy", {"stop", "--now"}},
      {"host list", {"status"}},
      {"host add", {"join"}},
      {"host ready", {"maintenance", "--end"}}};
  if (const auto name = other_names.find(words[0] + ' ' + words[1]); name != other_names.end()) {
    words.erase(words.begin(), words.begin() + 2);
    words.insert(words.begin(), name->second.begin(), name->second.end());
    return words;
  }
  const auto noun = words.begin() + (words[0] == "explain" && words.size() > 2 ? 1 : 0);
  if (*noun == "vm" || *noun == "host") words.erase(noun);
  return words;
}

/// Earlier versions had `nemuri pause` and `nemuri resume`.
std::vector<std::string> with_pool(std::vector<std::string> words) {
  if (words.empty() || (words[0] != "pause" && words[0] != "resume")) return words;
  std::fprintf(stderr, "nemuri: this command is now `nemuri pool %s`\n", words[0].c_str());
  words.insert(words.begin(), "pool");
  return words;
}

}  // namespace

int run(int argc, char** argv) {
  CLI::App app{"nemuri: keeps only as many hosts of a KVM/libvirt cluster awake as its VMs need",
               "nemuri"};
  app.require_subcommand(1);
  app.footer(
      "You can also write:\n"
      "    nemuri vm list|create|place|start|migrate|stop|destroy (= stop --now)\n"
      "    nemuri host list|add|maintenance|ready|sleep|wake\n\n"
      "Exit codes: 0 success, 1 failure, 2 wrong usage or configuration.");
  int exit_code = 0;
  add_all(app, exit_code);
  try {
    const auto words = without_noun(with_pool({argv + 1, argv + argc}));
    app.parse(std::vector<std::string>{words.rbegin(), words.rend()});
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kBadUsage;
  }
  return exit_code;
}

}  // namespace command_line
