#include "tools/base/load_config.h"

#include <grp.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <sstream>

#include "drivers/config/members.h"
#include "drivers/openstack/clouds_yaml.h"
#include "drivers/openstack/failure.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/os/service.h"
#include "drivers/power/secret.h"
#include "reactor/fd.h"
#include "tools/base/find_pool.h"

namespace tools {

using drivers::config::Loaded;

namespace {

constexpr const char* kLastGood = "/last-good.yaml";
constexpr std::size_t kMaxCopyBytes = 5 << 20;  // more than a conf.yaml may have

// With a typo in the key `state_dir`, we would find the copy of another pool.
std::string origin_line(const std::string& path) {
  std::error_code ignored;
  return "# a copy of " + std::filesystem::weakly_canonical(path, ignored).string() + "\n";
}

/// The text that the controller of this file has accepted last. `owner` must own the copy.
std::optional<std::string> last_good_text(const std::string& path, const std::string& state_dir,
                                          std::optional<uid_t> owner) {
  const std::string copy = state_dir + kLastGood, origin = origin_line(path);
  struct stat file{};
  if (lstat(copy.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) return std::nullopt;
  if (owner && file.st_uid != *owner) return std::nullopt;
  const auto text = reactor::read_file(copy, kMaxCopyBytes);
  if (!text.ok() || !text.value().starts_with(origin)) return std::nullopt;
  return text.value().substr(origin.size());
}

bool is_program(const std::filesystem::path& file) {
  std::error_code missing;
  return std::filesystem::is_regular_file(file, missing) && access(file.c_str(), X_OK) == 0;
}

// Searches the program as execvp(3) does.
bool can_run(const std::string& program) {
  if (program.contains('/')) return is_program(program);
  const char* path = std::getenv("PATH");
  std::istringstream folders{path != nullptr ? path : "/bin:/usr/bin"};
  for (std::string folder; std::getline(folders, folder, ':');)
    if (is_program(std::filesystem::path{folder} / program)) return true;
  return false;
}

std::set<std::string> missing_programs(const drivers::DriverSettings& settings) {
  std::set<std::string> out;
  const auto check = [&](const std::string& key, const std::vector<std::string>& argv) {
    if (!argv.empty() && !can_run(argv[0]))
      out.insert(key + ": the controller's user cannot run " + argv[0] +
                 "; install it, make it executable, or write its full path");
  };
  check("alert.command", settings.alert.argv);
  for (const drivers::MeterSettings& meter : settings.energy.meters)
    check("meters", meter.command);
  for (const auto& [name, host] : settings.wake.hosts) {
    check("hosts." + name.text + ".power_command", host.power_command);
    for (const drivers::WakeMethodSettings& method : host.wake)
      if (const auto* exec = std::get_if<drivers::ExecSettings>(&method))
        check("hosts." + name.text + ".wake", exec->argv);
  }
  return out;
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
  auto* loaded = std::get_if<Loaded>(&read);
  for (const auto& fault : loaded ? loaded->warnings : std::get<drivers::config::Faults>(read))
    std::fprintf(stderr, "%s\n", drivers::config::to_text(fault, path).c_str());
  if (loaded == nullptr) return std::nullopt;
  return std::move(*loaded);
}

// The user of the service can write that copy, so root gives up its rights before it reads it.
std::optional<Loaded> load_last_good(const std::string& path) {
  const auto part = drivers::config::load_leniently(path);
  if (!part || !drivers::os::become_service_user(part->drivers.state_dir).ok()) return std::nullopt;
  const auto text = last_good_text(path, part->drivers.state_dir, geteuid());
  if (!text) return std::nullopt;
  auto read = drivers::config::load_text(*text);
  auto* loaded = std::get_if<Loaded>(&read);
  if (loaded == nullptr) return std::nullopt;
  std::fputs("nemuri goes on with the last settings that had no faults\n", stderr);
  return std::move(*loaded);
}

void keep_as_last_good(const std::string& path, const Loaded& config) {
  const auto kept = drivers::os::write_private_file(config.drivers.state_dir + kLastGood,
                                                    origin_line(path) + config.text);
  if (!kept.ok()) drivers::log::warn("cannot keep a copy of {}: {}", path, kept.error().detail);
}

bool was_accepted(const std::string& path) {
  const auto part = drivers::config::load_leniently(path);
  const auto text = reactor::read_file(path, kMaxCopyBytes);
  return part && text.ok() && last_good_text(path, part->drivers.state_dir, {}) == text.value();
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
  if (const std::string& file = settings.redis.password_file; !file.empty())
    if (const auto password = drivers::os::read_password(file); !password.ok())
      out.insert("redis.password_file: " + password.error().detail);
  out.merge(missing_programs(settings));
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
