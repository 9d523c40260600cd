// Where each call of libvirt goes. The numbers are those of libvirt's remote_protocol.x, up to
// version 11.3; they never change.
#pragma once

#include "drivers/gateway/rpc.h"

namespace drivers::gateway {

/// The procedures that need more than their route.
namespace proc {
enum : std::uint32_t {
  open = 1,
  close = 2,
  create_xml = 10,
  get_xml = 14,
  get_autostart = 15,
  get_info = 16,
  get_max_memory = 17,
  get_os_type = 19,
  list_inactive = 21,
  lookup_by_id = 22,
  lookup_by_name = 23,
  lookup_by_uuid = 24,
  count_inactive = 25,
  list_active = 37,
  network_lookup = 46,
  network_by_uuid = 47,
  count_active = 51,
  supports_feature = 60,
  auth_list = 66,
  pool_delete = 81,
  pool_refresh = 83,
  pool_lookup = 84,
  pool_xml = 88,
  get_uri = 110,
  get_security_label = 121,
  secret_value = 145,
  is_secure = 149,
  is_active = 150,
  is_persistent = 151,
  get_job_info = 163,
  filter_lookup = 175,
  has_managed_save = 183,
  count_snapshots = 187,
  has_current_snapshot = 190,
  start_with_flags = 196,
  get_vcpus = 200,
  is_updated = 202,
  upload = 208,
  download = 209,
  get_state = 212,
  get_metadata = 265,
  list_all = 273,
  list_snapshots = 274,
  list_pools = 281,
  get_job_stats = 298,
  subscribe_to_domains = 316,
  lifecycle_event = 318,
  agent_event = 348,
  rename = 358,
  iteration_event = 359,
  job_event = 363,
  list_checkpoints = 413,
  get_messages = 426
};
}  // namespace proc

enum class Route {
  connection,     ///< the socket answers it itself
  list,           ///< lists and lookups of VMs: from the inventory
  stats,          ///< to all hosts with such VMs
  vm_read,        ///< to the VM's host; it wakes nothing and holds nothing
  snapshot_read,  ///< the same, but it waits for a migration, which takes the snapshots away
  vm_change,      ///< to the VM's host, when that is awake and the VM rests
  disk_change,    ///< the same, and the host must know all volumes
  guest_command,  ///< a change, but without a grace, because monitoring sends these all day
  start,
  define,         ///< brings XML, perhaps of a new VM
  graphics,       ///< asks for a socket to the VM's screen
  host_read,      ///< to any awake host
  uuid_lookup,    ///< the same, but the UUID may be that of another host
  volume_read,    ///< the same, and the host must know all volumes
  volume_lookup,  ///< the same, but a local volume is sought on other hosts, too
  volume_change,  ///< the same, and the host stays awake
  shared_define,  ///< of a storage pool, network, filter or secret: to all hosts
  shared_change,
  subscribe,
  unsubscribe,
  migration,  ///< this and the next two are refused
  saved_memory,
  one_host
};

/// The first argument of a call; for `shared_define`, what it defines.
enum class Object { other, running_vm, snapshot, volume, pool, network, filter };

struct Procedure {
  Route route = Route::vm_change;
  Object object = Object::other;
};

/// A call that the table lacks counts as a change of the VM that it names. So newer clients work.
Procedure procedure_of(const Message& call);
bool changes_something(Route route);
bool opens_stream(const Message& call);
/// The procedure that finds such an object by its name. None: the object has no name and UUID.
std::optional<std::uint32_t> lookup_of(Object object);
/// The procedure that subscribes to this event. The next number unsubscribes.
std::uint32_t subscription_of(const Message& event);

}  // namespace drivers::gateway
