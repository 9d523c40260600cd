// One connection from the network to the proxy. Only proxy.cpp uses this.
#pragma once

#include "drivers/net/channel.h"
#include "drivers/redis/protocol.h"
#include "drivers/redis/proxy/proxy.h"

namespace drivers::redis {

inline constexpr std::size_t kConnectionsOfAgent = 2;

/// A client either reads a command, or waits for its answer, or rests because it has sent too much.
class Proxy::Client {
 public:
  Client(Proxy& proxy, int fd, std::string ip);
  ~Client() { proxy_.clients_.erase(number_); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  const std::string& ip() const { return ip_; }
  /// The host has a new command.
  void ring();

 private:
  /// An agent's XREAD that has no answer yet.
  struct BlockedRead {
    Words command;  ///< without BLOCK
    reactor::Instant until;
    bool at_redis = false, rang = false;
  };

  std::size_t wanted();
  void heard(std::string_view bytes);
  void pay(reactor::Duration cost);
  void rested();
  void read_next();
  void serve(const Words& command);
  void pass_on(const Words& command);
  void ask(const Words& command, std::function<void(Client&, const reactor::Result<Value>&)> then);
  void read_commands();
  void commands_read(const reactor::Result<Value>& reply);
  void answer(std::string_view bytes);
  void if_invited(const std::string& token, const std::function<void(Client&)>& then);
  void check_login(const std::string& user, const std::string& password);
  void log_in(const std::string& name, const std::string& user, Rights rights);
  void warn(const std::string& what);
  void close();
  std::list<Client>& list();
  std::list<Client>::iterator place();

  Proxy& proxy_;
  const std::int64_t number_;
  const std::string ip_;
  net::Channel agent_;
  CommandReader commands_;
  reactor::Timer rest_;
  std::optional<BlockedRead> blocked_;
  Account* account_ = nullptr;  ///< null: an anonymous client
  reactor::Duration cost_before_login_{};
  std::size_t paid_bytes_ = 0;
  std::string saved_info_;  ///< digest of its last HSET
};

/// The clients that have logged in with the same password. They share its limits.
struct Proxy::Account {
  std::string name;      ///< the user of an agent, or the token of a newcomer
  std::string user, ip;  ///< of the last login
  Rights rights;
  std::list<Client> clients;   ///< the first has been idle longest
  reactor::Instant paid_at{};  ///< its clients rest until then
  reactor::Instant next_warning{};
};

}  // namespace drivers::redis
