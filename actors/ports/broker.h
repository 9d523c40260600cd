// What the pool's libvirt socket asks the core: where the VMs are, and where and when a call may
// change something. Unlike the other ports, the core implements this one, and a driver calls it.
// No function calls back; the driver asks again at the end of each turn. Source: design.md §12.
#pragma once

#include <memory>

#include "actors/ports/definitions.h"

namespace actors::ports {

/// What nemuri knows of a VM that ran when its host last answered.
enum class Reachability {
  seen,         ///< its host answers
  unreachable,  ///< its host does not answer, so the VM may or may not run
  stopped       ///< its host is off
};
constexpr auto names(Reachability) {
  return std::array{"seen"sv, "unreachable"sv, "stopped"sv};
}

/// A VM as clients see it: once, and on one host.
struct PoolVm {
  VmId id;
  std::string name;
  HostId host;  ///< during a migration, the source
  bool active = false, paused = false;
  bool saved = false;     ///< it has a managed save image
  bool migrates = false;  ///< until it has its snapshots and its autostart flag again
  Reachability reachability = Reachability::seen;  ///< only of an active VM
};

/// What a call needs before it may change something.
struct Claim {
  enum class Kind {
    vm,       ///< the VM rests on a host that is awake
    guest,    ///< the same, but the VM gets no grace afterwards
    destroy,  ///< as `vm`, but a VM that migrates is ended instead of waited for
    start,    ///< besides, it has room there, and runs nowhere
    host      ///< `host` stays awake; if that is empty, any host
  };
  Kind kind = Kind::vm;
  VmId vm{};
  /// Set instead of `vm` if the call brings XML. If the pool lacks this VM, it gets a host.
  std::optional<DefinitionSummary> definition{};
  HostId host{};
  /// Paths of a new VM, each with a host that has it. No host: it is on the controller's machine.
  std::map<std::string, HostId> files{};
  std::string who{};  ///< for people
};

struct Grant {
  VmId vm{};
  HostId host{};
};

class Broker {
 public:
  using Ticket = std::int64_t;
  /// Gets its value at the latest after twice kProbeTimeout.
  template <class T>
  using Later = std::shared_ptr<const std::optional<T>>;
  virtual ~Broker() = default;

  /// False while a new controller does not know all VMs yet.
  virtual bool is_ready() const = 0;
  virtual std::vector<PoolVm> vms() const = 0;
  virtual std::optional<PoolVm> find(const VmId& vm) const = 0;
  virtual const Definitions& definitions() const = 0;

  /// The hosts that take calls now. Those that are likely to stay awake come first.
  virtual std::vector<HostId> hosts() const = 0;
  /// Also those that sleep or have failed.
  virtual std::vector<HostId> all_hosts() const = 0;
  /// The URI of such a host. Errors: unreachable, with advice.
  virtual reactor::Result<std::string> uri_of(const HostId& host) const = 0;

  /// True if the path is on a shared mount. nemuri knows only the mounts that running VMs use.
  virtual bool is_shared(const std::string& path) const = 0;
  /// The shared mounts that this host is known to lack. Its libvirt takes the empty folder of such
  /// a mount for the storage.
  virtual std::vector<std::string> missing_mounts(const HostId& host) const = 0;
  /// The name of the storage pool or network that has this UUID on some host.
  virtual std::optional<std::string> object_name(const std::string& uuid) const = 0;
  // These two go by the hosts' last reports, so they also name hosts that sleep. What a dead host
  // had is gone.
  /// The hosts with a storage pool of this name, or else with such a network.
  virtual std::vector<HostId> hosts_with_object(const std::string& name,
                                                bool is_storage_pool) const = 0;
  /// The hosts with a local volume whose path ends with this.
  virtual std::vector<HostId> hosts_with_volume(const std::string& end_of_path) const = 0;

  /// The other hosts that have another file than `host` at this path. The agents are asked now; for
  /// a host without an answer, its last report counts. `users` have VMs that name the path. They
  /// count in any case, unless the file is on shared storage.
  virtual Later<std::vector<HostId>> hosts_with_twin(const HostId& host, const std::string& path,
                                                     const std::vector<HostId>& users) = 0;

  virtual Ticket claim(Claim claim) = 0;
  /// None: the claim still waits. Errors: refused, vanished (no such VM).
  virtual std::optional<reactor::Result<Grant>> poll(Ticket claim) = 0;
  /// Call this once for each claim, with the call's error. `refused`: nothing has changed.
  virtual void release(Ticket claim, std::optional<reactor::Error> error) = 0;

  /// Reads the VM on this host again, so that the functions above show a change.
  virtual Ticket refresh(const HostId& host, const VmId& vm) = 0;
  virtual bool is_done(Ticket refresh) const = 0;
};

}  // namespace actors::ports
