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

using actors::EntryKind;
using actors::JournalEntry;
using reactor::Result;

namespace {

std::string field_of(const actors::ports::JournalFields& fields, std::string_view wanted) {
  for (const auto& [name, text] : fields)
    if (name == wanted) return text;
  return {};
}

struct ChosenRuns {
  std::vector<JournalEntry> entries;
  std::set<std::string> left_out;  ///< the ids of earlier runs
};

// Reads the entries of the last run, or of all runs. Sorts them by run and turn, because some may
// have been written late, after Redis was unreachable.
Result<ChosenRuns> read_runs(JournalSource& source, const ReplayOptions& options) {
  auto entries = source.entries();
  if (!entries.ok()) return entries.error();
  const std::string last = entries.value().empty() ? "" : field_of(entries.value().back(), "run");
  const auto is_unused = [&](const auto& field) {
    return options.tail && (field.first == "inputs" || field.first == "effects");
  };
  ChosenRuns out;
  std::size_t old = 0;
  auto all = std::move(entries).value();
  for (auto& fields : all) {
    if (!options.all_runs && !options.tail && field_of(fields, "run") != last) {
      out.left_out.insert(field_of(fields, "run"));
      continue;
    }
    if (actors::to_number(field_of(fields, "v"), 1, actors::kJournalFormat - 1)) {
      ++old;
      continue;
    }
    std::erase_if(fields, is_unused);
    auto entry = actors::read_entry(std::exchange(fields, {}));
    if (!entry.ok()) return entry.error();
    out.entries.push_back(std::move(entry).value());
  }
  if (old > 0)
    fmt::print(stderr,
               "nemuri replay: skipped {} entries that an earlier version of nemuri wrote\n", old);
  std::ranges::stable_sort(out.entries, {},
                           [](const JournalEntry& e) { return std::pair{e.run, e.turn}; });
  return out;
}

// Drops all entries before the last snapshot that is followed by a turn. The replay then starts as
// if Redis had trimmed the older part of the journal.
void keep_from_snapshot(std::vector<JournalEntry>& entries) {
  const auto is = [](EntryKind kind) {
    return [kind](const JournalEntry& entry) { return entry.kind == kind; };
  };
  const auto turn = std::find_if(entries.rbegin(), entries.rend(), is(EntryKind::turn));
  const auto last = std::find_if(turn, entries.rend(), is(EntryKind::snapshot));
  if (last != entries.rend()) entries.erase(entries.begin(), last.base() - 1);
}

// Expands the entry's state, and adds its samples.
Result<reactor::Unit> fill(JournalSource& source, JournalEntry& entry) {
  if (entry.state) {
    auto state = drivers::redis::expand_state(*std::move(entry.state));
    if (!state.ok()) return state.error();
    entry.state = std::move(state).value();
  }
  for (actors::Input& input : entry.inputs) {
    auto* stats = std::get_if<actors::input::Stats>(&input);
    if (!stats) continue;
    auto samples = source.samples(*stats);
    if (!samples.ok()) return samples.error();
    stats->samples = std::move(samples).value();
  }
  return reactor::Unit{};
}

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

void say_identical(const actors::Replay& replay, const ChosenRuns& runs, bool json) {
  if (json)
    return void(print_answer(ReplayIdentical{true, replay.turns(), std::ssize(runs.entries),
                                             replay.states(), replay.passed_over(),
                                             std::ssize(runs.left_out)}));
  fmt::print("{} turns of {} entries replayed, {} states compared: identical\n", replay.turns(),
             runs.entries.size(), replay.states());
  if (replay.holes() > 0)
    fmt::print("skipped {} turns in {} gaps, where Redis has lost entries or samples\n",
               replay.passed_over(), replay.holes());
}

void say_left_out(std::size_t runs) {
  if (runs == 0) return;
  fmt::print("this replay leaves out {} earlier run{} of the controller; --all replays every run\n",
             runs, runs == 1 ? "" : "s");
}

int print_tail(const std::vector<JournalEntry>& entries, const TailOptions& options) {
  bool any = false;
  for (const JournalEntry& entry : entries)
    for (const actors::Change& change : entry.changes)
      any |= print_line(options, api::answer_line(tail_line(entry, change)));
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

int run(JournalSource& source, ChosenRuns runs, const ReplayOptions& options) {
  actors::Replay replay;
  RecordedLoads loads;
  std::int64_t migrations = 0;
  for (JournalEntry& next : runs.entries) {
    JournalEntry entry = std::move(next);  // frees its state and samples after this turn
    const auto filled = fill(source, entry);
    if (!filled.ok()) return fail("replay", filled.error().detail);
    const auto different = replay.feed(entry);
    if (!different.ok()) return fail("replay", different.error().detail);
    if (different.value()) return report(*different.value(), options.lines.json);
    if (!options.what_if || !replay.reconciler()) continue;
    loads.look(entry.t, replay.reconciler()->pool());
    migrations += std::ranges::count_if(entry.changes, [](const actors::Change& change) {
      return change.kind == actors::ActorKind::migration && change.to == "complete";
    });
  }
  if (replay.turns() == 0)
    return fail("replay",
                "nothing to replay: the journal has no turn after a full state of the pool. The "
                "controller adds one at each `snapshot_every`");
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
  auto opened = options.file.empty() ? open_redis(*config) : open_file(options.file);
  if (!opened.ok()) return fail("replay", opened.error().detail);
  const std::unique_ptr<JournalSource> source = std::move(opened).value();
  if (!options.save.empty()) {
    const auto saved = save(*source, options.save);
    return saved.ok() ? 0 : fail("replay", saved.error().detail);
  }
  auto runs = read_runs(*source, options);
  if (!runs.ok()) return fail("replay", runs.error().detail);
  if (options.tail) return print_tail(runs.value().entries, options.lines);
  ChosenRuns chosen = std::move(runs).value();
  if (options.from_snapshot) keep_from_snapshot(chosen.entries);
  if (!options.lines.json) say_left_out(chosen.left_out.size());
  return run(*source, std::move(chosen), options);
}

}  // namespace tools::cli
