// nemuri init and nemuri pool dry-run: the commands that write conf.yaml.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "actors/ports/json_text.h"
#include "drivers/config/wake_method_rules.h"
#include "drivers/process/child.h"
#include "drivers/process/service.h"
#include "drivers/redis/private_files.h"
#include "tools/commands/enrolment.h"
#include "tools/commands/load_config.h"
#include "tools/commands/setup.h"

namespace commands {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr const char* kFirstSettings =
    R"(# `nemuri settings` explains all settings. After a change, type `systemctl reload nemuri`.
# Hosts that joined by `nemuri host add` need no entry here.
dry_run: true
redis:
  listen: "{}:7379"  # the agents report here
)";

std::string device_of_default_route() {
  std::ifstream routes{"/proc/net/route"};
  for (std::string device, to, rest; routes >> device >> to && std::getline(routes, rest);)
    if (to == "00000000") return device;
  return {};
}

// The IPv4 address of the default route's device. Without such a route, the only address.
Result<std::string> own_address() {
  const std::string wanted = device_of_default_route();
  std::vector<std::string> found;
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) all = nullptr;
  for (const ifaddrs* one = all; one != nullptr; one = one->ifa_next) {
    const std::string_view device = one->ifa_name;
    if (one->ifa_addr == nullptr || one->ifa_addr->sa_family != AF_INET) continue;
    if (wanted.empty() ? device == "lo" || device.starts_with("virbr") : device != wanted) continue;
    found.emplace_back(inet_ntoa(reinterpret_cast<const sockaddr_in*>(one->ifa_addr)->sin_addr));
  }
  if (all != nullptr) freeifaddrs(all);
  if (found.size() == 1 || (!found.empty() && !wanted.empty())) return found.front();
  return Error{Errc::refused,
               "add --address with the address at which the hosts reach this machine"};
}

/// Replaces conf.yaml at once, and only by a text without faults. Keeps its owner and mode.
Result<Unit> write_settings(const std::string& path, const std::string& text) {
  std::error_code error;
  const std::string real = std::filesystem::weakly_canonical(path, error), next = real + ".new";
  struct stat old{};
  if (stat(real.c_str(), &old) != 0)
    old.st_mode = 0644, old.st_uid = geteuid(), old.st_gid = getegid();
  if (auto written = drivers::redis::write_private_file(next, text); !written.ok()) return written;
  const auto read = drivers::config::load(next);
  const auto* faults = std::get_if<drivers::config::Faults>(&read);
  if (!faults && chown(next.c_str(), old.st_uid, old.st_gid) == 0 &&
      chmod(next.c_str(), old.st_mode & 0777) == 0 && rename(next.c_str(), real.c_str()) == 0)
    return Unit{};
  const std::string why = faults ? to_text(*faults, path, "; ") : std::strerror(errno);
  unlink(next.c_str());
  return Error{Errc::refused, "cannot change " + path + ", so nothing was done: " + why};
}

/// Removes a key of the top level, with the indented lines after it.
std::string without_key(const std::string& text, const std::string& key) {
  std::istringstream lines{text};
  std::string out;
  bool inside = false;
  for (std::string line; std::getline(lines, line);) {
    inside = line.starts_with(key + ":") || (inside && line.starts_with(' '));
    if (!inside) out += line + "\n";
  }
  return out;
}

// Only the controller of the package is ours to restart.
bool is_service(const std::string& config) {
  return config == kConfigFile && access("/run/systemd/system", F_OK) == 0;
}

