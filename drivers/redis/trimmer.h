// Removes old samples and replies. It limits the age and the size of each host's data, of the
// journal and of the tail.
//
// Agents can only add entries, so the controller must remove them. It checks some hosts at a time,
// again and again. If a host wrote far too much, the trimmer deletes its streams and its hash. If a
// host broke a stream, for example by an id so high that no entry can follow, the trimmer deletes
// only its streams. In both cases it reports the host. The proxy prevents most of this, but an
// external Redis has no proxy.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "drivers/redis/backoff.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/lease.h"
#include "reactor/timer.h"

namespace drivers::redis {

struct TrimSettings {
  reactor::Duration keep{3'600'000};
  std::int64_t keep_bytes = 256LL * 1024 * 1024;  ///< for the pool; divided among the hosts
  std::int64_t journal_bytes = 1024LL * 1024 * 1024;
  std::int64_t tail_bytes = 64LL * 1024 * 1024;
  /// If the trimmer is stopped for longer than this, it forgets the size of each host's data.
  /// Otherwise normal growth during the stop could look like a flood.
  reactor::Duration max_stop{60'000};
};

class Trimmer {
 public:
  /// Called when the streams of a host were deleted, and perhaps its hash.
  using Deleted = std::function<void(actors::HostId, std::string why)>;

  Trimmer(reactor::Loop& loop, Lease& lease, Keys keys, TrimSettings settings, Deleted deleted);

  void set_hosts(std::vector<actors::HostId> hosts) { hosts_ = std::move(hosts); }
  void start();
  void stop();
  /// Call this for each new entry of the journal, so that it is trimmed early if it grows quickly.
  void note_appended(const Fields& entry);

 private:
  void step();
  void trim_journal();
  void trim_stream(const std::string& key, reactor::Duration keep, std::int64_t bytes);
  void trim(std::vector<actors::HostId> hosts);
  void trimmed(const std::vector<actors::HostId>& hosts, const std::vector<Value>& answers);

  Lease& lease_;
  const Keys keys_;
  const TrimSettings settings_;
  const Deleted deleted_;
  std::vector<actors::HostId> hosts_;
  bool runs_ = false;
  std::int64_t appended_ = 0;  ///< bytes added to the journal since it was last trimmed
  std::size_t next_ = 0;       ///< index in hosts_
  std::map<actors::HostId, std::int64_t> sizes_;  ///< bytes of each host at its last check
  Backoff pauses_;
  reactor::Timer step_, journal_, stopped_;
};

}  // namespace drivers::redis
