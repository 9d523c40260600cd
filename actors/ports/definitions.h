// The last known definition of each VM. It outlives a dead host and a restart of the controller.
// It may contain passwords and the keys of a TPM, and its host may have lied.
#pragma once

#include <map>

#include "actors/ports/done.h"
#include "actors/ports/preflight.h"
#include "actors/ports/probe.h"
#include "actors/ports/vm_snapshots.h"
#include "reactor/result.h"
#include "reactor/time.h"

namespace actors::ports {

/// What a driver has read from the XML of a definition.
struct DefinitionSummary {
  std::string disks{};         ///< their paths, for people; may be cut
  std::string tie{};           ///< why the VM may not work on another host: "has the label ..."
  std::string disks_digest{};  ///< of all paths
  VmRequirements needs{};
  std::int32_t vcpus = 1;
  std::vector<Resource> resources{};  ///< what its host must have
  /// The files with its UEFI variables and TPM state, if they are in libvirt's folders for them.
  std::vector<std::string> state_files{};
  /// Such files in other places. nemuri never reads or writes them.
  std::vector<std::string> foreign_files{};

  bool has_state() const { return !state_files.empty() || !foreign_files.empty(); }
};

/// libvirt's folders for UEFI variables and TPM state. Each TPM has a folder with its VM's UUID.
inline constexpr std::string_view kNvramFolder = "/var/lib/libvirt/qemu/nvram/",
                                  kTpmFolder = "/var/lib/libvirt/swtpm/";

/// One of DefinitionSummary::state_files. It is a secret, so it never goes into the journal.
struct StateFile {
  std::string path;
  std::string
      content{};  ///< as a text that only the hypervisor reads; empty: there is no such file
  friend bool operator==(const StateFile&, const StateFile&) = default;
  static void fields(auto& archive, auto& self) {
    archive("path", self.path)("content", self.content);
  }
};
using StateFiles = std::vector<StateFile>;

struct StateCopy {
  StateFiles files{};
  reactor::Duration read_at{};  ///< since 1970
  static void fields(auto& archive, auto& self) {
    archive("files", self.files)("read_at_ms", self.read_at);
  }
};

/// KeptDefinition::unmovable begins with this if the cause is a disk.
inline constexpr std::string_view kHasLocalDisk = "it has the local disk ";

struct KeptDefinition {
  HostId host;  ///< where the VM last was
  std::string name{};
  bool runs = false, autostart = false;
  bool persistent = true, has_snapshots = false, has_checkpoints = false;
  std::optional<std::string> unmovable{};  ///< as the host's agent last reported
  /// A dead host that may return with an outdated definition.
  std::optional<HostId> outdated_on{};
  /// Since 1970: when the VM was found deleted, or its host left conf.yaml.
  std::optional<reactor::Duration> gone_at{};
  std::string xml{};  ///< this and `summary` are not in fields()
  DefinitionSummary summary{};
  // These two are used only if no host has the VM any more.
  std::optional<StateCopy> state{};
  VmSnapshots snapshots{};  ///< without the autostart flag

  /// True if `state` was read for the files that the definition names now.
  bool has_state_copy() const {
    return state && std::ranges::equal(state->files, summary.state_files, {}, &StateFile::path);
  }
  /// The files of which `state` has a copy. It lacks those that did not exist yet when it was read.
  StateFiles copied_files() const {
    StateFiles out = has_state_copy() ? state->files : StateFiles{};
    std::erase_if(out, [](const StateFile& file) { return file.content.empty(); });
    return out;
  }
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("name", self.name)("runs", self.runs)("autostart", self.autostart);
    archive("unmovable", self.unmovable)("outdated_on", self.outdated_on);
    archive("gone_at_ms", self.gone_at)("persistent", self.persistent);
    archive("has_snapshots", self.has_snapshots)("has_checkpoints", self.has_checkpoints);
    archive("state", self.state)("snapshots", self.snapshots);
  }
};

/// This class keeps them in memory, which is enough for a simulation. The driver also writes files.
class Definitions {
 public:
  virtual ~Definitions() = default;
  const std::map<VmId, KeptDefinition>& all() const { return all_; }
  /// Null: none is kept.
  const KeptDefinition* find(const VmId& vm) const {
    return all_.contains(vm) ? &all_.at(vm) : nullptr;
  }
  /// Another VM that has this state file on this host. A VM keeps the path of its UEFI variables
  /// when it is renamed, and a new VM can get its old name. Null: there is none.
  const KeptDefinition* other_user_of(const VmId& vm, const HostId& host,
                                      const std::string& path) const {
    for (const auto& [id, other] : all_)
      if (id != vm && other.host == host && !other.gone_at &&
          std::ranges::contains(other.summary.state_files, path))
        return &other;
    return nullptr;
  }
  /// Does not wait for the disk. Errors, which are also logged: refused (the host is over its
  /// limit).
  virtual reactor::Result<reactor::Unit> put(const VmId& vm, KeptDefinition definition) {
    all_[vm] = std::move(definition);
    return reactor::Unit{};
  }
  virtual void drop(const VmId& vm) { all_.erase(vm); }
  /// Succeeds when the definitions of these VMs would outlive a power cut. Errors: refused, busy.
  virtual void confirm(const std::vector<VmId>& /*vms*/, const Done<reactor::Unit>& done) {
    done(reactor::Unit{});
  }

 private:
  std::map<VmId, KeptDefinition> all_;
};

}  // namespace actors::ports
