// Reads a host that has no agent, with the calls that a read-only connection allows. For `nemuri
// plan`. All functions block.
#pragma once

#include <chrono>
#include <map>
#include <set>

#include "drivers/libvirt/connection.h"
#include "drivers/xml/capabilities_xml.h"

namespace drivers::libvirt {

/// What does not change while a host runs.
struct SeenMachine {
  std::string hostname{};
  std::int64_t cores = 0;  ///< with their threads, as an agent counts them
  xml::Capabilities capabilities{};
};

struct SeenVm {
  actors::VmId id{};
  std::string name{};
  std::int32_t vcpus = 1;
  actors::Kib memory{};
  std::uint64_t cpu_ns = 0;  ///< since it has started on this host
  std::chrono::steady_clock::time_point read_at{};
};

struct SeenStoragePool {
  std::string name{};
  std::string type{};               ///< as in libvirt: "dir", "netfs", "logical"
  std::string path{};               ///< empty: it has none, as with Ceph
  std::set<std::string> volumes{};  ///< their names, as of libvirt's last refresh
};

struct SeenObjects {
  std::vector<SeenStoragePool> storage_pools{};
  std::set<std::string> local_networks{};  ///< those that are not bridged to a LAN
};

struct LookCall {
  bool is_first = true;
  std::set<actors::VmId> known{};               ///< VMs whose definitions are not needed
  std::vector<actors::ports::GuestCpu> cpus{};  ///< to compare with the host's CPU
  std::vector<std::string> host_cpus{};         ///< to find their common model; may be empty
};

struct Look {
  std::vector<SeenVm> vms{};             ///< all that run or are paused
  std::optional<SeenMachine> machine{};  ///< only in the first look
  /// The next three are there only if the look is the first, or has found new VMs or got CPUs.
  std::optional<actors::ports::Inspection> inspection{};
  std::map<actors::VmId, std::vector<actors::ports::Resource>> resources{};
  std::optional<SeenObjects> objects{};
  std::string common_model{};  ///< the name of the best model that all `host_cpus` can run, if any
};

/// Errors: unreachable.
reactor::Result<Look> look_at(const Conn& conn, const LookCall& call);

}  // namespace drivers::libvirt
