// The address of a Redis, and how to log in there.
#pragma once

#include <string>
#include <string_view>

#include "reactor/result.h"

namespace drivers::redis {

/// What protects our password on its way to this server.
enum class Trust {
  network,    ///< without TLS: everybody on the way can read it
  own,        ///< TLS, and our password ends with the digest of the server's certificate
  authority,  ///< TLS, and an authority that this machine trusts has signed its certificate
};

struct Endpoint {
  std::string unix_path;  ///< if not empty, host and port are not used
  std::string host;       ///< address or name
  int port = 6379;
  std::string user;              ///< empty: the user `default` if there is a password, else no AUTH
  std::string password_file;     ///< mode 0600; read at each attempt, so it may appear later
  std::string password{};        ///< used if `password_file` is empty
  Trust trust = Trust::network;  ///< not used for a unix socket
};

/// Parses "host:port" (nemuri's own Redis, with Trust::own), "tcp://host:port",
/// "rediss://host:port" (with Trust::authority) or "unix:/path". Errors: malformed.
reactor::Result<Endpoint> parse_url(std::string_view url, std::string user = {},
                                    std::string password_file = {});

/// Returns the address in the form that parse_url() reads.
std::string to_string(const Endpoint& endpoint);

}  // namespace drivers::redis
