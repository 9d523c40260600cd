// Virtual time: the loop of simulations and tests. Nothing waits; time jumps to the next alarm.
// Call all methods, also post(), from one thread.
#pragma once

#include <algorithm>
#include <deque>

#include "reactor/alarms.h"
#include "reactor/scheduler.h"

namespace reactor {

class VirtualLoop final : public Scheduler {
 public:
  Instant now() const override { return now_; }
  void post(Work work) override { posted_.push_back(std::move(work)); }
  void after(Duration delay, Work work) override {
    alarms_.set(now_ + std::max(delay, Duration::zero()), std::move(work));
  }

  /// When the next alarm is due. For code that checks the world after each step.
  std::optional<Instant> next() const { return alarms_.next(); }

  /// Runs all work that is due until `end`, inclusive, in order. Afterwards the time is `end`.
  void run_until(Instant end) {
    run_posted();
    while (alarms_.next() && *alarms_.next() <= end) {
      now_ = std::max(now_, *alarms_.next());
      if (auto work = alarms_.take_due(now_)) (*work)();
      run_posted();
    }
    now_ = std::max(now_, end);
  }
  void advance(Duration time) { run_until(now_ + time); }

 private:
  void run_posted() {
    for (; !posted_.empty();) {
      const Work work = std::move(posted_.front());
      posted_.pop_front();
      work();
    }
  }

  Instant now_{};
  Alarms alarms_;
  std::deque<Work> posted_;
};

}  // namespace reactor
