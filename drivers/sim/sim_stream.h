// A model of Redis in memory. It implements the port Stream for the controller, and takes what the
// agents write: samples, hellos and replies.
//
// While this Redis is gone, nothing is written and nobody gets data. The newest samples wait in one
// limited queue for all agents, and are written when Redis is back.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <set>

#include "actors/ports/stream.h"
#include "drivers/sim/agent_outlet.h"
#include "drivers/sim/faults.h"

namespace drivers::sim {

class SimStream final : public actors::ports::Stream, public AgentOutlet {
 public:
  using Entry = std::pair<actors::StreamId, actors::ports::JournalFields>;

  /// `wall`: the wall clock at the loop's time zero.
  SimStream(reactor::Scheduler& loop, const Faults& faults, Duration wall)
      : loop_(loop), faults_(faults), wall_(wall) {}

  /// Call this when a controller starts. The controller gets the lease a moment later. It also gets
  /// the samples of the last 10 s again, if keep_stats() has kept them.
  void tell(actors::ports::StreamListener& listener);
  /// Call this when faults begin or end: Redis may have gone or come back.
  void check();

  void append(const actors::ports::JournalFields& entry,
              actors::ports::Done<actors::StreamId> done) override;
  void keep_definition(const actors::ports::KeptMove& move, const std::string& xml,
                       actors::ports::Done<reactor::Unit> done) override;
  void mark_definition(const actors::ports::KeptMove& move,
                       actors::ports::Done<reactor::Unit> done) override;
  void drop_definition(const actors::VmId& vm) override;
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

  // What the agents write.
  void add(actors::ports::HostSample sample) override;
  void reply(actors::ports::Reply reply) override;
  void write(actors::ports::HostHello hello) override;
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
  void read_by(std::function<void(const Entry&)> reader) { reader_ = std::move(reader); }
  /// Sets how long delivered samples stay available for samples(). By default none are kept.
  void keep_stats(Duration kept) { stats_kept_ = kept; }
  const std::vector<Entry>& journal() const { return journal_; }
  void read_definition(const actors::VmId& vm, actors::ports::Done<std::string> done) override;
  /// The VMs whose definitions are saved, with their migrations.
  const std::map<actors::VmId, actors::ports::KeptMove>& moves() const { return moves_; }
  bool has_snapshots(const actors::VmId& vm) const { return snapshots_.contains(vm); }
  /// True if empty() has deleted snapshots of this VM.
  bool lost_snapshots(const actors::VmId& vm) const { return lost_snapshots_.contains(vm); }
  std::vector<actors::ports::HostSample> samples(const actors::HostId& host,
                                                 const actors::StreamId& first,
                                                 const actors::StreamId& last) const;

 private:
  void kept(actors::ports::Done<reactor::Unit> done);
  template <class Key>
  void read(const std::map<Key, std::string>& from, const Key& key,
            actors::ports::Done<std::string> done);
  struct Stored {
    std::pair<std::int64_t, std::int64_t> id;
    actors::ports::HostSample sample;
  };
  void keep_entry(Entry entry);
  void deliver();
  void trim();
  void come_back();
  void lead();
  void drop_again();

  reactor::Scheduler& loop_;
  const Faults& faults_;
  const Duration wall_;
  actors::ports::StreamListener* listener_ = nullptr;
  bool said_blind_ = false, was_gone_ = false;
  std::int64_t epoch_ = 0;
  /// The journal has its own ids, so that a run is the same with and without a journal.
  std::pair<std::int64_t, std::int64_t> last_id_{}, last_journal_id_{};
  std::vector<Entry> journal_;
  std::function<void(const Entry&)> reader_;
  Duration stats_kept_{};
  std::deque<Stored> stats_;
  std::size_t delivered_ = 0;  ///< number of entries of stats_ that the controller has received
  bool delivering_ = false;
  std::deque<actors::ports::HostSample> waiting_;  ///< kept by the agents while Redis is gone
  std::map<actors::HostId, actors::ports::HostHello> hellos_;
  std::map<actors::VmId, std::string> definitions_;
  std::map<actors::VmId, actors::ports::KeptMove> moves_;  ///< same keys as definitions_
  std::map<actors::VmId, actors::ports::VmSnapshots> snapshots_;
  std::set<actors::VmId> lost_snapshots_;
  std::set<actors::VmId> to_drop_;
  std::map<actors::HostId, std::string> wakes_;
};

}  // namespace drivers::sim
