// nemuri sim: a scenario in virtual time.
#include <memory>

#include "tools/commands/commands.h"
#include "tools/sim/sim.h"

namespace commands {

void add_sim(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<sim_tool::SimOptions>();
  CLI::App* command = app.add_subcommand("sim", "Simulates a cluster in virtual time");
  command->footer(
      "Example: nemuri sim tests/scenarios/paper_simple --migration all --out simple\n"
      "The folder of --out gets report.html, summary.json, and for each run seconds.csv and\n"
      "journal.ndjson (for nemuri replay --file). Several runs get a folder runs/SEED-MIGRATION\n"
      "each. The same seed gives the same journal.");
  command->add_option("scenario", options->scenario, "scenario.yaml, or the folder it is in");
  auto* seed = command->add_option("--seed", options->seed, "Seed; default: that of the scenario");
  command->add_option("--seeds", options->seeds, "A..B: one run for each of these seeds")
      ->excludes(seed);
  command->add_option("--policy", options->policy, "Policy; default: that of the scenario");
  command->add_option("--migration", options->migration,
                      "postcopy, precopy, precopy_then_postcopy, postcopy_after_precopy, none, "
                      "ideal, or all (none, ideal, precopy and postcopy)");
  command
      ->add_option(
          "--set", options->set,
          "Change a value of the scenario, such as link.usable=60%, hosts.pm0.overhead=10% or "
          "conf.window=5s; may be repeated")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--chaos", options->chaos,
          "Random faults a minute. After the length of the scenario the faults stop, and the pool "
          "must come to rest. Without a scenario, pool and loads are random too")
      ->check(CLI::Range(0, 1'000));
  command->add_option("--jobs", options->jobs, "How many runs at the same time")
      ->check(CLI::Range(1, 1'000))
      ->default_str("one for each core");
  command->add_flag("!--no-journal", options->journal, "Write no journal.ndjson");
  command->add_flag("!--no-baselines", options->baselines,
                    "Leave out the runs for comparison, which show how much was saved");
  command->add_option("--out", options->out, "Folder for the results");
  command->add_flag("--force", options->force, "Overwrite earlier results in --out");
  command->callback([options, &exit_code] { exit_code = sim_tool::simulate(*options); });
}

}  // namespace commands
