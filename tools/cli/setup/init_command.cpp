// nemuri init and nemuri pool dry-run: the commands that write conf.yaml.
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "drivers/config/members.h"
#include "drivers/config/wake_method_rules.h"
#include "drivers/os/addresses.h"
#include "drivers/os/private_files.h"
#include "reactor/resolver.h"
#include "tools/base/load_config.h"
#include "tools/cli/setup/installation.h"
#include "tools/cli/setup/setup.h"
#include "tools/cli/socket_client.h"
#include "tools/daemon/authorities.h"

namespace tools::cli {

namespace {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

constexpr const char* kFirstSettings =
    R"(# `nemuri settings` explains all settings. After a change, type `systemctl reload {}`.
# Hosts that joined by `nemuri host add` need no entry here.
dry_run: true
redis:
  listen: "{}:{}"  # the agents report here
)";

constexpr const char* kFurtherPool = R"(pool: {0}
state_dir: {2}{0}
web:
  listen: "127.0.0.1:{1}"
)";
constexpr const char* kPools = "/var/lib/nemuri/pools/";
constexpr int kFirstPort = 7379;

// Each pool of this machine has ten ports.
int free_port(const std::string& config) {
  std::string all;
  std::error_code none;
  for (const auto& file :
       std::filesystem::directory_iterator{std::filesystem::path{config}.parent_path(), none})
    if (const auto text = reactor::read_file(file.path()); text.ok()) all += text.value();
  int port = kFirstPort + 10;
  while (all.contains(":" + std::to_string(port)))
    port += 10;
  return port;
}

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
  for (const auto& [device, address] : drivers::os::own_addresses())
    if (reactor::is_ipv4(address) &&
        (wanted.empty() ? device != "lo" && !device.starts_with("virbr") : device == wanted))
      found.push_back(address);
  if (found.size() == 1 || (!found.empty() && !wanted.empty())) return found.front();
  return Error{Errc::refused,
               "add --address with the address at which the hosts reach this machine"};
}

Result<std::string> with_bmc_login(const std::string& text, const InitOptions& options,
                                   const std::string& copy) {
  if (options.bmc_user.empty()) return text;
  if (const auto fault = drivers::config::bad_ipmi_user(options.bmc_user))
    return Error{Errc::refused, "--bmc-user: " + *fault};
  return edited_settings(options.config, text, "bmc",
                         {{"user", options.bmc_user}, {"password_file", copy}});
}

// libvirt uses these files if nemuri has none.
bool has_other_certificates() {
  return access("/etc/pki/libvirt/clientcert.pem", F_OK) == 0 &&
         access("/etc/nemuri/pki/installed", F_OK) != 0;
}

Result<Unit> fill_state_folder(const drivers::config::Loaded& config, const std::string& password) {
  const std::string& folder = config.drivers.state_dir;
  auto done = drivers::os::make_private_folder(folder, drivers::os::kPassThrough);
  if (done.ok() && !password.empty())
    done = drivers::os::write_private_file(config.drivers.wake.bmc.password_file, password);
  using daemon::Purpose;
  if (done.ok() && !daemon::authority_of(folder, Purpose::qemu))
    done = daemon::create_authority(folder, Purpose::qemu, config.settings.pool);
  if (!done.ok() || daemon::authority_of(folder, Purpose::libvirt)) return done;
  if (has_other_certificates()) {
    std::puts(
        "libvirt has certificates here, so nemuri makes none. The user nemuri must be able to read "
        "/etc/pki/libvirt/private/clientkey.pem.");
    return done;
  }
  fmt::print("Creating the pool's certificate authority in {}{}\n", folder, drivers::config::kPki);
  return daemon::create_authority(folder, Purpose::libvirt, config.settings.pool);
}

Result<std::string> first_settings(const InitOptions& options) {
  auto address = options.address.empty() ? own_address() : Result<std::string>{options.address};
  if (!address.ok()) return address;
  const bool is_ipv6 = address.value().contains(':');
  const std::string pool = instance_of(options.config);
  const int port = pool.empty() ? kFirstPort : free_port(options.config);
  return fmt::format(kFirstSettings, pool.empty() ? "nemuri" : "nemuri@" + pool,
                     is_ipv6 ? "[" + address.value() + "]" : address.value(), port) +
         (pool.empty() ? "" : fmt::format(kFurtherPool, pool, port + 1, kPools));
}

/// Whether the pool's leader is in a dry run. None: no leader answers on this socket.
std::optional<bool> leader_is_in_dry_run(const std::string& socket) {
  const auto status = ask(socket, api::GetStatus{}, std::chrono::seconds{10});
  return status.ok() ? std::optional{status.value().dry_run} : std::nullopt;
}

