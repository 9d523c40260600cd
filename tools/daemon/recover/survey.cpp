#include "tools/daemon/recover/survey.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/policy/filters.h"
#include "actors/pool/vm_lookup.h"

namespace recover {

using actors::ports::DomainStatus;
using reactor::Errc;
using reactor::Error;

namespace {

// A deleted VM counts only if no other VM has its name.
reactor::Result<VmId> vm_called(const Tools& tools, const std::string& name) {
  actors::VmNames known, deleted;
  for (const auto& [id, vm] : tools.pool().inventory.all()) {
    known.emplace_back(id, vm.operation ? vm.operation->saved.name : id.text());
    for (const auto& [host, copy] : vm.copies)
      known.emplace_back(id, copy.name);
  }
  for (const auto& [id, kept] : tools.definitions.all())
    (kept.gone_at ? deleted : known).emplace_back(id, kept.name);
  for (const actors::VmNames* names : {&known, &deleted})
    if (auto vm = actors::find_vm(*names, name); vm.ok() || vm.error().code != Errc::vanished)
      return vm;
  return Error{Errc::refused, "no host or VM is called " + actors::in_quotes(name)};
}

std::set<VmId> vms_of(const Tools& tools, const HostId& host, Liveness life) {
  const actors::Pool& pool = tools.pool();
  std::set<VmId> out = pool.hosts.at(host).copies->all;
  if (life != Liveness::dead) return out;
  for (const auto& [id, kept] : tools.definitions.all())
    if (kept.host == host && !kept.gone_at) out.insert(id);
  for (const auto& [id, vm] : pool.inventory.all())
    if (vm.operation && vm.operation->ends().has(host) && !is_over(vm.operation->saved.stage))
      out.insert(id);
  return out;
}

}  // namespace

reactor::Result<Question> question_about(const Tools& tools, const std::string& name,
                                         const Options& options) {
  const actors::Pool& pool = tools.pool();
  const auto no = [](std::string why) { return Error{Errc::refused, std::move(why)}; };
  if (options.on && (!pool.hosts.contains(*options.on) || !takes_vms(pool.hosts.at(*options.on))))
    return no(actors::as_name(options.on->text) + " is not in the pool, or cannot take VMs now");
  if (pool.hosts.contains(HostId{name})) {
    if (!options.keep && !options.on && !options.give_up)
      return Question{HostId{name}, {}, options};
    return no(name + " is a host, but --keep, --on and --give-up are for one VM");
  }
  const auto vm = vm_called(tools, name);
  if (!vm.ok()) return vm.error();
  return Question{{}, vm.value(), options};
}

void FactCollector::look(Question question, Done done) {
  const At look = looks_.insert(looks_.end(), {std::move(question), std::move(done)});
  const auto& host = look->findings.host = look->question.host;
  if (!host) return tools_.loop.post([this, look] { begin(look); });
  tools_.ports.wake.read(*host, [this, look](const auto& read) {
    const auto power = read.ok() ? std::optional{read.value()} : std::nullopt;
    const HostFacts facts = host_facts(tools_, *look->question.host, power);
    Findings& out = look->findings;
    out.life = judge(facts, look->question.options);
    out.declares_dead = out.life.life == Liveness::dead && !facts.known_dead;
    out.life.life == Liveness::dead || out.life.life == Liveness::answers ? begin(look)
                                                                          : finish(look);
  });
}

void FactCollector::begin(At look) {
  const Question& question = look->question;
  Findings& out = look->findings;
  for (const VmId& vm :
       question.host ? vms_of(tools_, *question.host, out.life.life) : std::set{question.vm}) {
    for (const auto& [id, host] : tools_.pool().hosts)
      look->left.emplace_back(out.cases.size(), id);
    out.cases.push_back({vm});
  }
  std::ranges::reverse(look->left);
  ask_next(look);
}

// One call at a time, so that a host with many VMs does not fill the queue of libvirt's driver.
void FactCollector::ask_next(At look) {
  while (!look->left.empty() && !tools_.pool().connected(look->left.back().second))
    look->left.pop_back();
  if (look->left.empty()) return finish(look);
  Case& one = look->findings.cases[look->left.back().first];
  const HostId host = look->left.back().second;
  look->left.pop_back();
  tools_.ports.hypervisor.look_up(host, one.vm, [this, look, &one, host](const auto& status) {
    if (status.ok()) return take(look, one, host, status.value());
    one.facts.silent = host;
    ask_next(look);
  });
}

// Calls about the target of a broken migration can hang (libvirt.md §3), so it is not described.
void FactCollector::take(At look, Case& one, const HostId& host, const DomainStatus& status) {
  if (status.state == DomainState::absent) return ask_next(look);
  const bool migrates = status.job == actors::ports::Job::migration;
  one.facts.copies.push_back({host, status.state, status.domain_id, migrates});
  one.facts.copies.back().saved = status.has_memory == true;
  if (migrates && !actors::has_switched(status.state)) return ask_next(look);
  tools_.ports.hypervisor.describe(host, one.vm, [this, look, &one, host](const auto& read) {
    if (auto known = read.ok() ? definition_of(one.vm, host, read.value()) : std::nullopt) {
      Copy& copy = one.facts.copies.back();
      copy.persistent = read.value().persistent;
      copy.has_snapshots = std::ssize(read.value().snapshots) > (known->autostart ? 1 : 0);
      one.definitions[host] = *std::move(known);
    }
    ask_next(look);
  });
}

void FactCollector::finish(At look) {
  Look ended = std::move(*look);
  looks_.erase(look);
  judge_all(tools_, ended.question, ended.findings);
  ended.done(std::move(ended.findings));
}

}  // namespace recover
