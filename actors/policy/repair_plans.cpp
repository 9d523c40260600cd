#include "actors/policy/repair_plans.h"

#include <algorithm>
#include <functional>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/policy/cluster_view.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/start_checks.h"

namespace actors::repair {

namespace {

bool is_dead(const Pool& pool, const HostId& host, const std::optional<HostId>& dead) {
  const auto found = pool.hosts.find(host);
  return host == dead || (found != pool.hosts.end() && found->second.actor.record().is_dead());
}

// A host's own definition is newer than the kept one. Null: nemuri has none.
const KeptDefinition* newest_of(const Definitions& kept, const Case& one) {
  return one.definitions.empty() ? kept.find(one.vm) : &one.definitions.rbegin()->second;
}

bool is_shared_by_hosts(const Survey& survey, const std::string& file) {
  return std::ranges::any_of(survey, [&](const auto& host) {
    const auto status = host.second.find(as_resource(file));
    return status != host.second.end() && is_shared_file(status->second);
  });
}

// A state file on shared storage needs no copy. It is like a disk, which each host must have.
DefinitionSummary with_shared_state(DefinitionSummary definition, const Survey& survey) {
  for (std::vector<std::string>* files : {&definition.state_files, &definition.foreign_files})
    for (const std::string& file : std::exchange(*files, {}))
      if (is_shared_by_hosts(survey, file))
        definition.resources.push_back(as_resource(file));
      else
        files->push_back(file);
  return definition;
}

// Without an operator, nemuri moves only a VM about which it has no doubt.
bool may_move_unasked(const Pool& pool, const Case& one, bool for_start) {
  const VmFacts& facts = one.facts;
  if (facts.copies.size() != 1 || facts.interrupted || facts.kept_from_dead) return false;
  const Copy& copy = facts.copies.front();
  if (copy.state != DomainState::shut_off || copy.old || !copy.definition) return false;
  if (keeps_definition(pool, one.vm, copy.host, for_start)) return false;
  Vm vm;
  vm.name = copy.definition->needs.name;
  vm.requirements = copy.definition->needs;
  return !is_excluded(pool.settings, one.vm, vm);
}

class Assessor {
 public:
  Assessor(const Knowledge& known, const Findings& findings)
      : pool_(known.pool),
        definitions_(known.definitions),
        findings_(findings),
        wall_(known.wall),
        dead_(findings.life.life == Liveness::dead ? findings.question.host : std::nullopt),
        cluster_(known.now, pool_) {
    const std::optional<HostId>& id = findings.question.host;
    if (!id || !pool_.hosts.contains(*id)) return;
    const Host& host = pool_.hosts.at(*id);
    if (host.actor.in_maintenance()) leaving_ = id;
    if (auto* view = dead_ ? cluster_.find(host) : nullptr) view->usable = false;
  }

  void judge(Case& one) {
    check_hosts(one);
    if (const KeptDefinition* kept = definitions_.find(one.vm)) add_kept(one, *kept);
    add_unasked(one);
    for (Copy& copy : one.facts.copies)
      add_history(one, copy);
    add_migration(one);
    VmFacts& vm = one.facts;
    std::ranges::sort(vm.copies, {}, &Copy::host);
    vm.name = vm_word(name_of(one), one.vm);
    vm.work = work_on(pool_, one.vm, dead_);
    vm.leaving = was_left_behind(one.vm) ? std::nullopt : leaving_;
    vm.is_failover = findings_.question.cause == RepairCause::failover;
    const bool for_start = findings_.question.cause == RepairCause::start;
    const bool is_of_one_vm = findings_.question.is_move() && !findings_.question.host;
    if (is_of_one_vm && vm.copies.size() == 1) {
      vm.leaving = vm.copies.front().host;
      if (for_start && vm.work == Work::starts) vm.work = Work::none;  // that start has asked
    }
    vm.copies_disks = copies_disks_;
    vm.room = room_for(one);
    if (!vm.room) vm.why_no_room = first_lack(vm.leaving);
    if (findings_.question.is_move() && !may_move_unasked(pool_, one, for_start)) return;
    one.verdict = repair::judge(vm, findings_.question.options);
    reserve(one);
  }

