// The agent's calls to the libvirt of its own host.
//
// Calls of libvirt block, so each runs on a thread and has a time limit. Each kind of call has its
// own thread ("lane"). While a call of a lane hangs, new calls of this lane fail at once, so calls
// do not pile up. Whatever needs the job lock of a VM goes through VmCalls, so that one stuck VM
// does not block a lane.
#pragma once

#include <libvirt/libvirt.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/ports/done.h"
#include "reactor/loop.h"
#include "reactor/thread_pool.h"
#include "tools/agent/inventory.h"
#include "tools/agent/local_volumes.h"
#include "tools/agent/prober.h"
#include "tools/agent/shared_connection.h"
#include "tools/agent/uses.h"
#include "tools/agent/vm_calls.h"

namespace tools::agent {

struct Inventory {
  std::string machine;  ///< the host's UUID in libvirt; empty: not known
  std::vector<actors::ports::InventoryVm> vms;
  std::vector<actors::VmId> autostart;  ///< see pending_autostart()
  VmUses uses;
  std::vector<std::string> services;  ///< see other_services()
  LocalStorage storage;
  /// False: libvirt has not given the definition of a VM yet. Its entry has only name and size.
  bool is_complete = true;
};

/// False: the domain has a job, or its QEMU hangs. Blocks.
bool allows_changes(virDomainPtr domain);

class LocalLibvirt {
 public:
  template <class T>
  using Done = actors::ports::Done<T>;

  LocalLibvirt(reactor::Loop& loop, const AgentSettings& settings);
  LocalLibvirt(const LocalLibvirt&) = delete;
  LocalLibvirt& operator=(const LocalLibvirt&) = delete;

  // Each `done` runs exactly once, on the loop, never from inside the call. Errors: unreachable;
  // busy (no answer within `limit`, or an earlier call of this kind has not returned).

  /// See read_domains() and read_guest(). guests() leaves out the VMs that are gone or stuck.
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

  /// Changes a running domain by `act`, which returns libvirt's result. If libvirt hangs, `done`
  /// waits for it. If only the VM does, it gets `busy`. Errors: also refused.
  void change(const actors::VmId& vm, std::function<int(virDomainPtr)> act,
              const Done<reactor::Unit>& done);

  /// Runs a step of a measurement on a thread, with the same limits as change().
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
  /// A VM's last definitions, which stand in while libvirt cannot give them.
  struct KeptDefinitions {
    unsigned domain_id = 0;  ///< a VM gets a new one each time it starts or arrives
    Definitions definitions{};
  };

  /// A blocking call to libvirt. If it fails as `unreachable`, its detail names only the action,
  /// such as "listing the domains". answer() adds the URI and libvirt's message.
  template <class T>
  using Call = std::function<reactor::Result<T>(virConnectPtr)>;

  template <class T>
  void ask(Lane& lane, reactor::Duration limit, Call<T> call, Done<T> done);

  // These run on the lanes' threads.
  template <class T>
  reactor::Result<T> answer(const Call<T>& call);
  reactor::Result<Inventory> read_inventory(virConnectPtr connection);
  reactor::Result<Definitions> current_or_kept_definitions(virDomainPtr domain);
  reactor::Result<actors::ports::ProbeResult> answer_probe(virConnectPtr connection,
                                                           const actors::ports::Probe& probe);

  reactor::Loop& loop_;
  const actors::HostId host_;
  SharedConnection connection_;
  /// Each kind has its own limit of late calls, so that reads cannot block an urgent pause.
  VmCalls figure_calls_, definition_calls_, change_calls_;
  Prober prober_;
  Freezes freezes_{prober_};
  std::map<actors::VmId, KeptDefinitions> kept_;  ///< only for the thread of `inventory_`
  Lane domains_, guests_, inventory_, residents_, waiting_, starts_;  ///< last: they use the others
  reactor::ThreadPool probes_, changes_, measurements_;
};

}  // namespace tools::agent
