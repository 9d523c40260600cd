#include "tools/base/load_config.h"

#include <grp.h>
#include <unistd.h>

#include <cstdio>

#include "drivers/config/members.h"
#include "drivers/openstack/clouds_yaml.h"
#include "drivers/openstack/failure.h"
#include "drivers/os/service.h"
#include "drivers/power/secret.h"
#include "tools/base/find_pool.h"

namespace tools {

using drivers::config::Loaded;

std::optional<Loaded> load_config(const std::string& path, const std::string& state_dir) {
  if (!state_dir.empty()) {
    Loaded out;
    out.drivers.state_dir = state_dir;
    out.settings.pool = simulated_pool(state_dir).value_or(out.settings.pool);
    return out;
  }
  auto read = drivers::config::load(path);
  if (auto* loaded = std::get_if<Loaded>(&read)) return std::move(*loaded);
  const auto& faults = std::get<drivers::config::Faults>(read);
  std::fprintf(stderr, "%s\n", drivers::config::to_text(faults, path).c_str());
  return std::nullopt;
}

reactor::Result<Loaded> load_for_any_user(const std::string& path) {
  auto read = drivers::config::load(path);
  if (auto* loaded = std::get_if<Loaded>(&read)) return std::move(*loaded);
  if (auto part = drivers::config::load_leniently(path);
      part && !drivers::config::read_members(part->drivers.state_dir).ok())
    return *std::move(part);
  return reactor::Error{reactor::Errc::malformed,
                        to_text(std::get<drivers::config::Faults>(read), path, "; ")};
}

std::optional<Loaded> load_config_as_service(const std::string& path) {
  auto config = load_config(path);
  if (!config) return config;
  const auto changed = drivers::os::become_service_user(config->drivers.state_dir);
  if (changed.ok()) return config;
  std::fprintf(stderr, "%s\n", changed.error().detail.c_str());
  return std::nullopt;
}

std::set<std::string> missing_rights(const drivers::DriverSettings& settings) {
  std::set<std::string> out = drivers::power::faults_of_secret_files(settings);
  if (!settings.openstack.cloud.empty()) {
    using namespace drivers::openstack;
    const auto login = attempt([&] { return read_credential(settings.openstack); });
    if (!login.ok()) out.insert(login.error().detail);
  }
  const auto& alert = settings.alert.argv;
  if (!alert.empty() && alert[0].starts_with('/') && access(alert[0].c_str(), X_OK) != 0)
    out.insert("alert.command: the controller's user cannot run " + alert[0]);
  for (const std::string& name : {settings.tail.group, settings.tail.operators}) {
    if (name.empty()) continue;
    const group* found = getgrnam(name.c_str());
    if (found == nullptr)
      out.insert("socket: there is no group " + name);
    else if (geteuid() != 0 && getegid() != found->gr_gid && group_member(found->gr_gid) == 0)
      out.insert("socket: the controller's user must be in this group: adduser nemuri " + name);
  }
  return out;
}

std::vector<std::string> keep_unwakeable_awake(Loaded& config) {
  std::vector<std::string> out;
  for (actors::HostConfig& plan : config.settings.hosts) {
    const auto power = config.drivers.wake.hosts.find(plan.name);
    if (power == config.drivers.wake.hosts.end()) continue;
    for (const std::string& fault : drivers::power::faults_of_secrets(power->second)) {
      plan.may_sleep = false;
      out.push_back(plan.name.text + " may not sleep until you repair this and reload: " + fault);
    }
  }
  return out;
}

}  // namespace tools
