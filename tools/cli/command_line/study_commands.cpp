// The options and help texts of `nemuri demo`, `nemuri replay` and `nemuri sim`.
#include <memory>

#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/commands.h"
#include "tools/sim/options.h"

namespace tools::cli {

namespace {

void add_comparisons(CLI::App& command, ReplayOptions& options) {
  CLI::Option* what_if =
      command
          .add_flag("--what-if", options.what_if,
                    "Also simulate the recorded loads, with the recorded settings and yours")
          ->excludes("--json", "--tail", "--save");
  command
      .add_option("--set", options.set,
                  "With --what-if: a setting of conf.yaml, such as window=30s; may be repeated")
      ->allow_extra_args(false)
      ->needs(what_if);
  command.add_option("--policy", options.policy, "With --what-if: another policy")->needs(what_if);
}

void add_replay(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<ReplayOptions>();
  CLI::App& command = add_command(
      app, kStudy, "replay",
      "Repeats the recorded decisions of a controller and reports the first one that differs",
      "Examples: nemuri replay --since 02:00 --until 03:00\n"
      "          nemuri replay --since 12h --what-if --set return_threshold=30%\n"
      "If nemuri's own Redis is down, the command reads a copy of its data in $TMPDIR or /tmp.");
  command.add_option("--file", options->file, "Read a journal that --save wrote, instead of Redis")
      ->check(CLI::ExistingFile);
  command.add_option("--save", options->save,
                     "Write journal and samples to this file; replay nothing");
  command.add_flag("--tail", options->tail, "Print the saved lines of the tail; replay nothing");
  command.add_option("--vm", options->lines.vm, "With --tail or --what-if: show only this VM");
  command.add_flag("--verbose", options->lines.verbose,
                   "With --tail: also each step of a migration");
  command.add_flag("--json", options->lines.json, "Print JSON");
  add_comparisons(command, *options);
  as_moment(
      command.add_option("--since", options->lines.since,
                         "Begin 5m or 12h before the journal's end, or at a time such as 02:50"));
  as_moment(command.add_option("--until", options->lines.until, "End at this time"));
  command.add_flag("--all", options->all_runs,
                   "Replay all that is kept, not only the last run of the controller");
  on_pool(command, exit_code, Needs::records, options, cli::replay);
}

void add_sim(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<sim::SimOptions>();
  CLI::App& command = add_command(
      app, kStudy, "sim", "Simulates a cluster in virtual time",
      "Example: nemuri sim tests/scenarios/paper_simple --migration all --out simple\n"
      "The folder of --out gets report.html, summary.json, and for each run seconds.csv and\n"
      "journal.ndjson (for nemuri replay --file). Several runs get a folder runs/SEED-MIGRATION\n"
      "each. The same seed gives the same journal.");
  command.add_option("scenario", options->scenario, "scenario.yaml, or the folder it is in");
  auto* seed = command.add_option("--seed", options->seed, "Seed; default: that of the scenario");
  command.add_option("--seeds", options->seeds, "A..B: one run for each of these seeds")
      ->excludes(seed);
  command.add_option("--policy", options->policy,
                     "pack, paper2011, a published planner such as sandpiper, or all to compare "
                     "them; default: that of the scenario");
  command.add_option(
      "--migration", options->migration,
      "auto, postcopy, precopy, none, ideal, or all (none, ideal, precopy and postcopy)");
  command
      .add_option(
          "--set", options->set,
          "Change a value of the scenario, such as link.usable=60%, hosts.pm0.overhead=10% or "
          "conf.window=5s; may be repeated")
      ->allow_extra_args(false);
  command
      .add_option(
          "--chaos", options->chaos,
          "Random faults a minute. After the length of the scenario the faults stop, and the pool "
          "must come to rest. Without a scenario, pool and loads are random too")
      ->check(CLI::Range(0, 1'000));
  command.add_option("--jobs", options->jobs, "How many runs at the same time")
      ->check(CLI::Range(1, 1'000))
      ->default_str("one for each core");
  command.add_flag("!--no-journal", options->journal, "Write no journal.ndjson");
  command.add_flag("!--no-baselines", options->baselines,
                   "Leave out the runs for comparison, which show how much was saved");
  command.add_option("--out", options->out, "Folder for the results");
  command.add_flag("--force", options->force, "Overwrite earlier results in --out");
  command.callback([options, &exit_code] { exit_code = sim::simulate(*options); });
}

void add_demo(CLI::App& app, int& exit_code) {
  auto state_dir = std::make_shared<std::string>();
  CLI::App& command = add_command(
      app, kStudy, "demo", "Shows nemuri at work on four simulated hosts, for three minutes",
      "Example: nemuri demo\nIt needs no libvirt, and touches no real host or VM.");
  command.add_option(
      "--state-dir", *state_dir,
      "A folder that keeps the journal for `nemuri replay`; default: a temporary one");
  command.callback([state_dir, &exit_code] { exit_code = demo(*state_dir); });
}

}  // namespace

void add_study_commands(CLI::App& app, int& exit_code) {
  add_demo(app, exit_code);
  add_replay(app, exit_code);
  add_sim(app, exit_code);
}

}  // namespace tools::cli
