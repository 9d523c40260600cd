#include "tools/cli/plan/source.h"

#include <fmt/format.h>

#include "actors/base/json.h"
#include "actors/pool/vm_lookup.h"
#include "tools/cli/plan/shared_disks.h"
#include "tools/cli/plan/surveyed_pool.h"
#include "tools/cli/plan/words.h"
#include "tools/cli/socket_client.h"
#include "tools/sim/experiments/pool_copy.h"
#include "tools/sim/experiments/shadow.h"
#include "tools/sim/options.h"

namespace tools::cli {

namespace {

using drivers::sim::LoadUnit;
using drivers::sim::Scenario;
using drivers::sim::Trace;
using drivers::sim::TraceRow;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

Result<Scenario> with_set(Scenario scenario, const PlanOptions& options) {
  auto changed = sim::with_settings(std::move(scenario), options.set);
  if (const auto* bad = std::get_if<sim::BadUsage>(&changed))
    return Error{Errc::malformed, bad->text};
  return std::get<Scenario>(std::move(changed));
}

// The settings count before the VMs are judged, because a rule may allow a network.
Result<PlanSource> survey_hosts(const PlanOptions& options) {
  constexpr std::int64_t kMinuteMs = 60'000;
  const reactor::Duration time{options.watch_ms.value_or(options.loads.empty() ? kMinuteMs : 0)};
  Survey survey = watch_hosts(options.uris, time);
  std::vector<std::string> warnings = drop_unusable(survey);
  if (survey.hosts.empty())
    return Error{Errc::unreachable,
                 fmt::format("no host has answered. {}", fmt::join(warnings, " "))};
  Scenario bare;
  bare.settings = settings_for(survey);
  const auto changed = with_set(std::move(bare), options);
  if (!changed.ok()) return changed.error();
  SurveyedPool seen = pool_of(survey, changed.value().settings, options.shared);
  PlanSource out{planning::picture_of(seen.now, seen.reconciler->pool(), survey.loads)};
  if (out.picture.scenario.settings.reclaim) experiments::assume_swap(out.picture.scenario);
  out.common_model = survey.common_model;
  out.shared_folders = std::move(seen.shared_folders);
  out.local_folders = std::move(seen.local_folders);
  out.unused_shared = names_without_disk(survey.hosts, options.shared);
  out.warnings = std::move(warnings);
  return out;
}

void note_hosts(const actors::Pool& pool, PlanSource& out) {
  const std::vector<const actors::Host*> copied = experiments::hosts_to_copy(pool);
  for (const actors::Host* host : pool.in_order()) {
    if (!std::ranges::contains(copied, host))
      out.warnings.push_back(fmt::format("{} is left out, because it is {}.", host->name().text,
                                         name_of(host->actor.state())));
    else if (out.picture.closed_hosts.contains(host->name()))
      out.warnings.push_back(
          fmt::format("{} takes no VMs now, and its own count as they were last seen. `nemuri "
                      "status` says why.",
                      host->name().text));
    else if (host->actor.in_maintenance())
      out.in_maintenance.push_back(host->name().text);
    if (const std::string duties = host->actor.duties(); !duties.empty())
      out.duties.emplace(host->name(), duties);
  }
  for (const actors::InactiveVm& vm : inactive_vms(pool))
    ++out.shut_off[vm.host];
}

drivers::EnergySettings energy_settings_of(const PoolAddress& given) {
  const auto pool = find_pool(given, Needs::records);
  const auto config =
      pool.ok() ? drivers::config::load_leniently(pool.value().config) : std::nullopt;
  return config ? config->drivers.energy : drivers::EnergySettings{};
}

Result<PlanSource> ask_pool(const PlanOptions& options) {
  const auto pool = find_pool(options.pool, Needs::controller);
  if (!pool.ok()) return Error{Errc::malformed, pool.error().detail};
  const auto state = ask(command_socket(pool.value().socket), api::GetState{});
  if (!state.ok() && state.error().code == Errc::unreachable)
    return Error{Errc::unreachable, state.error().detail +
                                        "; for hosts that have not joined a pool, type: nemuri "
                                        "plan qemu+ssh://HOST/system ..."};
  if (!state.ok()) return state.error();
  const auto reconciler = actors::Reconciler::restore(state.value().snapshot);
  if (!reconciler.ok())
    return Error{Errc::refused,
                 "the controller's state does not parse; restart it after an upgrade"};
  const actors::Pool& real = reconciler.value()->pool();
  if (experiments::hosts_to_copy(real).empty())
    return Error{Errc::refused, "no host of the pool has reported yet; see nemuri status"};
  PlanSource out{planning::picture_of(state.value().t, real, planning::LoadRecord{real.history}),
                 true, LoadSource::history, energy_settings_of(options.pool)};
  note_hosts(real, out);
  auto changed = with_set(std::move(out.picture.scenario), options);
  if (!changed.ok()) return changed.error();
  out.picture.scenario = std::move(changed).value();
  if (out.picture.scenario.settings.reclaim && !real.settings.reclaim)
    experiments::assume_swap(out.picture.scenario);
  return out;
}

Result<Trace> read_loads(const PlanOptions& options) {
  auto read = drivers::sim::load_trace(options.loads, drivers::sim::TraceFormat::planetlab);
  if (!read.ok()) return Error{Errc::malformed, read.error().detail};
  Trace trace = std::move(read).value();
  const auto given =
      options.every_ms.transform([](std::int64_t ms) { return reactor::Duration{ms}; });
  if (!trace.every && !given)
    return Error{
        Errc::malformed,
        options.loads + " has no times; give the time between two values, such as --every 5m"};
  if (trace.every && given && trace.every != given)
    return Error{Errc::malformed, fmt::format("the times in {} are {} apart; leave out --every",
                                              options.loads, actors::age_text(*trace.every))};
  if (!trace.every) trace.every = given;
  return trace;
}

// A VM that the file lacks uses as much of each vCPU as the others do together.
std::vector<std::int16_t> usual_per_mille(const std::vector<drivers::sim::VmModel*>& known,
                                          std::size_t length) {
  std::vector<std::int16_t> out(length);
  for (std::size_t step = 0; step < length; ++step) {
    std::int64_t mcores = 0, vcpus = 0;
    for (const drivers::sim::VmModel* vm : known) {
      mcores += planning::trace_of(*vm).per_mille[step] * vm->vcpus;
      vcpus += vm->vcpus;
    }
    out[step] = static_cast<std::int16_t>(mcores / std::max<std::int64_t>(vcpus, 1));
  }
  return out;
}

Result<reactor::Unit> give_loads(const Trace& trace, const PlanOptions& options, PlanSource& into) {
  std::map<std::string_view, const TraceRow*> rows;
  for (const TraceRow& row : trace.rows)
    rows.emplace(row.name, &row);
  std::map<const TraceRow*, std::int64_t> vcpus;
  std::vector<drivers::sim::VmModel*> known, lacking;
  const auto row_of = [&](const drivers::sim::VmModel& vm) -> const TraceRow* {
    const auto row = rows.contains(vm.name) ? rows.find(vm.name) : rows.find(vm.id.value().text());
    return row == rows.end() ? nullptr : row->second;
  };
  for (drivers::sim::VmModel& vm : into.picture.scenario.vms) {
    (row_of(vm) ? known : lacking).push_back(&vm);
    vcpus[row_of(vm)] = vm.vcpus;
  }
  if (known.empty())
    return Error{Errc::malformed,
                 fmt::format("{} has none of the VMs that run; its first name is {}", options.loads,
                             actors::in_quotes(trace.rows.front().name))};

  const auto units = names(LoadUnit{});
  const auto given = static_cast<LoadUnit>(std::ranges::find(units, options.unit) - units.begin());
  const auto unit = unit_of(
      trace, given, [&](const TraceRow& row) { return vcpus.contains(&row) ? vcpus.at(&row) : 0; },
      "--unit");
  if (!unit.ok()) return unit.error();
  std::vector<std::string> with_gaps;
  for (drivers::sim::VmModel* vm : known) {
    if (row_of(*vm)->idle_by_default * 10 > trace.length()) with_gaps.push_back(vm->name);
    auto& load = std::get<drivers::sim::LoadTrace>(vm->load);
    load = {*trace.every, load.full, per_mille_of(*row_of(*vm), unit.value(), vm->vcpus)};
  }
  const std::vector<std::int16_t> usual = usual_per_mille(known, trace.length());
  std::vector<std::string> names_of_lacking;
  for (drivers::sim::VmModel* vm : lacking) {
    auto& load = std::get<drivers::sim::LoadTrace>(vm->load);
    load = {*trace.every, load.full, usual};
    names_of_lacking.push_back(vm->name);
  }
  std::ranges::sort(with_gaps);
  if (!with_gaps.empty())
    into.warnings.push_back(fmt::format(
        "{} lacks over a tenth of the values of {}, which count as idle at these times: {}.",
        actors::clean(options.loads), counted(std::ssize(with_gaps), "VM"), some_names(with_gaps)));
  std::ranges::sort(names_of_lacking);
  if (!lacking.empty())
    into.warnings.push_back(
        fmt::format("{} has no load for {}, which get the average of the others: {}.",
                    actors::clean(options.loads), counted(std::ssize(lacking), "VM"),
                    some_names(names_of_lacking)));
  into.picture.watched = *trace.every * static_cast<std::int64_t>(trace.length());
  into.loads = LoadSource::file;
  into.unit = unit.value();
  return reactor::Unit{};
}

}  // namespace

std::optional<std::string> fault_of_settings(const PlanOptions& options) {
  PlanOptions plain = options;
  std::erase_if(plain.set, [](const std::string& one) { return one.starts_with("rules="); });
  const auto changed = with_set({}, plain);
  return changed.ok() ? std::nullopt : std::optional{changed.error().detail};
}

// The file is read first, so that nobody waits for a watch to learn of a fault in it.
Result<PlanSource> read_source(const PlanOptions& options) {
  std::optional<Trace> trace;
  if (!options.loads.empty()) {
    auto read = read_loads(options);
    if (!read.ok()) return read.error();
    trace = std::move(read).value();
  }
  auto source = options.uris.empty() ? ask_pool(options) : survey_hosts(options);
  if (!source.ok() || !trace) return source;
  PlanSource out = std::move(source).value();
  if (const auto given = give_loads(*trace, options, out); !given.ok()) return given.error();
  return out;
}

}  // namespace tools::cli
