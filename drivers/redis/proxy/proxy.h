// The TCP port through which agents reach the pool's Redis.
//
// Redis cannot limit how much work a client causes. So the proxy stands between it and the hosts.
// The proxy speaks TLS, checks passwords and keys (access.h), and passes on only the commands of an
// agent, one at a time. It limits the bytes, commands and connections of each password.
//
// All clients share one connection to Redis. While that is down, the proxy has no clients, so that
// agents try the proxy of another controller. A standby's proxy works like the leader's.
//
// The proxy has its own thread, so a flood cannot delay decisions. It shares no data with other
// threads. docs/security.md lists the limits.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <unordered_map>

#include "drivers/redis/access.h"
#include "drivers/redis/doorbell.h"
#include "reactor/fd.h"
#include "reactor/timer.h"
#include "reactor/uv_handle.h"

namespace drivers::redis {

struct ProxySettings {
  /// The proxies of all controllers. This one listens on the first address that this machine has.
  /// Port 0 means a free port.
  std::vector<HostPort> proxies;
  Keys keys;
  Endpoint redis;
};

class Proxy {
 public:
  /// Errors: refused.
  static reactor::Result<std::unique_ptr<Proxy>> open(ProxySettings settings,
                                                      Credentials credentials);

  Proxy(reactor::Fd listener, HostPort address, ProxySettings settings, Credentials credentials);
  /// Closes the port and all connections.
  ~Proxy();
  Proxy(const Proxy&) = delete;
  Proxy& operator=(const Proxy&) = delete;

  const HostPort& address() const { return address_; }
  /// Closes the connections of hosts whose passwords no longer count.
  void configure(Credentials credentials);

 private:
  class Client;
  struct Account;

  void listen();
  void close_all();
  void ring(const actors::HostId& host);
  void accept_some();
  void make_room(const std::string& ip);
  bool has_time_for_anonymous();

  reactor::Loop loop_;
  const reactor::Fd listener_;
  const HostPort address_;
  const ProxySettings settings_;
  Credentials credentials_;
  Connection redis_;
  Doorbell doorbell_;
  reactor::Owned<uv_poll_t> poll_;
  reactor::Timer listen_again_;
  std::unordered_map<std::int64_t, Client*> clients_;  ///< by their numbers, for answers of Redis
  std::int64_t accepted_ = 0;
  std::list<Client> anonymous_;  ///< clients that have not logged in, oldest first
  std::map<std::string, std::unique_ptr<Account>> accounts_;  ///< by user; newcomers by their token
  std::uint64_t anonymous_until_ns_ = 0;  ///< in this turn; 0: no anonymous client was read yet
  std::thread thread_;
};

}  // namespace drivers::redis
