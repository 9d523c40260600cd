// Plays what people and tools do with a pool on a normal day: commands, calls on the pool's libvirt
// socket, backups and reloads. In a chaos run, the faults meet this work.
//
// Each task is a chain of steps in virtual time. When the pool has confirmed an inhibitor, the task
// tells the checker what the pool has promised. Like a real client, a task loses its command or its
// call when the controller ends.
#pragma once

#include <functional>
#include <map>

#include "actors/api/requests.h"
#include "actors/ports/broker.h"
#include "drivers/sim/scenario.h"
#include "reactor/random.h"
#include "reactor/scheduler.h"
#include "tools/sim/experiments/invariant_checker.h"

namespace experiments {

class Simulation;

enum class Task {
  inhibit_vm,
  inhibit_host,
  pause,
  migrate,
  stop_and_start,  ///< by `nemuri start`, or by a call on the socket
  call_on_vm,      ///< for example a snapshot
  call_on_host,    ///< for example the upload of a volume
  backup,          ///< a program on the host reads the VM's image
  reload,
  dry_run
};
inline constexpr int kTasks = static_cast<int>(Task::dry_run) + 1;

class Workday {
 public:
  Workday(reactor::Scheduler& loop, Simulation& run, const drivers::sim::Scenario& scenario);

  /// How often the pool has accepted each task.
  const std::map<Task, std::int64_t>& accepted() const { return accepted_; }

 private:
  using Duration = reactor::Duration;
  /// A task with its random choices. Not each task uses each of them.
  struct Job {
    Task task{};
    std::string name;
    std::size_t vm = 0, host = 0;
    Duration lasts{};
    bool coin = false;
  };
  using Release = std::function<void(std::optional<reactor::Error>)>;
  using Granted = std::function<void(const actors::ports::Grant&, const Release&)>;

  void begin_next();
  void begin(const Job& job);
  void inhibit(const Job& job, actors::api::Inhibit request, Promise promise);
  void end_inhibitor(const actors::api::Inhibit& request);
  void migrate(const Job& job);
  void stop_and_start(const Job& job);
  void start_by_call(const Job& job);
  void call(const Job& job, const actors::ports::Claim& claim, Promise promise);
  void with_grant(const actors::ports::Claim& claim, const Granted& granted);
  void back_up(const Job& job);
  void reload(const Job& job);
  void dry_run(const Job& job);

  /// The checker insists on the promise for `time`, or until `has_lapsed` says so. Then `then`
  /// runs.
  void hold_to(const std::string& name, Promise promise, Duration time,
               std::function<bool()> has_lapsed, std::function<void()> then);
  /// Repeats `step` until it returns true.
  void repeat(std::function<bool()> step);
  const actors::VmId& id_of(std::size_t vm) const;
  const actors::HostId& name_of(std::size_t host) const;

  reactor::Scheduler& loop_;
  Simulation& run_;
  reactor::Random random_;
  const reactor::Instant until_;
  const actors::Settings usual_;
  actors::Settings settings_;        ///< as conf.yaml has them now
  std::set<std::size_t> stoppable_;  ///< VMs that nobody else stops or starts
  std::int64_t jobs_ = 0;
  std::map<Task, std::int64_t> accepted_;
};

}  // namespace experiments
