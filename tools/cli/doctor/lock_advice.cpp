#include <fmt/format.h>

#include <map>

#include "actors/base/text.h"
#include "tools/cli/doctor/host_advice.h"

namespace doctor {

std::vector<std::string> advice_on_locks(const PoolSeen& pool) {
  std::map<std::string, std::string> hosts_by_mount;
  for (const HostSeen& host : pool.hosts) {
    if (!host.info || !host.info->facts) continue;
    for (const std::string& mount :
         host.info->facts->lockless_mounts.value_or(std::vector<std::string>{}))
      hosts_by_mount[mount] += " " + host.host.text;
  }
  std::vector<std::string> out;
  out.reserve(hosts_by_mount.size());
  for (const auto& [mount, hosts] : hosts_by_mount)
    out.push_back(fmt::format(
        "{} is mounted by NFSv3, or with local locks, on:{}\n"
        "  QEMU's locks there do not keep two hosts from writing to one disk. So an autostart "
        "waits "
        "for every silent host.\n"
        "  fix: mount it with vers=4.2, and without nolock, local_lock or nobrl; if no VM writes "
        "there, you can also mount it read-only",
        actors::as_name(mount), hosts));
  return out;
}

// From libvirt 11, reading a definition needs the VM's job lock (drivers/job_lock.h).
std::vector<std::string> advice_on_unread_vms(const PoolSeen& pool) {
  std::vector<std::string> out;
  for (const HostSeen& host : pool.hosts)
    for (const std::string& vm : host.unread)
      out.push_back(fmt::format(
          "{} on {} is not checked: it is starting or migrating, or its QEMU hangs\n"
          "  fix: try again; if `virsh domcontrol` keeps saying `occupied`, check the VM's storage",
          actors::as_name(vm), host.host.text));
  return out;
}

}  // namespace doctor
