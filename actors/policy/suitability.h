// Which hosts have the disks, networks and firmware of a VM that does not run. Pure.
//
// The agents of the awake hosts say so in a survey. No host wakes for that question. Instead, a
// host that sleeps is taken to be like the awake ones, and the VM's Start checks it after its wake.
// Source: design.md §7 "The target check".
#pragma once

#include "actors/policy/cluster_view.h"

namespace actors {

/// What each agent has found. A host or a resource that is missing has had no answer.
using Survey = std::map<HostId, std::map<ports::Resource, ports::ResourceStatus>>;

/// Null: the host has not answered that question.
const ports::ResourceStatus* status_in(const Survey& survey, const std::optional<HostId>& host,
                                       const ports::Resource& resource);
/// Adds the backing files that the survey has found below these disks.
std::vector<ports::Resource> with_backing_files(std::vector<ports::Resource> resources,
                                                const Survey& survey);
/// Leaves out the disks that the copier would bring from this host.
std::vector<ports::Resource> without_local_disks(std::vector<ports::Resource> resources,
                                                 const Survey& survey, const HostId& home);
/// The question whether a host has this file with a VM's state, and whether other hosts share it.
inline ports::Resource as_resource(const std::string& state_file) {
  return {.id = state_file, .writable = true};
}
inline bool is_shared_file(const ports::ResourceStatus& file) {
  return !file.backend.empty() && file.condition != ports::Condition::missing;
}

class Suitability {
 public:
  /// Nothing is known, so all hosts suit.
  Suitability() = default;
  /// `home`: the host whose disks the VM has used. None: the VM is new.
  Suitability(const Pool& pool, const Survey& survey, const std::vector<ports::Resource>& resources,
              const std::optional<HostId>& home = {});

  /// True if the host has passed the check, or sleeps while all awake hosts have passed it. A hook
  /// of libvirt may make a disk or a bridge only when the VM starts. So if all awake hosts lack
  /// something, each of them suits, and libvirt has the last word.
  bool is_likely(const HostId& host) const;
  /// The same, but a host that sleeps also counts if the awake hosts differ, or the VM reads a
  /// local file.
  bool is_possible(const HostId& host) const;
  /// True if the host has the VM's own data, and lacks nothing that its home has. None: the host
  /// has not answered.
  std::optional<bool> is_as_good_as_home(const HostId& host) const;
  /// True if hosts have answered, and none of them has all that the VM needs.
  bool is_lacking_everywhere() const;
  /// Why this host does not suit. None: nothing is known against it.
  std::optional<std::string> lack_on(const HostId& host) const;
  /// A disk that the VM writes, and that only its home has.
  const std::optional<std::string>& local_disk() const { return local_disk_; }

  /// Like ClusterView::place(), but only among the hosts that suit, and the likely ones first.
  HostView* place(ClusterView& cluster, const ports::VmRequirements& vm,
                  const std::function<bool(const HostView&)>& suits = {}) const;

  /// A new VM must be defined on this host, because an earlier one has left its state files there.
  std::optional<HostId> has_state{};

 private:
  enum class Fit {
    passed,
    lacks,    ///< something is missing, or does not work
    excluded  ///< the VM could start there, but with other data than its own
  };
  struct Checked {
    Fit fit = Fit::passed;
    std::string why{};
    bool is_worse_than_home = false;
  };

  void check(const Host& host, const ports::ResourceStatus& status,
             const ports::ResourceStatus* at_home, const std::optional<HostId>& home);
  void note_local_storage(const ports::ResourceStatus& status);
  bool any(Fit fit) const;

  std::map<HostId, Checked> checked_;
  // A host that was not asked may have a copy of a local ISO, but not of a local disk.
  bool reads_local_storage_ = false, writes_local_storage_ = false;
  std::optional<std::string> local_disk_;
};

}  // namespace actors
