#include <libvirt/virterror.h>

#include <memory>

#include "drivers/libvirt_objects.h"
#include "drivers/xml/network_xml.h"
#include "tools/agent/probes.h"

namespace tools::agent {

namespace {

/// The result of a lookup that failed. `absent` is libvirt's code for "there is no such object".
Probed not_found(int absent) {
  if (virGetLastErrorCode() == absent) return found(Condition::missing);
  return found(Condition::unavailable, virGetLastErrorMessage());
}

// A pool does not know the volumes that another host has made since its last refresh.
drivers::Owned<virStorageVol> find_volume(virStoragePoolPtr pool, const std::string& name) {
  virStorageVolPtr volume = virStorageVolLookupByName(pool, name.c_str());
  if (volume == nullptr && virStoragePoolRefresh(pool, 0) == 0)
    volume = virStorageVolLookupByName(pool, name.c_str());
  return {volume, virStorageVolFree};
}

// The volume's path is a block device, or it is an address that QEMU's own client uses.
Probed probe_by_path(const AgentSettings& settings, virStoragePoolPtr pool, Resource volume) {
  const auto known = find_volume(pool, volume.id);
  if (!known) return not_found(VIR_ERR_NO_STORAGE_VOL);
  volume.id = drivers::take_text(virStorageVolGetPath(known.get())).value_or("");
  return volume.id.starts_with('/') ? probe_file(settings, volume)
                                    : Probed{{.identity = volume.id}};
}

}  // namespace

// Looks at a pool's folder first, because libvirt stops a pool whose refresh fails.
Probed probe_volume(const AgentSettings& settings, virConnectPtr libvirt, const Resource& volume) {
  const std::size_t slash = volume.id.find('/');
  const std::string pool_name = volume.id.substr(0, slash), name = volume.id.substr(slash + 1);
  const drivers::Owned<virStoragePool> pool{virStoragePoolLookupByName(libvirt, pool_name.c_str()),
                                            virStoragePoolFree};
  if (!pool) return found(Condition::unavailable, virGetLastErrorMessage());
  if (virStoragePoolIsActive(pool.get()) != 1)
    return found(Condition::unavailable,
                 "its pool is not active; see virsh pool-start and pool-autostart");
  const std::string folder = drivers::xml::first_text_at(
      drivers::take_text(virStoragePoolGetXMLDesc(pool.get(), 0)).value_or(""),
      "pool[@type='dir' or @type='fs' or @type='netfs']/target/path/text()");
  Resource file = volume;
  file.id = folder.empty() ? name : folder + '/' + name;
  if (folder.empty()) return probe_by_path(settings, pool.get(), file);
  Probed out = probe_file(settings, file);
  const Condition condition = out.status.condition;
  const bool exists = condition != Condition::missing && condition != Condition::unavailable;
  if (!exists || find_volume(pool.get(), name)) return out;
  out.status.condition = Condition::timeout;  // libvirt refreshes no pool while it builds a volume
  out.status.detail = virGetLastErrorMessage();
  return out;
}

// In all other modes, libvirt builds a bridge of its own on each host.
Probed probe_network(const AgentSettings& settings, virConnectPtr libvirt,
                     const std::string& name) {
  const drivers::Owned<virNetwork> network{virNetworkLookupByName(libvirt, name.c_str()),
                                           virNetworkFree};
  if (!network) return not_found(VIR_ERR_NO_NETWORK);
  if (virNetworkIsActive(network.get()) != 1)
    return found(Condition::unavailable, "it is not active; see virsh net-start and net-autostart");
  const std::string interface = drivers::xml::uplink_of_network(
      drivers::take_text(virNetworkGetXMLDesc(network.get(), 0)).value_or(""));
  if (interface.empty()) return found(Condition::local_network);
  Probed out = probe_interface(settings, interface);
  if (out.status.condition != Condition::missing) return out;
  return found(Condition::unavailable, "there is no interface " + interface);
}

Probed probe_secret(virConnectPtr libvirt, const std::string& id) {
  drivers::Owned<virSecret> secret{virSecretLookupByUUIDString(libvirt, id.c_str()), virSecretFree};
  for (const int usage :
       {VIR_SECRET_USAGE_TYPE_CEPH, VIR_SECRET_USAGE_TYPE_ISCSI, VIR_SECRET_USAGE_TYPE_VOLUME})
    if (!secret) secret.reset(virSecretLookupByUsage(libvirt, usage, id.c_str()));
  return secret ? Probed{} : not_found(VIR_ERR_NO_SECRET);
}

Probed probe_security_driver(virConnectPtr libvirt, const std::string& name) {
  virSecurityModel driver{};
  virNodeGetSecurityModel(libvirt, &driver);
  return name == driver.model ? Probed{} : found(Condition::missing, "see qemu.conf");
}

Probed probe_filter(virConnectPtr libvirt, const std::string& name) {
  const drivers::Owned<virNWFilter> filter{virNWFilterLookupByName(libvirt, name.c_str()),
                                           virNWFilterFree};
  return filter ? Probed{} : not_found(VIR_ERR_NO_NWFILTER);
}

}  // namespace tools::agent
