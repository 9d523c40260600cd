#include <algorithm>

#include "actors/pool/rule_groups.h"
#include "tools/cli/doctor/pool_seen.h"

namespace doctor {

using actors::ports::GuestCpu;
using actors::ports::VmRequirements;
using actors::preflight::HostSide;
using actors::preflight::Move;
using actors::preflight::Severity;

namespace {

HostSide side_of(const HostSeen& host) {
  return {.host = host.host,
          .capabilities = host.seen() ? &host.inspection.capabilities : nullptr,
          .info = host.info ? &*host.info : nullptr,
          .running = &host.running,
          .silent_port = host.silent_port,
          .clock_ahead = host.clock_ahead,
          .probe = host.probed ? &*host.probed : nullptr};
}

const GuestCpu* cpu_of(const HostSeen& host, const VmRequirements& vm) {
  const auto& cpus = host.inspection.cpus;
  const auto found = vm.cpu ? std::ranges::find(cpus, *vm.cpu, &GuestCpu::id) : cpus.end();
  return found == cpus.end() ? nullptr : &*found;
}

Answer answer_for(Severity worst) {
  if (worst == Severity::no) return Answer::no;
  return worst == Severity::precopy ? Answer::precopy : Answer::warning;
}

// What keeps a VM on its host is also a `no` for a host that sleeps. The kind of CPU of such a
// host is known, too.
Cell cell_of(Move move, const HostSeen& target) {
  if (move.source.host == target.host) return {target.host, Answer::here, {}};
  const auto fit = move.vm.cpu ? target.fits.find(*move.vm.cpu) : target.fits.end();
  move.target = side_of(target);
  move.fit = fit == target.fits.end() ? nullptr : &fit->second;
  Cell cell{target.host, target.seen() ? Answer::yes : Answer::unseen, examine(move)};
  if (!target.seen())
    std::erase_if(cell.findings, [](const auto& one) {
      return one.severity != Severity::no && one.check != actors::preflight::Check::way_back;
    });
  if (!cell.findings.empty()) cell.answer = answer_for(cell.findings.front().severity);
  return cell;
}

actors::RuleGroups rules_of(const PoolSeen& pool, const actors::Settings& settings) {
  actors::RuleGroups rules;
  rules.use(settings.rules);
  for (const HostSeen& host : pool.hosts)
    for (const VmRequirements& vm : host.inspection.vms)
      rules.set(vm.vm, vm.name, vm.labels);
  return rules;
}

Row row_of(const PoolSeen& pool, const actors::Settings& settings, const actors::RuleGroups& rules,
           const HostSeen& source, VmRequirements vm) {
  for (const auto& fault :
       {actors::label_without_host(vm.labels, settings.hosts), rules.over_limit(vm.labels)})
    if (fault) vm.blockers.push_back({actors::ports::BlockerKind::faulty_label, *fault});
  Move move{.vm = vm,
            .source = side_of(source),
            .target = {},
            .cpu = cpu_of(source, vm),
            .mode = rules.mode_of(vm.vm, vm.labels, usual_mode(settings, source.info)),
            .allowed = rules.allowed_for(vm.vm),
            .by_manager = settings.manager.has_value(),
            .wants_tls = settings.migration.tls,
            .may_copy_disks = settings.migration.local_disks};
  move.source.probe = source.probed_vms.contains(vm.vm) ? &source.probed_vms.at(vm.vm) : nullptr;
  Row row{vm.name, vm.vm, source.host, {}};
  for (const HostSeen& target : pool.hosts)
    row.cells.push_back(cell_of(move, target));
  return row;
}

actors::ports::ProbeResult probed_for(const NewVm& vm, const HostSeen& host) {
  auto out = host.probed.value_or(actors::ports::ProbeResult{});
  std::erase_if(out.resources, [&](const auto& one) {
    return std::ranges::count(vm.resources, one.resource) == 0;
  });
  return out;
}

}  // namespace

// The VM may exist already, so its name and UUID do not count as taken.
std::optional<Row> judge(PoolSeen pool, const actors::Settings& settings, const NewVm& vm) {
  for (HostSeen& host : pool.hosts)
    host.running = host.inspection.capabilities.defined = {};
  const auto home = std::ranges::max_element(pool.hosts, {}, [&](const HostSeen& host) {
    const auto works =
        std::ranges::count(probed_for(vm, host).resources, actors::ports::Condition::ok,
                           &actors::ports::ResourceStatus::condition);
    return std::pair{host.probed.has_value(), works};
  });
  if (home == pool.hosts.end() || !home->probed) return std::nullopt;
  home->probed_vms[vm.requirements.vm] = probed_for(vm, *home);
  if (vm.cpu) home->inspection.cpus.push_back(*vm.cpu);
  actors::RuleGroups rules = rules_of(pool, settings);
  rules.set(vm.requirements.vm, vm.requirements.name, vm.requirements.labels);
  return row_of(pool, settings, rules, *home, vm.requirements);
}

std::vector<Row> judge(const PoolSeen& pool, const actors::Settings& settings) {
  const actors::RuleGroups rules = rules_of(pool, settings);
  std::vector<Row> rows;
  for (const HostSeen& source : pool.hosts) {
    const std::size_t first = rows.size();
    for (const VmRequirements& vm : source.inspection.vms)
      rows.push_back(row_of(pool, settings, rules, source, vm));
    std::sort(rows.begin() + static_cast<std::ptrdiff_t>(first), rows.end(),
              [](const Row& a, const Row& b) { return a.name < b.name; });
  }
  return rows;
}

}  // namespace doctor
