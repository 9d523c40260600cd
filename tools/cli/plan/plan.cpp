#include "tools/cli/plan/plan.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>

#include "actors/base/json_text.h"
#include "drivers/config/text_rules.h"
#include "drivers/os/log.h"
#include "tools/base/command.h"
#include "tools/cli/plan/assumptions.h"
#include "tools/cli/plan/files.h"
#include "tools/cli/plan/sentences.h"
#include "tools/cli/plan/what_ifs.h"
#include "tools/cli/plan/words.h"

namespace tools::cli {

namespace {

using planning::Picture;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

struct Questions {
  std::vector<WattsOption> watts;
  std::vector<SizeOption> new_hosts;
  std::optional<SizeOption> new_vm;
};

// A watch may take a day, so all that can be wrong without the hosts is checked before it.
std::optional<std::string> fault_of(const PlanOptions& options) {
  for (const std::string& uri : options.uris)
    if (!uri.contains("://"))
      return fmt::format("{} is no address of libvirt; write one such as qemu+ssh://{}/system",
                         actors::in_quotes(uri), uri);
  if (options.uris.empty() && (options.watch_ms || !options.shared.empty()))
    return "--watch and --shared need the addresses of hosts; a running pool knows its loads and "
           "its storage";
  for (const std::string& setting : options.set)
    if (setting.starts_with("energy."))
      return "--set " + setting + ": use --watts, --price or --co2 instead";
  if (const auto bad = drivers::config::bad_price(options.price)) return "--price: " + *bad;
  const std::filesystem::path folder =
      std::filesystem::absolute(options.report.empty() ? "x" : options.report).parent_path();
  if (!options.report.empty() && access(folder.c_str(), W_OK) != 0 &&
      access(options.report.c_str(), W_OK) != 0)
    return "--report: cannot write to " + folder.string();
  if (std::error_code none; !options.scenario.empty() &&
                            exists(std::filesystem::path{options.scenario} / "scenario.yaml", none))
    return "--scenario: " + options.scenario + " has a scenario already; name another folder";
  return fault_of_settings(options);
}

Result<Questions> questions_of(const PlanOptions& options) {
  if (const auto fault = fault_of(options)) return Error{Errc::malformed, *fault};
  Questions out;
  for (const std::string& text : options.watts) {
    const auto watts = parse_watts(text);
    if (!watts.ok()) return watts.error();
    out.watts.push_back(watts.value());
  }
  for (const std::string& text : options.add_hosts) {
    const auto host = parse_new_host(text);
    if (!host.ok()) return host.error();
    out.new_hosts.push_back(host.value());
  }
  if (options.fit.empty()) return out;
  const auto vm = parse_new_vm(options.fit);
  if (!vm.ok()) return vm.error();
  out.new_vm = vm.value();
  return out;
}

std::vector<PlannedHost> planned_hosts(const Picture& picture, const planning::Placement& then) {
  std::vector<PlannedHost> out;
  for (const drivers::sim::HostModel& model : picture.scenario.hosts) {
    const actors::HostId& name = model.plan.name;
    PlannedHost& host =
        out.emplace_back(name, model.cores, model.memory, model.power.awake.front(),
                         model.power.awake.back(), picture.guessed_watts.contains(name));
    host.sleeps = then.asleep.contains(name);
    for (std::size_t place = 0; place < picture.scenario.vms.size(); ++place) {
      if (then.of_vms[place] != name) continue;
      ++host.vms;
      host.memory_of_vms += picture.scenario.vms[place].memory;
    }
  }
  return out;
}

/// Makes the answer. A name that the pool lacks is only a warning, so that it costs no watch.
class Planner {
 public:
  Planner(PlanSource source, const PlanOptions& options, const Questions& questions)
      : source_(std::move(source)),
        picture_(source_.picture),
        levels_(planning::levels_of(picture_)) {
    answer_.warnings = source_.warnings;
    set_rates(options);
    for (const WattsOption& watts : questions.watts)
      is_usable(correct_watts(picture_, watts));
    check_names(options);
    for (const drivers::sim::VmModel& vm : picture_.scenario.vms)
      ++vms_now_[vm.on];
    change_hosts(questions.new_hosts, options.without);
    if (questions.new_vm) count_new_vms(*questions.new_vm);
    project();
  }

  const PlanAnswer& answer() const { return answer_; }
  const Picture& picture() const { return picture_; }
  const planning::Level& usual() const { return levels_.usual; }
  bool has_ignored_an_option() const { return has_ignored_an_option_; }

 private:
  bool is_usable(const auto& result) {
    if (!result.ok())
      answer_.warnings.push_back("This option is ignored: " + actors::clean(result.error().detail) +
                                 '.');
    has_ignored_an_option_ |= !result.ok();
    return result.ok();
  }

  void set_rates(const PlanOptions& options) {
    drivers::EnergySettings& energy = source_.energy;
    if (!options.price.empty()) energy.price = options.price;
    if (energy.price.empty()) energy.price = kAssumedPrice;
    energy.co2_g = options.co2_g.value_or(energy.co2_g > 0 ? energy.co2_g : kAssumedCo2Grams);
  }

