#include "tools/commands/commands.h"

#include <cstdio>
#include <map>

#include "tools/commands/options.h"

namespace commands {

void add_version(CLI::App& app, int&) {
  app.add_subcommand("version", "Prints the version")->callback([] {
    std::puts("nemuri " NEMURI_VERSION);
  });
}

std::vector<std::string> without_noun(std::vector<std::string> words) {
  if (words.size() < 2) return words;
  const std::map<std::string, std::vector<std::string>> other_names{
      {"vm list", {"status"}},
      {"vm destroy", {"stop", "--now"}},
      {"host list", {"status"}},
      {"host add", {"join"}},
      {"host ready", {"maintenance", "--end"}}};
  if (const auto name = other_names.find(words[0] + ' ' + words[1]); name != other_names.end()) {
    words.erase(words.begin(), words.begin() + 2);
    words.insert(words.begin(), name->second.begin(), name->second.end());
    return words;
  }
  const auto noun = words.begin() + (words[0] == "explain" && words.size() > 2 ? 1 : 0);
  if (*noun == "vm" || *noun == "host") words.erase(noun);
  return words;
}

void add_all(CLI::App& app, int& exit_code) {
  add_run(app, exit_code);
  add_agent(app, exit_code);
  add_tail(app, exit_code);
  add_status(app, exit_code);
  add_explain(app, exit_code);
  add_energy(app, exit_code);
  add_report(app, exit_code);
  add_calibrate(app, exit_code);
  add_power(app, exit_code);
  add_maintenance(app, exit_code);
  add_sleep(app, exit_code);
  add_migrate(app, exit_code);
  add_start(app, exit_code);
  add_stop(app, exit_code);
  add_create(app, exit_code);
  add_pause(app, exit_code);
  add_join(app, exit_code);
  add_doctor(app, exit_code);
  add_wake(app, exit_code);
  add_replay(app, exit_code);
  add_sim(app, exit_code);
  add_version(app, exit_code);
}

}  // namespace commands
