// nemuri replay: runs a journal again and reports the first difference, if there is one. With
// --what-if it then simulates the recorded loads with other settings.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <set>
#include <utility>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/controller/replay.h"
#include "drivers/os/log.h"
#include "drivers/redis/long_entries.h"
#include "tools/base/load_config.h"
#include "tools/cli/commands.h"
#include "tools/cli/json_output.h"
#include "tools/cli/replay/journal_source.h"
#include "tools/cli/replay/recorded_loads.h"
#include "tools/sim/options.h"

namespace tools::cli {

using actors::JournalEntry;
using reactor::Result;

namespace {

/// Gives the entries of the last run or of all runs, with their states and samples.
class ChosenEntries {
 public:
  /// `run`: empty for all.
  ChosenEntries(JournalSource& source, std::string run) : source_(source), run_(std::move(run)) {}

  /// Without `is_complete`, only their changes can be used.
  Result<std::optional<JournalEntry>> next(bool is_complete = true) {
    for (;;) {
      auto stored = source_.next();
      if (!stored.ok()) return stored.error();
      if (!stored.value()) return std::optional<JournalEntry>{};
      if (is_chosen(*stored.value())) return read(*std::move(stored).value(), is_complete);
    }
  }

  std::int64_t count = 0;
  std::set<std::string> left_out;  ///< the ids of earlier runs

 private:
  bool is_chosen(const StoredEntry& entry) {
    const bool is_other = !run_.empty() && entry.field("run") != run_;
    if (is_other) left_out.insert(entry.field("run"));
    if (is_other) return false;
    ++count;
    return true;
  }

  static Result<std::optional<JournalEntry>> read(StoredEntry stored, bool is_complete) {
    const auto is_long = [](const auto& one) {
      return one.first == "inputs" || one.first == "effects";
    };
    if (!is_complete) std::erase_if(stored.fields, is_long);
    auto parsed = actors::read_entry(std::exchange(stored.fields, {}));
    if (!parsed.ok()) return parsed.error();
    JournalEntry entry = std::move(parsed).value();
    if (!is_complete) return std::optional{std::move(entry)};
    if (entry.state) {
      auto state = drivers::redis::expand_state(*std::move(entry.state));
      if (!state.ok()) return state.error();
      entry.state = std::move(state).value();
    }
    for (actors::Input& input : entry.inputs) {
      auto* stats = std::get_if<actors::input::Stats>(&input);
      if (!stats) continue;
      auto samples = stored.samples(*stats);
      if (!samples.ok()) return samples.error();
      stats->samples = std::move(samples).value();
    }
    return std::optional{std::move(entry)};
  }

