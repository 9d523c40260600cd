// The agent's calls to the libvirt of its own host.
//
// Calls of libvirt block, so each runs on a thread and has a time limit. Each kind of call has its
// own thread ("lane"). The bulk statistics can hang for 30 s after a broken postcopy (libvirt.md
// §3), and other calls must not wait for that. While a call of a lane hangs, new calls of this lane
// fail at once, so calls do not pile up.
//
// The first call opens the connection. After it broke, the next call connects again. If connecting
// fails, calls fail at once during a pause (0.5 s, doubling up to 10 s). There are no keepalives:
// they would need an event loop, and the connection is a unix socket.
#pragma once

#include <libvirt/libvirt.h>

#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "actors/ports/done.h"
#include "reactor/loop.h"
#include "reactor/thread_pool.h"
#include "tools/agent/inventory.h"
#include "tools/agent/prober.h"
#include "tools/agent/uses.h"

namespace tools::agent {

struct Inventory {
  std::string machine;  ///< the host's UUID in libvirt; empty: not known
  std::vector<actors::ports::InventoryVm> vms;
  std::vector<actors::VmId> autostart;  ///< see pending_autostart()
  VmUses uses;
  std::vector<std::string> services;  ///< see other_services()
};

class LocalLibvirt {
 public:
  template <class T>
  using Done = actors::ports::Done<T>;

  LocalLibvirt(reactor::Loop& loop, const AgentSettings& settings);
  LocalLibvirt(const LocalLibvirt&) = delete;
  LocalLibvirt& operator=(const LocalLibvirt&) = delete;

  // Each `done` runs exactly once, on the loop, never from inside the call. Errors: unreachable;
  // busy (no answer within `limit`, or an earlier call of this kind has not returned).

  /// See read_domains() and read_guests().
  void domains(reactor::Duration limit, Done<DomainList> done);
  void guests(std::vector<actors::VmId> vms, reactor::Duration limit,
              Done<std::vector<GuestFigures>> done);

  /// All active domains with their properties. The controller itself asks libvirt for domains that
  /// are only defined.
  void inventory(reactor::Duration limit, Done<Inventory> done);

  /// Calls start_unmanaged() of autostart.h.
  void start_unmanaged(bool last_try, reactor::Duration limit, Done<bool> done);

  /// One text for each active domain, such as "vm1 runs here". Each is a reason not to
  /// sleep.
  void residents(reactor::Duration limit, Done<std::vector<std::string>> done);

  /// The uses of an empty host. Shares its thread with residents().
  void uses(reactor::Duration limit, Done<VmUses> done);

  /// Returns the domain's name if it waits for data of an incoming migration. This needs no job
  /// lock, so it also works while the domain's monitor hangs. Errors: also refused (the domain is
  /// not here, or does not wait).
  void waiting(const actors::VmId& vm, reactor::Duration limit, Done<std::string> done);

  /// Answers a probe, but leaves the result's id empty. Several probes can run at once. If libvirt
  /// hangs, `done` waits for it.
  void probe(const actors::ports::Probe& probe, const Done<actors::ports::ProbeResult>& done);

  /// See balloons.h. If libvirt hangs, `done` waits for it.
  void change_memory(const actors::agent::MemoryAction& action, const Done<reactor::Unit>& done);

  /// Runs a step of a measurement on a thread. If libvirt hangs, `done` waits for it.
  void measure(const actors::VmId& vm,
               std::function<reactor::Result<actors::Kib>(virDomainPtr)> step,
               const Done<actors::Kib>& done);

 private:
  struct Lane {
    explicit Lane(reactor::Loop& loop) : pool(loop, 1, 1) {}
    bool busy = false;
    int asked = 0;     ///< number of the current call
    int answered = 0;  ///< number of the last call whose `done` has run
    reactor::ThreadPool pool;
  };
  struct Close {
    void operator()(virConnect* connection) const { virConnectClose(connection); }
  };
  using Connection = std::unique_ptr<virConnect, Close>;

  /// A blocking call to libvirt. If it fails as `unreachable`, its detail names only the action,
  /// such as "listing the domains". failed() adds the URI and libvirt's message.
  template <class T>
  using Call = std::function<reactor::Result<T>(virConnectPtr)>;

  template <class T>
  void ask(Lane& lane, reactor::Duration limit, Call<T> call, Done<T> done);

  // These run on the lanes' threads.
  template <class T>
  reactor::Result<T> answer(const Call<T>& call);
  reactor::Result<Connection> connection();
  reactor::Result<Connection> open();
  reactor::Error failed(const std::string& tried);

  reactor::Loop& loop_;
  const std::string uri_;
  const actors::HostId host_;
  Prober prober_;
  Freezes freezes_{prober_};
  std::mutex mutex_;
  Connection connection_;  ///< mutex_ protects this and the next two members
  std::chrono::steady_clock::time_point next_try_{};
  std::chrono::milliseconds pause_;
  Lane domains_, guests_, inventory_, residents_, waiting_, starts_;  ///< last: they use the others
  reactor::ThreadPool probes_, changes_, measurements_;
};

}  // namespace tools::agent
