// The commands that set up a pool. See commands.h.
#pragma once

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
int print_redis_script(const RedisOptions& options);
int use_redis(const RedisOptions& options);

struct StandbyOptions {
  std::string config = kConfigFile;
  std::string address;
};
int add_standby(const StandbyOptions& options);

}  // namespace tools::cli
