// Asks the agents of the awake hosts whether they have these resources. It changes nothing, so its
// questions and their answers are no inputs. What follows from them is.
#pragma once

#include <list>

#include "actors/policy/suitability.h"
#include "actors/reconciler/reconciler.h"
#include "reactor/scheduler.h"

namespace actors {

class Surveyor {
 public:
  using Done = std::function<void(const Survey&)>;

  Surveyor(const reactor::Scheduler& loop, ports::AgentCommands& agents,
           const Reconciler& reconciler)
      : loop_(loop), agents_(agents), reconciler_(reconciler) {}

  /// Also asks for the backing files of disks. With `only`, no other host is asked. `done` runs
  /// once, perhaps inside this call, and at the latest after twice kProbeTimeout.
  void ask(std::vector<ports::Resource> resources, const std::optional<HostId>& only, Done done);
  /// True: the reply belongs to a survey, so it concerns nobody else.
  bool take(const ports::Reply& reply);
  /// Ends the surveys whose time is over.
  void tick();

 private:
  struct Open {
    std::vector<ports::Resource> resources;
    std::optional<HostId> only;
    Done done;
    bool asks_for_backing_files = false;  ///< this is the second round
    Survey survey{};
    std::set<std::pair<HostId, std::string>> awaited{};  ///< with the ids of their probes
    reactor::Instant until{};
  };
  using At = std::list<Open>::iterator;

  void begin_round(At open, const std::set<ports::Resource>& resources);
  void end_round(At open);
  /// No `result`: the probe could not be sent.
  void answered(const HostId& host, const std::string& id, const ports::ProbeResult* result);

  const reactor::Scheduler& loop_;
  ports::AgentCommands& agents_;
  const Reconciler& reconciler_;
  std::list<Open> open_;
  std::int64_t probes_ = 0;
};

}  // namespace actors
