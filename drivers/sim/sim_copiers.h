// The copiers of all simulated hosts (tools/agent/copier). They follow the real ones' rules, and
// can be killed between any two of their changes. Source: design.md §18.
#pragma once

#include <list>

#include "actors/agent/disk_jobs.h"
#include "drivers/sim/faults.h"
#include "drivers/sim/migrator.h"

namespace drivers::sim {

class SimCopiers {
 public:
  using Key = actors::agent::DiskJobs::Key;
  using Tell = std::function<void(const actors::ports::DiskReport&)>;

  /// `changed` is called when a host's records have changed.
  SimCopiers(reactor::Scheduler& loop, World& world, Migrator& migrator, const Faults& faults,
             std::function<void(std::size_t host)> changed)
      : loop_(loop),
        world_(world),
        migrator_(migrator),
        faults_(faults),
        changed_(std::move(changed)) {}

  void start(std::size_t host, const actors::ports::DiskOrder& order, Tell tell);
  /// The agent closes the connection of one job, or of all. That ends a copy, but no other step.
  void hang_up(std::size_t host, const std::optional<Key>& key = {});
  /// Call this when a fault begins, or a host loses its power.
  void check();
  std::vector<actors::ports::DiskRecord> records_of(std::size_t host) const;

 private:
  struct Job {
    std::int64_t id = 0;
    std::size_t host = 0, vm = 0;
    actors::ports::DiskOrder order;
    Tell tell;
    bool has_lock = false;
    actors::ports::DiskReport report{};
    std::int64_t receiver = 0;  ///< of a `send`: the id of the other copier
    Network::FlowId flow = 0;
    std::int64_t bytes = 0;  ///< of that flow
  };
  using Step = void (SimCopiers::*)(Job&);

  Job* find(std::int64_t id);
  void after(Duration delay, const Job& job, Step step);
  void take_lock(std::size_t host, std::size_t vm);
  void end(Job& job, actors::ports::DiskOutcome outcome, std::string why = {});
  void done(Job& job) { end(job, actors::ports::DiskOutcome::done); }
  void fail(Job& job, std::string why) {
    end(job, actors::ports::DiskOutcome::failed, std::move(why));
  }
  bool meets(FaultKind kind, std::size_t host) const;
  LocalDisk& disk_of(const Job& job) { return world_.disk_on(job.host, job.vm); }
  void save(const Job& job, actors::ports::DiskState state);
  void begin_move(const Job& job);

  void begin(Job& job);
  void list(Job& job);
  void receive(Job& job);
  void freeze(Job& job);
  void frozen(Job& job);
  void send(Job& job);
  void watch_copy(Job& job);
  void sent(Job& job);
  void break_copy(Job& sender);
  void publish(Job& job);
  void release(Job& job);
  void accept(Job& job);
  void retire(Job& job);
  void withdraw(Job& job);
  void hide(Job& job);
  void thaw(Job& job);
  void thawed(Job& job);
  void remove(Job& job);
  void remove_domain(const Job& job);

  reactor::Scheduler& loop_;
  World& world_;
  Migrator& migrator_;
  const Faults& faults_;
  std::function<void(std::size_t)> changed_;
  std::list<Job> jobs_;  ///< in the order in which they get the lock of their record
  std::int64_t started_ = 0;
};

}  // namespace drivers::sim