 private:
  void check_hosts(const Case& one) {
    suitability_ = {};
    copies_disks_ = false;
    const KeptDefinition* newest = newest_of(definitions_, one);
    if (!newest) return;
    const auto resources = with_shared_state(newest->summary, findings_.survey).resources;
    suitability_ = {pool_, findings_.survey, resources, newest->host};
    copies_disks_ = suitability_.local_disk() && may_copy_disks_from(newest->host);
    if (copies_disks_)
      suitability_ = {pool_, findings_.survey,
                      without_local_disks(resources, findings_.survey, newest->host), newest->host};
  }

  // A start does not wait for a copy of disks.
  bool may_copy_disks_from(const HostId& home) const {
    const RepairQuestion& question = findings_.question;
    return moves_local_disks(pool_.settings) && question.is_move() &&
           question.cause != RepairCause::start && has_copier(pool_.hosts.at(home));
  }

  DefinitionSummary summary_of(const KeptDefinition& definition) const {
    DefinitionSummary out = with_shared_state(definition.summary, findings_.survey);
    const bool is_lifted = copies_disks_ && definition.unmovable &&
                           definition.unmovable->starts_with(ports::kHasLocalDisk);
    if (out.tie.empty() && definition.unmovable && !is_lifted)
      out.tie = "is bound to that host: " + *definition.unmovable;
    if (const auto& disk = suitability_.local_disk(); out.tie.empty() && disk)
      out.tie = "is bound to that host: it has the local disk " + in_quotes(*disk);
    return out;
  }

  std::string first_lack(const std::optional<HostId>& but) const {
    for (const Host* host : pool_.in_order())
      if (const auto lack = suitability_.lack_on(host->name());
          lack && host->name() != but && !suitability_.is_possible(host->name()))
        return *lack;
    return {};
  }

  // An older QEMU comes with an older libvirt and swtpm. They may drop a part of the definition, or
  // reject the TPM's state. And a start gains nothing from a host that lacks the same as its own.
  bool may_get(const Case& one, const Host& host) const {
    if (host.name() == one.facts.leaving) return false;
    if (!findings_.question.is_move()) return true;
    if (host.name() != findings_.question.to.value_or(host.name())) return false;
    if (copies_disks_ && !has_copier(host)) return false;
    const auto home = pool_.hosts.find(one.facts.leaving.value_or(HostId{}));
    if (home != pool_.hosts.end() && has_older_qemu(host, home->second)) return false;
    const bool is_start = findings_.question.cause == RepairCause::start;
    return suitability_.is_as_good_as_home(host.name()).value_or(true) &&
           !(is_start && suitability_.is_lacking_everywhere());
  }

  std::string name_of(const Case& one) const {
    if (!one.definitions.empty()) return one.definitions.begin()->second.name;
    const auto& copies = pool_.inventory.at(one.vm).copies;
    return copies.empty() ? "" : copies.begin()->second.name;
  }

  // The VM stayed on a dead host, which has returned. That host is not being emptied.
  bool was_left_behind(const VmId& vm) const {
    const KeptDefinition* kept = definitions_.find(vm);
    return !dead_ && kept && kept->outdated_on == kept->host;
  }

  // A VM that was undefined may have left its files on its host. They are newer than the copy.
  KeptState state_of(const VmId& vm, const KeptDefinition& kept,
                     const std::vector<std::string>& files) const {
    KeptState out;
    const auto is_of_other_vm = [&](const std::string& file) {
      return definitions_.other_user_of(vm, kept.host, file) != nullptr;
    };
    const bool asks_home = pool_.hosts.contains(kept.host) && !is_dead(pool_, kept.host, dead_) &&
                           std::ranges::none_of(files, is_of_other_vm);
    const ports::StateFiles copies = kept.copied_files();
    for (const std::string& file : files) {
      const ports::ResourceStatus* status =
          status_in(findings_.survey, kept.host, as_resource(file));
      out.home_is_unasked |=
          asks_home && (!status || status->condition == ports::Condition::timeout);
      if (asks_home && status && is_local_file(status->condition))
        out.at_home.push_back(file);
      else if (std::ranges::contains(copies, file, &ports::StateFile::path))
        out.copied.push_back(file);
    }
    if (kept.state) out.age = std::max(wall_ - kept.state->read_at, Duration{});
    return out;
  }