  // conf.yaml may name a host that is left out, so only --set is checked.
  void check_names(const PlanOptions& options) {
    const auto sets_never_sleep = [](const auto& one) {
      return one.starts_with("power.never_sleep=");
    };
    if (std::ranges::any_of(options.set, sets_never_sleep))
      is_usable(hosts_called(picture_, picture_.scenario.settings.power.never_sleep,
                             "--set power.never_sleep"));
    for (const std::string& name : source_.unused_shared)
      is_usable(Result<Unit>{
          Error{Errc::refused, "--shared: no VM has a disk in " + actors::in_quotes(name)}});
  }

  Result<std::vector<actors::HostId>> hosts_to_retire(const std::vector<std::string>& names) const {
    auto out = hosts_called(picture_, names, "--without");
    if (!out.ok() || out.value().size() < picture_.scenario.hosts.size()) return out;
    return Error{Errc::refused, "--without: no host would be left"};
  }

  // New hosts come first, because they may replace those that leave.
  void change_hosts(const std::vector<SizeOption>& new_hosts,
                    const std::vector<std::string>& without) {
    if (new_hosts.empty() && without.empty()) return;
    const Picture before = picture_;
    bool has_changed = false;
    for (const SizeOption& size : new_hosts) {
      const auto added = add_new_host(picture_, size);
      if (!is_usable(added)) continue;
      answer_.replies.push_back("The pool gets the host " + added.value() + '.');
      has_changed = true;
    }
    if (const auto hosts = hosts_to_retire(without); !without.empty() && is_usable(hosts)) {
      const planning::Loss loss = retire(picture_, hosts.value());
      answer_.without = retirement_of(source_, loss);
      answer_.replies.insert(answer_.replies.begin(), answer_.without->text);
      has_changed |= loss.stranded.empty();
    }
    if (has_changed) answer_.unchanged = planning::project(before);
  }

  void count_new_vms(const SizeOption& option) {
    const auto size = size_of_new_vm(picture_, option);
    if (!is_usable(size)) return;
    const planning::Room room = room_for(picture_, size.value());
    answer_.fit = {size.value().vcpus, size.value().memory, room.vms(),
                   room.by_memory,     room.by_cpu,         room.with_spare};
    answer_.replies.push_back(reply_on_room(*answer_.fit, room, size.value().example.has_value()));
  }

  void project() {
    const planning::Settled usual = settle(picture_, levels_.usual, real_placement(picture_));
    answer_.projection = planning::project(picture_, levels_, usual);
    answer_.least_saved = daemon::cost_of(answer_.projection.least_saved_j, source_.energy);
    answer_.most_saved = daemon::cost_of(answer_.projection.most_saved_j, source_.energy);
    answer_.hosts = planned_hosts(picture_, usual.placement);
    for (PlannedHost& host : answer_.hosts)
      host.vms_now = vms_now_[host.name];
    answer_.summary = summary_of(source_, answer_, levels_.usual);
    if (answer_.unchanged)
      answer_.replies.push_back(reply_on_change(*answer_.unchanged, answer_.projection));
    for (const planning::Gain& gain : gains_of(picture_, levels_.usual, usual))
      answer_.obstacles.push_back(obstacle_of(source_, gain));
    for (const planning::Loss& loss : fatal_losses(picture_))
      answer_.fatal_losses.push_back(fatal_loss_of(loss));
    answer_.survival = survival_of(source_, answer_);
    answer_.assumptions = assumptions_of(source_, levels_, answer_);
  }

  PlanSource source_;
  Picture& picture_;
  const planning::Levels levels_;
  std::map<actors::HostId, std::int64_t> vms_now_;  ///< before --without moves them
  PlanAnswer answer_;
  bool has_ignored_an_option_ = false;
};

int write_files(const PlanOptions& options, const Planner& planner) {
  if (!options.report.empty()) {
    const auto done = write_plan_report(options.report, planner.answer(), planner.picture());
    if (!done.ok()) return fail("plan", done.error().detail);
    fmt::print(stderr, "The report is in {}.\n", options.report);
  }
  if (options.scenario.empty()) return 0;
  const auto done = write_plan_scenario(options.scenario, planner.picture(), planner.usual());
  if (!done.ok()) return fail("plan", done.error().detail);
  fmt::print(stderr, "`nemuri sim {}` runs the scenario. {}\n",
             actors::shell_word(options.scenario), done.value());
  return 0;
}

int fail_plan(const Error& error) {
  return fail("plan", error.detail, error.code == Errc::malformed ? kBadUsage : kFailed);
}

}  // namespace

int plan(const PlanOptions& options) {
  drivers::log::silence();  // the answer names the errors of the hosts
  const auto questions = questions_of(options);
  if (!questions.ok()) return fail_plan(questions.error());
  auto source = read_source(options);
  if (!source.ok()) return fail_plan(source.error());
  const Planner planner{std::move(source).value(), options, questions.value()};
  if (options.json)
    print_answer(planner.answer());
  else
    std::fputs(terminal_text(planner.answer()).c_str(), stdout);
  std::fflush(stdout);
  return std::max(write_files(options, planner), planner.has_ignored_an_option() ? kFailed : 0);
}

}  // namespace tools::cli
