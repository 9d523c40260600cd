// What the controller knows about the VMs of a survey, beyond the answers of the hosts.
#include <algorithm>

#include "actors/base/text.h"
#include "actors/policy/cluster_view.h"
#include "actors/pool/start_checks.h"
#include "drivers/xml/domain_xml.h"
#include "tools/daemon/recover/survey.h"

namespace recover {

using actors::HostState;
using actors::Pool;

namespace {

bool is_dead(const Pool& pool, const HostId& host, const std::optional<HostId>& dead) {
  const auto found = pool.hosts.find(host);
  return host == dead || (found != pool.hosts.end() && found->second.actor.record().is_dead());
}

class Assessor {
 public:
  Assessor(const Tools& tools, const Question& question, const Findings& findings)
      : pool_(tools.pool()),
        definitions_(tools.definitions),
        question_(question),
        dead_(findings.life.life == Liveness::dead ? question.host : std::nullopt),
        cluster_(tools.loop.now(), pool_) {
    if (!question.host || !pool_.hosts.contains(*question.host)) return;
    const actors::Host& host = pool_.hosts.at(*question.host);
    if (host.actor.in_maintenance()) leaving_ = question.host;
    if (auto* view = dead_ ? cluster_.find(host) : nullptr) view->usable = false;
  }

  void judge(Case& one) {
    if (const Definition* kept = definitions_.find(one.vm)) add_kept(one, *kept);
    add_unasked(one);
    for (Copy& copy : one.facts.copies)
      add_history(one, copy);
    add_migration(one);
    VmFacts& vm = one.facts;
    std::ranges::sort(vm.copies, {}, &Copy::host);
    vm.name = actors::vm_word(name_of(one), one.vm);
    vm.work = work_on(pool_, one.vm, dead_);
    vm.leaving = was_left_behind(one.vm) ? std::nullopt : leaving_;
    vm.room = room_for(one);
    one.verdict = recover::judge(vm, question_.options);
    reserve(one);
  }

 private:
  std::string name_of(const Case& one) const {
    if (!one.definitions.empty()) return one.definitions.begin()->second.name;
    const auto& copies = pool_.inventory.at(one.vm).copies;
    return copies.empty() ? "" : copies.begin()->second.name;
  }

  // The VM stayed on a dead host, which has returned. That host is not being emptied.
  bool was_left_behind(const VmId& vm) const {
    const Definition* kept = definitions_.find(vm);
    return !dead_ && kept && kept->outdated_on == kept->host;
  }

  void add_kept(Case& one, const Definition& kept) const {
    VmFacts& vm = one.facts;
    one.definitions[{}] = kept;
    vm.kept = summary_of(kept);
    vm.kept_from = kept.host;
    if (!pool_.hosts.contains(kept.host)) vm.unlisted = kept.host;
    vm.kept_from_dead = vm.unlisted || (is_dead(pool_, kept.host, dead_) && !kept.gone_at);
    vm.interrupted = vm.kept_from_dead && kept.runs;
  }

  // A sleeping host has the copies that it last reported. nemuri wakes it if it has to.
  void add_unasked(Case& one) const {
    for (const auto& [id, host] : pool_.hosts) {
      const actors::Copy& copy = pool_.inventory.at(one.vm).on(id);
      if (host.actor.connected()) continue;
      if (is_dead(pool_, id, dead_)) {
        if (!is_gone(copy.state)) one.facts.interrupted = true;
      } else if (may_hide(pool_, host, one.vm) || (copy.is_shut_off() && !can_wake(host))) {
        one.facts.silent = id;
      } else if (copy.is_shut_off() && std::ranges::count(one.facts.copies, id, &Copy::host) == 0) {
        one.facts.copies.push_back({id});
        if (one.facts.kept_from == id) one.definitions[id] = one.definitions.at({});
      }
    }
  }

  static bool can_wake(const actors::Host& host) {
    return is_usable(host.actor.state()) && !host.actor.in_maintenance();
  }

  void add_history(Case& one, Copy& seen) const {
    const actors::Copy& copy = pool_.inventory.at(one.vm).on(seen.host);
    const Definition* kept = definitions_.find(one.vm);
    const bool returned = kept && kept->outdated_on == seen.host && kept->host != seen.host;
    seen.old = is_gone(seen.state) && (copy.is_old() || returned);
    seen.saved |= is_gone(seen.state) && copy.saved && copy.saved != actors::SavedMemory::old_file;
    seen.in_maintenance =
        pool_.hosts.contains(seen.host) && pool_.hosts.at(seen.host).actor.in_maintenance();
    if (copy.is_superseded()) one.facts.ran_elsewhere = true;
    const auto read = one.definitions.find(seen.host);
    if (read == one.definitions.end()) return;
    if (kept && kept->host == seen.host) read->second.unmovable = kept->unmovable;
    seen.definition = summary_of(read->second);
  }