  void add_kept(Case& one, const KeptDefinition& kept) const {
    VmFacts& vm = one.facts;
    one.definitions[{}] = kept;
    vm.kept = summary_of(kept);
    vm.kept_from = kept.host;
    vm.kept_state = state_of(one.vm, kept, vm.kept->state_files);
    vm.kept_snapshots = !kept.snapshots.empty();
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
      } else if ((may_hide(pool_, host, one.vm) && !went_down_without(one, host, copy)) ||
                 (copy.is_shut_off() && !can_wake(host))) {
        one.facts.silent = id;
      } else if (copy.is_shut_off() && std::ranges::count(one.facts.copies, id, &Copy::host) == 0) {
        one.facts.copies.push_back({id});
        if (one.facts.kept_from != id) continue;
        const KeptDefinition& kept = one.definitions[id] = one.definitions.at({});
        one.facts.copies.back().has_snapshots = kept.has_snapshots || kept.has_checkpoints;
      }
    }
  }

  // The VMs of a dead host need not wait for a host that boots, or fails to, and neither does a VM
  // that stays shut off. The repair itself may have woken that host, before it checks its plan.
  bool went_down_without(const Case& one, const Host& host, const actors::Copy& copy) const {
    const auto& info = host.actor.info();
    const bool is_of_dead_host = dead_ || one.facts.kept_from_dead;
    const auto& copies = one.facts.copies;
    const bool stays_off = !one.facts.interrupted && copies.size() == 1 &&
                           copies.front().state == DomainState::shut_off;
    return (is_of_dead_host || stays_off) && is_gone(copy.state) && info &&
           info->state == ports::AgentState::down;
  }

  static bool can_wake(const Host& host) {
    return is_usable(host.actor.state()) && !host.actor.in_maintenance();
  }

  void add_history(Case& one, Copy& seen) const {
    const actors::Copy& copy = pool_.inventory.at(one.vm).on(seen.host);
    const KeptDefinition* kept = definitions_.find(one.vm);
    const bool returned = kept && kept->outdated_on == seen.host && kept->host != seen.host;
    seen.old = is_gone(seen.state) && (copy.is_old() || returned);
    seen.saved |= is_gone(seen.state) && copy.saved && copy.saved != SavedMemory::old_file;
    seen.in_maintenance =
        pool_.hosts.contains(seen.host) && pool_.hosts.at(seen.host).actor.in_maintenance();
    if (copy.is_superseded()) one.facts.ran_elsewhere = true;
    const auto read = one.definitions.find(seen.host);
    if (read == one.definitions.end()) return;
    if (kept && kept->host == seen.host) read->second.unmovable = kept->unmovable;
    seen.definition = summary_of(read->second);
  }

  void add_migration(Case& one) const {
    using ports::SavedStage;
    const auto& operation = pool_.inventory.at(one.vm).operation;
    if (!operation) return;
    VmFacts& vm = one.facts;
    const Migration* migration = pool_.migration_of(one.vm);
    vm.stranded = migration && migration->broken();
    vm.ran_elsewhere |= operation->saved.ran_on || (migration && migration->evidence().ran_on);
    vm.interrupted |=
        operation->status == Operation::Status::lost || operation->saved.stage == SavedStage::lost;
    if (is_over(operation->saved.stage)) return;
    for (const HostId& end : {operation->saved.source, operation->saved.target}) {
      if (!pool_.hosts.contains(end)) vm.unlisted = end;
      vm.interrupted |= vm.unlisted || is_dead(pool_, end, dead_);
    }
  }

  static const ports::VmRequirements* needs_of(const Case& one) {
    return one.definitions.empty() ? nullptr : &one.definitions.begin()->second.summary.needs;
  }

