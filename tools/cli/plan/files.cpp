#include "tools/cli/plan/files.h"

#include <fmt/format.h>

#include "actors/base/json_text.h"
#include "drivers/sim/scenario/write_scenario.h"
#include "drivers/web/embedded.h"
#include "tools/base/moment.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/plan/words.h"
#include "tools/sim/result_folder.h"

namespace tools::cli {

namespace {

using namespace std::chrono_literals;

/// The data of the page.
struct PlanReport : PlanAnswer {
  std::string version = NEMURI_VERSION;
  std::string date{};
  reactor::Duration step{};
  std::vector<actors::Mcores> loads{};  ///< of all VMs together, in each step
  static void fields(auto& archive, auto& self) {
    PlanAnswer::fields(archive, self);
    archive("version", self.version)("date", self.date)("step_ms", self.step)("loads_mcores",
                                                                              self.loads);
  }
};

void add_loads(const planning::Picture& picture, PlanReport& report) {
  constexpr std::size_t kMaxPoints = 1'000;
  if (picture.scenario.vms.empty()) return;
  const drivers::sim::LoadTrace& any = planning::trace_of(picture.scenario.vms.front());
  const std::size_t steps = (any.per_mille.size() + kMaxPoints - 1) / kMaxPoints;
  report.step = any.every * static_cast<std::int64_t>(steps);
  for (std::size_t first = 0; first + steps <= any.per_mille.size(); first += steps)
    report.loads.push_back(planning::Level{first, steps}.load_of(picture));
}

}  // namespace

reactor::Result<reactor::Unit> write_plan_report(const std::string& file, const PlanAnswer& answer,
                                                 const planning::Picture& picture) {
  PlanReport report{answer};
  report.date = local_text(wall_clock(), "%-d %B %Y");
  add_loads(picture, report);
  return sim::write_file(
      file, drivers::web::with_data(drivers::web::plan_page(), actors::json_text(report)));
}

// A pool needs hours to come to rest, so a shorter load becomes a constant one. The file says so.
reactor::Result<std::string> write_plan_scenario(const std::string& folder,
                                                 const planning::Picture& picture,
                                                 const planning::Level& usual) {
  constexpr reactor::Duration kShortestTrace = 3h, kLongestScenario = 1'000h;
  if (picture.scenario.vms.empty())
    return reactor::Error{reactor::Errc::refused, "a scenario needs at least one VM"};
  drivers::sim::Scenario scenario = scenario_of(picture);
  const drivers::sim::LoadTrace& any = planning::trace_of(scenario.vms.front());
  scenario.length = std::min(any.every * std::ssize(any.per_mille), kLongestScenario);
  std::string loads = "It has the loads of " + period_text(scenario.length) + ".";
  if (scenario.length < kShortestTrace) {
    for (drivers::sim::VmModel& vm : scenario.vms)
      vm.load = std::vector{
          drivers::sim::LoadStep{{}, usual.load_of(vm).count * actors::kUcoresPerMcore}};
    scenario.length = 24h;
    loads = "The loads are known for only " + period_text(picture.watched) +
            ", so each VM keeps its load for a day.";
  }
  const auto files =
      write_scenario(std::move(scenario), "A pool as `nemuri plan` has seen it. " + loads);
  const std::filesystem::path path{folder};
  std::error_code ignored;  // write_file() then says why
  create_directories(path, ignored);
  if (!files.loads.empty())
    if (const auto done = sim::write_file(path / files.kLoadsName, files.loads); !done.ok())
      return done.error();
  if (const auto done = sim::write_file(path / "scenario.yaml", files.yaml); !done.ok())
    return done.error();
  return loads;
}

}  // namespace tools::cli
