// Closes the connection of an incoming migration whose source is gone.
//
// The target's QEMU only receives data, so without this it can wait forever (libvirt.md §2 C5).
// When the connection is closed, QEMU reports that the postcopy failed. Then it can be resumed.
//
// This closes a connection only if there is no doubt: it belongs to the VM's own process, uses one
// of libvirt's ports for incoming migrations, and no data arrives over it any more.
#pragma once

#include <linux/inet_diag.h>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "reactor/result.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/files.h"

namespace tools::agent {

// ---- TCP connections of this host

struct TcpConnection {
  std::uint64_t inode = 0;  ///< as in /proc/PID/fd
  std::int64_t local_port = 0;
  reactor::Duration quiet{};  ///< time since the last data from the other end
  std::uint8_t family = 0;    ///< AF_INET, AF_INET6
  inet_diag_sockid id{};      ///< the kernel's id of the connection, with its cookie
};

/// All established connections of this network namespace. Errors: unreachable (the kernel does not
/// support this, or its answer was incomplete).
reactor::Result<std::vector<TcpConnection>> established_connections();

/// Closes the connection. Succeeds also if it is already gone. This needs CAP_NET_ADMIN and a
/// kernel with CONFIG_INET_DIAG_DESTROY.
Failure end_connection(const TcpConnection& connection);

// ---- incoming migrations

struct PortRange {
  std::int64_t first = 0, last = 0;
};

/// After this time without data, the source counts as gone. A migration sends pages constantly.
inline constexpr reactor::Duration kQuiet{1'000};

/// The inodes of all sockets of the VM's process. The process is found by libvirt's pid file.
/// Errors: refused (there is no such process).
reactor::Result<std::set<std::uint64_t>> sockets_of(const AgentSettings& settings,
                                                    const std::string& name,
                                                    const actors::VmId& vm);

/// Finds the connections of an incoming migration: those that use one of `sockets` and a port of
/// `ports`. Returns `refused` if no connection matches, or if data still arrives. Also refuses if
/// the connections use several ports, because then some do not belong to this migration.
reactor::Result<std::vector<TcpConnection>> quiet_incoming(
    const std::vector<TcpConnection>& connections, const std::set<std::uint64_t>& sockets,
    PortRange ports);

/// Closes the quiet incoming connections of a VM. The caller has checked with libvirt that the VM
/// waits for its source. Returns an error message if a connection could not be found or closed.
Failure end_incoming(const AgentSettings& settings, const std::string& name, const actors::VmId& vm,
                     PortRange ports);

}  // namespace tools::agent
