#include "tools/cli/command_line/help.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string_view>

#include "drivers/config/spelling.h"
#include "tools/cli/command_line/pool_options.h"
#include "tools/cli/commands.h"

namespace tools::cli {

namespace {

using Commands = std::vector<const CLI::App*>;

constexpr const char* kOther = "Other";
constexpr std::array<std::string_view, 7> kSections{kSetUp, kWatch, kVms,  kHosts,
                                                    kPool,  kStudy, kOther};

Commands children_of(const CLI::App& group) {
  return group.get_subcommands([](const CLI::App* one) { return !one->get_group().empty(); });
}

/// All visible commands in this group and its groups.
Commands commands_in(const CLI::App& group) {
  Commands out;
  for (const CLI::App* child : children_of(group)) {
    const Commands inner = commands_in(*child);
    if (inner.empty()) out.push_back(child);
    out.insert(out.end(), inner.begin(), inner.end());
  }
  return out;
}

// `nemuri vm start` is `nemuri start`. So the groups `vm` and `host` also offer their section.
Commands offered_by(const CLI::App& group) {
  Commands out = commands_in(group);
  if (group.get_name() != "vm" && group.get_name() != "host") return out;
  for (const CLI::App* other : children_of(*group.get_parent()))
    if (other != &group && other->get_group() == group.get_group()) out.push_back(other);
  return out;
}

/// What the user types after `group` to get this command.
std::string name_in(const CLI::App& group, const CLI::App& command) {
  return group.get_parent() != nullptr ? command.get_name() : words_of(command);
}

std::string_view section_in(const CLI::App& group, const CLI::App& command) {
  if (group.get_parent() != nullptr) return "Commands";
  const auto* known = std::ranges::find(kSections, command.get_group());
  return known != kSections.end() ? *known : kOther;
}

class HelpFormatter final : public CLI::Formatter {
 public:
  HelpFormatter() { label("SUBCOMMAND", "COMMAND"); }

  std::string make_subcommands(const CLI::App* group, CLI::AppFormatMode /*mode*/) const override {
    Commands all = offered_by(*group);
    const auto section = [&](const CLI::App* one) { return section_in(*group, *one); };
    std::ranges::stable_sort(
        all, {}, [&](const CLI::App* one) { return std::ranges::find(kSections, section(one)); });
    std::string out;
    std::string_view last;
    for (const CLI::App* one : all) {
      if (std::exchange(last, section(one)) != section(one)) out += fmt::format("\n{}:\n", last);
      out += fmt::format("  {:<13}  {}\n", name_in(*group, *one), one->get_description());
    }
    return out;
  }
};

std::string typed_as(const CLI::App& command) {
  return command.get_parent() != nullptr ? "nemuri " + words_of(command) : "nemuri";
}

int bad_usage(const CLI::App& command, const std::string& fault, const std::string& meant) {
  const std::string name = typed_as(command);
  const std::string advice =
      meant.empty() ? "see " + name + " --help" : "did you mean `" + meant + "`?";
  fmt::print(stderr, "{}: {}; {}\n", name, actors::clean(fault), advice);
  return kBadUsage;
}

// A word may also be the second word of a command, such as `test` for `power test`.
std::string nearest_command(const CLI::App& group, const std::string& word) {
  Commands known = children_of(group);
  for (const CLI::App* one : offered_by(group))
    known.push_back(one);
  std::vector<std::string> names;
  for (const CLI::App* one : known)
    names.push_back(one->get_name());
  const auto found =
      std::ranges::find(known, drivers::config::nearest(word, names), &CLI::App::get_name);
  return found != known.end() ? typed_as(group) + " " + name_in(group, **found) : "";
}

std::string nearest_option(const CLI::App& command, const std::string& word) {
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options())
    for (const std::string& name : option->get_lnames())
      names.push_back("--" + name);
  return drivers::config::nearest(word.substr(0, word.find('=')), names);
}

}  // namespace

std::string help_of(const CLI::App& command) {
  return HelpFormatter{}.make_help(&command, typed_as(command), CLI::AppFormatMode::Normal);
}

int no_such_command(const CLI::App& group, const std::string& word) {
  if (word == "delete" && words_of(group) == "vm")
    return fail("vm",
                "nemuri deletes no VM; stop it, and then remove it on its host with "
                "`virsh undefine` or the tool that made it",
                kBadUsage);
  return bad_usage(group, "there is no command '" + word + "'", nearest_command(group, word));
}

int wrong_options(const CLI::App& command, const CLI::ParseError& error) {
  for (const std::string& word : command.remaining())
    if (word.starts_with('-') && word != "--")
      return bad_usage(command, "there is no option " + word, nearest_option(command, word));
  return bad_usage(command, error.what(), "");
}

}  // namespace tools::cli
