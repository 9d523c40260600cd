#include "tools/sim/experiments/barriers.h"

#include <fmt/format.h>

#include <algorithm>

namespace experiments {

namespace {

using actors::preflight::Check;
using actors::preflight::Finding;

Tie tie_of(Check check) {
  switch (check) {
    case Check::disk: return Tie::local_disk;
    case Check::network: return Tie::local_network;
    case Check::device:
    case Check::memory_kind: return Tie::device;
    case Check::libvirt:
    case Check::qemu:
    case Check::guest_kind:
    case Check::machine: return Tie::software;
    case Check::cpu:
    case Check::way_back: return Tie::cpu_model;
    case Check::manager:
    case Check::userfaultfd:
    case Check::memory:
    case Check::name:
    case Check::same_host:
    case Check::address:
    case Check::clock:
    case Check::agent: break;
  }
  return Tie::other;
}

// The kind of a CPU begins with its vendor.
std::string_view vendor_of(const actors::Host& host) {
  const std::string_view kind = cpu_kind_of(host.info());
  return kind.substr(0, kind.find(' '));
}

// No CPU model runs on the CPUs of two vendors.
Tie tie_of(const Finding& finding, const actors::preflight::Move& move, bool has_same_vendor) {
  const Tie tie = tie_of(finding.check);
  if (tie != Tie::cpu_model) return tie;
  if (!has_same_vendor) return Tie::other;
  return move.cpu && move.cpu->of_host ? Tie::host_cpu : Tie::cpu_model;
}

// The findings that keep the policy from this move.
std::vector<Finding> objections_to(const actors::preflight::Move& move) {
  std::vector<Finding> out = actors::preflight::examine(move);
  std::erase_if(out, [](const Finding& one) {
    return one.severity != actors::preflight::Severity::no && one.check != Check::way_back;
  });
  return out;
}

Barrier& barrier_for(Barriers& all, Tie tie, const std::string& why) {
  const auto known = std::ranges::find(all, tie, &Barrier::tie);
  return known != all.end() ? *known : all.emplace_back(tie, why);
}

}  // namespace

bool is_barred(const Barriers& barriers, const actors::HostId& host) {
  return std::ranges::any_of(barriers, [&](const Barrier& one) { return one.bars(host); });
}

// obstacle() is fast, but returns only the first cause. The others matter as soon as that is gone.
Barriers barriers_of(const actors::Pool& real, const actors::VmId& id,
                     const std::vector<const actors::Host*>& hosts) {
  const actors::Host& home = real.hosts.at(real.vms.at(id).actor.host());
  Barriers out;
  if (auto anywhere = real.move_to(home, id)) {
    anywhere->target = {};
    anywhere->fit = nullptr;
    for (const Finding& finding : objections_to(*anywhere))
      if (finding.check != Check::way_back)
        barrier_for(out, tie_of(finding.check), finding.what).bars_all = true;
  }
  for (const actors::Host* host : hosts) {
    const auto first = host == &home ? std::nullopt : real.obstacle(*host, id);
    if (host == &home || (!first && !real.is_one_way(*host, id))) continue;
    const auto move = real.move_to(*host, id);
    const std::vector<Finding> findings = move ? objections_to(*move) : std::vector<Finding>{};
    if (findings.empty() && first)
      barrier_for(out, Tie::other, first->what).hosts.insert(host->name());
    for (const Finding& finding : findings)
      barrier_for(out, tie_of(finding, *move, vendor_of(*host) == vendor_of(home)), finding.what)
          .hosts.insert(host->name());
  }
  return out;
}

std::optional<std::string> BarrierRules::label_for(const Barriers& barriers,
                                                   const actors::HostId& home,
                                                   const std::vector<actors::HostId>& hosts) {
  std::vector<std::string> able;
  for (const actors::HostId& host : hosts)
    if (host == home || !is_barred(barriers, host)) able.push_back(host.text);
  if (able.size() == hosts.size()) return std::nullopt;
  auto rule = std::ranges::find(rules_, able, &actors::VmRule::hosts);
  if (rule == rules_.end())
    rule =
        rules_.insert(rule, {.vms = {fmt::format("compatible-{}", rules_.size())}, .hosts = able});
  return rule->vms.front();
}

}  // namespace experiments
