// Wraps a scheduler so that its time begins at zero, because a scenario counts the times of its
// loads and faults from zero.
#pragma once

#include "reactor/scheduler.h"

namespace tools::sim {

class SinceStart final : public reactor::Scheduler {
 public:
  explicit SinceStart(reactor::Scheduler& loop)
      : loop_(loop), start_(loop.now().time_since_epoch()) {}

  reactor::Instant now() const override { return loop_.now() - start_; }
  void post(reactor::Work work) override { loop_.post(std::move(work)); }
  void after(reactor::Duration delay, reactor::Work work) override {
    loop_.after(delay, std::move(work));
  }

 private:
  reactor::Scheduler& loop_;
  const reactor::Duration start_;
};

}  // namespace tools::sim
