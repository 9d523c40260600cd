#include "tools/cli/replay/what_if.h"

#include <fmt/format.h>

#include <cmath>

#include "tools/base/text_table.h"
#include "tools/cli/replay/outcome.h"
#include "tools/sim/experiments/shadow.h"
#include "tools/sim/options.h"
#include "tools/sim/planners/planners.h"

namespace tools::cli {

using actors::JournalEntry;
using actors::Pool;
using drivers::sim::Scenario;
using reactor::Duration;
using reactor::Instant;

namespace {

constexpr double kNearPct = 3;  // a simulation that is further off gets a warning
constexpr std::size_t kMaxMovesShown = 20;

std::variant<Scenario, sim::BadUsage> with_options(Scenario scenario,
                                                   const ReplayOptions& options) {
  if (!options.policy.empty()) scenario.settings.policy = options.policy;
  return sim::with_settings(std::move(scenario), options.set);
}

/// A shadow that also gets what people did to the real pool.
class Simulated {
 public:
  Simulated(const Measurements& measurements, std::function<void(Scenario&)> adjust)
      : shadow_({}, {.adjust = std::move(adjust),
                     .load_after_lack =
                         [this, &measurements](const actors::VmId& vm) {
                           return measurements.load_after_lack(vm, wall_);
                         },
                     .policies = planners::factory({}),
                     .changed = [this](const auto& line) { outcome_.note(wall_, line); }}) {}

  /// False: the shadow still waits for the real hosts.
  bool second(Duration wall, Instant now, const Pool& real) {
    wall_ = wall;
    shadow_.second(now, real);
    if (shadow_.pool() == nullptr) return false;
    follow_inhibitors(real);
    outcome_.count_second(shadow_.now(), *shadow_.pool());
    return true;
  }

  void follow_operator(const actors::Change& line, const Pool& real) {
    const auto vm = actors::VmId::parse(line.id);
    if (line.reason.code != actors::ReasonCode::moved_by_command || !vm || !real.vms.contains(*vm))
      return;
    shadow_.command(actors::input::MoveAsked{*vm, real.vms.at(*vm).actor.target()});
  }

  const Outcome& outcome() const { return outcome_; }

 private:
  // The shadow itself keeps the VMs in place that have an inhibitor, and it follows the schedule.
  void follow_inhibitors(const Pool& real) {
    std::set<actors::InhibitorId> ended = std::exchange(inhibitors_, {});
    for (actors::Inhibitor one : real.inhibitors.all()) {
      if (one.id.vm || one.holder == actors::Holder::schedule) continue;
      ended.erase(one.id);
      inhibitors_.insert(one.id);
      const auto& known = shadow_.pool()->inhibitors.all();
      if (std::ranges::count(known, one.id, &actors::Inhibitor::id) > 0) continue;
      one.holder = actors::Holder::person;
      one.until.reset();
      shadow_.command(actors::input::InhibitAsked{one});
    }
    for (const actors::InhibitorId& id : ended)
      shadow_.command(actors::input::InhibitEnded{id});
  }

  Duration wall_{};
  Outcome outcome_;
  std::set<actors::InhibitorId> inhibitors_;  ///< those that the shadow has from the real pool
  experiments::Shadow shadow_;
};

class Comparison {
 public:
  Comparison(const Measurements& measurements, const ReplayOptions& options)
      : options_(options),
        recorded_(measurements, [&](Scenario& scenario) { measurements.apply_to(scenario); }) {
    if (options.set.empty() && options.policy.empty()) return;
    changed_.emplace(measurements, [&](Scenario& scenario) {
      measurements.apply_to(scenario);
      const bool reclaimed = scenario.settings.reclaim;
      auto made = with_options(scenario, options);
      if (auto* bad = std::get_if<sim::BadUsage>(&made))
        fault_ = bad->text;
      else
        scenario = std::get<Scenario>(std::move(made));
      if (scenario.settings.reclaim && !reclaimed) experiments::assume_swap(scenario);
    });
  }

  /// Call this after each entry. The time in which no controller knew the VMs is left out.
  void follow(const JournalEntry& entry, const actors::Reconciler& reconciler) {
    constexpr Duration kSecond{1'000}, kLongestSilence{120'000};
    const Pool& real = reconciler.pool();
    const bool is_after_gap =
        std::exchange(run_, entry.run) != entry.run || entry.t - next_ > kLongestSilence;
    if (is_after_gap || !reconciler.synced()) next_ = entry.t + kSecond;
    was_dry_run_ |= real.settings.dry_run;
    for (const actors::Change& line : entry.changes) {
      real_.note(entry.wall, line);
      recorded_.follow_operator(line, real);
      if (changed_) changed_->follow_operator(line, real);
    }
    for (; next_ <= entry.t; next_ += kSecond) {
      if (changed_) changed_->second(entry.wall, entry.t, real);
      if (recorded_.second(entry.wall, entry.t, real)) real_.count_second(next_, real);
    }
  }

  const std::optional<std::string>& fault() const { return fault_; }

