// Checks whether an address answers at all, without a thread.
//
// The controller asks before libvirt connects. libvirt uses a blocking connect(), which nothing can
// stop. If the host is off, this blocks a thread for two minutes, and also the end of our process.
// So this first tries the address without a thread. After any answer, even a refusal, libvirt can
// connect.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "drivers/net/libvirt_uri.h"
#include "reactor/resolver.h"

namespace drivers::net {

enum class Echo {
  answer,   ///< also a refusal
  unasked,  ///< this machine cannot ask: it has no route, or the address is not valid
  no_host,  ///< nobody on the LAN has the address, or a router says so
  timeout
};

class Reach {
 public:
  explicit Reach(reactor::Loop& loop) : loop_(loop) {}
  /// After this, no `done` runs.
  ~Reach();
  Reach(const Reach&) = delete;
  Reach& operator=(const Reach&) = delete;

  /// Tries a TCP connection to the endpoint's first address. Calls `done` within `limit`:
  /// once, on the loop, never from inside this call. All DNS
  /// lookups share two threads. So each `asker` gets one lookup at a time. A call that needs a
  /// second lookup reports that nothing answers.
  void ask(const std::string& asker, const Endpoint& endpoint, reactor::Duration limit,
           std::function<void(Echo)> done);

 private:
  struct Question;
  static void connect(Question& question, const std::string& address);
  static void answer_after(reactor::Duration time, Question& question, Echo echo);
  static void answer(Question& question, Echo echo);

  reactor::Loop& loop_;
  std::map<std::string, reactor::Resolver> resolvers_;  ///< by asker
  std::set<Question*> open_;                            ///< questions without an answer
};

}  // namespace drivers::net
