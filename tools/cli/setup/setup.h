// The commands that set up a pool. See commands.h.
#pragma once

#include "drivers/config/config.h"
#include "drivers/redis/access.h"
#include "tools/cli/commands.h"

namespace tools::cli {

struct InitOptions {
  std::string config = kConfigFile;
  std::string address;  ///< empty: that of the default route
  std::string bmc_user, bmc_password_file;
};
int init(const InitOptions& options);
int set_dry_run(const std::string& config, bool on);

struct MemberOptions {
  std::string config = kConfigFile;
  std::vector<std::string> hosts;
  std::string address;
  bool force = false;
};
int add_hosts(const MemberOptions& options);
int remove_host(const MemberOptions& options);

struct RedisOptions {
  std::string config = kConfigFile;
  std::vector<std::string> machines;  ///< IP addresses
  std::string url, user, password_file;
};
inline std::string secret_path(const drivers::config::Loaded& config, const std::string& name) {
  return config.drivers.state_dir + drivers::redis::kSecrets + "/" + name;
}
/// The file with the password of `nemuri redis script`, in the folder of the secrets.
inline constexpr const char* kSentinelSecret = "sentinel";
int print_redis_script(const RedisOptions& options);
int use_redis(const RedisOptions& options);

struct StandbyOptions {
  std::string config = kConfigFile;
  std::string address;
};
/// False: another controller has led the pool since this one stopped.
bool has_newest_files(const drivers::config::Loaded& config);
int add_standby(const StandbyOptions& options);
int remove_standby(const StandbyOptions& options);

int rotate_secrets(const std::string& config);

}  // namespace tools::cli
