// Keeps this host's copy of the pool's access list current (drivers/member.h).
//
// The agent's sandbox allows no change of the system. So it starts nemuri-renew.service for that:
// when the list, the password or the host's crypto policy has changed, and after each start and
// sleep. On a host that has not joined, this class does nothing.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "drivers/os/child.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "reactor/timer.h"
#include "tools/agent/files.h"

namespace tools::agent {

class AccessWatch {
 public:
  /// Gets why the list is out of date. None: it is current.
  using Done = std::function<void(const Failure&)>;

  /// `renewed` is called after each renewal that has worked.
  AccessWatch(reactor::Loop& loop, drivers::redis::Connection& redis,
              const drivers::redis::Keys& keys, std::function<void()> renewed);

  /// Compares the list with the controller's, and renews it if it differs. `done` runs once, and
  /// may do so from inside the call.
  void confirm(Done done = [](const Failure&) {});
  /// The next confirm() renews the list, because the ports were closed for a sleep.
  void forget() {
    revision_.reset();
    retry_at_ = {};
  }

 private:
  void renew(Done done);
  void ended(const drivers::os::ChildResult& result);

  reactor::Loop& loop_;
  drivers::redis::Connection& redis_;
  const std::string key_;
  const std::function<void()> renewed_;
  std::optional<std::string> revision_;  ///< of the last renewal; none: one is needed
  std::string policy_;                   ///< crypto_policy() when the last renewal began
  std::vector<Done> waiting_;            ///< for the renewal that runs
  std::string failure_;                  ///< of the last renewal
  reactor::Instant retry_at_{};
  reactor::Duration pause_{};  ///< after the last failure
  drivers::os::Children children_{loop_};
  reactor::Timer timer_;
};

}  // namespace tools::agent
