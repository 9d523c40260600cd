// nemuri pool rotate-secrets: replaces all that a former controller or a backup knows.
// drivers/member.h says how the hosts get the new secrets.
#include <fmt/format.h>

#include "drivers/config/members.h"
#include "drivers/redis/access.h"
#include "drivers/redis/lease.h"
#include "tools/base/load_config.h"
#include "tools/cli/setup/installation.h"
#include "tools/cli/setup/setup.h"
#include "tools/cli/socket_client.h"
#include "tools/daemon/authorities.h"

namespace tools::cli {

namespace {

using drivers::config::Loaded;
using reactor::Result;
using reactor::Unit;

constexpr const char* kCommand = "pool rotate-secrets";

bool uses_own_sentinels(const Loaded& config) {
  return config.drivers.redis.password_file == secret_path(config, kSentinelSecret);
}

// Hosts close all connections to their libvirt when they get a new authority.
std::optional<std::string> why_not_now(const Loaded& config) {
  if (!config.drivers.redis.url.empty() && !has_newest_files(config))
    return "first start the controller here; its files may be outdated";
  const std::string socket = config.drivers.tail_socket();
  if (const auto plane = ask(socket, api::GetControllers{}); plane.ok()) {
    if (plane.value().state != api::ControllerRole::leader)
      return "type this on the leader; " + plane.value().why;
    for (const api::ControllerStatus& one : plane.value().controllers)
      if (!one.answers && !one.name.empty())
        return "first stop nemuri on the standby " + one.address;
  }
  if (const auto status = ask(socket, api::GetStatus{}); status.ok())
    for (const api::VmStatus& vm : status.value().vms)
      if (vm.target) return "VMs are migrating; first type: nemuri pool pause --wait";
  return std::nullopt;
}

// Each step can be repeated. The controller makes the passwords that are missing.
Result<Unit> replace_files(const Loaded& config) {
  using namespace drivers::redis;
  const std::string& state_dir = config.drivers.state_dir;
  if (!Holder::take(state_dir).ok())
    return reactor::Error{reactor::Errc::refused, "first stop the controller; nothing was changed"};
  Result<Unit> done = Unit{};
  for (const actors::HostConfig& host : config.settings.hosts)
    if (done.ok()) done = retire_secret(password_file(state_dir, host.name));
  if (done.ok()) done = drivers::pki::replace_certificate(state_dir + kCertificate);
  for (const auto purpose : {daemon::Purpose::libvirt, daemon::Purpose::qemu})
    if (done.ok() && daemon::authority_of(state_dir, purpose))
      done = daemon::create_authority(state_dir, purpose, config.settings.pool);
  if (done.ok()) done = retire_secret(secret_path(config, kSentinelSecret));
  if (!done.ok()) return done;
  for (const char* name : {"controller", "sentinel.pem"})
    std::remove(secret_path(config, name).c_str());
  return done;
}

void say_what_is_left(const Loaded& config) {
  const auto members = drivers::config::read_members(config.drivers.state_dir);
  for (const actors::HostConfig& host : config.settings.hosts)
    if (members.ok() && !members.value().contains(host.name.text))
      fmt::print("{} has not joined, so copy its password there: {}\n", host.name.text,
                 drivers::redis::password_file(config.drivers.state_dir, host.name));
  if (uses_own_sentinels(config))
    std::puts(
        "The pool waits until its Redis has the new password. Type, with three machines that you "
        "trust in "
        "$all:\n  for machine in $all; do nemuri redis script $all | ssh $machine sh; done");
  else if (!config.drivers.redis.url.empty())
    std::puts(
        "Your Redis holds the hosts' passwords. If its own password is not new, change it, and "
        "repeat this command.");
  if (config.drivers.redis.listen.contains(','))
    std::puts("Then repeat for each standby: nemuri standby add ADDRESS | ssh ADDRESS sh");
  std::puts("nemuri cannot change your other passwords, such as those of the BMCs.");
}

}  // namespace

int rotate_secrets(const std::string& config_file) {
  const auto config = load_config(config_file);
  if (!config) return kBadUsage;
  if (const auto why = why_not_now(*config)) return fail(kCommand, *why);
  const std::string unit = unit_of(config_file);
  if (const auto stopped = unit.empty() ? Unit{} : control_unit("stop", unit); !stopped.ok())
    return fail(kCommand, stopped.error().detail);
  const bool replaced =
      as_service_user(kCommand, config->drivers.state_dir, [&] { return replace_files(*config); });
  if (!replaced && unit.empty()) return kFailed;
  const int code = restart_controller(kCommand, config_file);
  if (!replaced) return fail(kCommand, "repair this, and repeat the command");
  std::puts(
      "The pool has new authorities, keys and passwords. Hosts fetch them within seconds, or when "
      "they wake, and then replace the keys of their QEMUs. `nemuri doctor` names those that are "
      "behind.");
  say_what_is_left(*config);
  return code;
}

}  // namespace tools::cli