  // The VM's last host comes first, because it has the VM's local files.
  std::optional<HostId> room_for(const Case& one) {
    if (findings_.rooms.contains(one.vm)) return findings_.rooms.at(one.vm);
    const HostView* last = view_of(one.facts.kept_from);
    if (last && last->usable && one.facts.kept_from != one.facts.leaving && !findings_.question.to)
      return one.facts.kept_from;
    const auto* needs = needs_of(one);
    if (!needs) return std::nullopt;
    const auto is_off = [](const Copy& copy) { return is_gone(copy.state); };
    const bool stays_off = !one.facts.interrupted &&
                           std::ranges::all_of(one.facts.copies, is_off) &&
                           findings_.question.cause != RepairCause::start;
    const HostView* best = stays_off ? awake_host_for(one, *needs) : nullptr;
    if (!best) best = host_to_boot_on(one, *needs);
    return best ? std::optional{best->host->name()} : std::nullopt;
  }

  // A host with the VM's own kind of CPU is best, because the VM may take the CPU of the host where
  // it boots. But that is not worth the wait for a wake, and a core of its own is not worth a stop.
  const HostView* host_to_boot_on(const Case& one, ports::VmRequirements needs) {
    const HostView* last = view_of(one.facts.kept_from);
    const std::string_view kind = cpu_kind_of(last ? last->host->info() : nullptr);
    const auto can_run = [&](const HostView& to) {
      return may_get(one, *to.host) && !lacks_its_cpu(*to.host, one.vm, needs);
    };
    const auto is_alike = [&](const HostView& to) { return cpu_kind_of(to.host->info()) == kind; };
    const HostView* best = suitability_.place(cluster_, needs, can_run);
    if (!best && needs.binding) {
      needs.binding->share_cores();
      best = suitability_.place(cluster_, needs, can_run);
    }
    if (!best || is_alike(*best)) return best;
    const HostView* alike = cluster_.place(needs, [&](const HostView& to) {
      return is_alike(to) && (to.awake || !best->awake) && can_run(to) &&
             suitability_.is_likely(to.host->name());
    });
    return alike ? alike : best;
  }

  // True if the definition names a CPU model that the host is known to lack.
  bool lacks_its_cpu(const Host& host, const VmId& id, const ports::VmRequirements& needs) const {
    const auto ran = pool_.vms.find(id);
    if (!needs.cpu || ran == pool_.vms.end()) return false;
    const auto& running = ran->second.requirements;
    const auto* verdict = running && running->cpu ? host.capabilities.fit(*running->cpu) : nullptr;
    return verdict && verdict->fit == ports::CpuFit::incompatible;
  }

  // A definition needs no free memory, and is not worth a wake.
  const HostView* awake_host_for(const Case& one, const ports::VmRequirements& vm) {
    for (const HostView& view : cluster_.hosts())
      if (view.awake && view.usable && may_get(one, *view.host) &&
          suitability_.is_likely(view.host->name()) && fits_empty_host(*view.host, vm) &&
          !why_not({pool_, *view.host, vm.vm, {}, Asker::planner, nullptr, &vm}))
        return &view;
    return nullptr;
  }

  HostView* view_of(const HostId& host) {
    return pool_.hosts.contains(host) ? cluster_.find(pool_.hosts.at(host)) : nullptr;
  }

  // The next VM of the same host must not count on this memory.
  void reserve(const Case& one) {
    for (const RepairStep& step : one.verdict.steps) {
      const auto* needs = step.boots() ? needs_of(one) : nullptr;
      HostView* view = needs ? view_of(step.host) : nullptr;
      if (view) cluster_.reserve(*needs, *view);
    }
  }

  const Pool& pool_;
  const Definitions& definitions_;
  const Findings& findings_;
  const Duration wall_;
  std::optional<HostId> dead_, leaving_;
  // These two are about the VM that is being judged.
  Suitability suitability_;
  bool copies_disks_ = false;
  ClusterView cluster_;
};

