// Makes libvirt's test driver (test:///default) behave as libvirtd does with a stuck QEMU, in
// another version, or in another language. odd_libvirt.cpp replaces some functions of the library
// for that. Without an OddLibvirt, they only pass the call on.
#pragma once

#include <libvirt/libvirt.h>
#include <libvirt/virterror.h>

#include <atomic>
#include <functional>
#include <string>

#include "drivers/libvirt_objects.h"

namespace tests {

/// The faults concern the VM `odd`. The VM `well` has none. Both run while this object lives.
class OddLibvirt {
 public:
  static constexpr const char* kUri = "test:///default";

  OddLibvirt();
  ~OddLibvirt();
  OddLibvirt(const OddLibvirt&) = delete;
  OddLibvirt& operator=(const OddLibvirt&) = delete;

  /// Sets the error of this thread, with a Japanese text. Returns -1.
  static int fail(virErrorNumber code, virErrorDomain from = VIR_FROM_QEMU);
  /// Lets the calls go on that wait for the VM, and waits until they do.
  void end_hang();
  /// As if virtnetworkd restarted: the connection that last asked for a network has lost it.
  void restart_network_daemon();

  const drivers::Owned<virConnect> connection{virConnectOpen(kUri), virConnectClose};
  const drivers::Owned<virDomain> odd, well;
  const actors::VmId odd_id = drivers::id_of(odd.get()), well_id = drivers::id_of(well.get());

  std::atomic<unsigned long> version = 9'000'000;
  /// Calls that need the VM's job lock do not return. Reading its XML needs it from libvirt 11.
  std::atomic<bool> hangs = false;
  std::atomic<int> hanging_calls = 0;
  std::atomic<virDomainControlState> control = VIR_DOMAIN_CONTROL_OK;  ///< for a minute already
  /// What libvirt says instead of the VM's true state.
  std::atomic<virDomainState> state = VIR_DOMAIN_NOSTATE;
  std::atomic<int> reason = 0;
  std::atomic<bool> is_incoming = false;  ///< libvirt refuses the statistics of its job
  std::function<int()> migrate;           ///< runs instead of the VM's migration

  std::atomic<virConnectPtr> hung_connection = nullptr;  ///< of the last call that began to hang
  std::atomic<virConnectPtr> last_connection = nullptr;  ///< of the last such call for `well`
  std::atomic<virConnectPtr> network_client = nullptr, client_without_networks = nullptr;
  std::atomic<int> failed_network_calls = 0;
};

}  // namespace tests
