// The options and help texts of the commands that set up a pool.
#include <memory>

#include "tools/agent/command_line/options.h"
#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/setup/setup.h"
#include "tools/daemon/run.h"

namespace tools::cli {

namespace {

void add_run(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<daemon::RunOptions>();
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
  command
      .add_option("--redis", options->redis,
                  "Let a simulation try this Redis, which needs no login; see redis.url")
      ->needs(simulate);
  command.callback([options, &exit_code] { exit_code = daemon::run_controller(*options); });
}

void add_init(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<InitOptions>();
  CLI::App& command = add_command(
      app, kSetUp, "init", "Sets up this machine as the controller, and starts a dry run",
      "Examples: nemuri init\n"
      "          nemuri init --bmc-user admin --bmc-password-file /root/bmc\n"
      "Writes conf.yaml, and creates the certificates for libvirt. Keeps what exists, so you can\n"
      "repeat it.");
  command.add_option("--config", options->config, "Settings of the pool")
      ->envname("NEMURI_CONFIG")
      ->capture_default_str();
  command
      .add_option(
          "--address", options->address,
          "Address at which the hosts reach this machine; default: that of the default route")
      ->check(CLI::Validator{agent::no_address, ""});
  auto* user =
      command.add_option("--bmc-user", options->bmc_user,
                         "IPMI user of all BMCs; without it, nemuri uses only Wake-on-LAN");
  user->needs(command
                  .add_option("--bmc-password-file", options->bmc_password_file,
                              "File with the password of this user; nemuri keeps a copy")
                  ->needs(user));
  command.callback([options, &exit_code] { exit_code = cli::init(*options); });
}

void add_members(CLI::App& host, int& exit_code) {
  auto options = std::make_shared<MemberOptions>();
  CLI::App& add = add_command(
      host, kSetUp, "add", "Prints a line for each host, with which it joins the pool",
      "Examples: nemuri host add srv1 srv2 srv3\n"
      "          nemuri host add srv2 | ssh srv2 sh\n"
      "The host needs the package nemuri-agent. Its line gives libvirt a certificate, arms\n"
      "Wake-on-LAN and starts the agent. Repeat this if the host gets another address or card.");
  add.add_option("host", options->hosts, "Host names of the machines")->required();
  add.add_option("--address", options->address,
                 "Address at which the others reach the host. With it, the host may have any name")
      ->check(CLI::Validator{agent::no_address, ""});
  on_pool(add, exit_code, Needs::hosts, options, cli::add_hosts);
  CLI::App& remove = add_command(host, kSetUp, "remove", "Removes a host without VMs from the pool",
                                 "Example: nemuri host remove srv2 | ssh srv2 sh\n`nemuri "
                                 "maintenance` moves its VMs away first.");
  remove.add_option("host", options->hosts, "Name of the host")->required()->expected(1);
  remove.add_flag("--force", options->force,
                  "Lock it out at once, even if it has VMs. For a stolen or hostile host");
  on_pool(remove, exit_code, Needs::hosts, options, cli::remove_host);
}

void add_redis(CLI::App& app, int& exit_code) {
  CLI::App& redis = add_command(
      app, kSetUp, "redis", "Moves the pool to a Redis that survives the loss of a machine",
      "Example: all='10.0.0.1 10.0.0.2 10.0.0.3'\n"
      "         for machine in $all; do nemuri redis script $all | ssh $machine sh; done\n"
      "The script then prints the line for `nemuri redis use`.");
  redis.require_subcommand(1);
  auto options = std::make_shared<RedisOptions>();
  CLI::App& script = add_command(
      redis, kSetUp, "script", "Prints a script that sets up Redis and Sentinel on three machines",
      "Example: nemuri redis script 10.0.0.1 10.0.0.2 10.0.0.3 | ssh 10.0.0.3 sh\n"
      "Run the same script on each of the three. Such a machine never sleeps.");
  script.add_option("machine", options->machines, "Their three IP addresses")->required();
  on_pool(script, exit_code, Needs::hosts, options, cli::print_redis_script);
  CLI::App& use = add_command(
      redis, kSetUp, "use", "Copies the pool's state to another Redis, and uses that from now on",
      "Examples: nemuri redis use sentinel://10.0.0.1:7382,10.0.0.2:7382,10.0.0.3:7382/nemuri\n"
      "          nemuri redis use rediss://r1:6379,r2:6379 --user lab --password-file "
      "/etc/nemuri/lab.secret\n"
      "Changes conf.yaml, and restarts the controller. The journal is not copied.");
  use.add_option("url", options->url, "Its address; see redis.url in `nemuri settings`")
      ->required();
  use.add_option("--user", options->user, "User in that Redis; default: nemuri-controller");
  use.add_option("--password-file", options->password_file,
                 "File with the password, for the user nemuri; mode 0600");
  on_pool(use, exit_code, Needs::hosts, options, cli::use_redis);
}

void add_standby(CLI::App& app, int& exit_code) {
  CLI::App& standby =
      add_command(app, kSetUp, "standby", "Adds a controller that takes over if this one fails",
                  "Example: nemuri standby add 10.0.0.2 | ssh 10.0.0.2 sh");
  standby.require_subcommand(1);
  auto options = std::make_shared<StandbyOptions>();
  CLI::App& add = add_command(
      standby, kSetUp, "add", "Prints a script that gives a machine the settings, CA and secrets",
      "Example: nemuri standby add 10.0.0.2 | ssh 10.0.0.2 sh\n"
      "That machine needs the package nemuri. Repeat this after each change of conf.yaml.");
  add.add_option("address", options->address, "IP address at which the hosts reach the standby")
      ->required();
  on_pool(add, exit_code, Needs::hosts, options, cli::add_standby);
  CLI::App& remove = add_command(standby, kSetUp, "remove", "Removes a standby that has stopped",
                                 "Example: nemuri standby remove 10.0.0.2\n"
                                 "Changes conf.yaml, and restarts the controller.");
  remove.add_option("address", options->address, "Its IP address, without the port")->required();
  on_pool(remove, exit_code, Needs::hosts, options, cli::remove_standby);
}

void add_rotation(CLI::App& pool, int& exit_code) {
  CLI::App& command = add_command(
      pool, kSetUp, "rotate-secrets", "Replaces the pool's authorities, keys and passwords",
      "Example: nemuri pool rotate-secrets\n"
      "Restarts the controller. VMs keep running, and sleeping hosts follow when they wake.");
  on_pool(command, exit_code, Needs::hosts,
          [](const PoolAddress& address) { return cli::rotate_secrets(address.config); });
}

void add_dry_run(CLI::App& pool, int& exit_code) {
  auto word = std::make_shared<std::string>();
  CLI::App& command = add_command(
      pool, kSetUp, "dry-run", "With off, nemuri acts; with on, it only shows what it would do",
      "Example: nemuri pool dry-run off\nChanges conf.yaml, and restarts the controller.");
  command.add_option("state", *word, "on or off")->required()->check(CLI::IsMember({"on", "off"}));
  on_pool(command, exit_code, Needs::hosts, [word](const PoolAddress& address) {
    return cli::set_dry_run(address.config, *word == "on");
  });
}

void add_doctor(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<DoctorOptions>();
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
  as_time(
      command.add_option("--limit", options->limit_ms,
                         "How long to wait for Redis and for each libvirt, 1s to 60s; default: 5s"))
      ->check(CLI::Range(1'000, 60'000));
  on_pool(command, exit_code, Needs::hosts, options, cli::run_doctor);
}

void add_power_test(CLI::App& app, int& exit_code) {
  CLI::App& power = add_command(app, kSetUp, "power", "Tests that hosts can sleep and wake",
                                "Example: nemuri power test --all-empty");
  power.require_subcommand(1);
  CLI::App& command = add_command(
      power, kSetUp, "test", "Puts empty hosts to sleep and wakes them again, one after the other",
      "Example: nemuri power test server1\n"
      "Exit codes: 0 every host slept and woke, 1 one did not, 2 wrong usage.");
  auto& request = sends<api::TestWake>(command, exit_code);
  request.wait = true;
  add_host_names(command, request.hosts, "Names of hosts without VMs");
  command.add_flag("--all-empty", request.all_empty, "Test all hosts without VMs that may sleep");
  command.parse_complete_callback([&request] {
    if (request.hosts.empty() != request.all_empty)
      throw CLI::ValidationError{"give either the names of hosts, or --all-empty"};
  });
}

void add_settings(CLI::App& app, int& exit_code) {
  CLI::App& command = add_command(app, kSetUp, "settings",
                                  "Explains all settings of conf.yaml, with their defaults",
                                  "Example: nemuri settings | grep timeout");
  auto json = std::make_shared<bool>(false);
  command.add_flag("--json", *json, "Print one line of JSON");
  command.callback([json, &exit_code] { exit_code = cli::print_settings(*json); });
}

}  // namespace

void add_set_up_commands(CLI::App& app, int& exit_code) {
  add_init(app, exit_code);
  add_members(*app.get_subcommand("host"), exit_code);
  add_dry_run(*app.get_subcommand("pool"), exit_code);
  add_rotation(*app.get_subcommand("pool"), exit_code);
  add_doctor(app, exit_code);
  add_power_test(app, exit_code);
  add_redis(app, exit_code);
  add_standby(app, exit_code);
  add_settings(app, exit_code);
  add_run(app, exit_code);
  agent::add_agent(app, exit_code);
  app.get_subcommand("agent")->group(kSetUp);
}

}  // namespace tools::cli
