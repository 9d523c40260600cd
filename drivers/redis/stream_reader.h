// Reads the streams `stats:H` and `replies:H` of all hosts. It reads each entry once.
//
// One XREAD reads all streams, every 50 to 200 ms. It does not block until entries come, because
// Redis would then have to register the wait in every stream again after each entry. Each XREAD
// returns one entry of each stream. The reader repeats it a few times, only for streams that had an
// entry. Then the listener gets all these entries together. So a host that writes too much delays
// mainly itself. After an outage, the reader continues after the last entry that the listener got.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/ports/store.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/wire.h"
#include "reactor/timer.h"

namespace drivers::redis {

class StreamReader {
 public:
  /// Called if a host has written an entry that is far longer than any agent writes.
  using Flooded = std::function<void(const actors::HostId&)>;

  /// `window`: for a host that was not read before, the reader begins with entries of this age. So
  /// a restarted controller has full windows at once. `listener` gets stats() and reply().
  /// `changed` runs when fault() has changed.
  StreamReader(reactor::Loop& loop, Connection& connection, Keys keys, reactor::Duration window,
               actors::ports::StoreListener& listener, std::function<void()> changed,
               Flooded flooded);

  void set_hosts(const std::vector<actors::HostId>& hosts);

  /// Begins to read. The connection must be up.
  void start();
  /// Stops reading. Entries that are on their way are ignored, and read again after start().
  void stop();

  /// Call this when the host's streams were deleted. Reads them from their beginning again, because
  /// new entries may have lower ids than the last one read.
  void begin_anew(const actors::HostId& host);

  /// When the last round of reads began whose entries the listener has got.
  reactor::Instant read_at() const { return read_at_; }
  /// Why the streams cannot be read. Empty: no error.
  const std::string& fault() const { return fault_; }

 private:
  /// The entries of a stream that were read, but that the listener has not got yet.
  struct Found {
    ReadBatch stats;
    std::vector<std::pair<actors::StreamId, actors::ports::Reply>> replies{};
    actors::StreamId last{};
    bool may_have_more = false;  ///< the last read found an entry
  };

  struct Source {
    actors::HostId host;
    bool replies = false;
    std::string key;
    actors::StreamId at{};  ///< id of the last entry passed on; empty: start not known yet
    std::optional<Found> found{};
    bool deleted = false;  ///< deleted after our last XREAD, so we ignore that answer
  };

  void begin();
  void place(const reactor::Result<Value>& ends);
  void read();
  void arrived(const redisReply& reply);
  void gather(Source& source, const redisReply& list);
  void pass_on();
  void failed(const reactor::Error& error);
  void malformed(const Source& source, const std::string& what);

  reactor::Loop& loop_;
  Connection& connection_;
  const Keys keys_;
  const reactor::Duration window_;
  actors::ports::StoreListener& listener_;
  const std::function<void()> changed_;
  const Flooded flooded_;
  reactor::Timer next_, again_;
  std::vector<Source> sources_;  ///< two for each host, in the order of the hosts' names
  bool reading_ = false;
  std::int64_t turn_ = 0;  ///< grows at each start and stop; answers to older commands are ignored
  std::size_t reads_in_a_row_ = 0;  ///< reads since the last pause
  reactor::Instant first_read_{};   ///< time of the first of them
  reactor::Instant read_at_{};
  std::string fault_;
  std::int64_t malformed_ = 0;
  std::optional<reactor::Instant> complained_;
};

}  // namespace drivers::redis
