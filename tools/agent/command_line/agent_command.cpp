#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <iostream>
#include <iterator>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "actors/base/text.h"
#include "drivers/redis/text.h"
#include "drivers/xml/edits.h"
#include "tools/agent/agent.h"
#include "tools/agent/command_line/options.h"
#include "tools/agent/copier/copier.h"
#include "tools/agent/membership.h"
#include "tools/agent/start_check.h"
#include "tools/base/command.h"

namespace tools::agent {

namespace {

constexpr auto kFooter = R"(Example:
  nemuri agent --host h1 --pool lab --redis 10.77.0.254:7379 --redis-user agent-h1 \
    --redis-password-file /etc/nemuri/redis.password --address 10.77.0.1

The same in an ini file, for `nemuri agent --config /etc/nemuri/agent.ini`:
  host=h1
  pool=lab
  redis=10.77.0.254:7379

The agent opens no port. SIGTERM and SIGINT end it.
Exit codes: 0 ended by a signal, 1 could not start, 2 wrong options.)";

/// The options as they were given, before they are checked and put into AgentSettings.
struct Options {
  AgentSettings settings;
  std::string config, capacity_cores, suspend_command;
  bool join = false, renew = false, leave = false, check_start = false, append_logs = false;
  bool copier = false;
};

/// "0.8" -> 800. None: the text is not a number from 0.001 to 10000 with at most three decimals.
std::optional<std::int64_t> mcores(const std::string& text) {
  const auto dot = std::min(text.find('.'), text.size());
  std::string digits = text.substr(std::min(dot + 1, text.size()));
  if (digits.size() > 3) return std::nullopt;
  digits = text.substr(0, dot) + digits.append(3 - digits.size(), '0');
  return actors::to_number(digits, 1, 10'000'000);
}

std::vector<std::string> words(const std::string& text) {
  std::istringstream in{text};
  return {std::istream_iterator<std::string>{in}, {}};
}

std::string no_number_of_cores(const std::string& text) {
  return mcores(text) ? "" : text + " is not a number of cores; expected one such as 4 or 0.8";
}

void add_redis_options(CLI::App& app, AgentSettings& settings) {
  app.add_option("--redis", settings.redis,
                 "The controllers (required): HOST:PORT, as in redis.listen of conf.yaml. Or Redis "
                 "itself: rediss://HOST:PORT, tcp://HOST:PORT (without TLS) or unix:/PATH")
      ->join(',')
      ->group("Redis");
  app.add_option("--redis-user", settings.redis_user, "Redis user of this host")->group("Redis");
  app.add_option("--redis-password-file", settings.redis_password_file,
                 "File with the password in its first line; mode 0600")
      ->group("Redis");
}

void add_libvirt_options(CLI::App& app, AgentSettings& settings) {
  app.add_option("--libvirt", settings.libvirt, "URI of libvirt on this host")
      ->capture_default_str()
      ->group("libvirt");
  const CLI::Validator address{no_address, ""};
  app.add_option(
         "--address", settings.address,
         "IP address or name of this host, for the controller and the other hosts; default: the "
         "name given with --host")
      ->check(address)
      ->group("libvirt");
  app.add_option("--migration-address", settings.migration_address,
                 "Address that receives migrations; default: chosen by libvirt")
      ->check(address)
      ->group("libvirt");
}

void add_load_options(CLI::App& app, Options& options) {
  AgentSettings& settings = options.settings;
  app.add_option("--capacity-cores", options.capacity_cores,
                 "Number of cores that count as 100 %, such as 0.8; default: all that are online")
      ->check(CLI::Validator{no_number_of_cores, ""})
      ->group("Host");
  app.add_option("--cgroup", settings.cgroup,
                 "Count only this cgroup (v1 or v2) as the host; default: the whole machine")
      ->check(CLI::ExistingDirectory)
      ->group("Host");
}

void add_sleep_options(CLI::App& app, Options& options) {
  AgentSettings& settings = options.settings;
  app.add_option("--suspend-command", options.suspend_command,
                 "Command that puts the host to sleep and returns when it is awake again. It runs "
                 "without a shell, and spaces separate its arguments")
      ->group("Host");
  app.add_option(
         "--wake-device", settings.wake_device,
         "Network card that wakes the host. Before each sleep, the agent arms Wake-on-LAN there, "
         "and refuses to sleep if that fails")
      ->group("Host");
  app.add_option("--state-dir", settings.state_dir,
                 "Folder for what the agent must know after a boot")
      ->capture_default_str()
      ->group("Host");
  app.add_option("--boot-id-file", settings.boot_id_file, "File whose content changes at each boot")
      ->capture_default_str()
      ->group("Host");
}

void add_options(CLI::App& app, Options& options) {
  app.add_option("--host", options.settings.host.text, "Name of this host in conf.yaml (required)");
  app.add_option("--pool", options.settings.pool, "Name of the pool in conf.yaml")
      ->capture_default_str();
  add_redis_options(app, options.settings);
  add_libvirt_options(app, options.settings);
  add_load_options(app, options);
  add_sleep_options(app, options);
  app.add_option("--config", options.config, "File with these options, one a line: host = server1")
      ->check(CLI::ExistingFile)
      ->configurable(false);
  app.add_flag("--join", options.join, "Join a pool. `nemuri host add` prints the whole line")
      ->configurable(false);
  app.add_flag("--leave", options.leave, "Undo --join. VMs keep running")->configurable(false);
  app.add_flag("--renew", options.renew,
               "Update the firewall and the certificates from the controller, and end")
      ->configurable(false);
  app.add_flag("--check-start", options.check_start,
               "For libvirt's hook: read a VM's XML, and end with 3 if it runs on another host")
      ->configurable(false);
  app.add_flag("--append-logs", options.append_logs,
               "For libvirt's hook: read an arriving VM's XML, and print it so that the VM appends "
               "to its log files; print nothing if it does that already")
      ->configurable(false);
  app.add_flag("--copier", options.copier,
               "For nemuri-copier.socket: follow one order about a VM's local disks")
      ->configurable(false);
  app.allow_config_extras(CLI::config_extras_mode::error);
  app.footer(kFooter);
}

void read_options(CLI::App& agent, const std::string& path) try {
  std::ifstream file{path};
  agent.parse_from_stream(file);
} catch (const CLI::ParseError& error) {
  throw CLI::ParseError{path + ": " + error.what(), CLI::ExitCodes::ConfigError};
}

int exit_code_of(const reactor::Result<reactor::Unit>& result) {
  if (result.ok()) return 0;
  std::fflush(stdout);
  return fail("agent", result.error().detail,
              result.error().code == reactor::Errc::malformed ? kBadUsage : kFailed);
}

// The token comes from standard input, because every user of this machine can see arguments.
int join() {
  std::string word;
  std::cin >> word;
  return exit_code_of(join_pool(word));
}

void append_logs() {
  std::cout
      << drivers::xml::with_appended_logs({std::istreambuf_iterator{std::cin}, {}}).value_or("");
}

int run(const Options& options) {
  AgentSettings settings = options.settings;
  settings.version = NEMURI_VERSION;
  if (settings.address.empty()) settings.address = settings.host.text;
  settings.suspend_command = words(options.suspend_command);
  if (!options.capacity_cores.empty()) settings.capacity = {*mcores(options.capacity_cores)};
  if (options.check_start) check_start(settings, {std::istreambuf_iterator{std::cin}, {}});
  if (options.renew) return exit_code_of(renew_membership(settings));
  return run_agent(settings);
}

}  // namespace

void add_agent(CLI::App& app, int& exit_code) {
  CLI::App& agent = *app.add_subcommand(
      "agent",
      "Runs on each host: reports its load, and puts it to sleep when the controller says so");
  // Owned by the callback, which lives as long as the subcommand.
  const auto options = std::make_shared<Options>();
  add_options(agent, *options);
  // CLI11 reads config files only for the main program, so we read --config here. Options on the
  // command line win. After parsing the file, CLI11 calls this callback a second time.
  agent.callback([&agent, &exit_code, options] {
    if (const std::string path = std::exchange(options->config, ""); !path.empty())
      return read_options(agent, path);
    if (options->append_logs) return append_logs();
    if (options->copier) {
      exit_code = copier::run_copier(options->settings);
      return;
    }
    if (options->join || options->leave) {
      exit_code = options->join ? join() : exit_code_of(leave_pool());
      return;
    }
    // CLI11's required() would fail before the --config file is read.
    for (const char* name : {"--host", "--redis"})
      if (agent.count(name) == 0) throw CLI::RequiredError{name};
    exit_code = run(*options);
  });
}

std::string no_address(const std::string& text) {
  return drivers::redis::is_address(text) ? "" : text + " is neither an IP address nor a host name";
}

}  // namespace tools::agent
