// Writes that survive a failover.
//
// Redis answers a write before any replica has it. If the master then fails, the write is gone. So
// this class holds each answer back until WAIT has confirmed one replica. With three servers, that
// is a majority. One WAIT covers all writes that Redis has answered meanwhile.
//
// With Sentinel, a replica is always required. Any other master needs one as long as it has one,
// because a cluster goes on without replicas after a failover.
#pragma once

#include "drivers/redis/connection.h"

namespace drivers::redis {

class Replication {
 public:
  Replication(reactor::Loop& loop, Connection& connection) : loop_(loop), connection_(connection) {}

  /// Like Connection::command(). If no replica confirms the write within a second, the error is
  /// outcome_unknown, and the connection is dropped, so that it looks for the master again.
  void write(const Words& words, ReplyDone done);

  /// How many replicas the master had at the last write.
  std::int64_t replicas() const { return replicas_; }

 private:
  struct Answered {
    reactor::Result<Value> reply;
    ReplyDone done;
  };

  void count_replicas();
  void confirm();
  void confirmed(const reactor::Result<Value>& replicas);

  reactor::Loop& loop_;
  Connection& connection_;
  std::int64_t replicas_ = 0;
  reactor::Instant count_at_{};
  std::vector<Answered> waiting_, next_;  ///< for the running WAIT, and for the next one
};

}  // namespace drivers::redis
