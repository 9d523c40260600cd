// Rules that VMs bring in their own definitions, as labels such as `apart=db` (docs/by-hand.md).
#pragma once

#include "actors/settings.h"

namespace actors {

/// Labels about one VM alone. They need no list of other VMs.
inline constexpr std::string_view kLeaveAlone = "manage=no", kNoPostcopy = "postcopy=no";

/// None: the label has no meaning of its own.
std::optional<VmRule> rule_of(const std::string& label);

class LabelRules {
 public:
  struct Group {
    VmRule rule;
    std::vector<VmId> vms{};  ///< sorted, never empty
    template <class Archive, class Self>
    static void fields(Archive& archive, Self& self) {
      archive("rule", self.rule)("vms", self.vms);
    }
  };

  /// Replaces the labels of the VM.
  void set(const VmId& vm, const std::vector<std::string>& labels);
  const std::vector<Group>& all() const { return groups_; }

  template <class Archive, class Self>
  static void fields(Archive& archive, Self& self) {
    archive("groups", self.groups_);
  }

 private:
  void add(const VmId& vm, const VmRule& rule);

  std::vector<Group> groups_;
};

}  // namespace actors
