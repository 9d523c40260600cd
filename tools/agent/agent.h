// The agent runs on each host. It writes one sample each second into Redis, and follows the
// controller's commands. It also writes the host info: a Redis hash that describes the host.
//
// It listens on no port. At its start and after each sleep, it first finds the end of the stream of
// commands, then writes its info, and only then writes anything else. So it never misses a command
// that the controller gives after the info. It writes no info before libvirt has answered once,
// because the controller cannot use a host without libvirt. Source: design.md §5, §7.
#pragma once

#include <functional>

#include "actors/agent/suspend_machine.h"
#include "drivers/redis/keys.h"
#include "tools/agent/access_watch.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/command_receiver.h"
#include "tools/agent/controllers.h"
#include "tools/agent/copiers.h"
#include "tools/agent/dirty_meters.h"
#include "tools/agent/huge_pages.h"
#include "tools/agent/inventory.h"
#include "tools/agent/local_libvirt.h"
#include "tools/agent/memory_manager.h"
#include "tools/agent/mount_watch.h"
#include "tools/agent/outbox.h"
#include "tools/agent/port_check.h"
#include "tools/agent/sampler.h"
#include "tools/agent/sleeper.h"

namespace tools::agent {

/// Connects the parts of the agent. The parts make the decisions. Destroy it only after its loop
/// has stopped.
class Agent {
 public:
  Agent(reactor::Loop& loop, AgentSettings settings, const drivers::redis::Endpoint& endpoint,
        actors::BootId boot);
  Agent(const Agent&) = delete;
  Agent& operator=(const Agent&) = delete;

  /// Writes what is not in Redis yet, then calls `ended`, at the latest after `exit_limit`.
  void end(std::function<void()> ended);

 private:
  void connected();
  void open_outbox();

  void look_at_inventory();
  void have_inventory(const reactor::Result<Inventory>& inventory);
  void start_unmanaged_later(int tries_left);
  actors::ports::HostFacts facts() const;
  bool set_uses(VmUses uses);
  void look_at_inventory_if_due();
  void have_sample(actors::ports::HostSample sample);
  void look_at_mounts();
  void look_at_nodes();
  void look_at_disk_records();
  void notice_foreign_sleep();

  void heard(const ReceivedCommand& heard);
  void follow(const ReceivedCommand& heard);
  void end_incoming(const ReceivedCommand& heard);
  void probe_as_source(const ReceivedCommand& heard);
  void probe_as_target(const ReceivedCommand& heard);
  void probe(const ReceivedCommand& heard, const Failure& outdated, const PortCheck::Ports& closed);
  void power(const actors::agent::PowerEvent& event);
  void act(const actors::agent::CheckSleep& action);
  void look_for_residents(int look);
  void look_for_people(int look);
  void act(const actors::agent::Say& action);
  void act(const actors::agent::GoDown& action);
  void act(const actors::agent::Sleep& action);
  void look_until_asleep();
  void act(const actors::agent::ComeUp& action);

  void reply(actors::ports::Reply reply);
  void refuse(const ReceivedCommand& heard, actors::ports::RefusalKind refusal, std::string detail);
  void accept(const ReceivedCommand& heard);
  void renew_info();
  void put_info();
  void begin_after_sleep();

  reactor::Loop& loop_;
  const AgentSettings settings_;
  const drivers::redis::Keys keys_;
  actors::ports::HostInfo info_;
  std::string machine_;
  std::vector<std::string> services_, volumes_;
  actors::ports::DiskRoom room_;
  MountWatch mounts_{settings_};
  MountWatch::Lost lost_mounts_;
  bool commands_read_ = false, ending_ = false;
  bool awaits_libvirt_ = false;  ///< only prevents repeated lines in the log
  /// From the last suspend command: refuse to sleep if somebody typed within this time.
  std::optional<reactor::Duration> manual_grace_;
  reactor::Duration slept_so_far_{};  ///< BOOTTIME minus the clock that stops during a sleep

  actors::agent::CommandValidator validator_;
  InventoryWatch watch_{settings_.inventory_every};
  actors::agent::SuspendMachine suspend_;
  LocalLibvirt libvirt_;
  DomainWatch domains_;
  MemoryManager memory_{loop_, settings_, libvirt_};
  DirtyMeters dirty_meters_{loop_, libvirt_};
  std::optional<actors::ports::MemoryLayout> layout_;  ///< as last reported
  HugePages huge_pages_{loop_, settings_};
  PortCheck port_check_{loop_};
  Copiers copiers_{loop_,
                   settings_,
                   {[this] { look_at_disk_records(); },
                    [this](actors::ports::Reply answer) { reply(std::move(answer)); }}};
  Sleeper sleeper_;
  Outbox outbox_;
  Sampling sampling_;
  Controllers controllers_{loop_, settings_};
  drivers::redis::Connection
      redis_;  ///< this and the next come last, because their events use the others
  CommandReceiver commands_;
  AccessWatch access_{loop_, redis_, keys_, [this] { look_at_inventory(); }};
};

/// Runs the agent until SIGTERM or SIGINT, then exits with 0. Returns 1 if it could not start.
int run_agent(const AgentSettings& settings);

}  // namespace tools::agent
