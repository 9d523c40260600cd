#include "tools/cli/command_line/command_line.h"

#include <algorithm>
#include <cstdio>
#include <string_view>

#include "tools/cli/command_line/help.h"
#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/commands.h"

namespace tools::cli {

namespace {

using Words = std::vector<std::string>;

void add_groups(CLI::App& app) {
  add_command(app, kVms, "vm", "Lists, starts, stops and moves VMs",
              "Example: nemuri vm start web1\n"
              "`nemuri start` is short for `nemuri vm start`, and so on.")
      .require_subcommand(1);
  add_command(app, kHosts, "host", "Lists, empties and wakes hosts",
              "Example: nemuri host maintenance srv2\n"
              "`nemuri wake` is short for `nemuri host wake`, and so on.")
      .require_subcommand(1);
  add_command(app, kPool, "pool", "Changes what nemuri does with the whole pool",
              "Example: nemuri pool pause --for 2h")
      .require_subcommand(1);
}

void add_all(CLI::App& app, int& exit_code, const Words& program) {
  add_groups(app);
  add_plan_command(app, exit_code);
  add_set_up_commands(app, exit_code);
  add_watch_commands(app, exit_code);
  add_operator_commands(app, exit_code, program);
  add_study_commands(app, exit_code);
}

const CLI::App* child_named(const CLI::App& group, const std::string& name) {
  const auto found =
      group.get_subcommands([&](const CLI::App* one) { return one->get_name() == name; });
  return found.empty() ? nullptr : found.front();
}

bool is_group(const CLI::App& command) {
  return command.get_require_subcommand_min() > 0;
}

/// Removes the options of the pool that stand before the command, and returns them.
Words take_pool_options(Words& words) {
  auto end = words.begin();
  while (end != words.end()) {
    const std::string name = end->substr(0, end->find('='));
    if (name != "--config" && name != "--state-dir" && name != "--socket") break;
    end += name == *end && end + 1 != words.end() ? 2 : 1;
  }
  Words out{words.begin(), end};
  words.erase(words.begin(), end);
  return out;
}

/// Removes the word `help` before a command, or after a group. True: it was there.
bool take_help(const CLI::App& app, Words& words) {
  const CLI::App* first = words.empty() ? nullptr : child_named(app, words[0]);
  const auto word = words.begin() + (first != nullptr && is_group(*first) ? 1 : 0);
  if (word == words.end() || *word != "help") return false;
  words.erase(word);
  return true;
}

/// Turns `vm start web1` into `start web1`, and `explain host h1` into `explain h1`.
void drop_noun(const CLI::App& app, Words& words) {
  const auto is_noun = [](const std::string& word) { return word == "vm" || word == "host"; };
  if (words.size() > 2 && words[0] == "explain" && is_noun(words[1]) && !words[2].starts_with('-'))
    words.erase(words.begin() + 1);
  if (words.size() > 1 && is_noun(words[0]) && child_named(app, words[1]) != nullptr &&
      child_named(*child_named(app, words[0]), words[1]) == nullptr)
    words.erase(words.begin());
}

/// The command that the first words name, and the first word after them.
std::pair<const CLI::App*, Words::iterator> find_command(const CLI::App& app, Words& words) {
  const CLI::App* command = &app;
  auto word = words.begin();
  for (; word != words.end() && child_named(*command, *word) != nullptr; ++word)
    command = child_named(*command, *word);
  return {command, word};
}

int print_help(const CLI::App& command, int exit_code) {
  std::fputs(help_of(command).c_str(), exit_code == 0 ? stdout : stderr);
  return exit_code;
}

/// Runs the command, whose callback sets `exit_code`.
int parse(CLI::App& app, const CLI::App& command, const Words& words, const int& exit_code) try {
  app.parse(Words{words.rbegin(), words.rend()});
  return exit_code;
} catch (const CLI::CallForHelp&) {
  return print_help(command, 0);
} catch (const CLI::ParseError& error) {
  return error.get_exit_code() == 0 ? app.exit(error) : wrong_options(command, error);
}

/// Removes `--` and all after it. CLI11 would take some of these words for options or lists.
Words take_program(Words& words) {
  const auto mark = std::ranges::find(words, "--");
  if (mark == words.end()) return {};
  Words out{mark + 1, words.end()};
  words.erase(mark, words.end());
  return out;
}

int run_words(CLI::App& app, Words words, Words& program, const int& exit_code) {
  const Words pool = take_pool_options(words);
  const bool helps = take_help(app, words);
  if (words == Words{"version"}) words = {"--version"};
  drop_noun(app, words);
  const auto [command, rest] = find_command(app, words);
  const bool has_more = rest != words.end();
  if (is_group(*command) && has_more && !rest->starts_with('-'))
    return no_such_command(*command, *rest);
  if (helps) return print_help(*command, 0);
  if (is_group(*command) && !has_more) return print_help(*command, kBadUsage);
  words.insert(rest, pool.begin(), pool.end());
  if (command->get_name() == "inhibit" || command->get_name() == "reboot")
    program = take_program(words);
  return parse(app, *command, words, exit_code);
}

}  // namespace

int run(int argc, char** argv) {
  CLI::App app{"nemuri: keeps only as many hosts of a KVM/libvirt cluster awake as its VMs need",
               "nemuri"};
  app.require_subcommand(1);
  int exit_code = 0;
  Words program;
  add_all(app, exit_code, program);
  app.set_version_flag("--version", "nemuri " NEMURI_VERSION, "Print the version");
  add_pool_options(app);  // for the help; run_words() passes them to the command
  app.footer(
      "`nemuri help COMMAND` explains a command. You may write `vm` or `host` before a command\n"
      "for VMs or hosts.\n"
      "Exit codes: 0 success, 1 failure (also an unknown host or VM), 2 wrong usage or "
      "configuration.");
  return run_words(app, {argv + 1, argv + argc}, program, exit_code);
}

}  // namespace tools::cli
