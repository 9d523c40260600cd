// The users of nemuri's own redis-server, their rights, and its memory limit.
//
// There is one user for the controller and one for each host. The user of a host may write the
// host's hash, read its commands, and add to its streams `stats:H` and `replies:H`. It cannot read
// or write anything of another host. Each user has a random secret in its own file (mode 0600).
// docs/security.md explains what an attacker could still do.
//
// The server gets all this by commands after its start, so it also works with an adopted server.
#pragma once

#include <string>
#include <vector>

#include "actors/ports/done.h"
#include "actors/ports/ids.h"
#include "drivers/redis/connection.h"

namespace drivers::redis {

/// Folder in the state folder, with the files `controller`, `agent-H` and `redis.pem`.
inline constexpr const char* kSecrets = "/secrets";
inline constexpr const char* kCertificate = "/secrets/redis.pem";

/// Returns "valkey" if PATH has valkey-server but no redis-server, and otherwise "redis".
std::string installed_variant();

struct ServerSettings {
  std::string state_dir;  ///< mode 0700; locked by this controller (see Holder)
  std::string pool;
  std::string user = "nemuri-controller";
  std::string listen;  ///< host:port for agents; empty: unix socket only
  std::vector<actors::HostId> hosts;
  std::string program = installed_variant() + "-server";
  std::int64_t stream_bytes = 1 << 30;  ///< size to which all streams together are trimmed
};

/// Returns the ACL rule that lets a user log in with this password. The rule contains only a
/// digest, so the ACL file and ACL LIST do not show the password.
std::string password_rule(const std::string& secret);

/// Returns the text of the ACL file, which redis-server reads at its start. Creates missing
/// secrets, and the certificate. Errors: refused (a pool or host name cannot be used in key
/// patterns and file names, or others can read a secret).
reactor::Result<std::string> users_file(const ServerSettings& settings);

/// Sets the same users on a running server, deletes all others, and sets its memory limit.
/// `connection` must outlive the last answer. Errors: refused, unreachable, outcome_unknown.
void set_users(Connection& connection, const ServerSettings& settings,
               actors::ports::Done<reactor::Unit> done);

}  // namespace drivers::redis
