// Implements the ports Stream and Orders with a real Redis. One connection is for commands, such as
// writes of the journal and of orders. Another one reads the samples and replies of the hosts.
//
// The controller leads while both connections are up, the lease is held and Redis takes writes. The
// listener gets samples and replies only then, between leading() and blind(). Scripts write the
// journal and the orders. They check the lease first, so a controller that lost it without noticing
// writes nothing. Source: design.md §5, bench.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/ports/orders.h"
#include "actors/ports/stream.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/lease.h"
#include "drivers/redis/stream_reader.h"
#include "drivers/redis/trimmer.h"
#include "drivers/settings.h"

namespace drivers::redis {

struct StreamSettings {
  Endpoint endpoint;
  Keys keys;
  std::string lease_value;  ///< Holder::lease_value()
  RedisSettings redis;      ///< keep, keep_bytes, journal_keep_entries, lease
  std::vector<actors::HostId> hosts;
  reactor::Duration window{10'000};  ///< at the start, reads samples up to this age
};

class RedisStream final : public actors::ports::Stream, public actors::ports::Orders {
 public:
  /// Begins to connect at once. `listener` must outlive this object.
  RedisStream(reactor::Loop& loop, StreamSettings settings,
              actors::ports::StreamListener& listener);

  void append(const actors::ports::JournalFields& entry,
              actors::ports::Done<actors::StreamId> done) override;
  void keep_definition(const actors::ports::KeptMove& move, const std::string& xml,
                       actors::ports::Done<reactor::Unit> done) override;
  void mark_definition(const actors::ports::KeptMove& move,
                       actors::ports::Done<reactor::Unit> done) override;
  /// A failed deletion is retried when this controller leads again, unless another controller has
  /// led meanwhile.
  void drop_definition(const actors::VmId& vm) override;
  void read_definition(const actors::VmId& vm, actors::ports::Done<std::string> done) override;
  void read_moves(actors::ports::Done<std::vector<actors::ports::KeptMove>> done) override;
  void save_snapshots(const actors::HostId& source, const actors::VmId& vm,
                      const actors::ports::VmSnapshots& snapshots,
                      actors::ports::Done<reactor::Unit> done) override;
  void read_snapshots(const actors::VmId& vm,
                      actors::ports::Done<actors::ports::VmSnapshots> done) override;
  void drop_snapshots(const actors::VmId& vm, actors::ports::Done<reactor::Unit> done) override;
  void list_snapshots(actors::ports::Done<std::vector<actors::VmId>> done) override;
  void keep_record(const actors::HostId& host, const std::string& record,
                   actors::ports::Done<reactor::Unit> done) override;
  void read_record(const actors::HostId& host, actors::ports::Done<std::string> done) override;
  void read_hello(const actors::HostId& host,
                  actors::ports::Done<actors::ports::HostHello> done) override;
  void give(const actors::HostId& host, const actors::ports::Order& order,
            actors::ports::Done<actors::OrderId> done) override;

  void set_hosts(const std::vector<actors::HostId>& hosts);

  /// Call this at the end of a run. Stops reading and gives the lease back. `done` runs once.
  void stop(std::function<void()> done);

 private:
  void set(const Words& words, actors::ports::Done<reactor::Unit> done);
  void get(const std::string& key, actors::ports::Done<std::string> done);
  void look_again();
  std::string obstacle() const;
  template <class Id>
  void write(const std::string& key, std::int64_t most, const Fields& fields,
             actors::ports::Done<Id> done);
  void deleted(const actors::HostId& host, const std::string& why);
  void flooded(const actors::HostId& host);
  void tell_deleted();

  StreamSettings settings_;
  actors::ports::StreamListener& listener_;
  reactor::Loop& loop_;
  Connection commands_, reading_;
  Lease lease_;
  StreamReader reader_;
  Trimmer trimmer_;
  reactor::Timer looks_;
  std::set<actors::VmId> to_drop_;
  std::map<actors::HostId, std::string> untold_;            ///< deletions still to report, and why
  std::map<actors::HostId, reactor::Instant> next_hello_;   ///< earliest next read of a hash
  std::map<actors::HostId, reactor::Instant> next_report_;  ///< earliest next report of a deletion
  bool leading_ = false, stopped_ = false;
  std::int64_t epoch_ = 0;                         ///< the last epoch in which this controller led
  std::string said_;                               ///< the last reason given to listener_.blind()
  std::map<actors::HostId, std::string> said_of_;  ///< last logged error in each host's hash
};

}  // namespace drivers::redis
