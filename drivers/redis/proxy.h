// The TCP port through which agents reach nemuri's own Redis.
//
// Redis cannot limit how much work a client causes. So it listens only on a unix socket, and the
// proxy stands between it and the network. The proxy speaks TLS, and passes on only the commands of
// an agent (protocol.h), one at a time. It limits the bytes, commands and connections of each
// password. Redis checks the passwords and the keys (access.h).
//
// The proxy has its own thread, so a flood cannot delay decisions. It shares no data with other
// threads. docs/security.md lists the limits.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "drivers/redis/certificate.h"
#include "drivers/redis/endpoint.h"
#include "reactor/fd.h"
#include "reactor/timer.h"
#include "reactor/uv_handle.h"

namespace drivers::redis {

class Proxy {
 public:
  /// `listen` is HOST:PORT. Errors: malformed, refused.
  static reactor::Result<std::unique_ptr<Proxy>> open(const std::string& listen,
                                                      const std::string& certificate_file,
                                                      const Endpoint& redis);

  Proxy(reactor::Fd listener, TlsContext tls, Endpoint redis);
  /// Closes the port and all connections.
  ~Proxy();
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

  /// New connections get the certificate that is in this file now. Errors: malformed.
  reactor::Result<reactor::Unit> use_certificate(const std::string& file);

 private:
  class Client;
  struct Account;

  void listen();
  void accept_some();
  void make_room(const std::string& ip);
  bool has_time_for_strangers();

  reactor::Loop loop_;
  const reactor::Fd listener_;
  TlsContext tls_;
  const Endpoint redis_;
  reactor::Owned<uv_poll_t> poll_;
  reactor::Timer listen_again_;
  std::list<Client> strangers_;  ///< clients that have not logged in, oldest first
  std::map<std::string, std::unique_ptr<Account>> accounts_;  ///< by the digest of the login
  std::uint64_t strangers_until_ns_ = 0;  ///< in this turn; 0: no stranger was read yet
  std::thread thread_;
};

}  // namespace drivers::redis
