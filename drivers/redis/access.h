// Who may do what in the pool's Redis.
//
// Only controllers log in at Redis. Hosts log in at the proxy (proxy.h), which checks their
// passwords and their keys. So the hosts' rights are the same with every Redis, and no failover can
// lose them. Each user has a random secret in its own file (mode 0600). docs/security.md explains
// what an attacker could still do.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "drivers/pki/certificate.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/value.h"

namespace drivers::redis {

/// Folder in the state folder, with the files `controller`, `agent-H` and `redis.pem`.
inline constexpr const char* kSecrets = "/secrets";
inline constexpr const char* kCertificate = "/secrets/redis.pem";

inline std::string password_file(const std::string& state_dir, const actors::HostId& host) {
  return state_dir + kSecrets + "/" + agent_user(host);
}

/// Returns the secret in the file `name` of that folder. Creates a new one if there is none, or if
/// the old one does not end with `certificate`. Errors: refused (such as: others can read it).
reactor::Result<std::string> own_secret(const std::string& state_dir, const std::string& name,
                                        const std::string& certificate = {});

/// Moves the secret in this file to the end of retired_file(). Errors: refused.
reactor::Result<reactor::Unit> retire_secret(const std::string& path);
/// Has the earlier secrets, until their user is known to have the new one.
inline std::string retired_file(const std::string& path) {
  return path + "+retired";
}
std::vector<std::string> retired_secrets(const std::string& path);

/// What the proxy needs to let hosts in.
struct Credentials {
  pki::TlsContext tls;
  std::string certificate;                        ///< its digest
  std::map<actors::HostId, std::string> digests;  ///< of each host's password
};

/// A standby creates nothing, because it gets the leader's secrets.
enum class Missing { create, skip };
/// Errors: refused, malformed.
reactor::Result<Credentials> read_credentials(const std::string& state_dir,
                                              const std::vector<actors::HostId>& hosts,
                                              Missing missing);

/// The commands that a client of the proxy may send, each with its keys.
class Rights {
 public:
  Rights() = default;
  /// A host may write its hash, read its commands, and add to its streams. It cannot read what it
  /// writes. Otherwise it could keep Redis busy with copying a long text.
  static Rights of_host(const Keys& keys, const actors::HostId& host);
  /// A host that joins may read its own invitation, and apply. A token from before the proxy got
  /// this `certificate` may be stolen, so it only reads.
  static Rights of_newcomer(const Keys& keys, const std::string& token,
                            const std::string& certificate);

  /// Also checks the form of the command (is_agent_command()).
  bool allow(const Words& command) const;

 private:
  explicit Rights(Fields allowed) : allowed_(std::move(allowed)) {}

  Fields allowed_;  ///< command and key
};

}  // namespace drivers::redis