  void add_migration(Case& one) const {
    using actors::ports::SavedStage;
    const auto& operation = pool_.inventory.at(one.vm).operation;
    if (!operation) return;
    VmFacts& vm = one.facts;
    const actors::Migration* migration = pool_.migration_of(one.vm);
    vm.stranded = migration && migration->broken();
    vm.ran_elsewhere |= operation->saved.ran_on || (migration && migration->evidence().ran_on);
    vm.interrupted |= operation->status == actors::Operation::Status::lost ||
                      operation->saved.stage == SavedStage::lost;
    if (is_over(operation->saved.stage)) return;
    for (const HostId& end : {operation->saved.source, operation->saved.target}) {
      if (!pool_.hosts.contains(end)) vm.unlisted = end;
      vm.interrupted |= vm.unlisted || is_dead(pool_, end, dead_);
    }
  }

  static std::optional<actors::ports::VmRequirements> needs_of(const Case& one) {
    if (one.definitions.empty()) return std::nullopt;
    const auto facts = drivers::xml::read_domain(one.definitions.begin()->second.xml);
    return facts ? std::optional{facts->requirements} : std::nullopt;
  }

  // The VM's last host comes first, because it has the VM's local files.
  std::optional<HostId> room_for(const Case& one) {
    if (question_.rooms.contains(one.vm)) return question_.rooms.at(one.vm);
    const actors::HostView* last = view_of(one.facts.kept_from);
    if (last && last->usable) return one.facts.kept_from;
    const auto needs = needs_of(one);
    if (!needs) return std::nullopt;
    const auto is_off = [](const Copy& copy) { return is_gone(copy.state); };
    const bool stays_off = !one.facts.interrupted && std::ranges::all_of(one.facts.copies, is_off);
    const actors::HostView* best = stays_off ? awake_host_for(*needs) : nullptr;
    if (!best) best = cluster_.place(*needs);
    return best ? std::optional{best->host->name()} : std::nullopt;
  }

  // A definition needs no free memory, and is not worth a wake.
  const actors::HostView* awake_host_for(const actors::ports::VmRequirements& vm) {
    for (const actors::HostView& view : cluster_.hosts())
      if (view.awake && view.usable && pool_.min_memory(vm.memory) <= view.max.memory &&
          !actors::why_not({pool_, *view.host, vm.vm, {}, actors::Asker::planner, nullptr, &vm}))
        return &view;
    return nullptr;
  }

  actors::HostView* view_of(const HostId& host) {
    return pool_.hosts.contains(host) ? cluster_.find(pool_.hosts.at(host)) : nullptr;
  }

  // The next VM of the same host must not count on this memory.
  void reserve(const Case& one) {
    for (const Step& step : one.verdict.steps) {
      const auto needs = step.action == Action::create ? needs_of(one) : std::nullopt;
      actors::HostView* view = needs ? view_of(step.host) : nullptr;
      if (!view) continue;
      view->memory = view->memory + pool_.min_memory(needs->memory);
      ++view->vms;
    }
  }

  const Pool& pool_;
  const Definitions& definitions_;
  const Question& question_;
  std::optional<HostId> dead_, leaving_;
  actors::ClusterView cluster_;
};

}  // namespace

// A migration from or to a dead host never ends by itself.
Work work_on(const Pool& pool, const VmId& vm, const std::optional<HostId>& dead) {
  for (const auto& [id, host] : pool.hosts)
    if (host.starts.contains(vm) && !is_dead(pool, id, dead)) return Work::starts;
  const actors::Migration* migration = pool.migration_of(vm);
  if (!migration) return Work::none;
  const actors::MigrationPlan& plan = migration->plan();
  if (is_dead(pool, plan.source, dead)) return Work::none;
  if (migration->phase() == actors::Phase::restarting) return Work::repairs;
  if (is_dead(pool, plan.target, dead)) return Work::none;
  if (!migration->broken()) return Work::migrates;
  return migration->repairs_itself() ? Work::repairs : Work::none;
}

HostFacts host_facts(const Tools& tools, const HostId& id,
                     std::optional<actors::ports::Power> power) {
  const Pool& pool = tools.pool();
  if (!pool.hosts.contains(id)) return {.name = id.text, .wakes = true};  // a reload removed it
  const actors::Host& host = pool.hosts.at(id);
  const HostState state = host.actor.state();
  const auto sampled = host.load.sampled_at();
  const bool gave_suspend_notice =
      host.actor.info() && host.actor.record().last_power() != actors::LastPower::may_be_on &&
      host.actor.info()->state == actors::ports::AgentState::down;
  return {.name = id.text,
          .connected = host.actor.connected(),
          .agent_reports =
              sampled && tools.loop.now() - *sampled < pool.settings.power.unreachable_after,
          .sleeps =
              gave_suspend_notice && (state == HostState::asleep || state == HostState::suspending),
          .wakes = state == HostState::waking,
          .known_dead = host.actor.record().is_dead(),
          .powers_off = host.actor.profile().powers_off(),
          .power = power};
}

// A host is not declared dead while another host may hide one of its VMs.
void judge_all(const Tools& tools, const Question& question, Findings& findings) {
  Assessor facts{tools, question, findings};
  for (Case& one : findings.cases)
    facts.judge(one);
  const auto silent = std::ranges::find_if(
      findings.cases, [](const Case& one) { return one.facts.silent.has_value(); });
  if (findings.life.life != Liveness::dead || silent == findings.cases.end()) return;
  findings = {findings.host, {Liveness::unclear, silent->verdict.why}};
}

}  // namespace recover
