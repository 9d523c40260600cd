// Handles the questions and commands that arrive on the controller's socket.
#pragma once

#include <string>
#include <utility>

#include "actors/controller/controller.h"
#include "actors/energy/accounts.h"

namespace tools::daemon {

class Requests {
 public:
  /// `complete_status`: adds what the controller's core does not know.
  Requests(const reactor::Scheduler& loop, actors::Controller& controller,
           const actors::EnergyAccounts& accounts,
           std::function<void(actors::Json&)> complete_status);

  /// Takes and returns a line of JSON. `may_act`: the client may change something.
  std::string answer(const std::string& text, bool may_act);
  /// True if the last request was a command that the controller has accepted. Resets this.
  bool take_changed() { return std::exchange(changed_, false); }

 private:
  struct Request;
  using Answer = reactor::Result<actors::Json>;

  Answer answer(const Request& request, bool may_act);
  Answer status() const;
  Answer place(const Request& request);
  Answer maintain(const Request& request);
  Answer wake_test(const Request& request);
  Answer want(const Request& request);
  Answer let_sleep(const Request& request);
  Answer migrate(const Request& request);
  Answer start(const Request& request);
  Answer stop(const Request& request);
  Answer pause(const Request& request);

  const reactor::Scheduler& loop_;
  actors::Controller& controller_;
  const actors::EnergyAccounts& accounts_;
  std::function<void(actors::Json&)> complete_status_;
  bool changed_ = false;
};

}  // namespace tools::daemon
