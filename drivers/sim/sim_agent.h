// The agent of one simulated host. It sends a sample each second, and its info at its start, after
// each resume and when the host's VMs change. It also puts its host to sleep.
//
// The real agent's code (actors/agent/) decides how it answers commands. Only
// the checks of the host, the clock and the sleep are simulated.
#pragma once

#include <optional>

#include "actors/agent/dirty_meter.h"
#include "actors/agent/oom_guard.h"
#include "actors/agent/page_sample.h"
#include "actors/agent/reclaimer.h"
#include "actors/agent/suspend_machine.h"
#include "drivers/sim/agent_outlet.h"
#include "drivers/sim/faults.h"
#include "drivers/sim/sim_copiers.h"

namespace drivers::sim {

/// What all agents share.
struct AgentWorld {
  reactor::Scheduler& loop;
  World& world;
  Migrator& migrator;
  AgentOutlet& outlet;
  const Faults& faults;
  Duration wall;  ///< the wall clock at the loop's time zero
};

class SimAgent {
 public:
  SimAgent(AgentWorld shared, SimCopiers& copiers, std::size_t host);

  /// Call this once, before the loop runs.
  void start();
  /// Call this when Redis is reachable again.
  void reconnected();
  void hear(const actors::CommandId& id, const actors::ports::AgentCommand& command);
  void domains_changed();
  void started(std::size_t vm) { autostart_.erase(vm); }
  void power_changed();
  /// A person shuts the host down.
  void stop();
  /// Call this when a fault begins or ends.
  void check();
  /// The host name that the agent uses in Redis. During agent_renamed, it is the next host's name.
  const HostId& name() const { return shared_.world.hosts()[named_].model.plan.name; }

 private:
  const HostModel& model() const { return shared_.world.hosts()[host_].model; }
  bool meets(FaultKind kind) const { return shared_.faults.now(kind, model().plan.name); }
  bool silent() const { return dead_ || meets(FaultKind::agent_silent); }
  Duration boottime() const;

  void end();
  void follow_name();
  void booted();
  void hold_autostart();
  void power_off(std::optional<Duration> alarm);
  void begin_anew();
  void send_info(bool fresh);
  void put_info();
  std::vector<actors::ports::VmUse> uses() const;
  void begin_samples();
  void sample_again(int serial);
  void send_sample();
  void hand_over(actors::ports::HostSample sample);
  void spoil(actors::ports::HostSample& sample);
  Duration wall_clock() const;
  std::vector<actors::ports::VmSample> vm_samples(const Host& host, std::int64_t dt_ms);

  void end_incoming(const actors::CommandId& id, const actors::VmId& vm);
  void probe(const actors::CommandId& id, const actors::ports::Probe& probe);
  actors::ports::ResourceStatus status_of(const actors::ports::Resource& resource) const;
  void follow(const actors::CommandId& id, const actors::ports::DiskOrder& order);
  void feed(const actors::agent::PowerEvent& event);
  void act(const actors::agent::CheckSleep& look);
  void act(const actors::agent::Say& say);
  void act(const actors::agent::GoDown&);
  void act(const actors::agent::Sleep& sleep);
  void act(const actors::agent::ComeUp&);
  actors::agent::SleepChecked look(int number) const;
  void watch_deadline();

  /// What the agent knows of a domain.
  struct Counter {
    VmId id;
    std::size_t vm = 0, place = 0;  ///< in World::vms(), and in Host::domains
    actors::Kib memory{};
    actors::ports::GuestMemory guest{};
    std::int32_t vcpus = 1;
    std::int64_t cpu_ns = INT64_MAX, wait_ns = 0;  ///< at the last sample; the maximum: none yet
    actors::agent::DirtyMeter meter{};
    std::optional<actors::agent::PageSample> sample{};
    std::vector<Kib> sampled_places{};  ///< see sampled_need()
  };

  void measure_writes(Counter& counter, const Domain& domain, actors::Mcores cpu);
  void list_domains(const Host& host);
  void look_at_nodes();
  // These are in sim_agent_memory.cpp.
  void follow(const actors::ports::MemoryPlan& plan);
  actors::ports::SwapSpace swap_space() const;
  void manage_memory(const Host& host);
  Kib sampled_need(Counter& counter, const actors::agent::GuestReading& guest) const;
  void act(const actors::agent::SwapAction& action);
  void act(const actors::agent::PauseAction& action);

  AgentWorld shared_;
  SimCopiers& copiers_;
  actors::agent::DiskJobs disk_jobs_;
  const std::size_t host_;
  std::size_t named_ = host_;
  actors::BootId boot_;
  int boots_ = 0;
  actors::ports::AgentState state_ = actors::ports::AgentState::up;  ///< as in its last host info
  bool dead_ = false, off_ = false, reboots_ = false, was_silent_ = false;
  bool lacked_storage_ = false;
  Duration up_before_;  ///< BOOTTIME at the loop's time zero
  actors::agent::CommandValidator validator_;
  actors::agent::SuspendMachine suspend_;
  std::optional<actors::ports::MemoryLayout> layout_;  ///< as last measured
  actors::agent::Reclaimer reclaimer_;
  actors::agent::OomGuard oom_guard_;
  Kib swap_written_before_boot_{};
  actors::ports::SwapSpace swap_ = swap_space();  ///< as last measured
  std::int64_t memory_changes_ = -1;              ///< of the host, when the agent last looked
  std::int64_t quiet_s_ = 0;                      ///< since then, or since the last plan
  bool manages_memory_ = false;                   ///< it has a plan, a paused VM, or a VM in swap
  Duration up_since_{};                           ///< BOOTTIME of the last start or resume
  std::int64_t revision_ = 0, seq_ = 0;
  int samples_ = 0;  ///< increased to cancel the running timer for samples
  std::optional<Instant> counted_;
  std::int64_t host_cpu_ns_ = 0;
  std::vector<Counter> counters_;                    ///< sorted by UUID, as in the stream `stats`
  std::optional<actors::ports::HostSample> frozen_;  ///< what samples_frozen repeats
  std::optional<Instant> told_to_sleep_;
  std::set<std::size_t> autostart_;  ///< VMs that wait for their start since the boot
};

}  // namespace drivers::sim
