#include "tools/sim/plan/picture.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/pool/blockers.h"
#include "tools/sim/experiments/pool_copy.h"

namespace planning {

namespace {

using actors::HostId;
using experiments::Barrier;

// A backup, a grace or office hours pass, so they do not count for a year.
std::optional<Barrier> lasting_pin(const actors::Pool& real, const actors::VmId& id) {
  const actors::Vm& vm = real.vms.at(id);
  if (is_excluded(real.settings, id, vm))
    return Barrier{Tie::left_alone, "conf.yaml or its label excludes it", true};
  if (const auto why = actors::why_pinned(real, id))
    return Barrier{Tie::other, to_text(*why), true};
  for (const auto list : {real.inhibitors.of(id), real.inhibitors.of(vm.actor.host())})
    for (const actors::Inhibitor& one : list)
      if (one.what == actors::Inhibit::all && one.is_deliberate() && !one.until)
        return Barrier{Tie::left_alone, "it is " + to_text(one.reason()), true};
  return std::nullopt;
}

bool is_closed(const actors::Host& host) {
  return !is_usable(host.actor.state()) || host.actor.quarantined_until();
}

// A new controller can ask a host that sleeps about a CPU only after its next wake.
bool may_lack_cpu(const actors::Pool& real, const actors::VmId& id, const actors::Host& host) {
  const auto move = real.move_to(host, id);
  const actors::Host& home = real.hosts.at(real.vms.at(id).actor.host());
  return host.actor.state() != actors::HostState::awake && move && move->cpu && !move->fit &&
         cpu_kind_of(host.info()) != cpu_kind_of(home.info());
}

// What speaks against the host now, beyond the preflight. Empty: nothing.
std::string present_doubt(const actors::Pool& real, const actors::VmId& id,
                          const actors::Host& host) {
  const std::string& name = host.name().text;
  if (is_closed(host)) return name + " takes no VMs now";
  if (const auto* no = host.actor.rejections().against(id, real.vms.at(id).attachments.backends))
    return no->why;
  if (!may_lack_cpu(real, id, host)) return {};
  return fmt::format("it is not known whether its CPU fits {0}; type `nemuri wake {0}`", name);
}

// A guest keeps what it has needed on earlier days in RAM, too.
actors::Kib highest_need(const actors::Pool& real, const actors::VmId& id, const sim::VmModel& vm) {
  const actors::LoadHistory* history = real.history.find(id);
  const actors::Kib expected = history ? history->needs().expected() : actors::Kib{};
  return std::min(std::max(vm.needs.front().need, expected), vm.memory);
}

bool has_default_watts(const actors::Host& host) {
  constexpr actors::ports::Watts kDefault;
  return !host.metered && host.watts().idle == kDefault.idle && host.watts().full == kDefault.full;
}

std::vector<HostId> names_of_hosts(const sim::Scenario& scenario) {
  std::vector<HostId> out;
  out.reserve(scenario.hosts.size());
  for (const sim::HostModel& host : scenario.hosts)
    out.push_back(host.plan.name);
  return out;
}

}  // namespace

Picture picture_of(reactor::Instant now, const actors::Pool& real, const LoadRecord& record) {
  Picture out{.scenario = experiments::copy_of_hosts(now, real, {}), .watched = record.covered()};
  const std::vector<const actors::Host*> hosts = experiments::hosts_to_copy(real);
  for (const auto& [id, vm] : real.vms) {
    const auto home = std::ranges::find(hosts, vm.actor.host(), &actors::Host::name);
    if (home == hosts.end()) continue;
    sim::VmModel& model = out.scenario.vms.emplace_back(experiments::copy_of_vm(real, id));
    model.on = vm.actor.host();
    model.load = record.trace_of(id, model.vcpus, real.average(id).value_or(actors::Mcores{}));
    model.needs = {{.need = highest_need(real, id, model)}};
    std::erase(model.labels, actors::ports::kLeaveAlone);
    out.scenario.hosts[static_cast<std::size_t>(home - hosts.begin())].asleep = false;
    Barriers& barriers = out.barriers.emplace_back(experiments::barriers_of(real, id, hosts));
    if (const auto pin = lasting_pin(real, id)) barriers.push_back(*pin);
    for (const actors::Host* host : hosts)
      if (std::string why = present_doubt(real, id, *host); !why.empty())
        barriers.push_back({Tie::other, std::move(why), false, {host->name()}});
  }
  out.host_records = experiments::host_records_of(real);
  for (const actors::Host* host : hosts) {
    if (has_default_watts(*host)) out.guessed_watts.insert(host->name());
    if (is_closed(*host)) out.closed_hosts.insert(host->name());
  }
  return out;
}

sim::Scenario scenario_of(const Picture& picture) {
  sim::Scenario out = picture.scenario;
  const std::vector<HostId> hosts = names_of_hosts(out);
  experiments::BarrierRules rules;
  for (std::size_t place = 0; place < out.vms.size(); ++place) {
    sim::VmModel& vm = out.vms[place];
    const Barriers& barriers = picture.barriers[place];
    if (auto label = rules.label_for(barriers, vm.on, hosts))
      vm.labels.push_back(*std::move(label));
  }
  out.settings.rules.append_range(rules.all());
  return out;
}

void lift(Picture& picture, Tie tie) {
  for (Barriers& barriers : picture.barriers)
    std::erase_if(barriers, [tie](const Barrier& one) { return one.tie == tie; });
}

void set_watts(Picture& picture, const HostId& host, const actors::ports::Watts& watts) {
  for (sim::HostModel& model : picture.scenario.hosts) {
    if (model.plan.name != host) continue;
    model.plan.watts = watts;
    model.power = watts.model();
  }
  for (actors::HostConfig& config : picture.scenario.settings.hosts)
    if (config.name == host) config.watts = watts;
  picture.guessed_watts.erase(host);
}

void add_host(Picture& picture, sim::HostModel model, const HostId& like) {
  const HostId name = model.plan.name;
  for (Barriers& barriers : picture.barriers)
    for (Barrier& barrier : barriers)
      if (barrier.hosts.contains(like)) barrier.hosts.insert(name);
  if (picture.guessed_watts.contains(like)) picture.guessed_watts.insert(name);
  picture.scenario.settings.hosts.push_back(model.plan);
  picture.scenario.hosts.push_back(std::move(model));
}

void remove_host(Picture& picture, const HostId& host) {
  std::erase_if(picture.scenario.hosts, [&](const auto& one) { return one.plan.name == host; });
  std::erase_if(picture.scenario.settings.hosts, [&](const auto& one) { return one.name == host; });
  std::erase_if(picture.host_records, [&](const auto& one) { return one.key == host.text; });
  picture.guessed_watts.erase(host);
}

}  // namespace planning
