// nemuri replay: runs a journal again and reports the first difference, if there is one. With
// --what-if it then simulates the recorded loads with other settings.
#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "tools/base/load_config.h"
#include "tools/cli/json_output.h"
#include "tools/cli/replay/what_if.h"
#include "tools/cli/tail_text.h"

namespace tools::cli {

using actors::JournalEntry;

namespace {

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

std::string range_text(const TimeRange& range) {
  const reactor::Duration from = range.since.value(), until = range.until.value_or(from);
  return fmt::format(
      "from {} to {} ({})", local_text(from), local_text(until),
      actors::age_text(std::max(until - from, {})));  // the clock may have stepped back
}

/// The time that a replay has covered.
class Coverage {
 public:
  // A controller writes an entry at least once a minute.
  void add(reactor::Duration wall) {
    constexpr reactor::Duration kLongestSilence{90'000};
    if (range_.until && wall - *range_.until > kLongestSilence)
      gaps_.push_back({range_.until, wall});
    range_ = {range_.since.value_or(wall), wall};
  }
  const TimeRange& range() const { return range_; }

  void print(const TimeRange& asked) const {
    constexpr reactor::Duration kTolerance{1'000};
    fmt::print("replayed {}\n", range_text(range_));
    if (asked.since && *asked.since + kTolerance < range_.since)
      fmt::print("the journal has nothing earlier; see replay.keep in conf.yaml\n");
    for (const TimeRange& gap : gaps_)
      fmt::print("not covered: {}; no controller led on this machine, or its entries are lost\n",
                 range_text(gap));
  }

 private:
  TimeRange range_;
  std::vector<TimeRange> gaps_;
};

void say_identical(const actors::Replay& replay, const ChosenEntries& entries,
                   const Coverage& covered, bool json) {
  if (json)
    return void(print_answer(ReplayIdentical{true, replay.turns(), entries.count(), replay.states(),
                                             replay.passed_over(), entries.runs_left_out(),
                                             *covered.range().since, *covered.range().until}));
  covered.print(entries.range());
  if (const std::int64_t runs = entries.runs_left_out(); runs > 0)
    fmt::print(
        "this replay leaves out {} earlier run{} of the controller; --all replays every run\n",
        runs, runs == 1 ? "" : "s");
  fmt::print("{} turns of {} entries replayed, {} states compared: identical\n", replay.turns(),
             entries.count(), replay.states());
  if (replay.holes() > 0)
    fmt::print("skipped {} turns in {} gaps, where entries or samples are lost\n",
               replay.passed_over(), replay.holes());
}

int print_tail(ChosenEntries entries, const TailOptions& options) {
  bool any = false;
  const auto print = [&](const std::string& line) {
    any |= print_line(options, entries.range(), line);
  };
  const auto has_lines =
      entries.source().read_tail(entries.range().since.value_or(reactor::Duration{}), print);
  if (!has_lines.ok()) return fail("replay", has_lines.error().detail);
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

int save_to(const std::string& path, ChosenEntries entries) {
  const auto saved = save(entries.source(), entries.range(), path);
  if (!saved.ok()) return fail("replay", saved.error().detail);
  return fail("replay", "saved the journal " + range_text(saved.value()), 0);
}

int say_nothing_found(bool has_no_entry) {
  const std::string why =
      has_no_entry
          ? "the journal has no entry in this time; see replay.keep in conf.yaml"
          : "the journal has no full state of the controller in this time, and a replay needs one";
  return fail("replay",
              "nothing to replay: " + why + "; `nemuri replay --tail` still has the decisions");
}

int run(ChosenEntries entries, const ReplayOptions& options,
        const drivers::config::Loaded& config) {
  actors::Replay replay;
  Measurements measurements;
  Coverage covered;
  for (;;) {
    const auto next = entries.next();
    if (!next.ok()) return fail("replay", next.error().detail);
    if (!next.value()) break;
    const JournalEntry& entry = *next.value();
    const auto different = replay.feed(entry);
    if (!different.ok()) return fail("replay", different.error().detail);
    if (!replay.reconciler()) continue;
    covered.add(entry.wall);
    if (different.value() && !options.lines.json) covered.print(entries.range());
    if (different.value()) return report(*different.value(), options.lines.json);
    if (options.what_if) measurements.learn(entry, replay.reconciler()->pool());
  }
  if (replay.turns() == 0) return say_nothing_found(entries.count() == 0);
  if (covered.range().until < entries.range().since) return say_nothing_found(true);
  say_identical(replay, entries, covered, options.lines.json);
  if (!options.what_if) return 0;
  auto again = ChosenEntries::open(options, config);
  if (!again.ok()) return fail("replay", again.error().detail);
  return what_if(std::move(again).value(), measurements, options);
}

}  // namespace

int replay(const ReplayOptions& options) {
  drivers::log::silence();  // an error of Redis appears in the command's own message
  if (!options.lines.vm.empty() && !options.tail && !options.what_if)
    return fail("replay", "--vm needs --tail or --what-if", kBadUsage);
  if (const auto fault = fault_of_what_if(options)) return fail("replay", *fault, kBadUsage);
  auto config = options.file.empty() ? load_config(options.config, options.state_dir)
                                     : std::optional{drivers::config::Loaded{}};
  if (!config) config = load_last_good(options.config);
  if (!config) return kBadUsage;
  auto opened = ChosenEntries::open(options, *config);
  if (!opened.ok()) return fail("replay", opened.error().detail);
  ChosenEntries entries = std::move(opened).value();
  if (!options.save.empty()) return save_to(options.save, std::move(entries));
  if (options.tail) return print_tail(std::move(entries), options.lines);
  return run(std::move(entries), options, *config);
}

}  // namespace tools::cli
