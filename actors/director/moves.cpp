#include "actors/director/moves.h"

#include <algorithm>
#include <utility>

#include "actors/policy/evacuation.h"
#include "actors/policy/rules.h"
#include "actors/pool/doubt.h"

namespace actors {

using enum ReasonCode;

namespace {

// The pause after hosts were emptied, so that the load can settle. It grows with the number of VMs
// that moved.
constexpr Duration kSettlesEach{6'000}, kSettlesMost{120'000};
constexpr Duration kDrainsEvery{2'000};

bool drains_a_host(const Proposal& proposal) {
  const Move* move = std::get_if<Move>(&proposal);
  return move && move->motive == Motive::drain;
}

}  // namespace

bool Moves::use_policy() {
  policy_ = make_policy(pool_.settings.policy);
  return policy_ != nullptr;
}

void Moves::take(const input::MoveAsked& event) {
  if (!pool_.vms.contains(event.vm)) return;
  vms_.tell_desk(
      event.to,
      Asked{event.vm, pool_.need_of(event.vm), Motive::asked, {.code = moved_by_command}});
  const VmActor& vm = pool_.vms.at(event.vm).actor;
  if (vm.state() != VmState::resting) return;
  const Reason refused{.code = host_unusable, .about = event.to.text};
  vms_.put_on_record(event.vm, vm, {vm.state(), vm.state(), refused});
}

void Moves::set_terms() {
  for (Host* host : stage_.agenda.hosts()) {
    const StayTerms before = host->terms.stay;
    host->terms = policy_->terms(pool_, *host);
    if (host->terms.stay == before) continue;
    const std::set<VmId> residents = host->use.residents;
    for (const VmId& vm : residents)
      vms_.tell(vm, host->terms.stay);
  }
}

void Moves::plan() {
  const auto& touched = stage_.agenda.hosts();
  const std::vector<const Host*> hosts{touched.begin(), touched.end()};
  told_.clear();
  clear_out(hosts);
  const bool drains = stage_.now >= drain_at_;
  const Scope scope{hosts, stage_.agenda.any_room_changed(), drains};
  stage_.agenda.planned();
  const std::vector<Proposal> proposals = policy_->plan(stage_.now, pool_, scope);
  const std::int64_t left = std::ranges::count_if(proposals, drains_a_host);
  if (drains) drain_at_ = stage_.now + std::clamp(left * kSettlesEach, kDrainsEvery, kSettlesMost);
  if (drains) check_rules();
  follow_all(proposals);
  for (const Host* host : hosts)
    forget_said(pool_.hosts.at(host->plan.name));
}

// Moves VMs away for maintenance, for a VM that must start, or for a rule. Runs before the policy
// plans, so that the policy knows of these moves.
void Moves::clear_out(std::vector<const Host*> hosts) {
  std::erase_if(hosts, [this](const Host* host) {
    const bool any_reason =
        host->record.in_maintenance() || !host->to_start.empty() || !pool_.rules.all().empty();
    return !any_reason || host->use.residents.empty() || why_none_leaves(pool_, host->plan.name);
  });
  if (!hosts.empty()) follow_all(evacuate(stage_.now, pool_, hosts));
}

// Reports rules that match no VM. Waits one window after a start, until the labels are known.
void Moves::check_rules() {
  if (stage_.now - stage_.leads_since < pool_.settings.window) return;
  const auto before = std::exchange(unused_rules_, unused_rules(pool_));
  for (const std::string& names : unused_rules_)
    if (std::ranges::count(before, names) == 0)
      stage_.say_pool("running", "running", {.code = rule_without_vm, .detail = names});
}

void Moves::follow_all(const std::vector<Proposal>& proposals) {
  for (const Proposal& proposal : proposals)
    std::visit([this](const auto& known) { follow(known); }, proposal);
}

void Moves::refuse_unknown(const std::string& name) {
  if (!bad_proposal_.empty()) return;  // a faulty policy could fill the tail
  bad_proposal_ = name;
  stage_.say_pool("running", "running",
                  {.code = bad_proposal, .about = pool_.settings.policy, .detail = name});
}

// The desk and the VM's actor may still refuse the move.
void Moves::follow(const Move& move) {
  const auto vm = pool_.vms.find(move.vm);
  const Host* to = pool_.find(move.to);
  if (vm == pool_.vms.end() || !to) return refuse_unknown(to ? move.vm.text() : move.to.text);
  if (vm->second.actor.fixed(stage_.now) || vm->second.actor.host() == move.to) return;
  const bool asked = vm->second.actor.state() == VmState::asking;
  auto why = why_none_leaves(pool_, vm->second.actor.host());
  if (!why && saves_power(move.motive) && vm->second.attachments.console_open)
    why = Reason{.code = console_open};
  if (!why) why = budget_.spent(stage_.now, pool_);
  if (!why && !asked) why = to->desk.refusal(to->terms.desk, pool_.need_of(move.vm));
  if (why && asked) return vms_.tell(move.vm, Refused{*why});
  if (why) return follow(Say{vm->second.actor.host(), *why});
  if (to->terms.spare && Pool::needed_by(*to) == 0) readiness_.demanded();
  vms_.tell_desk(move.to, Asked{move.vm, pool_.need_of(move.vm), move.motive, move.why});
  if (pool_.settings.dry_run) only_say(move.vm);
}

void Moves::follow(const Stay& stay) {
  vms_.tell(stay.vm, Refused{stay.why});
}

// The policy repeats its messages in each turn, but the tail shows each only once. Only the first
// message about a host in a plan counts.
void Moves::follow(const Say& say) {
  if (!pool_.find(say.host)) return refuse_unknown(say.host.text);
  Host& host = pool_.hosts.at(say.host);
  if (!told_.insert(say.host).second) return;
  if (!host.said || host.said->code != say.why.code) stage_.say_of(host, say.why);
  host.said = say.why;
}

// Forgets the last message about a host that has no problem now, so the next one is reported.
void Moves::forget_said(Host& host) const {
  const bool wrong = pool_.overloaded(host) || host.record.in_maintenance() || !host.linked;
  if (!wrong && !told_.contains(host.plan.name)) host.said.reset();
}

// Starts the waiting migrations whose hosts are ready, those with the strongest motive first.
void Moves::start_ready() {
  for (const Motive motive :
       {Motive::asked, Motive::overload, Motive::idle, Motive::evacuation, Motive::drain}) {
    const std::set<VmId> waiting = pool_.waiting();
    for (const VmId& vm : waiting) {
      const auto found = pool_.vms.find(vm);
      if (found == pool_.vms.end() || found->second.actor.motive() != motive) continue;
      if (auto why = why_none_leaves(pool_, found->second.actor.host()))
        vms_.tell(vm, Refused{*std::move(why)});
      else if (ready(found->second.actor))
        start_or_refuse(vm);
    }
  }
}

// Checks `linked` too, because a host counts as awake for some seconds after its libvirt has
// stopped answering. A migration would then miss events.
bool Moves::ready(const VmActor& vm) const {
  const auto answers = [&](const HostId& id) {
    const Host* host = pool_.find(id);
    return host && host->linked && host->actor.state() == HostState::awake;
  };
  return vm.state() == VmState::waiting && answers(vm.host()) && answers(vm.target()) &&
         surveys_.answered(vm.target());
}

// Checks again that the VM may move: much may have changed since the target admitted it.
void Moves::start_or_refuse(const VmId& id) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const HostId target = vm.target();
  auto why = why_must_stay(pool_, id);
  if (!why) why = why_in_doubt(pool_, target);
  if (!why && pool_.hosts.at(target).record.in_maintenance())
    why = Reason{.code = host_unusable, .about = target.text};
  const Host& there = pool_.hosts.at(target);
  if (const auto no = pool_.obstacle(there, id); no && !why) why = cannot_take(target, *no);
  if (auto rule = rule_against(pool_, id, there, Partners::follow); rule && !why)
    why = Reason{.code = forbidden, .about = target.text, .detail = *std::move(rule)};
  if (why) return vms_.tell(id, Refused{*std::move(why)});
  if (const auto mode = checks_.check(id)) start(id, *mode);
}

void Moves::start(const VmId& id, ports::MigrationMode mode) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const HostId target = vm.target();
  vms_.tell_desk(target, Starting{id});
  if (vm.state() != VmState::waiting) return;  // the ticket is gone
  budget_.begun(stage_.now, pool_.settings.flapping);
  migrations_.begin(id, target, mode);
}

// A dry run ends here, before a host is woken.
void Moves::only_say(const VmId& id) {
  const VmActor& vm = pool_.vms.at(id).actor;
  if (vm.state() != VmState::waiting) return;
  const HostId target = vm.target();
  const Host* to = pool_.find(target);
  const auto move = to ? pool_.move_to(*to, id) : std::nullopt;
  std::string way{
      name_of(move && why_precopy(*move) ? ports::MigrationMode::precopy : pool_.mode_of(id))};
  if (to && to->actor.state() == HostState::asleep) way += ", once it is awake";
  vms_.tell(id, Stayed{{.code = dry_run_only, .about = target.text, .detail = way}});
}

}  // namespace actors
