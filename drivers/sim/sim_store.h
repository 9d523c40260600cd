// A model of Redis in memory. It implements the port Store for the controller, and takes what the
// agents write: samples, host info and replies.
//
// While this Redis is gone, nothing is written and nobody gets data. The newest samples wait in one
// limited queue for all agents, and are written when Redis is back.
#pragma once

#include <deque>
#include <functional>
#include <map>

#include "actors/ports/store.h"
#include "drivers/sim/agent_outlet.h"
#include "drivers/sim/faults.h"

namespace drivers::sim {

class SimStore final : public actors::ports::Store, public AgentOutlet {
 public:
  using Entry = std::pair<actors::StreamId, actors::ports::JournalFields>;
  using Reader = std::function<void(const actors::StreamId&, const actors::ports::JournalFields&)>;

  /// `wall`: the wall clock at the loop's time zero.
  SimStore(reactor::Scheduler& loop, const Faults& faults, Duration wall)
      : loop_(loop), faults_(faults), wall_(wall) {}

  /// Call this when a controller starts. The controller gets the lease a moment later. It also gets
  /// the samples of the last 10 s again, if keep_stats() has kept them.
  void tell(actors::ports::StoreListener& listener);
  /// Call this when faults begin or end: Redis may have gone or come back.
  void check();

  void append(const actors::ports::JournalFields& entry,
              actors::ports::Done<actors::StreamId> done) override;
  void commit(const actors::ports::Writes& writes,
              actors::ports::Done<reactor::Unit> done) override;
  void read(actors::ports::Table table, const std::string& key,
            actors::ports::Done<std::optional<std::string>> done) override;
  void read_info(const actors::HostId& host,
                 actors::ports::Done<actors::ports::HostInfo> done) override;
  reactor::Instant samples_read_at() const override { return leads() ? loop_.now() : led_until_; }
  /// True if the controller has the lease and knows it. Only then can it write.
  bool leads() const { return leads_ && !cut_off(); }
  /// Writes without the lease, as an earlier controller did.
  void apply(const actors::ports::Writes& writes);
  /// The time since the controller was cut off from a Redis that others reach. None: it is not.
  std::optional<Duration> isolated_for() const;

  // What the agents write.
  void add(actors::ports::HostSample sample) override;
  void reply(actors::ports::Reply reply) override;
  void write(actors::ports::HostInfo info) override;
  bool gone() const {
    return faults_.now(FaultKind::redis_gone) || faults_.now(FaultKind::redis_emptied);
  }
  /// Deletes all keys, as if Redis had lost them. The journal and the samples stay, so that the run
  /// can still be examined afterwards.
  void empty();
  actors::StreamId next_id();
  Duration wall_clock() const;  ///< of the management node, since 1970

  // For reading the journal and the samples of a run.
  /// From now on, new entries of the journal go to `reader`, and are not kept for journal().
  void read_by(Reader reader) { reader_ = std::move(reader); }
  /// Sets how long delivered samples stay available for samples(). By default none are kept.
  void keep_stats(Duration kept) { stats_kept_ = kept; }
  const std::vector<Entry>& journal() const { return journal_; }
  /// The VMs whose definitions are saved, with their migrations.
  std::map<actors::VmId, actors::ports::SavedMigration> moves() const;
  bool has_snapshots(const actors::VmId& vm) const;
  /// True if empty() has deleted snapshots of this VM.
  bool lost_snapshots(const actors::VmId& vm) const { return lost_snapshots_.contains(vm.text()); }
  std::vector<actors::ports::HostSample> samples(const actors::HostId& host,
                                                 const actors::StreamId& first,
                                                 const actors::StreamId& last) const;

 private:
  bool cut_off() const { return gone() || isolated_at_; }
  struct Stored {
    std::pair<std::int64_t, std::int64_t> id;
    actors::ports::HostSample sample;
  };
  void keep_entry(const actors::StreamId& id, const actors::ports::JournalFields& entry);
  void deliver();
  void trim();
  void come_back();
  void lead();
  void rewind();

  reactor::Scheduler& loop_;
  const Faults& faults_;
  const Duration wall_;
  actors::ports::StoreListener* listener_ = nullptr;
  bool said_not_leading_ = false, was_gone_ = false, was_cut_off_ = false;
  bool leads_ = false, isolating_ = false;
  std::optional<reactor::Instant> isolated_at_;
  reactor::Instant led_until_{};
  std::int64_t epoch_ = 0;
  /// The journal has its own ids, so that a run is the same with and without a journal.
  std::pair<std::int64_t, std::int64_t> last_id_{}, last_journal_id_{};
  std::vector<Entry> journal_;
  Reader reader_;
  Duration stats_kept_{};
  std::deque<Stored> stats_;
  std::size_t delivered_ = 0;  ///< number of entries of stats_ that the controller has received
  bool delivering_ = false;
  std::deque<actors::ports::HostSample> waiting_;  ///< kept by the agents while Redis is gone
  std::map<actors::HostId, actors::ports::HostInfo> infos_;
  actors::ports::Tables tables_;
  actors::ports::Rows lost_snapshots_;
};

}  // namespace drivers::sim