  int print() const {
    if (real_.seconds() == 0) return fail("replay", "the journal has no loads");
    TextTable rows{{"RUN", ">ENERGY (Wh)", ">HOSTS ON", ">MOVES", ">WAITS FOR CPU (s)", ""}};
    const auto add = [&](const char* name, const Outcome& one) {
      rows.push_back({name, fmt::format("{:.1f}", one.joules() / 3'600),
                      fmt::format("{:.2f}", one.hosts_on()), std::to_string(one.moves().size()),
                      fmt::format("{:.0f}", one.waited_s()), ""});
    };
    add("what happened", real_);
    add("simulated with the recorded settings", recorded_.outcome());
    if (changed_) add("simulated with yours", changed_->outcome());
    fmt::print("\n{}\n", to_text(rows, kAnyWidth));
    print_nearness();
    if (changed_) print_difference(recorded_.outcome(), changed_->outcome());
    return 0;
  }

 private:
  static double more_pct(const Outcome& one, const Outcome& than) {
    return (one.joules() / std::max(than.joules(), 1.0) - 1) * 100;
  }

  void print_nearness() const {
    if (was_dry_run_)
      return fmt::print(
          "The pool was in a dry run, so the simulation shows what nemuri would have done.\n");
    const double off_pct = more_pct(recorded_.outcome(), real_);
    const std::size_t moves = real_.moves().size();
    fmt::print(
        "With the recorded settings, the simulation is {:.1f} % off in energy, and repeats {} of "
        "{} moves.\n",
        std::abs(off_pct), moves - moves_only_in(real_, recorded_.outcome()).size(), moves);
    if (std::abs(off_pct) > kNearPct)
      fmt::print(
          "That is too far off to trust a small difference. Try a longer time with --since.\n");
  }

  void print_difference(const Outcome& before, const Outcome& after) const {
    const double pct = more_pct(after, before);
    fmt::print("Your settings use {:.1f} % {} energy than the recorded ones.\n", std::abs(pct),
               pct < 0 ? "less" : "more");
    fmt::print(
        "The lists compare the two simulations, so they may have moves that never happened.\n");
    print_moves("Moves that your settings would not make", moves_only_in(before, after));
    print_moves("Moves that only your settings would make", moves_only_in(after, before));
  }

  void print_moves(const char* title, std::vector<PastMove> moves) const {
    const std::string& vm = options_.lines.vm;
    std::erase_if(
        moves, [&](const PastMove& one) { return !vm.empty() && one.vm != vm && one.name != vm; });
    std::ranges::stable_sort(moves, {}, &PastMove::wall);
    fmt::print("\n{}: {}\n", title, moves.empty() ? "none" : std::to_string(moves.size()));
    const std::size_t shown = vm.empty() ? std::min(moves.size(), kMaxMovesShown) : moves.size();
    for (const PastMove& one : std::span{moves}.first(shown))
      fmt::print("  {}  {}  {} -> {}  {}\n", local_text(one.wall, "%a %H:%M:%S"),
                 actors::as_name(one.name), actors::clean(one.from), actors::clean(one.to),
                 actors::clean(one.why));
    if (shown < moves.size())
      fmt::print("  and {} more; --vm shows all moves of one VM\n", moves.size() - shown);
  }

  const ReplayOptions& options_;
  Outcome real_;
  Simulated recorded_;
  std::optional<Simulated> changed_;  ///< none: the user has changed nothing
  std::optional<std::string> fault_;  ///< the user's settings contradict the recorded ones
  std::string run_;
  Instant next_{};  ///< the next second to simulate, on the clock of `run_`
  bool was_dry_run_ = false;
};

}  // namespace

std::optional<std::string> fault_of_what_if(const ReplayOptions& options) {
  if (options.policy == "all") return "--policy: name one policy";
  std::vector<std::string> set = options.set;  // rules name hosts, which are not known yet
  std::erase_if(set, [](const std::string& one) { return one.starts_with("rules="); });
  const auto made = sim::with_settings({}, set);
  if (const auto* wrong = std::get_if<sim::BadUsage>(&made)) return wrong->text;
  if (options.policy.empty()) return std::nullopt;
  const auto bad = sim::check_policy(options.policy);
  return bad ? std::optional{bad->text} : std::nullopt;
}

int what_if(ChosenEntries entries, const Measurements& measurements, const ReplayOptions& options) {
  Comparison comparison{measurements, options};
  actors::Replay replay;
  for (;;) {
    const auto next = entries.next();
    if (!next.ok()) return fail("replay", next.error().detail);
    if (!next.value()) return comparison.print();
    if (const auto fed = replay.feed(*next.value()); !fed.ok())
      return fail("replay", fed.error().detail);
    if (replay.reconciler() && entries.range().has(next.value()->wall))
      comparison.follow(*next.value(), *replay.reconciler());
    if (comparison.fault()) return fail("replay", *comparison.fault(), kBadUsage);
  }
}

}  // namespace tools::cli
