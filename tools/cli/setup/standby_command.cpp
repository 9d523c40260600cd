// nemuri standby add and remove. The first prints a script that makes another machine a controller.
#include <fmt/format.h>
#include <pwd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <thread>

#include "drivers/os/private_files.h"
#include "drivers/power/secret.h"
#include "drivers/redis/server.h"
#include "reactor/resolver.h"
#include "tools/base/load_config.h"
#include "tools/cli/setup/installation.h"
#include "tools/cli/setup/setup.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

namespace {

namespace fs = std::filesystem;
using drivers::config::Loaded;
using drivers::redis::HostPort;

// Two archives follow as base64. `end` runs only if the script has arrived completely. Root does
// not write into the state folder, because its owner could put links there.
constexpr const char* kStandbyScript = R"sh(set -eu
fail() {{ echo "$(uname -n): $*" >&2; exit 1; }}
[ "$(id -u)" = 0 ] || fail "run this script as root"
[ -n "$(ip -o addr show to {address})" ] || fail "this machine does not have the address {address}"
command -v nemuri >/dev/null || fail "first install the package nemuri here"
[ ! -e {state}/secrets/redis.pem ] || [ "$(tail -c {end} {state}/secrets/redis.pem | sha256sum)" = "{digest}  -" ] ||
  fail "another pool uses {state} here; stop its controller, and move that folder away"
unit={unit}
as_owner() {{ setpriv --reuid {owner} --regid "$(id -g {owner})" --clear-groups "$@"; }}
end() {{
  [ -z "$unit" ] || systemctl stop "$unit"
  as_owner mkdir -p -m 700 {state}
  settings | base64 -d | tar -C / -xz
  state | base64 -d | as_owner tar -C {state} -xz
  nemuri run --check --config {config} >/dev/null
  [ -n "$unit" ] || {{ echo "$(uname -n): start the standby: nemuri run --config" {config}; return; }}
  program=$(readlink -f "$(command -v nemuri)")
  "${{program%/*/*}}/{open_ports}" {close_ports} {port} {address}
  systemctl enable -q --now "$unit"
  echo "$(uname -n): the standby runs. 'nemuri doctor' here checks that it reaches all hosts."
}}
settings() {{ cat <<END
)sh";

/// Arguments for tar: those of the paths that exist in this folder.
std::vector<std::string> in_folder(const std::string& folder, const std::set<std::string>& paths) {
  std::vector<std::string> out{"-C", folder, "--files-from=/dev/null"};
  for (const std::string& path : paths)
    if (std::error_code none; !path.empty() && fs::exists(fmt::format("{}/{}", folder, path), none))
      out.push_back(path.starts_with('/') ? path.substr(1) : path);
  return out;
}

std::set<std::string> files_of_settings(const std::string& config_file, const Loaded& config) {
  std::set<std::string> out = drivers::power::secret_files(config.drivers);
  out.insert(config.drivers.redis.password_file);
  std::erase_if(out,
                [&](const auto& path) { return path.starts_with(config.drivers.state_dir + "/"); });
  out.insert(config_file);
  return out;
}

std::string owner_of(const std::string& folder) {
  struct stat info{};
  const passwd* user = stat(folder.c_str(), &info) == 0 ? getpwuid(info.st_uid) : nullptr;
  return user != nullptr ? user->pw_name : "nemuri";
}

// tar exits with 1 if a file grows while it is read.
bool print_archive(const std::vector<std::string>& arguments) {
  constexpr const char* kPipe =
      R"(tar -cz --warning=no-file-changed "$@" | base64; exit $((PIPESTATUS[0] > 1 || PIPESTATUS[1])))";
  std::vector<const char*> argv{"bash", "-c", kPipe, "bash"};
  for (const std::string& word : arguments)
    argv.push_back(word.c_str());
  argv.push_back(nullptr);
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) _exit(execvp(argv[0], const_cast<char* const*>(argv.data())));
  int status = 1;
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

std::optional<std::string> why_no_standby(const StandbyOptions& options, const Loaded& config) {
  const std::string& listen = config.drivers.redis.listen;
  if (!reactor::is_address(options.address)) return "name the standby by its IP address";
  if (config.drivers.redis.url.empty() || config.drivers.redis.url.starts_with("unix:"))
    return "two controllers need a common Redis; first see: nemuri help redis";
  if (listen.empty() || listen.starts_with("0.0.0.0:") || listen.starts_with("[::]:"))
    return "write an address of this machine as redis.listen in " + options.config;
  if (isatty(STDOUT_FILENO) != 0)
    return "the script has all secrets of the pool; add: | ssh " + options.address + " sh";
  if (!has_newest_files(config))
    return "first start the controller here, as root; its files may be outdated";
  return std::nullopt;
}

// An agent learns the list of controllers when it connects. A host that sleeps would keep the old
// one.
void wake_hosts(const Loaded& config) {
  std::this_thread::sleep_for(std::chrono::seconds{2});  // the controller has just started
  const std::string socket = config.drivers.tail_socket();
  const auto status = ask(socket, api::GetStatus{});
  std::vector<actors::HostId> asleep;
  if (status.ok())
    for (const api::HostStatus& host : status.value().hosts)
      if (host.state == actors::HostState::asleep || host.state == actors::HostState::suspending)
        asleep.push_back(host.name);
  if (!status.ok() || !ask(command_socket(socket), api::Wake{{}, asleep}).ok())
    fmt::print(stderr,
               "When the controller runs, type `nemuri wake --all`, so that all hosts learn of the "
               "standby.\n");
  else if (!asleep.empty())
    fmt::print(stderr, "The sleeping hosts wake once, so that they learn of the standby.\n");
}

}  // namespace

// A controller that runs has the leader's files. Otherwise ours may be outdated.
bool has_newest_files(const Loaded& config) {
  using namespace drivers::redis;
  if (ask(config.drivers.tail_socket(), api::GetControllers{}).ok()) return true;
  const auto redis = endpoint_of(config.drivers, config.settings.pool);
  const auto leader = redis.ok()
                          ? ask_once(redis.value(), {"GET", Keys{config.settings.pool}.leader()})
                          : redis.error();
  const auto own = drivers::os::read_small_file(config.drivers.state_dir + "/controller-name");
  return leader.ok() && own.ok() && leader.value().text == own.value();
}

int add_standby(const StandbyOptions& options) {
  const auto config = load_config(options.config);
  if (!config) return kBadUsage;
  if (const auto why = why_no_standby(options, *config))
    return fail("standby add", *why, kBadUsage);
  const auto pem = reactor::read_file(config->drivers.state_dir + drivers::redis::kCertificate);
  if (!pem.ok()) return fail("standby add", "type this as root, after the controller has run once");
  std::vector<HostPort> all =
      drivers::redis::parse_url(config->drivers.redis.listen).value().servers;
  if (std::ranges::count(all, options.address, &HostPort::host) == 0) {
    all.push_back({options.address, all.front().port});
    const auto written =
        change_settings(options.config, config->text, "redis", {{"listen", to_string(all)}});
    if (!written.ok()) return fail("standby add", written.error().detail);
    if (const int code = restart_controller("standby add", options.config); code != 0) return code;
    wake_hosts(*config);
  }
  // The pool's first certificate stays at the end of this file, whatever secrets are replaced.
  const std::string end = pem.value().substr(pem.value().rfind("-----BEGIN ") + 1);
  const std::string file = fs::absolute(options.config).lexically_normal();
  fmt::print(kStandbyScript, fmt::arg("address", options.address),
             fmt::arg("port", all.front().port), fmt::arg("open_ports", kOpenPorts),
             fmt::arg("close_ports", kClosePorts),
             fmt::arg("state", actors::shell_word(config->drivers.state_dir)),
             fmt::arg("config", actors::shell_word(file)), fmt::arg("unit", unit_of(file)),
             fmt::arg("owner", actors::shell_word(owner_of(config->drivers.state_dir))),
             fmt::arg("end", end.size()), fmt::arg("digest", drivers::pki::digest_of(end)));
  const bool settings = print_archive(in_folder("/", files_of_settings(file, *config)));
  std::puts("END\n}\nstate() { cat <<END");
  if (!settings ||
      !print_archive(in_folder(config->drivers.state_dir,
                               {"bmc.secret", "definitions", "energy", "hosts", "pki", "secrets"})))
    return fail("standby add", "cannot read all files");
  return std::puts("END\n}\nend") < 0 ? kFailed : 0;
}

int remove_standby(const StandbyOptions& options) {
  const auto config = load_config(options.config);
  if (!config) return kBadUsage;
  const auto listed = drivers::redis::parse_url(config->drivers.redis.listen);
  std::vector<HostPort> all = listed.ok() ? listed.value().servers : std::vector<HostPort>{};
  if (std::erase_if(all, [&](const HostPort& one) { return one.host == options.address; }) == 0 ||
      all.empty())
    return fail("standby remove",
                "name a standby of redis.listen by its IP address, without the port", kBadUsage);
  if (const auto plane = ask(config->drivers.tail_socket(), api::GetControllers{}); plane.ok())
    for (const api::ControllerStatus& one : plane.value().controllers)
      if (!one.name.empty() &&
          one.address.starts_with(to_string(HostPort{options.address, all.front().port})))
        return fail("standby remove",
                    "first type on " + options.address +
                        ": systemctl disable --now nemuri. Then type this on the leader");
  const auto written =
      change_settings(options.config, config->text, "redis", {{"listen", to_string(all)}});
  if (!written.ok()) return fail("standby remove", written.error().detail);
  fmt::print(
      "{} is no standby any more, but it still knows all secrets of the pool. To replace them, "
      "type: nemuri pool rotate-secrets\n",
      options.address);
  if (config->drivers.redis.url.contains(options.address + ":"))
    std::puts(
        "It also has a Redis of the pool. Give that to another machine then, or it learns the new "
        "secrets.");
  if (const int code = restart_controller("standby remove", options.config); code != 0) return code;
  wake_hosts(*config);
  return 0;
}

}  // namespace tools::cli
