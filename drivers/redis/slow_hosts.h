// Finds hosts whose commands keep Redis busy. Redis runs one command at a time, so all others wait.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "actors/ports/ids.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/value.h"
#include "reactor/time.h"

namespace drivers::redis {

class SlowHosts {
 public:
  /// `started`: when this controller started, in seconds since 1970. Redis may have started
  /// earlier, so older entries are ignored at the first read.
  explicit SlowHosts(Keys keys, std::int64_t started = 0)
      : keys_(std::move(keys)), started_(started) {}

  /// Takes the answer of SLOWLOG GET. Returns the hosts that kept Redis busy for more than 3 of the
  /// last 10 seconds. A command of 2 seconds or more counts as 2 seconds, and stays in the sum for
  /// ten minutes.
  std::vector<actors::HostId> take(reactor::Instant now, const Value& log);
  /// True if entries are missing between the last log that was taken and this one.
  bool has_gap(const Value& log) const;
  /// Returns the IP addresses that exceed the same limit with commands of an unknown host. (The log
  /// has only the first 32 words of a command, so the key may be missing.) This is only a hint for
  /// people: a host can forge the address of another one.
  std::set<std::string> unknown() const;

 private:
  struct Slow {
    reactor::Instant at;
    actors::HostId host;  ///< empty: not known
    std::string ip;
    reactor::Duration took;
  };
  actors::HostId host_of(const Value& entry) const;

  const Keys keys_;
  std::int64_t started_;    ///< set to 0 after the first read: the clock may be set back
  std::int64_t last_ = -1;  ///< number of the newest entry that was taken
  std::vector<Slow> slow_;
};

}  // namespace drivers::redis
