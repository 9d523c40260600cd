// Runs the short calls to libvirt (checks, switches, aborts) in threads of their own. So they never
// wait for a migration. Each call has a time limit.
//
// A connection never has two calls at the same time. Otherwise libvirt before 10.4 can crash its
// client (CVE-2024-4418), and Debian 12 has 9.0.
//
// The calls to a host run in order, on the host's connection. But a call for a stuck VM can hang
// (drivers/job_lock.h), and must not delay the abort or the switch of another VM. So if a call has
// taken a tenth of its time limit, calls about other VMs overtake it, each on a spare connection of
// its own. The calls about one VM never overtake each other.
//
// At the limit, `done` gets an error, unless the caller chose to wait. The thread may still hang,
// so half of the threads are spares. One host can run at most control_calls / 2 calls at a time (at
// least one). After kHungLimits times the limit, `on_hung` must cut the connection of a hung call,
// which ends the call. So all threads are free again after kHungLimits * call_timeout, whatever
// libvirtd does.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "actors/ports/done.h"
#include "drivers/libvirt/event_loop.h"
#include "drivers/libvirt/scope.h"
#include "drivers/settings.h"
#include "reactor/thread_pool.h"

namespace drivers::libvirt {

/// A connection is cut when a call takes this many times its limit (40 s by default). libvirt waits
/// at most 30 s for the job lock of a domain, so such a wait cuts no connection.
inline constexpr int kHungLimits = 4;
inline constexpr std::size_t kMaxWaiting = 4'096;  ///< calls to one host

class ControlQueue {
 public:
  /// Where a call goes, and what it is about.
  struct Line {
    actors::HostId host;
    Owner owner = 0;    ///< the host's connection
    actors::VmId vm{};  ///< empty: the call is about the whole host
    Owner spare = 0;    ///< an unused number for a spare connection; 0: the call never overtakes
  };
  using OnHung = std::function<void(Owner)>;

  ControlQueue(Scope& scope, const LibvirtSettings& settings, OnHung on_hung);

  /// Runs `call` in a thread, then `done` on the loop, once, never from inside this function.
  /// `call` gets the connection to use: the line's `owner`, or its `spare`, which `call` must open.
  /// `late` is the error for a call that has begun but not ended at its time limit. None: `done`
  /// waits until the call ends or is cut. If the call has not begun at its limit, or too many calls
  /// wait, the error is unreachable.
  template <class T>
  void run(const Line& line, const std::string& what, std::optional<reactor::Errc> late,
           std::function<reactor::Result<T>(Owner)> call, actors::ports::Done<T> done) {
    const auto fail = [done](reactor::Error error) { done(std::move(error)); };
    const std::uint64_t id =
        admit({.line = line, .what = what, .late = late, .fail = fail, .start = {}});
    const auto answered = [this, id, done = std::move(done)](reactor::Result<T> result) {
      if (end(id)) done(std::move(result));
    };
    enqueue(id, [this, call = std::move(call), answered](Owner connection) mutable {
      return pool_.submit([call = std::move(call), connection] { return call(connection); },
                          answered);
    });
  }

  /// Number of calls that have not returned although their time limit is over.
  std::size_t hung() const { return hung_; }

 private:
  using Start = std::function<bool(Owner)>;
  struct Call {
    Line line;
    std::string what;
    std::optional<reactor::Errc> late;
    std::function<void(reactor::Error)> fail;
    /// Gives the call to a thread. This closure may hold the last reference to a connection.
    /// Closing a connection can take long, so never free the closure on the loop's thread.
    Start start;
    Owner connection = 0;  ///< the one that it uses; 0: it has not begun
    bool slow = false;     ///< other calls may overtake it
    bool overdue = false;
  };
  /// What a waiting call can do now.
  enum class Way {
    host_connection,
    spare_connection,
    waits_for_its_vm,  ///< later calls may still begin
    waits              ///< and so do all later calls to this host
  };

  std::uint64_t admit(Call call);
  void enqueue(std::uint64_t id, Start start);
  bool end(std::uint64_t id);
  void start_waiting();
  void start_waiting(std::deque<std::uint64_t>& calls);
  Way way_of(const Call& call) const;
  void start(std::uint64_t id, Owner connection);
  void became_slow(std::uint64_t id);
  void deadline(std::uint64_t id);
  void still_hung(std::uint64_t id);
  void let_go(Start start);
  void answer(Call& call, reactor::Errc code, const std::string& detail);

  Scope& scope_;
  LibvirtSettings settings_;
  OnHung on_hung_;
  std::uint64_t next_ = 1;
  std::map<std::uint64_t, Call> calls_;
  std::map<actors::HostId, std::deque<std::uint64_t>> waiting_;
  actors::HostId served_;                                      ///< the host whose call began last
  std::map<actors::HostId, std::set<std::uint64_t>> running_;  ///< includes hung calls
  std::size_t spares_ = 0;                                     ///< calls on a spare connection
  std::size_t fresh_ = 0, hung_ = 0;  ///< calls within and beyond their time limit
  reactor::ThreadPool pool_;          ///< last member, so that its threads end first
};

}  // namespace drivers::libvirt
