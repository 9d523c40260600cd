#include "actors/pool/rule_groups.h"

#include <algorithm>

namespace actors {

namespace {

// Needed because a host can report any number of labels, and each plan reads all
// rules.
constexpr std::ptrdiff_t kMaxRules = 256;
constexpr std::size_t kMaxOfOneVm = 4;
constexpr std::size_t kMaxTogether = 32;  // a plan reads all partners of each VM

void insert(std::vector<VmId>& sorted, const VmId& vm) {
  const auto place = std::ranges::lower_bound(sorted, vm);
  if (place == sorted.end() || *place != vm) sorted.insert(place, vm);
}

}  // namespace

std::optional<VmRule> rule_of(const std::string& label) {
  if (ports::is_faulty_label(label)) return {};
  if (label.starts_with("apart=")) return VmRule{.vms = {label}, .at_most = 1};
  if (label.starts_with("together=")) return VmRule{.vms = {label}, .together = true};
  if (!label.starts_with("hosts=")) return {};
  return VmRule{.vms = {label}, .hosts = {label.substr(label.find('=') + 1)}};
}

bool RuleGroups::Group::has(const VmId& vm) const {
  return std::ranges::binary_search(vms, vm);
}

ports::MigrationMode RuleGroups::mode_of(const VmId& vm, const std::vector<std::string>& labels,
                                         ports::MigrationMode usual) const {
  const auto forbids = [&](const Group& group) { return !group.rule.postcopy && group.has(vm); };
  const bool precopy =
      std::ranges::any_of(groups_, forbids) || std::ranges::count(labels, kNoPostcopy) > 0;
  return precopy ? ports::MigrationMode::precopy : usual;
}

std::vector<std::string> RuleGroups::allowed_for(const VmId& vm) const {
  std::vector<std::string> out;
  for (const Group& group : groups_)
    if (!group.rule.allow.empty() && group.has(vm))
      out.insert(out.end(), group.rule.allow.begin(), group.rule.allow.end());
  return out;
}

void RuleGroups::use(const std::vector<VmRule>& rules) {
  std::erase_if(groups_, [](const Group& group) { return !group.from_label; });
  auto place = groups_.begin();
  for (const VmRule& rule : rules)
    place = groups_.insert(place, {rule}) + 1;
}

void RuleGroups::set(const VmId& vm, const std::string& name,
                     const std::vector<std::string>& labels) {
  leave_all(vm);
  std::vector<std::string> words = labels;
  words.push_back(vm.text());
  for (Group& group : groups_)
    if (!group.from_label && is_named(group.rule.vms, name, words)) insert(group.vms, vm);
  std::size_t count = 0;
  for (const std::string& label : labels)
    if (const auto rule = rule_of(label); rule && ++count <= kMaxOfOneVm) join(vm, *rule);
  drop_unused_labels();
}

void RuleGroups::remove(const VmId& vm) {
  leave_all(vm);
  drop_unused_labels();
}

void RuleGroups::join(const VmId& vm, const VmRule& rule_of_label) {
  const auto first = std::ranges::find(groups_, true, &Group::from_label);
  auto group = std::find_if(first, groups_.end(),
                            [&](const Group& one) { return one.rule.vms == rule_of_label.vms; });
  if (group == groups_.end() && groups_.end() - first == kMaxRules) return;
  if (group == groups_.end()) group = groups_.insert(group, {rule_of_label, true});
  if (!rule_of_label.together || group->vms.size() < kMaxTogether) insert(group->vms, vm);
}

void RuleGroups::leave_all(const VmId& vm) {
  for (Group& group : groups_)
    if (group.has(vm)) group.vms.erase(std::ranges::lower_bound(group.vms, vm));
}

void RuleGroups::drop_unused_labels() {
  std::erase_if(groups_, [](const Group& group) { return group.from_label && group.vms.empty(); });
}

}  // namespace actors
