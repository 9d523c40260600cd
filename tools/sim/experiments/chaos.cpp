#include "tools/sim/experiments/chaos.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tools/sim/experiments/chaos_faults.h"
#include "tools/sim/experiments/settled.h"
#include "tools/sim/experiments/simulation.h"

namespace experiments {

using namespace drivers::sim;

namespace {

constexpr Duration kLooks{40'000}, kBetweenLooks{1'000};  // a normal migration ends within kLooks
constexpr Duration kGivenUp{10'000};                      // until an aborted precopy has ended
constexpr Duration kSpare{60'000};
constexpr Duration kSharedLink{180'000};   // VMs that leave a host together share its link
constexpr Duration kBootsFail{3'600'000};  // a first shutdown and a first boot have long timeouts
constexpr std::uint64_t kOfFaults = 2;     // branch of the random generator; 1 is for the loads

// A precopy whose start hangs is given up last.
Duration looks_of(const Scenario& scenario) {
  const actors::MigrationSettings& migration = scenario.settings.migration;
  if (migration.mode == actors::ports::MigrationMode::postcopy) return kLooks;
  return std::max(kLooks, 10 * migration.status_timeout + kGivenUp);
}

// Time for resuming a broken postcopy: one attempt that hangs, and all pauses between attempts.
Duration resumes_take(const actors::MigrationSettings& migration) {
  return migration.half_open_timeout + migration.resume_timeout +
         migration.resume_wait * actors::PostcopyResume::kMaxWaits * migration.resume_tries;
}

// The sum of all limits, because one wait can follow another.
Duration settles_within(const Scenario& scenario) {
  const actors::Settings& settings = scenario.settings;
  const actors::PowerSettings& power = settings.power;
  const actors::MigrationSettings& migration = settings.migration;
  return power.suspend_timeout + power.max_backoff + power.wake_timeout + power.idle_before_sleep +
         migration.status_timeout + std::max(migration.max_cool_down, migration.quarantine) +
         resumes_take(migration) + settings.ticket_timeout + settings.hold_default +
         settings.hold_warehouse + settings.window + kSpare + looks_of(scenario);
}

bool has_unfollowed_migration(Simulation& run) {
  const std::vector<Vm>& vms = run.models().world().vms();
  for (std::size_t vm = 0; vm < vms.size(); ++vm)
    if (run.models().migrator().migrating(vm) && !run.reconciler().pool().migration_of(vms[vm].id))
      return true;
  return false;
}

std::vector<std::string> in_both(const std::vector<std::string>& a,
                                 const std::vector<std::string>& b) {
  std::vector<std::string> out;
  std::ranges::set_intersection(a, b, std::back_inserter(out));
  return out;
}

}  // namespace

Scenario with_chaos(Scenario scenario, ChaosSeed seed) {
  const Duration calm = scenario.length;
  scenario.seed = seed.seed;
  std::erase_if(scenario.faults, [&](const Fault& fault) { return fault.at >= calm; });
  for (Fault& fault : scenario.faults)
    fault.until = std::min(fault.until, calm);
  const reactor::Random random{static_cast<std::uint64_t>(seed.seed)};
  std::ranges::copy(draw_faults(random.branch(kOfFaults), seed.rate, scenario, calm),
                    std::back_inserter(scenario.faults));
  scenario.loads_end = calm;
  scenario.length += settles_within(scenario);
  return scenario;
}

std::vector<std::string> come_to_rest(Simulation& run, const Scenario& scenario) {
  const Duration first = std::max(scenario.length - looks_of(scenario), Duration{0});
  const bool boots = !std::ranges::all_of(scenario.hosts, &HostModel::s3);
  // If Redis loses the record of a precopy that does not converge, only an operator can end it.
  const bool forgets =
      std::ranges::count(scenario.faults, FaultKind::redis_emptied, &Fault::kind) > 0;
  const Duration end =
      scenario.length + actors::kSteadyAfter + kSharedLink + (boots ? kBootsFail : Duration{});
  const auto awaits_operator = [&](Duration at) {
    return forgets && at <= end + actors::Alerts::kLongMigration && has_unfollowed_migration(run);
  };
  std::vector<std::string> stays;
  Duration last = end;
  for (Duration at = first; at <= last; at += kBetweenLooks) {
    run.run_until(Instant{at});
    if (awaits_operator(at)) last = std::max(last, at + kSharedLink);
    std::vector<std::string> wrong = unsettled(run.models(), run.reconciler(), Instant{at});
    std::ranges::sort(wrong);
    stays = at == first ? wrong : in_both(stays, wrong);
    if (stays.empty()) break;
  }
  if (run.models().world().totals().sla.killed > 0)
    stays.emplace_back("a host has run out of memory, and has killed a VM");
  return stays;
}

}  // namespace experiments
