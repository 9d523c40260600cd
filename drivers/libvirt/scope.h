// Runs work on the loop, but only while this object lives.
//
// A thread may finish, or a timer may fire, after the driver is destroyed. So the driver posts its
// work here instead of on the loop. The destructor drops all work that still waits.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "reactor/alarms.h"

namespace drivers::libvirt {

class Scope final : public reactor::Scheduler {
 public:
  explicit Scope(reactor::Scheduler& loop) : loop_(loop) {}
  /// Call this on the loop's thread, not from inside work of this scope, and only when no other
  /// thread can post any more.
  ~Scope() override { *lives_ = false; }
  Scope(const Scope&) = delete;
  Scope& operator=(const Scope&) = delete;

  reactor::Instant now() const override { return loop_.now(); }
  void post(reactor::Work work) override;
  void after(reactor::Duration delay, reactor::Work work) override;

 private:
  void run_posted();
  void run_due();

  reactor::Scheduler& loop_;
  std::shared_ptr<bool> lives_ = std::make_shared<bool>(true);
  reactor::Alarms alarms_;
  std::mutex mutex_;
  std::vector<reactor::Work> posted_;  ///< protected by mutex_
};

}  // namespace drivers::libvirt