int restart_controller(const char* command, const std::string& config) {
  if (!is_service(config))
    return std::puts("This is not yet in effect. Start the controller, or restart it: nemuri run") <
                   0
               ? kFailed
               : 0;
  reactor::Loop loop;
  drivers::process::Children children{loop};
  bool good = false;
  children.run({{"systemctl", "restart", "nemuri"}, reactor::Duration{360'000}},
               [&](const auto& result) {
                 good = result.good();
                 loop.stop();
               });
  loop.run();
  return good ? 0 : fail(command, "the controller did not start; see: journalctl -u nemuri");
}

Result<std::string> with_bmc_login(const std::string& text, const InitOptions& options,
                                   const std::string& copy) {
  if (options.bmc_user.empty()) return text;
  if (const auto fault = drivers::config::bad_ipmi_user(options.bmc_user))
    return Error{Errc::refused, "--bmc-user: " + *fault};
  return without_key(text, "bmc") + fmt::format("bmc:\n  user: {}\n  password_file: {}\n",
                                                actors::json_text(options.bmc_user),
                                                actors::json_text(copy));
}

// libvirt uses these files if nemuri has none.
bool has_other_certificates() {
  return access("/etc/pki/libvirt/clientcert.pem", F_OK) == 0 &&
         access("/etc/nemuri/pki/installed", F_OK) != 0;
}

Result<Unit> fill_state_folder(const drivers::config::Loaded& config, const std::string& password) {
  const std::string& folder = config.drivers.state_dir;
  auto done = drivers::redis::make_private_folder(folder, drivers::redis::kPassThrough);
  if (done.ok() && !password.empty())
    done = drivers::redis::write_private_file(config.drivers.wake.bmc.password_file, password);
  if (!done.ok() || authority_of(folder)) return done;
  if (has_other_certificates()) {
    std::puts(
        "libvirt has certificates here, so nemuri makes none. The user nemuri must be able to read "
        "/etc/pki/libvirt/private/clientkey.pem.");
    return done;
  }
  fmt::print("Creating the pool's certificate authority in {}{}\n", folder, drivers::config::kPki);
  return create_authority(folder, config.settings.pool);
}

// A child does it, because root must give up its rights for that, and needs them afterwards.
bool as_service_user(const std::string& state_dir, const std::function<Result<Unit>()>& work) {
  std::fflush(stdout);
  const pid_t child = fork();
  if (child == 0) {
    auto done = drivers::process::become_service_user(state_dir);
    if (done.ok()) done = work();
    std::fflush(stdout);
    _exit(done.ok() ? 0 : fail("init", done.error().detail));
  }
  int status = 1;
  return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

Result<std::string> first_settings(const InitOptions& options) {
  const auto address =
      options.address.empty() ? own_address() : Result<std::string>{options.address};
  if (!address.ok()) return address;
  const bool is_ipv6 = address.value().find(':') != std::string::npos;
  return fmt::format(kFirstSettings, is_ipv6 ? "[" + address.value() + "]" : address.value());
}

}  // namespace

int init(const InitOptions& options) {
  const bool exists = access(options.config.c_str(), F_OK) == 0;
  if (exists && !options.address.empty())
    return fail("init", options.config + " exists; to change the address, edit redis.listen there",
                kBadUsage);
  const auto known =
      exists ? load_config(options.config) : std::optional{drivers::config::Loaded{}};
  if (!known) return kBadUsage;
  const auto password = options.bmc_user.empty() ? Result<std::string>{""}
                                                 : reactor::read_file(options.bmc_password_file);
  if (!password.ok())
    return fail("init", options.bmc_password_file + ": " + password.error().detail, kBadUsage);
  auto text = exists ? reactor::read_file(options.config) : first_settings(options);
  if (text.ok())
    text = with_bmc_login(text.value(), options, known->drivers.state_dir + "/bmc.secret");
  if (!text.ok()) return fail("init", text.error().detail, kBadUsage);
  if (const auto written = write_settings(options.config, text.value()); !written.ok())
    return fail("init", written.error().detail);
  const auto config = load_config(options.config);
  if (!config) return kBadUsage;
  fmt::print("{} {}. Hosts reach this machine at {}\n", exists ? "Keeping" : "Wrote",
             options.config, config->drivers.redis.listen);
  if (!as_service_user(config->drivers.state_dir,
                       [&] { return fill_state_folder(*config, password.value()); }))
    return kFailed;
  if (const int code = restart_controller("init", options.config); code != 0) return code;
  if (!config->settings.libvirt_uri.starts_with("qemu+tls:"))
    std::puts(
        "conf.yaml has a libvirt.uri without TLS. Delete it when all hosts have joined again.");
  std::puts(config->settings.dry_run
                ? "This is a dry run: nemuri moves no VM, and puts no host to sleep."
                : "This is no dry run: nemuri moves VMs as soon as hosts have joined.");
  return std::puts("Next, with the host names of all your hosts: nemuri host add NAME...") < 0
             ? kFailed
             : 0;
}

int set_dry_run(const std::string& config, bool on) {
  const auto text = reactor::read_file(config);
  if (!text.ok())
    return fail("pool dry-run", config + ": " + text.error().detail + "; type nemuri init first",
                kBadUsage);
  const auto written = write_settings(
      config, without_key(text.value(), "dry_run") + (on ? "dry_run: true\n" : "dry_run: false\n"));
  if (!written.ok()) return fail("pool dry-run", written.error().detail);
  if (const int code = restart_controller("pool dry-run", config); code != 0 || !is_service(config))
    return code;
  std::puts(
      on ? "nemuri only shows what it would do. `nemuri wake --all` wakes the hosts that sleep."
         : "nemuri moves VMs and puts empty hosts to sleep. `nemuri tail` shows each decision.");
  return 0;
}

}  // namespace commands
