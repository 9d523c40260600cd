// Where each call of libvirt goes.
#pragma once

#include "drivers/gateway/procedure_numbers.h"
#include "drivers/gateway/rpc.h"

namespace drivers::gateway {

enum class Route {
  connection,       ///< the socket answers it itself
  list,             ///< lists and lookups of VMs: from the inventory
  stats,            ///< to all hosts with such VMs
  vm_read,          ///< to the VM's host; it wakes nothing and holds nothing
  definition_read,  ///< the same, and viewers get our sockets for the screens
  snapshot_read,    ///< the same, but it waits for a migration, which takes the snapshots away
  vm_change,        ///< to the VM's host, when that is awake and the VM rests
  disk_change,      ///< the same, and the host must know all volumes
  guest_command,    ///< a change, but without a grace, because monitoring sends these all day
  destroy,          ///< a change that does not wait for a migration
  start,
  define,         ///< brings XML, perhaps of a new VM
  graphics,       ///< asks for a socket to the VM's screen
  host_read,      ///< to the first awake host that has its object; lists are merged
  uuid_lookup,    ///< the same, but the UUID may be that of another host
  volume_read,    ///< the same, and the host must know all volumes
  volume_lookup,  ///< the same, but a local volume is sought on other hosts, too
  volume_change,  ///< the same, and the host stays awake
  shared_define,  ///< of a storage pool, network, filter or secret: to all hosts, sooner or later
  shared_change,
  subscribe,
  unsubscribe,
  migration,  ///< this and the next two are refused
  saved_memory,
  one_host
};

/// The first argument of a call; for `shared_define`, what it defines.
enum class Object { other, running_vm, snapshot, volume, pool, network, filter, secret };

struct Procedure {
  Route route = Route::vm_change;
  Object object = Object::other;
};

/// A call that the table lacks counts as a change of the VM that it names. So newer clients work.
Procedure procedure_of(const Message& call);
bool changes_something(Route route);
bool opens_stream(const Message& call);
/// True if calls name such an object by a name and a UUID, and hosts may differ in the UUID.
constexpr bool has_name(Object object) {
  return object == Object::pool || object == Object::network || object == Object::filter;
}
/// The procedure that subscribes to this event. The next number unsubscribes.
std::uint32_t subscription_of(const Message& event);

}  // namespace drivers::gateway
