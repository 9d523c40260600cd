#include "tools/base/load_config.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include "drivers/config/members.h"
#include "drivers/openstack/clouds_yaml.h"
#include "drivers/openstack/failure.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/os/service.h"
#include "drivers/power/secret.h"
#include "tools/base/find_pool.h"

namespace tools {

using drivers::config::Loaded;

namespace {

constexpr const char* kLastGood = "/last-good.yaml";

// With a typo in the key `state_dir`, we would find the copy of another pool.
std::string origin_line(const std::string& path) {
  std::error_code ignored;
  return "# a copy of " + std::filesystem::weakly_canonical(path, ignored).string() + "\n";
}

}  // namespace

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

// The user of the service can write that copy, so root gives up its rights before it reads it.
std::optional<Loaded> load_last_good(const std::string& path) {
  const auto part = drivers::config::load_leniently(path);
  if (!part || !drivers::os::become_service_user(part->drivers.state_dir).ok()) return std::nullopt;
  const std::string copy = part->drivers.state_dir + kLastGood;
  struct stat file{};
  if (lstat(copy.c_str(), &file) != 0 || file.st_uid != geteuid()) return std::nullopt;
  auto read = drivers::config::load(copy);
  auto* loaded = std::get_if<Loaded>(&read);
  if (loaded == nullptr || !loaded->text.starts_with(origin_line(path))) return std::nullopt;
  loaded->text.erase(0, origin_line(path).size());
  std::fputs("nemuri goes on with the last settings that had no faults\n", stderr);
  return std::move(*loaded);
}

void keep_as_last_good(const std::string& path, const Loaded& config) {
  const auto kept = drivers::os::write_private_file(config.drivers.state_dir + kLastGood,
                                                    origin_line(path) + config.text);
  if (!kept.ok()) drivers::log::warn("cannot keep a copy of {}: {}", path, kept.error().detail);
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
      out.insert("socket: the controller's user must be in this group: usermod -aG " + name +
                 " nemuri");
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