// Only a restart begins or ends a dry run. Without systemd, this command cannot do that. It then
// fails if a controller runs in the other mode, because a script would rely on the new one.
int put_dry_run_into_effect(const std::string& config, const std::string& socket, bool on) {
  constexpr const char* kCommand = "pool dry-run";
  const std::string unit = unit_of(config);
  const std::string disobeys = config + " is changed, but the controller " +
                               (on ? "still moves VMs and hosts" : "is still in a dry run");
  if (unit.empty()) {
    const auto running = leader_is_in_dry_run(socket);
    if (!running) return restart_controller(kCommand, config);
    if (running != on)
      return fail(kCommand, disobeys + (on ? "; restart it" : "; restart it, without --dry-run"));
  } else {
    if (const int code = restart_controller(kCommand, config); code != 0) return code;
    if (!soon_after_restart([&] { return leader_is_in_dry_run(socket).has_value(); }))
      return fail(kCommand, config + " is changed, but this controller does not lead, so the " +
                                "pool may still use the old setting; see: nemuri status");
    if (leader_is_in_dry_run(socket) != on)
      return fail(kCommand, disobeys + "; check its options with: systemctl cat " + unit);
  }
  std::puts(
      on ? "nemuri only shows what it would do. `nemuri wake --all` wakes the hosts that sleep."
         : "nemuri moves VMs and puts empty hosts to sleep. `nemuri tail` shows each decision.");
  return 0;
}

}  // namespace

int init(const InitOptions& options) {
  prepare_machine(options.config);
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
  const std::string state_dir = exists || instance_of(options.config).empty()
                                    ? known->drivers.state_dir
                                    : kPools + instance_of(options.config);
  if (text.ok()) text = with_bmc_login(text.value(), options, state_dir + "/bmc.secret");
  if (!text.ok()) return fail("init", text.error().detail, kBadUsage);
  if (const auto written = write_settings(options.config, text.value()); !written.ok())
    return fail("init", written.error().detail);
  const auto config = load_config(options.config);
  if (!config) return kBadUsage;
  fmt::print("{} {}. Hosts reach this machine at {}\n", exists ? "Keeping" : "Wrote",
             options.config, config->drivers.redis.listen);
  if (!as_service_user("init", config->drivers.state_dir,
                       [&] { return fill_state_folder(*config, password.value()); }))
    return kFailed;
  if (const auto done = enable_controller(options.config, config->drivers.redis.listen); !done.ok())
    return fail("init", done.error().detail);
  if (const int code = restart_controller("init", options.config); code != 0) return code;
  if (!config->settings.libvirt_uri.starts_with("qemu+tls:"))
    std::puts("conf.yaml has a libvirt.uri without TLS. Delete it, so that nemuri uses TLS.");
  std::puts(config->settings.dry_run
                ? "This is a dry run: nemuri moves no VM, and puts no host to sleep."
                : "This is no dry run: nemuri moves VMs as soon as hosts have joined.");
  const char* next = config->settings.hosts.empty()
                         ? "Next, with the host names of all your hosts: nemuri host add NAME..."
                         : "Next: nemuri doctor";
  return std::puts(next) < 0 ? kFailed : 0;
}

int set_dry_run(const std::string& config, bool on) {
  const auto text = reactor::read_file(config);
  if (!text.ok())
    return fail("pool dry-run", config + ": " + text.error().detail + "; type nemuri init first",
                kBadUsage);
  // This may lack some settings. But change_settings() refuses a file with faults.
  const auto known = drivers::config::load_leniently(config).value_or(drivers::config::Loaded{});
  const std::string socket = known.drivers.tail_socket();
  if (const auto standby = ask(socket, api::GetControllers{});
      standby.ok() && standby.value().state != api::ControllerRole::leader)
    return fail("pool dry-run", "type this on the leader; " + standby.value().why);
  const auto written =
      change_settings(config, text.value(), "", {{"dry_run", on ? "true" : "false"}});
  const char* stop = on ? "; `nemuri pool pause` stops the pool without this file" : "";
  if (!written.ok()) return fail("pool dry-run", written.error().detail + stop);
  if (known.drivers.redis.listen.contains(','))
    std::puts(
        "The standby needs this change, too: repeat `nemuri standby add ADDRESS | ssh ADDRESS "
        "sh`.");
  return put_dry_run_into_effect(config, socket, on);
}

}  // namespace tools::cli
