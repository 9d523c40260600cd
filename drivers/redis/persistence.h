// Writes that survive a full disk.
//
// Redis answers a write even if it has not reached the append-only file. If the disk is full, Redis
// keeps the write in a buffer, and refuses only the later ones. While an fsync() is slow, it also
// holds the buffer back for up to two seconds. A restart loses that buffer. So this class asks
// `INFO persistence` until the file has what was in the buffer, or Redis reports an error.
//
// `appendfsync always` would need no question, but Redis would then stop for each slow fsync(), and
// end if the disk is full. WAITAOF needs Redis 7.2.
#pragma once

#include "actors/ports/done.h"
#include "drivers/redis/connection.h"

namespace drivers::redis {

class Persistence {
 public:
  Persistence(reactor::Loop& loop, Connection& connection);

  /// Succeeds when the file has all writes that Redis has answered so far. Also succeeds if Redis
  /// keeps no such file, or forbids our user the command INFO. Errors: outcome_unknown.
  void confirm(actors::ports::Done<reactor::Unit> done);
  /// Call this when the connection breaks. The next one may lead to a Redis that has restarted.
  void disconnected();

 private:
  using Waiters = std::vector<actors::ports::Done<reactor::Unit>>;

  void begin();
  void ask();
  void answered(const reactor::Result<Value>& info);
  void fail(const std::string& why);

  reactor::Loop& loop_;
  Connection& connection_;
  reactor::Timer ask_again_;
  reactor::Instant give_up_at_{};
  std::optional<std::int64_t> size_wanted_;  ///< of the file, when it has the writes of `waiting_`
  Waiters waiting_, next_;                   ///< for the running question, and for the next one
};

}  // namespace drivers::redis
