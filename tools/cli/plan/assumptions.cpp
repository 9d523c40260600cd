#include "tools/cli/plan/assumptions.h"

#include <fmt/format.h>

#include <ranges>

#include "actors/base/text.h"
#include "tools/cli/plan/words.h"
#include "tools/sim/plan/cpu_needs.h"

namespace tools::cli {

namespace {

std::string about_load(const PlanSource& source, const planning::Levels& levels) {
  const auto cores = [](actors::Mcores load) {
    return fmt::format("{:.1f}", static_cast<double>(load.count) / 1'000);
  };
  const std::string unit =
      source.unit ? fmt::format(" The unit of the file is {}.", actors::name_of(*source.unit)) : "";
  const bool has_half_hours = source.loads == LoadSource::history &&
                              source.picture.watched > actors::kSlot * actors::kRecentSlots;
  return fmt::format(
      "Load: the VMs that run now stay as they are, and over a year they use between {} and {} "
      "cores on average. The highest load that was seen is {} cores.{}{}",
      cores(levels.quiet.load_of(source.picture)), cores(levels.busy.load_of(source.picture)),
      cores(planning::cpu_needs_of(source.picture).front().peak), unit,
      has_half_hours
          ? " Each half hour before the last three hours counts with its busiest five minutes."
          : "");
}

std::string about_watts(const planning::Picture& picture) {
  if (picture.guessed_watts.empty())
    return "Watts: the power of a host rises evenly with its load, between the two values of the "
           "table. Cooling is not counted.";
  constexpr actors::ports::Watts kGuess;
  return fmt::format(
      "Watts: each host with ~ uses {} W when idle, {} W at full load, and {} W when off. That is "
      "a guess, so the range is up to {} % wider to each side. "
      "Correct it like `--watts {}=120W,380W`. Cooling is not counted.",
      kGuess.idle / 1'000, kGuess.full / 1'000, kGuess.off / 1'000, planning::kGuessedWattsPct,
      picture.guessed_watts.begin()->text);
}

std::string folders_text(const std::map<std::string, std::int64_t>& folders) {
  std::int64_t disks = 0;
  for (const std::int64_t count : folders | std::views::values)
    disks += count;
  return counted(disks, "disk") + " in " +
         some_names(folders | std::views::keys | std::ranges::to<std::vector>());
}

std::string about_storage(const PlanSource& source) {
  std::string out = "Storage: a read-only connection shows no mounts.";
  if (!source.shared_folders.empty())
    out += fmt::format(" All hosts share the {}.", folders_text(source.shared_folders));
  if (source.local_folders.empty())
    return out + " No VM has a local disk, and all hosts have the VMs' bridges.";
  return out + fmt::format(
                   " Nothing shows that the hosts share the {}, so their VMs stay where they are. "
                   "If that is wrong, add `--shared {}`.",
                   folders_text(source.local_folders),
                   actors::shell_word(actors::clean(source.local_folders.begin()->first)));
}

std::string about_hosts(const planning::Picture& picture) {
  return fmt::format(
      "Hosts: each can be powered off and woken, boots in four minutes, and needs only {} for "
      "itself. "
      "Name a host that serves storage or will run nemuri like `--set 'power.never_sleep=[{}]'`.",
      gib_text(picture.scenario.settings.memory_reserve),
      picture.scenario.hosts.front().plan.name.text);
}

bool counts_on_reclaim(const planning::Picture& picture, const PlanAnswer& answer) {
  return picture.scenario.settings.reclaim ||
         std::ranges::any_of(answer.obstacles, [](const Obstacle& one) {
           return std::ranges::contains(one.remedies, planning::Remedy::reclaim);
         });
}

}  // namespace

std::vector<std::string> assumptions_of(const PlanSource& source, const planning::Levels& levels,
                                        const PlanAnswer& answer) {
  std::vector<std::string> out{about_load(source, levels), about_watts(source.picture)};
  out.push_back(fmt::format(
      "Money: a kWh costs {}, and causes {} g of CO2. `--price` and `--co2` change that.",
      source.energy.price, source.energy.co2_g));
  if (!source.has_joined) {
    out.push_back(about_storage(source));
    out.push_back(about_hosts(source.picture));
  }
  if (!source.in_maintenance.empty())
    out.push_back("Maintenance: it goes on, so no VM runs on " + some_names(source.in_maintenance) +
                  ".");
  out.emplace_back("Memory: each VM counts with its full size.");
  if (counts_on_reclaim(source.picture, answer))
    out.back() += source.has_joined
                      ? " With `memory.reclaim`, each host has swap, and a guest that is not "
                        "measured needs half of its memory."
                      : " With `memory.reclaim`, each host has swap on an SSD, and each guest "
                        "needs half of its memory. Only an agent can measure that.";
  return out;
}

}  // namespace tools::cli
