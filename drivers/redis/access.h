// Who can use nemuri's own redis-server, and how much: its users and their rights, its TCP port and
// its limits.
//
// There is one user for the controller and one for each host. The user of a host may write the
// host's hash, read its orders, and add to its streams `stats:H` and `replies:H`. It cannot read or
// write anything of another host. Each user has a random secret in its own file (mode 0600).
// docs/security.md explains what an attacker could still do.
//
// The server gets most of this by commands after its start, not by arguments. So it also works with
// an adopted server, and a port in use gives an error instead of a dead server. `connection` must
// outlive the last answer.
#pragma once

#include <string>
#include <vector>

#include "actors/ports/done.h"
#include "actors/ports/ids.h"
#include "drivers/redis/connection.h"

namespace drivers::redis {

/// Folder in the state folder, with the files `controller`, `agent-H` and `redis.pem`.
inline constexpr const char* kSecrets = "/secrets";

struct ServerSettings {
  std::string state_dir;  ///< mode 0700; locked by this controller (see Holder)
  std::string pool;
  std::string user = "nemuri-controller";
  std::string listen;  ///< host:port for agents; empty: unix socket only
  std::vector<actors::HostId> hosts;
  std::string program = "redis-server";
  reactor::Duration start_limit{60'000};  ///< long, because Redis first reads its append-only file
};

/// Returns the ACL rule that lets a user log in with this password. The rule contains only a
/// digest, so the ACL file and ACL LIST do not show the password.
std::string password_rule(const std::string& secret);

/// Returns the text of the ACL file, which redis-server reads at its start. Creates missing
/// secrets, and the certificate. Errors: refused (a pool or host name cannot be used in key
/// patterns and file names, or others can read a secret).
reactor::Result<std::string> users_file(const ServerSettings& settings);

/// Sets the same users on a running server, and deletes all others. Errors: refused, unreachable,
/// outcome_unknown.
void set_users(Connection& connection, const ServerSettings& settings,
               actors::ports::Done<reactor::Unit> done);

/// Opens the TLS port at `settings.listen`, or closes it if `listen` is empty. Errors: like
/// set_users(), and malformed (`listen`).
void set_listen(Connection& connection, const ServerSettings& settings,
                actors::ports::Done<reactor::Unit> done);

/// Call this each second. It limits how much Redis can grow until the next call. So no host can
/// fill the machine's memory before the controller has found that host (trimmer.h). It also limits
/// the number of clients. If Redis has too many, it disconnects each user who has too many, except
/// the controller. All clients that have not logged in count as one user.
void keep_in_bounds(Connection& connection, const ServerSettings& settings);

}  // namespace drivers::redis
