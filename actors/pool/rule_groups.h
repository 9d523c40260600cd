// The operator's rules, each with the VMs that it is about. A rule comes from conf.yaml, or from a
// label in a VM's definition, such as `apart=db`.
//
// Matching names is slow. So it is done when a VM or a rule changes, and not for each plan.
#pragma once

#include <map>
#include <set>

#include "actors/ports/preflight.h"
#include "actors/settings.h"

namespace actors {

using ports::kLeaveAlone;
using ports::kNoPostcopy;

/// Returns the rule of an `apart=`, `together=` or `hosts=` label. None: the label is of another
/// kind, or malformed.
std::optional<VmRule> rule_of(const std::string& label);
/// Describes the first `hosts=` label that names none of these hosts. The text continues "the VM
/// has ...".
std::optional<std::string> label_without_host(const std::vector<std::string>& labels,
                                              const std::vector<HostConfig>& hosts);

class RuleGroups {
 public:
  struct Group {
    VmRule rule;
    bool from_label = false;  ///< true: the group is removed when its last VM leaves
    std::vector<VmId> vms{};  ///< sorted

    bool has(const VmId& vm) const;
    static void fields(auto& archive, auto& self) {
      archive("rule", self.rule)("from_label", self.from_label)("vms", self.vms);
    }
  };

  /// Replaces the rules of conf.yaml. They have no VMs until you call set() for each VM.
  void use(const std::vector<VmRule>& rules);
  /// Puts the VM into the groups that match, and takes it out of all others.
  void set(const VmId& vm, const std::string& name, const std::vector<std::string>& labels);
  void remove(const VmId& vm);
  /// The VM's migration mode, if `usual` is that of the pool.
  ports::MigrationMode mode_of(const VmId& vm, const std::vector<std::string>& labels,
                               ports::MigrationMode usual) const;
  /// The patterns under `allow` in the VM's rules.
  std::vector<std::string> allowed_for(const VmId& vm) const;
  /// Describes the first of these labels that is over a limit of the pool, so that its rule does
  /// not cover all VMs with that label. The text continues "the VM has ...".
  std::optional<std::string> over_limit(const std::vector<std::string>& labels) const;
  /// The rules of conf.yaml come first.
  const std::vector<Group>& all() const { return groups_; }

  static void fields(auto& archive, auto& self) {
    archive("groups", self.groups_)("left_out", self.left_out_);
  }

 private:
  /// False: a limit keeps the VM out of the group.
  bool join(const VmId& vm, const VmRule& rule_of_label);
  void leave_all(const VmId& vm);
  void drop_unused_labels();

  std::vector<Group> groups_;
  std::map<std::string, std::set<VmId>> left_out_;  ///< for each label: the VMs that could not join
};

}  // namespace actors
