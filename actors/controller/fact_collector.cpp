#include "actors/controller/fact_collector.h"

#include "actors/controller/definition_cache.h"

namespace actors::repair {

void FactCollector::look(Findings findings, Done done) {
  const At look = looks_.insert(looks_.end(), {std::move(findings), std::move(done)});
  const std::optional<HostId> host = host_to_read(known_(), look->findings.question);
  if (!host || look->findings.question.is_move()) return begin(look, std::nullopt);
  if (look->findings.as_if_off) return begin(look, ports::Power::off);
  wake_.read(*host, [this, look](const auto& power) {
    begin(look, power.ok() ? std::optional{power.value()} : std::nullopt);
  });
}

void FactCollector::begin(At look, std::optional<ports::Power> power) {
  const Knowledge known = known_();
  open_cases(known, power, look->findings);
  for (Case& one : look->findings.cases)
    for (const auto& [id, host] : known.pool.hosts)
      look->left.emplace_back(&one, id);
  ask_next(look);
}

// One call at a time, so that a host with many VMs does not fill the queue of libvirt's driver.
void FactCollector::ask_next(At look) {
  while (!look->left.empty()) {
    Case& one = *look->left.front().first;
    const HostId host = look->left.front().second;
    look->left.pop_front();
    if (!known_().pool.connected(host)) continue;
    return hypervisor_.look_up(host, one.vm, [this, look, &one, host](const auto& status) {
      if (status.ok()) return take(look, one, host, status.value());
      one.facts.silent = host;
      ask_next(look);
    });
  }
  surveyor_.ask(resources_to_survey(known_(), look->findings), {},
                [this, look](const Survey& survey) {
                  look->findings.survey = survey;
                  look->done(plan_for(known_(), look->findings), look->findings);
                  looks_.erase(look);
                });
}

// Calls about the target of a broken migration can hang (libvirt.md §3), so it is not described.
void FactCollector::take(At look, Case& one, const HostId& host,
                         const ports::DomainStatus& status) {
  if (status.state == DomainState::absent) return ask_next(look);
  const bool migrates = status.job == ports::Job::migration;
  one.facts.copies.push_back({host, status.state, status.domain_id, migrates});
  one.facts.copies.back().saved = status.has_memory == true;
  if (migrates && !has_switched(status.state)) return ask_next(look);
  hypervisor_.describe(host, one.vm, [this, look, &one, host](const auto& read) {
    if (auto known = read.ok() ? definition_of(one.vm, host, read.value()) : std::nullopt) {
      Copy& copy = one.facts.copies.back();
      copy.persistent = read.value().persistent;
      copy.has_snapshots = std::ssize(read.value().snapshots) > (known->autostart ? 1 : 0);
      one.definitions[host] = *std::move(known);
    }
    ask_next(look);
  });
}

}  // namespace actors::repair
