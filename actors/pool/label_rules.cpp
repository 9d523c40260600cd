#include "actors/pool/label_rules.h"

#include <algorithm>

namespace actors {

namespace {

// A host can invent any number of labels, and each plan reads all rules.
constexpr std::size_t kMostRules = 256, kMostOfOneVm = 4, kLongestLabel = 80;
constexpr const char* kLetters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-=";

}  // namespace

std::optional<VmRule> rule_of(const std::string& label) {
  if (label.size() > kLongestLabel || label.find_first_not_of(kLetters) != label.npos) return {};
  if (label.ends_with('=')) return {};
  if (label.starts_with("apart=")) return VmRule{.vms = {label}, .at_most = 1};
  if (label.starts_with("together=")) return VmRule{.vms = {label}, .together = true};
  if (!label.starts_with("hosts=")) return {};
  return VmRule{.vms = {label}, .hosts = {label.substr(label.find('=') + 1)}};
}

void LabelRules::set(const VmId& vm, const std::vector<std::string>& labels) {
  for (Group& group : groups_)
    std::erase(group.vms, vm);
  std::size_t count = 0;
  for (const std::string& label : labels)
    if (const auto rule = rule_of(label); rule && ++count <= kMostOfOneVm) add(vm, *rule);
  std::erase_if(groups_, [](const Group& group) { return group.vms.empty(); });
}

void LabelRules::add(const VmId& vm, const VmRule& rule) {
  auto group =
      std::ranges::find_if(groups_, [&](const Group& one) { return one.rule.vms == rule.vms; });
  if (group == groups_.end() && groups_.size() == kMostRules) return;
  if (group == groups_.end()) group = groups_.insert(group, {rule});
  const auto place = std::ranges::lower_bound(group->vms, vm);
  if (place == group->vms.end() || *place != vm) group->vms.insert(place, vm);
}

}  // namespace actors
