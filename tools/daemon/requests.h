// Answers the requests that arrive on the leader's sockets. Decides nothing.
#pragma once

#include "actors/commands/operations.h"
#include "actors/controller/controller.h"
#include "actors/energy/accounts.h"
#include "tools/base/command.h"

namespace tools::daemon {

class Requests {
 public:
  Requests(const reactor::Scheduler& loop, actors::Controller& controller,
           const actors::EnergyAccounts& accounts, std::function<api::ControlPlane()> control_plane)
      : loop_(loop),
        controller_(controller),
        accounts_(accounts),
        control_plane_(std::move(control_plane)) {}

  using Send = std::function<void(const std::string& answer)>;
  /// Takes and returns a line of JSON. `may_act`: the client may change something.
  std::string answer(const std::string& text, bool may_act);
  /// Call this with each line of the tail.
  void note(const api::TailLine& line) { operations_.note(line); }
  /// True if the last request was a command that must be saved. Resets this.
  bool take_changed() { return std::exchange(changed_, false); }
  /// If this returns a function, the last answer does not count. That function finds the real one,
  /// perhaps seconds later. Call it at once.
  std::function<void(const Send&)> take_later() { return std::exchange(later_, {}); }

 private:
  /// None: `op` is not among `Known`.
  template <class... Known>
  std::optional<std::string> dispatch(const std::tuple<Known...>& known, const std::string& op,
                                      const actors::JsonValue& json);
  api::Status serve(const api::GetStatus& request) const;
  api::Controllers serve(const api::GetControllers& request) const;
  api::Meters serve(const api::GetMeters& request) const;
  reactor::Result<api::Explanation> serve(const api::Explain& request) const;
  reactor::Result<api::RebootStatus> serve(const api::GetReboot& request) const;
  reactor::Result<api::Progress> serve(const api::GetProgress& request);
  reactor::Result<api::PoolSnapshot> serve(const api::GetState& request) const;
  template <std::derived_from<api::Command> Command>
  reactor::Result<api::Progress> serve(const Command& request);
  template <class Command>
  reactor::Result<api::Progress> carry_out(const Command& request, const auto& decide);
  template <class Command>
  reactor::Result<api::Progress> place_later(const Command& request);
  template <class Command>
  actors::commands::Decision decide(const Command& request);
  actors::commands::Decision decide(const api::Recover& request);
  api::Progress begin(actors::commands::Accepted command, bool wait);
  actors::commands::Context context() const { return {loop_.now(), controller_.reconciler()}; }

  const reactor::Scheduler& loop_;
  actors::Controller& controller_;
  const actors::EnergyAccounts& accounts_;
  std::function<api::ControlPlane()> control_plane_;
  actors::commands::Operations operations_;
  std::map<std::int64_t, std::optional<actors::RepairPlan>> plans_;  ///< none: still being made
  bool changed_ = false;
  std::function<void(const Send&)> later_;
};

}  // namespace tools::daemon
