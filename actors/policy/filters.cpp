#include "actors/policy/filters.h"

#include <algorithm>

#include "actors/policy/cloud_limits.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"

namespace actors {

namespace {

using Verdict = std::optional<Reason>;

Reason refusal(const Placement& it, ReasonCode code, std::string detail = {}) {
  return {.code = code, .about = it.target.name().text, .detail = std::move(detail)};
}

Verdict usable(const Placement& it) {
  const Host& host = it.target;
  const bool is_home = !it.new_vm && it.pool.vms.at(it.vm).actor.host() == host.name();
  if (!is_home && host.position && host.actor.info() && takes_vms(host)) return {};
  return refusal(it, ReasonCode::host_unusable);
}

Verdict room(const Placement& it) {
  if (it.asker != Asker::anybody) return {};
  return it.pool.misfit(it.target, it.vm, Motive::asked);
}

Verdict doubt(const Placement& it) {
  return why_in_doubt(it.pool, it.target.name());
}

Verdict unsettled_disks(const Placement& it) {
  if (!it.target.unsettled_disks.contains(it.vm)) return {};
  return refusal(it, ReasonCode::disks_at_work);
}

Verdict inhibitors(const Placement& it) {
  const Inhibitor* one = it.new_vm ? nullptr : keeps_out(it.pool, it.target);
  return one ? Verdict{one->reason()} : std::nullopt;
}

const Planned& planned_by(const Placement& it) {
  static const Planned kNothing;
  return it.planned ? *it.planned : kNothing;
}

Verdict cloud(const Placement& it) {
  if (it.new_vm) return {};
  return cloud_against(it.pool, it.vm, it.target, planned_by(it));
}

Verdict rules(const Placement& it) {
  auto rule = it.new_vm ? rule_against(it.pool, *it.new_vm, it.target)
                        : rule_against(it.pool, it.vm, it.target, it.partners, planned_by(it));
  return rule ? Verdict{refusal(it, ReasonCode::forbidden, *std::move(rule))} : std::nullopt;
}

Verdict capabilities(const Placement& it) {
  const auto no =
      it.new_vm ? Pool::obstacle(it.target, *it.new_vm) : it.pool.obstacle(it.target, it.vm);
  return no ? Verdict{cannot_take(it.target.name(), *no)} : std::nullopt;
}

// An upgrade is on its way through the pool, and only the other direction is supported.
Verdict upgrade(const Placement& it) {
  if (it.new_vm || !it.pool.reboot.current()) return {};
  const Host& source = it.pool.hosts.at(it.pool.vms.at(it.vm).actor.host());
  return has_older_qemu(it.target, source) ? Verdict{refusal(it, ReasonCode::older_qemu)}
                                           : std::nullopt;
}

// What the copiers have refused before, such as a file of the same name on the target.
Verdict disk_refusals(const Placement& it) {
  if (it.new_vm || it.asker == Asker::holder) return {};
  for (const DiskRefusal& no : it.pool.vms.at(it.vm).disk_refusals)
    if (no.target.text.empty() || no.target == it.target.name())
      return refusal(it, ReasonCode::disks_refused, no.why);
  return {};
}

// What earlier target checks have found about disks and networks.
Verdict rejections(const Placement& it) {
  if (it.asker == Asker::holder) return {};
  const Rejections& all = it.target.actor.rejections();
  const Rejection* no = it.new_vm ? all.why_not_ready()
                                  : all.against(it.vm, it.pool.vms.at(it.vm).attachments.backends);
  return no ? Verdict{refusal(it, ReasonCode::target_rejected, no->why)} : std::nullopt;
}

// Without this filter, VMs with host-passthrough would collect on the newest hosts, which could
// then never be emptied. An operator's own move passes: commands ignore this reason.
//
// An update of the kernel or the microcode also adds CPU features. The source of a maintenance or a
// reboot gets the same update next, so its VMs may go to a host with the same kind of CPU.
Verdict way_back(const Placement& it) {
  if (it.new_vm || !it.pool.is_one_way(it.target, it.vm)) return {};
  const VmActor& vm = it.pool.vms.at(it.vm).actor;
  if (it.asker == Asker::holder && vm.motive() == Motive::asked) return {};
  const Host& source = it.pool.hosts.at(vm.host());
  const std::string_view kind = cpu_kind_of(source.info());
  const bool is_same_kind = !kind.empty() && kind == cpu_kind_of(it.target.info());
  if (is_same_kind && (source.actor.in_maintenance() || it.pool.reboot.current())) return {};
  return refusal(it, ReasonCode::no_way_back);
}

// An operator may overrule the last three.
constexpr std::array kFilters{usable, room,         doubt,   unsettled_disks, inhibitors, cloud,
                              rules,  capabilities, upgrade, disk_refusals,   rejections, way_back};

}  // namespace

bool takes_vms(const Host& host) {
  const HostActor& actor = host.actor;
  return !actor.in_maintenance() && !actor.quarantined_until() && is_usable(actor.state()) &&
         !host.limits.unschedulable;
}

bool fits_empty_host(const Host& host, const ports::VmRequirements& vm) {
  return host.terms.admission.empty_ledger().fits(ordinary_part(vm.memory, vm.binding),
                                                  bindings_of(vm.binding));
}

ReadyRank ready_rank(const Host& host) {
  constexpr std::array kStepsS{15, 30, 60, 120, 180, 240, 360};
  const HostActor& actor = host.actor;
  if (actor.state() == HostState::awake) return {};
  const auto* step = std::ranges::upper_bound(kStepsS, actor.ready_in().count() / 1'000);
  const auto time = static_cast<std::uint8_t>(step - kStepsS.begin());
  if (actor.state() == HostState::waking) return {false, time, ReadyRank::State::waking};
  return {
      !actor.record().is_reliable(), time,
      actor.state() == HostState::asleep ? ReadyRank::State::asleep : ReadyRank::State::suspending};
}

const Host* quickest_host(const Pool& pool) {
  const Host* best = nullptr;
  for (const Host* host : pool.in_order())
    if (takes_vms(*host) && (!best || ready_rank(*host) < ready_rank(*best))) best = host;
  return best;
}

std::optional<Reason> why_not(const Placement& placement) {
  for (const auto filter : kFilters)
    if (Verdict no = filter(placement)) return no;
  return std::nullopt;
}

std::optional<Reason> why_not_in_detail(const Placement& placement) {
  const Host& host = placement.target;
  const auto is = [](std::string_view state) {
    return Reason{.code = ReasonCode::host_in_state, .detail = std::string{state}};
  };
  if (host.actor.in_maintenance()) return is("in maintenance");
  if (const auto until = host.actor.quarantined_until())
    return Reason{.code = ReasonCode::host_quarantined, .clears_at = until};
  if (host.limits.unschedulable) return host.limits.unschedulable;
  return takes_vms(host) ? why_not(placement) : is(name_of(host.actor.state()));
}

}  // namespace actors
