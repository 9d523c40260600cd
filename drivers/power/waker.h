// Wakes hosts and reads their power state. Each host has an ordered list of drivers.
//
// Only a limited number of operations run at the same time. Each driver runs one at a time, because
// BMCs have few sessions. Other operations wait in limited queues, and wakes go before reads.
// The controller repeats a wake sooner than a slow BMC answers. So a wake or a read that is asked
// for again while it waits or runs is not repeated: all callers get its result. Source: power.md.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <vector>

#include "drivers/power/power_driver.h"
#include "reactor/timer.h"

namespace drivers::power {

inline constexpr std::size_t kMaxWaiting = 20'000;  ///< a wake and a read for 10 000 hosts

struct HostDrivers {
  std::vector<std::unique_ptr<PowerDriver>> wake;  ///< tried in this order
  std::unique_ptr<PowerDriver> reader;             ///< none: the first in `wake` that can read
};
using PoolDrivers = std::map<actors::HostId, HostDrivers>;

class Waker final : public actors::ports::HostWake {
 public:
  /// `operations`: how many may run at the same time, at least 1.
  Waker(reactor::Loop& loop, PoolDrivers ways, std::int64_t operations);

  /// New settings for the next calls. Calls that run or wait keep the old ones. The driver of an
  /// unchanged BMC stays, with its session and with what it has learnt.
  void configure(PoolDrivers&& ways, std::int64_t operations);

  /// See ports::HostWake. Also fails with `unreachable` if kMaxWaiting operations already wait.
  void wake(const actors::HostId& host, int driver, Done<reactor::Unit> done) override;
  void power_off(const actors::HostId& host, Done<reactor::Unit> done) override;
  void read(const actors::HostId& host, Done<Power> done) override;
  void identify(const actors::HostId& host, Done<actors::ports::BmcIdentity> done) override;

 private:
  struct Slot {
    std::unique_ptr<PowerDriver> driver;
    bool busy = false;
    std::size_t calls = 0;                      ///< running or waiting
    bool retired = false;                       ///< deleted after its last call
    std::vector<Done<Power>> readers{};         ///< they share one read
    std::vector<Done<reactor::Unit>> wakers{};  ///< they share one wake
  };
  struct Host {
    std::vector<Slot*> wake;
    Slot* reader = nullptr;
  };
  struct Job {
    Slot* slot;
    std::function<void(PowerDriver&)> start;
  };
  using Queue = std::list<Job>;

  /// Null: nothing reads the power state of this host.
  Slot* reader_of(const actors::HostId& host) const;
  /// Returns the slot of `old` that has the same driver, or else a new slot.
  Slot* add(std::unique_ptr<PowerDriver> driver, const Host& old);
  void add(const actors::HostId& host, HostDrivers ways, const Host& old);
  /// As enqueue(), but only the first of the `waiting` callers causes a call.
  template <class T>
  void share(Queue& queue, Slot& slot, std::vector<Done<T>>& waiting, Done<T> done,
             void (PowerDriver::*call)(Done<T>));
  template <class T>
  void enqueue(Queue& queue, Slot& slot, Done<T> done, void (PowerDriver::*call)(Done<T>));
  template <class T>
  void fail(Done<T> done, reactor::Errc code, std::string detail);
  void ended(Slot& slot);
  void serve();
  void serve(Queue& queue);

  reactor::Loop& loop_;
  std::size_t operations_ = 0, in_flight_ = 0;
  std::list<Slot> slots_;
  std::map<actors::HostId, Host> hosts_;
  Queue wakes_, reads_;
  reactor::Timer serve_;  ///< defers work: no driver is called or destroyed inside its `done`
};

}  // namespace drivers::power
