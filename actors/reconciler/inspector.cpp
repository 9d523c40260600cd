#include "actors/reconciler/inspector.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/base/json_text.h"
#include "actors/base/text.h"

namespace actors {

using enum ReasonCode;

namespace {

/// Takes what the host's agent reports about the VM. Returns true if this is new.
bool take_listing(Vm& vm, const ports::InventoryVm& listed) {
  if (vm.listed && vm.unmovable == listed.unmovable && vm.attachments == listed.attachments)
    return false;
  vm.unmovable = listed.unmovable;
  vm.attachments = listed.attachments;
  return vm.listed = true;
}

/// True if we accept this host's definition of the VM. Other hosts may have an old or false one.
bool is_on(const Vm& vm, const HostId& host) {
  return vm.actor.host() == host || (vm.actor.target() == host && !vm.requirements);
}

// Another manager gives a migrating VM new cores and NUMA nodes on its target.
void keep_only_page_sizes(std::optional<ports::Binding>& binding) {
  if (!binding) return;
  binding->exclusive.clear();
  for (ports::BoundMemory& part : binding->memory)
    part.nodes.clear();
}

}  // namespace

void Inspector::ask(Host& host, const std::vector<ports::DomainStatus>& domains) {
  ports::InspectCall call{host.name(), {}, {}};
  for (const ports::DomainStatus& status : domains)
    if (!is_gone(status.state)) call.vms.push_back(status.vm);
  for (const auto& [id, cpu] : pool_.cpus)
    call.cpus.push_back(cpu);
  host.capabilities.ask_first(context_.now, std::move(call));
  send(host);
}

void Inspector::ask(const HostId& id, const VmId& vm) {
  Host* host = pool_.find(id);
  if (!host) return;
  host->capabilities.ask(vm);
  send(*host);
}

void Inspector::send(Host& host) {
  if (context_.now < host.capabilities.due())
    return context_.queue.set_deadline(host, host.capabilities.due());
  context_.ask(effect::Inspection{host.capabilities.take_call(context_.now, host.name())});
}

void Inspector::refresh(Host& host) {
  send(host);
  if (!host.actor.connected()) return;
  const auto inactive = std::ssize(host.copies->all) - std::ssize(host.use.residents);
  context_.queue.set_deadline(host,
                              host.capabilities.refresh(context_.now, host.use.unread, inactive));
  send(host);
}

// The pause also counts the changes that the answer caused. A short answer can change all VMs.
void Inspector::take(const input::Inspected& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  context_.touch_use(*host);
  const std::vector<Change>& changes = context_.out.changes;
  std::size_t next = changes.size(), bytes = json_text(event).size();
  if (event.inspection) learn(*host, *event.inspection);
  for (; next < changes.size(); ++next)
    bytes += json_text(changes[next]).size();
  host->capabilities.call_ended(context_.now, bytes);
  send(*host);
}

void Inspector::learn(Host& host, const ports::Inspection& inspection) {
  const bool changed = host.capabilities.learn(inspection);
  for (const ports::VmRequirements& requirements : inspection.vms)
    if (const auto known = pool_.vms.find(requirements.vm);
        known != pool_.vms.end() && is_on(known->second, host.name())) {
      known->second.requirements = requirements;
      if (pool_.settings.manager) keep_only_page_sizes(known->second.requirements->binding);
      pool_.regroup(requirements.vm);
      pool_.index(requirements.vm);
    }
  learn_cpus(host, inspection.cpus);
  if (changed) judge_around(host);
  for (const ports::VmRequirements& requirements : inspection.vms)
    if (pool_.vms.contains(requirements.vm)) judge(requirements.vm);
}

// Checks a new CPU model on all connected hosts now, and on the others when they connect. Keeps
// only the models of existing VMs, because a host could report any number of them. The checks
// delay other calls to the hosts. So after its first models, a host may add only one a minute.
void Inspector::learn_cpus(Host& from, const std::vector<ports::GuestCpu>& cpus) {
  constexpr Duration kCost{60'000};
  if (std::ranges::all_of(cpus, [&](const auto& cpu) { return pool_.cpus.contains(cpu.id); }))
    return;
  std::set<CpuId> used, known_there;
  for (const auto& [id, vm] : pool_.vms) {
    if (!vm.requirements || !vm.requirements->cpu) continue;
    const CpuId& cpu = *vm.requirements->cpu;
    used.insert(cpu);
    if (vm.actor.host() == from.name() && pool_.cpus.contains(cpu)) known_there.insert(cpu);
  }
  const auto is_unused = [&](const auto& known) { return !used.contains(known.first); };
  std::vector<ports::GuestCpu> fresh;
  for (const ports::GuestCpu& cpu : cpus) {
    const auto recent = static_cast<std::size_t>(from.new_cpus.debt(context_.now) / kCost);
    if (std::max(recent, known_there.size() + fresh.size()) >= ports::kMaxCpus) break;
    if (!used.contains(cpu.id) || !pool_.cpus.emplace(cpu.id, cpu).second) continue;
    fresh.push_back(cpu);
    from.new_cpus.spend(context_.now, kCost);
  }
  if (fresh.empty()) return;
  std::erase_if(pool_.cpus, is_unused);
  for (auto& [id, host] : pool_.hosts) {
    host.capabilities.keep_only(used);
    if (!host.actor.connected() || &host == &from) continue;
    host.capabilities.ask(fresh);
    send(host);
  }
}

// A VM stays `unknown` until an agent reports whether it can move, and an inspection brings
// its definition. But a second copy is reported at once: an agent may never report a false
// one.
void Inspector::judge(const VmId& id) {
  Vm& vm = pool_.vms.at(id);
  if (const auto& info = pool_.hosts.at(vm.actor.host()).actor.info()) {
    const auto listed = std::ranges::find(info->vms, id, &ports::InventoryVm::vm);
    if (listed != info->vms.end()) take_listing(vm, *listed);
  }
  unplaceable_.erase(id);
  auto why = why_unmovable(id, vm);
  if (why && why->code == not_in_samples && vm.actor.state() != VmState::unmanaged) return;
  if (why && why->code == not_ready && vm.actor.state() == VmState::unknown) return;
  if (why) why = for_vm(*std::move(why), vm.name, id);
  vms_.tell(id, Movable{std::move(why)});
}

std::optional<Reason> Inspector::find_shared_disk(const VmId& id, const Vm& vm) {
  if (vm.attachments.disks.empty() || !pool_.connected(vm.actor.host())) return std::nullopt;
  for (const std::string& disk : vm.attachments.disks)
    if (const auto other = pool_.other_writer(disk, id)) {
      sharing_.insert({id, *other});
      return Reason{shares_disk,
                    {},
                    pool_.vms.at(*other).actor.host().text,
                    as_name(pool_.name_of_vm(*other)) + " (" + other->text() + ")"};
    }
  return std::nullopt;
}

// If a label is over a limit, all VMs with that label stay. Otherwise a `together` group would move
// without the VMs that could not join it.
std::optional<Reason> Inspector::find_label_fault(const VmId& id, const Vm& vm) {
  if (!vm.requirements) return std::nullopt;
  if (const auto fault = label_fault(*vm.requirements))
    return Reason{.code = faulty_label, .detail = *fault};
  if (const auto fault = label_without_host(vm.requirements->labels, pool_.settings.hosts))
    return Reason{.code = faulty_label, .detail = *fault};
  const auto limit = pool_.rules.over_limit(vm.requirements->labels);
  if (!limit) return std::nullopt;
  sharing_.insert(id);
  for (const RuleGroups::Group& group : pool_.rules.all())
    if (group.from_label && group.rule.together && has_label(vm, group.rule.vms.front()))
      sharing_.insert(group.vms.begin(), group.vms.end());
  return Reason{.code = faulty_label, .detail = *limit};
}

void Inspector::tick() {
  for (const VmId& vm : std::exchange(sharing_, {})) {
    if (!pool_.vms.contains(vm)) continue;
    pool_.regroup(vm);
    judge(vm);
  }
}

std::optional<Reason> Inspector::why_unmovable(const VmId& id, Vm& vm) {
  const HostId before = std::exchange(vm.alternative, {});
  if (const auto other = duplicate_on(pool_.inventory.at(id)))
    return Reason{.code = runs_on_both, .about = vm.actor.host().text, .detail = other->text};
  if (auto why = find_shared_disk(id, vm)) return why;
  if (vm.manual_action == broken_by_owner) return Reason{.code = broken_by_owner};
  if (pool_.is_in_repair(id)) return Reason{.code = in_repair};
  if (auto why = find_label_fault(id, vm)) return why;
  if (is_excluded(pool_.settings, id, vm)) return Reason{.code = excluded};
  if (!vm.listed) return Reason{.code = not_in_samples, .about = vm.actor.host().text};
  // Another manager may choose postcopy, and does not know that the VM must be resumed.
  if (waits_for_memory(vm) && pool_.settings.manager)
    return Reason{.code = paused_for_memory, .about = vm.actor.host().text};
  if (vm.manual_action && !waits_for_memory(vm)) return Reason{.code = *vm.manual_action};
  if (vm.unmovable) return Reason{.code = unmovable, .detail = *vm.unmovable};
  if (!vm.requirements) return Reason{.code = not_ready};  // its labels may forbid a move
  vm.alternative = before;
  auto nowhere = find_alternative(id, vm);
  if (!nowhere) return std::nullopt;
  return Reason{.code = no_host_can_take, .detail = *std::move(nowhere)};
}

// Finds one other host that can run the VM, or returns why there is none. The search begins at the
// last result or at the VM's own host, so that few VMs depend on each host. A running domain of the
// same name does not count, because it may be gone soon.
std::optional<std::string> Inspector::find_alternative(const VmId& id, Vm& vm) {
  const auto& hosts = pool_.in_order();
  const Host &home = pool_.hosts.at(vm.actor.host()),
             *last = pool_.find(std::exchange(vm.alternative, {}));
  std::map<std::size_t, preflight::Finding> against;
  for (std::size_t step = 0; step < hosts.size(); ++step) {
    const Host& host = *hosts[((last ? *last : home).position.value_or(0) + step) % hosts.size()];
    if (&host == &home) continue;
    preflight::Move move = *pool_.move_to(host, id);
    const auto no = obstacle(move);
    if (!no) return vm.alternative = host.name(), std::nullopt;
    against.emplace(*host.position, *no);
    move.target = {};
    move.fit = nullptr;
    if (const auto anywhere = obstacle(move)) return with_fix(*anywhere);
  }
  if (against.empty()) return std::nullopt;
  unplaceable_.insert(id);
  preflight::Finding& first = against.begin()->second;
  if (const auto more = against.size() - 1; more > 0)
    first.what += "; " + std::to_string(more) + (more == 1 ? " other host" : " other hosts") +
                  " cannot run it either";
  return with_fix(first);
}

void Inspector::judge_around(const Host& host) {
  std::set<VmId> vms = host.use.residents;
  vms.merge(std::set{host.use.dependents});
  std::erase_if(unplaceable_, [this](const VmId& vm) { return !pool_.vms.contains(vm); });
  for (const VmId& vm : unplaceable_)
    if (const auto move = pool_.move_to(host, vm); move && !obstacle(*move)) vms.insert(vm);
  for (const VmId& vm : vms)
    judge(vm);
}

void Inspector::judge_listed(const Host& host) {
  for (const ports::InventoryVm& listed : host.actor.info()->vms)
    if (host.use.residents.contains(listed.vm) && take_listing(pool_.vms.at(listed.vm), listed))
      judge(listed.vm);
}

}  // namespace actors
