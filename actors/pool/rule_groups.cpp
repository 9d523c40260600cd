#include "actors/pool/rule_groups.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"

namespace actors {

namespace {

// Needed because a host can report any number of labels, and each plan reads all
// rules.
constexpr std::ptrdiff_t kMaxRules = 256;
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

std::optional<std::string> label_without_host(const std::vector<std::string>& labels,
                                              const std::vector<HostConfig>& hosts) {
  for (const std::string& label : labels) {
    const auto rule = rule_of(label);
    if (!rule || rule->hosts.empty()) continue;
    const auto matches = [&](const HostConfig& host) {
      return is_named(rule->hosts, host.name.text, host.labels);
    };
    if (std::ranges::none_of(hosts, matches))
      return fmt::format(
          "the label {}, but no host has this name or label; correct it, or add it to the `labels` "
          "of a host in conf.yaml",
          in_quotes(label));
  }
  return std::nullopt;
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
  for (const std::string& label : labels) {
    const auto rule = rule_of(label);
    if (!rule) continue;
    const bool joined = join(vm, *rule);
    if (!joined) left_out_[label].insert(vm);
  }
  drop_unused_labels();
}

std::optional<std::string> RuleGroups::over_limit(const std::vector<std::string>& labels) const {
  for (const std::string& label : labels) {
    if (!left_out_.contains(label)) continue;
    const bool has_group = std::ranges::any_of(groups_, [&](const Group& group) {
      return group.from_label && group.rule.vms.front() == label;
    });
    const std::string limit =
        has_group ? fmt::format("{} VMs can have this label", kMaxTogether)
                  : fmt::format("{} different labels of a pool can be rules", kMaxRules);
    return fmt::format("the label {}, but at most {}; use `rules` in conf.yaml instead",
                       in_quotes(label), limit);
  }
  return std::nullopt;
}

void RuleGroups::remove(const VmId& vm) {
  leave_all(vm);
  drop_unused_labels();
}

bool RuleGroups::join(const VmId& vm, const VmRule& rule_of_label) {
  const auto first = std::ranges::find(groups_, true, &Group::from_label);
  auto group = std::find_if(first, groups_.end(),
                            [&](const Group& one) { return one.rule.vms == rule_of_label.vms; });
  if (group == groups_.end() && groups_.end() - first == kMaxRules) return false;
  if (group == groups_.end()) group = groups_.insert(group, {rule_of_label, true});
  if (!rule_of_label.together || group->vms.size() < kMaxTogether) insert(group->vms, vm);
  return group->has(vm);
}

void RuleGroups::leave_all(const VmId& vm) {
  for (Group& group : groups_)
    if (group.has(vm)) group.vms.erase(std::ranges::lower_bound(group.vms, vm));
  for (auto& [label, vms] : left_out_)
    vms.erase(vm);
}

void RuleGroups::drop_unused_labels() {
  std::erase_if(groups_, [](const Group& group) { return group.from_label && group.vms.empty(); });
  std::erase_if(left_out_, [](const auto& label) { return label.second.empty(); });
}

}  // namespace actors
