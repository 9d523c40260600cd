// The addresses of a Redis, and how to log in there.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/result.h"

namespace drivers::redis {

/// What protects our password on its way to this server.
enum class Trust {
  network,    ///< without TLS: everybody on the way can read it
  own,        ///< TLS, and our password ends with the digest of the server's certificate
  authority,  ///< TLS, and an authority that this machine trusts has signed its certificate
};

struct HostPort {
  std::string host;  ///< address or name
  int port = 0;
  friend bool operator==(const HostPort&, const HostPort&) = default;
};

struct Endpoint {
  std::string unix_path;  ///< if not empty, `servers` is not used
  /// Tried in turn: the proxies of the controllers, the nodes of a cluster, or Sentinels.
  std::vector<HostPort> servers;
  std::string master;  ///< if not empty, `servers` are Sentinels that know a master of this name
  /// If not empty, only a server that takes writes for this key will do. The key gets deleted.
  std::string probe_key;
  std::string user;              ///< empty: the user `default` if there is a password, else no AUTH
  std::string password_file;     ///< mode 0600; read at each attempt, so it may appear later
  std::string password{};        ///< used if `password_file` is empty
  Trust trust = Trust::network;  ///< not used for a unix socket
  /// The server that probably has the pool. The first attempt goes straight there.
  std::optional<HostPort> first_try{};
};

/// Parses "unix:/PATH", or a list "HOST:PORT,..." after one of these schemes:
///   none (Trust::own), tcp:// (Trust::network), rediss:// (Trust::authority), and for Sentinels
///   sentinel://, sentinel+tcp:// and sentinel+rediss://, with "/MASTER" after the list.
/// Errors: malformed.
reactor::Result<Endpoint> parse_url(std::string_view url, std::string user = {},
                                    std::string password_file = {});

/// These return the form that parse_url() reads.
std::string to_string(const Endpoint& endpoint);
std::string to_string(const HostPort& server);
std::string to_string(const std::vector<HostPort>& servers);

}  // namespace drivers::redis