  JournalSource& source_;
  const std::string run_;
};

// Shows both texts around their first difference. They are cleaned, as they contain XML from hosts.
int report(const actors::Difference& different, bool json) {
  constexpr std::ptrdiff_t kBefore = 300;
  const auto at = std::ranges::mismatch(different.journal, different.replay).in1;
  const auto from = std::max(at - different.journal.begin(), kBefore) - kBefore;
  const auto part = [&](const std::string& text) {
    return (from > 0 ? "..." : "") + actors::clean(text.substr(static_cast<std::size_t>(from)));
  };
  const std::string journal = part(different.journal), replay = part(different.replay);
  if (json)
    print_answer(ReplayDifference{false, different.turn, different.what, journal, replay});
  else
    fmt::print("turn {}: {} differs\n  journal: {}\n  replay:  {}\n", different.turn,
               different.what, journal, replay);
  return kFailed;
}

void say_identical(const actors::Replay& replay, const ChosenEntries& runs, bool json) {
  if (json)
    return void(print_answer(ReplayIdentical{true, replay.turns(), runs.count, replay.states(),
                                             replay.passed_over(), std::ssize(runs.left_out)}));
  fmt::print("{} turns of {} entries replayed, {} states compared: identical\n", replay.turns(),
             runs.count, replay.states());
  if (replay.holes() > 0)
    fmt::print("skipped {} turns in {} gaps, where Redis has lost entries or samples\n",
               replay.passed_over(), replay.holes());
}

void say_left_out(const ChosenEntries& entries, bool json) {
  if (const std::size_t runs = entries.left_out.size(); runs > 0 && !json)
    fmt::print(
        "this replay leaves out {} earlier run{} of the controller; --all replays every run\n",
        runs, runs == 1 ? "" : "s");
}

int print_tail(JournalSource& source, const TailOptions& options) {
  bool any = false;
  const auto print = [&](const std::string& line) { any |= print_line(options, line); };
  const auto has_lines = source.read_tail(print);
  if (!has_lines.ok()) return fail("replay", has_lines.error().detail);
  ChosenEntries entries{source, {}};
  while (!has_lines.value()) {
    const auto next = entries.next(false);
    if (!next.ok()) return fail("replay", next.error().detail);
    if (!next.value()) break;
    for (const actors::Change& change : next.value()->changes)
      print(api::answer_line(tail_line(*next.value(), change)));
  }
  if (any || options.vm.empty()) return 0;
  return fail("replay", "the journal has no line about a VM '" + options.vm + "'");
}

// Simulates twice: with the recorded settings, then with the new ones. The first run shows how
// close the simulation is to what really happened.
int simulate(const RecordedLoads& loads, const actors::Reconciler* last, std::int64_t migrations,
             const ReplayOptions& options) {
  sim::SimOptions now;
  if (last) now.recorded = loads.scenario(last->pool());
  if (!now.recorded) return fail("replay", "the journal has no loads");
  fmt::print(
      "What happened: the hosts used {} Ws, there were {} migrations, and VMs lacked {:.1f} s of "
      "CPU\n",
      loads.joules(), migrations, std::chrono::duration<double>{loads.lacked()}.count());
  now.scenario = now.recorded->name;
  now.journal = false;
  sim::SimOptions then = now;
  then.policy = options.policy;
  then.set = options.set;
  std::puts("\nSimulated with the recorded settings:");
  if (const int code = sim::simulate(now); code != 0) return code;
  std::puts("\nSimulated with yours:");
  return sim::simulate(then);
}

int run(ChosenEntries runs, const ReplayOptions& options) {
  actors::Replay replay;
  RecordedLoads loads;
  std::int64_t migrations = 0;
  for (;;) {
    const auto next = runs.next();
    if (!next.ok()) return fail("replay", next.error().detail);
    if (!next.value()) break;
    const JournalEntry& entry = *next.value();
    const auto different = replay.feed(entry);
    if (!different.ok()) return fail("replay", different.error().detail);
    if (different.value()) return report(*different.value(), options.lines.json);
    if (!options.what_if || !replay.reconciler()) continue;
    loads.look(entry.t, replay.reconciler()->pool());
    migrations += std::ranges::count_if(entry.changes, [](const actors::Change& change) {
      return change.kind == actors::ActorKind::migration && change.to == "complete";
    });
  }
  say_left_out(runs, options.lines.json);
  if (replay.turns() == 0)
    return fail("replay", std::string{"nothing to replay until the controller's next snapshot; "} +
                              kWhyEmpty);
  say_identical(replay, runs, options.lines.json);
  return options.what_if ? simulate(loads, replay.reconciler(), migrations, options) : 0;
}

}  // namespace

int replay(const ReplayOptions& options) {
  drivers::log::silence();  // an error of Redis appears in the command's own message
  auto config = options.file.empty() ? load_config(options.config, options.state_dir)
                                     : std::optional{drivers::config::Loaded{}};
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  auto opened = options.file.empty()
                    ? open_redis(*config, reactor::Duration{options.lines.since_ms})
                    : open_file(options.file);
  if (!opened.ok()) return fail("replay", opened.error().detail);
  const std::unique_ptr<JournalSource> source = std::move(opened).value();
  if (!options.save.empty()) {
    const auto saved = save(*source, options.save);
    return saved.ok() ? 0 : fail("replay", saved.error().detail);
  }
  if (options.tail) return print_tail(*source, options.lines);
  const auto last = options.all_runs ? std::string{} : source->last_run();
  if (!last.ok()) return fail("replay", last.error().detail);
  return run({*source, last.value()}, options);
}

}  // namespace tools::cli
