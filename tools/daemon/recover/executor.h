// Carries out what an operator has confirmed. Meanwhile the controller only watches these VMs: it
// does not repair, move or start them by itself.
#pragma once

#include "tools/daemon/recover/resumer.h"

namespace recover {

struct Progress {
  std::vector<std::string> lines{};
  bool over = false, failed = false;
};

class Executor {
 public:
  Executor(const Tools& tools, FactCollector& surveyor) : tools_(tools), surveyor_(surveyor) {}

  bool busy() const { return progress_ != nullptr; }
  /// Wakes the hosts, looks again, and acts only if it finds the same. `progress` must stay valid
  /// until it is over.
  void begin(Question question, Findings confirmed, Progress& progress);
  /// Takes each line of the tail, to learn what a start waits for, and why it failed.
  void note(const actors::Change& change);

 private:
  using Outcome = reactor::Result<reactor::Unit>;
  using Done = actors::ports::Done<reactor::Unit>;

  void wait_until(const std::function<bool()>& is_so, const std::string& what,
                  reactor::Instant limit, const Done& done);
  void look_again();
  void declare_dead();
  bool back_up(const Case& one);
  void next();
  void step_ended(const Outcome& outcome);
  void note_new_host(const Case& one, const Step& step);
  void keep(const Case& one, Definition definition);
  void take(const Case& one, const Step& step, const Done& done);
  void remove(const Case& one, const Step& step, const Done& done);
  void define(const Case& one, const Step& step, const Done& done);
  void boot(const Case& one, const Step& step, const Done& done);
  void start(const Case& one, const Step& step, const Done& done);
  Done with_autostart(const Case& one, const Step& step, Done done);
  void say(const std::string& line);
  void end(const std::string& failure = {});

  const Tools& tools_;
  FactCollector& surveyor_;
  Resumer resumer_{tools_};
  Question question_;
  Findings findings_;
  std::size_t case_ = 0, step_ = 0;
  std::optional<Outcome> started_;  ///< the result of the current start, once it is known
  Progress* progress_ = nullptr;
};

}  // namespace recover