HostFacts host_facts(const Knowledge& known, const HostId& id, std::optional<ports::Power> power,
                     bool as_if_off) {
  const Pool& pool = known.pool;
  if (!pool.hosts.contains(id)) return {.name = id.text, .wakes = true};  // a reload removed it
  const Host& host = pool.hosts.at(id);
  const HostState state = host.actor.state();
  const bool gave_suspend_notice = host.actor.info() &&
                                   host.actor.record().last_power() != LastPower::may_be_on &&
                                   host.actor.info()->state == ports::AgentState::down;
  return {.name = id.text,
          .connected = host.actor.connected(),
          .agent_reports = pool.agent_reports(known.now, host),
          .sleeps =
              gave_suspend_notice && (state == HostState::asleep || state == HostState::suspending),
          .wakes = state == HostState::waking,
          .keeps_vms_in_maintenance = host.actor.in_maintenance() && !host.copies->all.empty(),
          .known_dead = host.actor.record().is_dead(),
          .powers_off = host.actor.profile().powers_off(),
          .power = power,
          .bmc_is_unproven = !host.actor.record().proven_bmc(),
          .steady_in = as_if_off ? Duration{} : host.actor.bmc().steady_in(known.now)};
}

std::set<VmId> vms_of(const Knowledge& known, const HostId& host, Liveness life) {
  const Pool& pool = known.pool;
  std::set<VmId> out = pool.hosts.at(host).copies->all;
  if (life != Liveness::dead) return out;
  for (const auto& [id, kept] : known.definitions.all())
    if (kept.host == host && !kept.gone_at) out.insert(id);
  for (const auto& [id, vm] : pool.inventory.all())
    if (vm.operation && vm.operation->ends().has(host) && !is_over(vm.operation->saved.stage))
      out.insert(id);
  return out;
}

VmRepair repair_of(const Case& one) {
  VmRepair out{one.vm, one.facts.name, one.verdict.why, one.verdict.refused, {}, one.verdict.steps};
  if (one.facts.kept_from_dead) out.dead_host = one.facts.kept_from;
  for (const Copy& copy : one.facts.copies)
    out.copies.push_back({copy.host, copy.state, copy.domain_id, to_text(copy)});
  for (const RepairStep& step : one.verdict.steps) {
    if (!step.defines()) continue;
    const KeptDefinition& used = one.definitions.at(step.from);
    out.memory = used.summary.needs.memory;
    out.binding = used.summary.needs.binding;
    out.disks_digest = used.summary.disks_digest;
    // A VM without a permanent definition has no flag, so it gets that of the definition that goes.
    const bool inherits =
        step.action == RepairAction::persist &&
        std::ranges::any_of(one.definitions, [](auto& it) { return it.second.autostart; });
    if (!used.autostart && !inherits) continue;
    const auto last = std::ranges::find_if(out.steps, &RepairStep::follows_boot);
    out.steps.insert(last, {RepairAction::autostart, step.host});
  }
  for (RepairStep& step : out.steps)
    step.text = to_text(step, one.facts);
  return out;
}

std::string about_host(const HostVerdict& host, const RepairPlan& plan) {
  if (plan.declares_dead) return host.why + " nemuri will count it as dead, and no longer wake it.";
  if (!plan.vms.empty() || host.life == Liveness::sleeps || plan.refused) return host.why;
  return host.why + " None of its VMs needs a recovery.";
}

// The text of a copy changes when its host wakes, because nemuri can then read its disks.
std::string essence_of(RepairPlan plan) {
  clean_texts(plan);
  std::string out = plan.declares_dead ? "dead" : "";
  for (VmRepair& vm : plan.vms) {
    vm.why.clear();
    for (FoundCopy& copy : vm.copies)
      copy.text.clear();
    if (!vm.steps.empty()) out += json_text(vm);
  }
  return out;
}

}  // namespace

