#include "actors/views/three_rules.h"

#include <fmt/format.h>

#include "actors/base/text.h"
#include "actors/views/status.h"

namespace actors {

using reactor::Instant;

namespace {

api::ExplanationLine rule_line(std::string about, std::string text) {
  return {{.why = std::move(text)}, std::move(about)};
}

api::ExplanationLine hold_line(Instant now, const VmActor& actor) {
  if (const auto held = actor.why_held(now)) return {wait_of(now, *held), "hold"};
  return rule_line("hold", "is over");
}

api::ExplanationLine threshold_line(Instant now, const Pool& pool, const VmId& id) {
  const Vm& vm = pool.vms.at(id);
  std::string text = cores_text(return_threshold(pool.settings, vm.vcpus)) + " cores; the VM ";
  if (const auto average = pool.average(id)) text += "uses " + cores_text(*average) + ", and ";
  if (const auto& request = vm.actor.request())
    text += "has asked to be consolidated for " + age_text(now - request->since);
  else
    text += "does not ask to be consolidated";
  return rule_line("threshold", text);
}

api::ExplanationLine ticket_line(const Pool& pool, const VmId& id) {
  const HostId& target = pool.vms.at(id).actor.target();
  const auto host = pool.hosts.find(target);
  const auto state = host == pool.hosts.end() ? std::nullopt : host->second.admission.state_of(id);
  if (!state) return rule_line("ticket", "has not asked a host for one");
  if (*state != RequestState::queued) return rule_line("ticket", "has one for " + target.text);
  const std::vector<VmId> queue = host->second.admission.vms_in(RequestState::queued);
  const auto place = std::ranges::find(queue, id) - queue.begin() + 1;
  return rule_line("ticket",
                   fmt::format("waits at place {} in the queue of {}", place, target.text));
}

}  // namespace

std::vector<api::ExplanationLine> rules_of(Instant now, const Pool& pool, const VmId& id) {
  return {hold_line(now, pool.vms.at(id).actor), threshold_line(now, pool, id),
          ticket_line(pool, id)};
}

std::vector<api::ExplanationLine> rules_of(const Pool& pool, const Host& host) {
  const Admission& admission = host.admission;
  std::vector out{rule_line(
      "tickets", fmt::format("{} of {} in use; VMs in the queue: {}", admission.tickets_out(),
                             host.terms.admission.tickets, admission.waiting()))};
  for (const VmId& vm : admission.vms_in(RequestState::moving))
    out.push_back(rule_line(pool.name_of_vm(vm), "has a ticket, and migrates"));
  for (const VmId& vm : admission.vms_in(RequestState::granted))
    out.push_back(rule_line(pool.name_of_vm(vm), "has a ticket"));
  for (int place = 1; const VmId& vm : admission.vms_in(RequestState::queued))
    out.push_back(rule_line(pool.name_of_vm(vm), fmt::format("waits at place {}", place++)));
  return out;
}

}  // namespace actors