// A migration from or to a dead host never ends by itself.
Work work_on(const Pool& pool, const VmId& vm, const std::optional<HostId>& dead) {
  for (const auto& [id, host] : pool.hosts)
    if (host.starts.contains(vm) && !is_dead(pool, id, dead)) return Work::starts;
  const Migration* migration = pool.migration_of(vm);
  if (!migration) return settles_disks(pool, vm) ? Work::repairs : Work::none;
  const MigrationPlan& plan = migration->plan();
  if (is_dead(pool, plan.source, dead)) return Work::none;
  if (migration->phase() == Phase::restarting) return Work::repairs;
  if (is_dead(pool, plan.target, dead)) return Work::none;
  if (!migration->broken()) return Work::migrates;
  return migration->repairs_itself() ? Work::repairs : Work::none;
}

std::optional<HostId> host_to_read(const Knowledge& known, const RepairQuestion& question) {
  if (question.host) return question.host;
  const KeptDefinition* kept = known.definitions.find(question.vm);
  if (!kept || kept->gone_at || !is_dead(known.pool, kept->host, std::nullopt)) return std::nullopt;
  return kept->host;
}

void open_cases(const Knowledge& known, std::optional<ports::Power> power, Findings& findings) {
  const auto& [asked_host, vm, options, cause, to] = findings.question;
  const std::optional<HostId> host = host_to_read(known, findings.question);
  if (!host) return findings.cases.push_back({vm});
  const HostFacts facts = host_facts(known, *host, power, findings.as_if_off);
  if (!asked_host) {
    Case& one = findings.cases.emplace_back(Case{vm});
    if (judge(facts, {}).life != Liveness::dead) one.facts.maybe_back = host;
    return;
  }
  // A dead host from which nothing is left to start needs no new proof that it is off.
  const bool is_settled = facts.known_dead && vms_of(known, *host, Liveness::dead).empty();
  findings.life = judge(facts, is_settled ? RepairOptions{.host_is_off = true} : options);
  const Liveness life = findings.life.life;
  findings.declares_dead = life == Liveness::dead && !facts.known_dead;
  if (findings.question.is_move() && life != Liveness::answers) {
    findings.declares_dead = false;
    return;
  }
  if (life != Liveness::dead && life != Liveness::answers) return;
  for (const VmId& id : vms_of(known, *host, life))
    findings.cases.push_back({id});
}

std::vector<ports::Resource> resources_to_survey(const Knowledge& known, const Findings& findings) {
  std::vector<ports::Resource> out;
  for (const Case& one : findings.cases) {
    const KeptDefinition* newest = newest_of(known.definitions, one);
    if (!newest || std::ranges::any_of(one.facts.copies, ports::runs_here, &Copy::state)) continue;
    const DefinitionSummary& definition = newest->summary;
    out.append_range(definition.resources);
    for (const auto* files : {&definition.state_files, &definition.foreign_files})
      std::ranges::transform(*files, std::back_inserter(out), as_resource);
  }
  return out;
}

// A host is not declared dead while another host may hide one of its VMs.
RepairPlan plan_for(const Knowledge& known, Findings& findings) {
  const bool of_host = findings.question.host.has_value();
  RepairPlan out{.question = findings.question,
                 .declares_dead = findings.declares_dead,
                 .acts = findings.declares_dead,
                 .refused = of_host && findings.life.life == Liveness::unclear};
  Assessor assessor{known, findings};
  for (Case& one : findings.cases) {
    assessor.judge(one);
    const auto& [why, steps, refused] = one.verdict;
    if (of_host && one.facts.silent == out.question.host)
      return {.host = one.facts.silent->text + " has just gone silent. Try again.",
              .refused = true};
    if (one.facts.silent && findings.life.life == Liveness::dead)
      return {.question = findings.question, .host = why, .refused = true};
    out.refused |= refused;
    out.acts |= !steps.empty();
    if (!of_host || refused || !steps.empty()) out.vms.push_back(repair_of(one));
  }
  std::stable_partition(out.vms.begin(), out.vms.end(), std::mem_fn(&VmRepair::boots));
  if (of_host) out.host = about_host(findings.life, out);
  return out;
}

bool does_the_same(RepairPlan one, RepairPlan other) {
  return essence_of(std::move(one)) == essence_of(std::move(other));
}

}  // namespace actors::repair
