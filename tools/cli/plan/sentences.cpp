#include "tools/cli/plan/sentences.h"

#include <fmt/format.h>

#include "actors/base/text.h"
#include "tools/cli/plan/words.h"
#include "tools/daemon/projection_text.h"

namespace tools::cli {

namespace {

using namespace std::chrono_literals;
using planning::Remedy;

std::string hosts_sentence(const planning::Picture& picture, const PlanAnswer& answer,
                           const planning::Level& usual) {
  const planning::Projection& found = answer.projection;
  std::vector<std::string> sleepers;
  actors::Kib memory;
  for (const PlannedHost& host : answer.hosts) {
    if (host.sleeps) sleepers.push_back(host.name.text);
    memory += host.memory_of_vms;
  }
  const std::int64_t vms = std::ssize(picture.scenario.vms);
  std::string out =
      vms == 0
          ? "No VM runs on the hosts."
          : fmt::format(
                "The {} with {} and a load of {} cores need{} {} of the {}.", counted(vms, "VM"),
                gib_text(memory),
                fmt::format("{:.1f}", static_cast<double>(usual.load_of(picture).count) / 1'000),
                vms == 1 ? "s" : "", found.usually_awake, counted(found.hosts, "host"));
  out += sleepers.empty() ? " No host would sleep at that load."
                          : " " + some_names(sleepers) + " would sleep.";
  if (found.fewest_awake < found.most_awake)
    out += fmt::format(" From quiet to busy times, {} to {} hosts would be awake.",
                       found.fewest_awake, found.most_awake);
  return out;
}

std::string evidence_sentence(const PlanSource& source) {
  const reactor::Duration watched = source.picture.watched;
  const char* better = source.has_joined ? "Ask again tomorrow" : "Add `--watch 24h`";
  if (watched == reactor::Duration{} && !source.has_joined)
    return "No load was measured yet, so all VMs count as idle, and the real saving may be "
           "smaller.";
  if (watched >= 20h) return fmt::format("This rests on the load of {}.", period_text(watched));
  return fmt::format(
      "This rests on the load of only {}, which is weak evidence for a year. {}, or give `--loads "
      "FILE` from your monitoring.",
      period_text(std::max<reactor::Duration>(watched, 1s)), better);
}

/// The subject of a sentence, and what the operator must know to do it.
struct RemedyWords {
  std::string change;
  std::string how{};
};

RemedyWords words_for(const PlanSource& source, Remedy remedy,
                      const std::vector<std::string>& subjects) {
  const std::string vms =
      subjects.size() == 1 ? "this VM" : "these " + counted(std::ssize(subjects), "VM");
  const std::string model =
      source.common_model.empty()
          ? ""
          : "All hosts can run " + actors::as_name(source.common_model) + ". ";
  switch (remedy) {
    case Remedy::cpu_model:
      return {"giving " + vms + " one CPU model",
              model + "`nemuri doctor` prints the commands" +
                  (source.has_joined ? "." : " after the join.")};
    case Remedy::shared_storage:
      return {
          "putting the disks of " + vms + " on shared storage",
          source.has_joined ? "" : "If they are shared already, say so with `--shared FOLDER`."};
    case Remedy::local_disks:
      return {"letting nemuri move " + vms + " with their local disks",
              "Set `migration.local_disks: true`. The first moves copy all data, which may take "
              "hours."};
    case Remedy::bridged_network:
      return {"giving " + vms + " a network that is bridged to the LAN",
              "A rule with `allow` lets a VM move with its present network."};
    case Remedy::no_host_devices:
      return {"removing the devices and settings that tie " + vms + " to a host", ""};
    case Remedy::same_software: return {"giving all hosts a QEMU that can run " + vms, ""};
    case Remedy::no_exclusions:
      return {"letting nemuri move " + vms, "Now `exclude`, a label or an inhibitor forbids that."};
    case Remedy::no_rules: return {"dropping the rules for " + vms};
    case Remedy::no_spares:
      return {"keeping no spare host awake",
              "That is `power.failover_hosts` and `power.reserve_hosts`."};
    case Remedy::no_minimum: return {"dropping `min_hosts` from the schedule"};
    case Remedy::all_may_sleep:
      return {subjects.size() == 1
                  ? "allowing this host to sleep"
                  : "allowing these " + counted(std::ssize(subjects), "host") + " to sleep"};
    case Remedy::reclaim:
      return {"`memory.reclaim`", "It moves the cold memory of guests to an SSD."};
  }
  return {};
}

std::string effect_of(const planning::Gain& gain) {
  const std::string saves =
      "save about " + daemon::kwh_text(planning::joules_of_year(gain.saves)) + " a year";
  if (gain.more_asleep <= 0) return "would " + saves;
  return fmt::format("would let {} more host{} sleep, and {}",
                     gain.more_asleep == 1 ? "one" : std::to_string(gain.more_asleep),
                     gain.more_asleep == 1 ? "" : "s", saves);
}

HostLoss facts_of(const planning::Loss& loss) {
  HostLoss out{loss.hosts, loss.is_survived(), {}, loss.lacks_cpu()};
  for (const planning::Loss::Stranded& one : loss.stranded)
    out.stranded.push_back(one.vm);
  return out;
}

std::string names_of(const std::vector<actors::HostId>& hosts) {
  std::vector<std::string> names(hosts.size());
  std::ranges::transform(hosts, names.begin(), &actors::HostId::text);
  return and_list(names);
}

std::string cpu_of(const planning::Loss& loss) {
  const std::string peak = actors::cores_text(loss.peak_load),
                    admitted = actors::cores_text(loss.admitted_cpu);
  if (!loss.confined_to.empty())
    return fmt::format(
        "The VMs that could then run only on {} have used up to {} cores, and nemuri admits {} "
        "there.",
        names_of(loss.confined_to), peak, admitted);
  return fmt::format(
      "The highest load that was seen is {} cores, and nemuri admits {} on the other hosts.", peak,
      admitted);
}

std::string duty_sentences(const PlanSource& source, const auto& is_meant) {
  std::string out;
  for (const auto& [host, duties] : source.duties)
    if (is_meant(host))
      out += fmt::format(" Other machines also need {}: {}.", host.text, actors::clean(duties));
  return out;
}

// What these hosts have besides VMs that run.
std::string rest_of(const PlanSource& source, const std::vector<actors::HostId>& hosts) {
  if (!source.has_joined)
    return " VMs that are shut off, and services such as NFS, are not counted.";
  const auto is_meant = [&](const auto& host) { return std::ranges::contains(hosts, host); };
  std::string out = duty_sentences(source, is_meant);
  for (const auto& [host, vms] : source.shut_off)
    if (is_meant(host))
      out += fmt::format(" {} also has {} that {} shut off.", host.text, counted(vms, "VM"),
                         vms == 1 ? "is" : "are");
  return out;
}

// "2 VMs would find no other host: a and b. For a: why."
std::string trouble_of(const planning::Loss& loss) {
  if (loss.stranded.empty())
    return "all VMs would find another host, but not enough CPU. " + cpu_of(loss);
  const planning::Loss::Stranded& first = loss.stranded.front();
  const std::string cause = actors::clean(first.why);
  if (loss.stranded.size() == 1)
    return fmt::format("{} would find no other host: {}.", actors::as_name(first.vm), cause);
  return fmt::format("{} would find no other host: {}. For {}, the cause is: {}.",
                     counted(std::ssize(loss.stranded), "VM"), some_names(facts_of(loss).stranded),
                     actors::as_name(first.vm), cause);
}

std::string at_most(std::int64_t vms) {
  return (vms >= planning::Room::kMaxVms ? "at least " : "") + daemon::grouped(vms);
}

}  // namespace

std::vector<std::string> summary_of(const PlanSource& source, const PlanAnswer& answer,
                                    const planning::Level& usual) {
  return {hosts_sentence(source.picture, answer, usual),
          daemon::saving_sentence(answer.projection, source.energy), evidence_sentence(source)};
}

Obstacle obstacle_of(const PlanSource& source, const planning::Gain& gain) {
  Obstacle out{gain.remedies, gain.more_asleep, planning::joules_of_year(gain.saves)};
  if (gain.remedies.size() > 1) {
    std::vector<std::string> changes;
    for (const Remedy remedy : gain.remedies) {
      const std::vector<std::string> subjects = subjects_of(source.picture, remedy);
      changes.push_back(words_for(source, remedy, subjects).change +
                        (subjects.empty() ? "" : " (" + some_names(subjects) + ")"));
    }
    out.text =
        fmt::format("Together, these changes {}: {}.", effect_of(gain), fmt::join(changes, "; "));
    return out;
  }
  out.subjects = subjects_of(source.picture, gain.remedies.front());
  auto [change, how] = words_for(source, gain.remedies.front(), out.subjects);
  change.front() = static_cast<char>(std::toupper(change.front()));
  out.text = fmt::format("{} {}{}.{}", change, effect_of(gain),
                         out.subjects.empty() ? "" : ": " + some_names(out.subjects),
                         how.empty() ? "" : " " + how);
  return out;
}

HostLoss fatal_loss_of(const planning::Loss& loss) {
  HostLoss out = facts_of(loss);
  out.text = fmt::format("Without {}, {}", names_of(loss.hosts), trouble_of(loss));
  return out;
}

std::string survival_of(const PlanSource& source, const PlanAnswer& answer) {
  if (!answer.fatal_losses.empty())
    return fmt::format("The pool does not survive the loss of {} of its {}:",
                       answer.fatal_losses.size(), counted(std::ssize(answer.hosts), "host"));
  const bool needs_boot = source.picture.scenario.settings.power.failover_hosts == 0 &&
                          answer.projection.fewest_awake < answer.projection.hosts;
  const std::string duties = duty_sentences(source, [&](const actors::HostId& host) {
    return std::ranges::contains(answer.hosts, host, &PlannedHost::name);
  });
  return fmt::format(
      "{}{}{}",
      duties.empty()
          ? "The pool survives the loss of any one host: its VMs can start on the others."
          : "The VMs of any one host have room on the others.",
      duties,
      needs_boot ? " A host that sleeps may have to boot first, unless you set "
                   "`power.failover_hosts: 1`."
                 : "");
}

HostLoss retirement_of(const PlanSource& source, const planning::Loss& loss) {
  HostLoss out = facts_of(loss);
  const std::string hosts = names_of(loss.hosts), rest = rest_of(source, loss.hosts);
  if (!out.fits)
    out.text = fmt::format("No, you cannot retire {} yet: {}", hosts, trouble_of(loss));
  else if (source.has_joined && !rest.empty())
    out.text = fmt::format("The VMs that run fit without {}. {}{}", hosts, cpu_of(loss), rest);
  else
    out.text = fmt::format("Yes, you can retire {}: all VMs find another host. {}{}", hosts,
                           cpu_of(loss), rest);
  if (out.fits && loss.is_tight)
    out.text += " Memory is tight, so move the largest VMs first, with `nemuri migrate`.";
  return out;
}

std::string reply_on_room(const MoreVms& fit, const planning::Room& room, bool has_example) {
  const std::string size =
      fmt::format("with {} and {}", counted(fit.vcpus, "vCPU"), gib_text(fit.memory));
  std::string out = fit.count == 0
                        ? fmt::format("No more VM {} fits.", size)
                        : fmt::format("Room is left for {} more VM{} {}.", at_most(fit.count),
                                      fit.count == 1 ? "" : "s", size);
  const std::string load =
      fmt::format("if each uses {} cores, as your VMs do for their size at the highest load",
                  actors::cores_text(room.cpu_of_each));
  if (fit.by_cpu < fit.by_memory)
    out += fmt::format(" CPU is the limit, {}; the memory would hold {}.", load,
                       at_most(fit.by_memory));
  else if (fit.count < planning::Room::kMaxVms)
    out += has_example ? " The limit is memory, or a rule for that VM." : " Memory is the limit.";
  if (fit.with_spare && fit.count > 0)
    out += fmt::format(" With up to {} of them, the pool still survives the loss of any one host.",
                       daemon::grouped(*fit.with_spare));
  return out;
}

std::string reply_on_change(const planning::Projection& before, const planning::Projection& after) {
  return fmt::format(
      "Today, {} of {} would be awake at the usual load. The rest of this answer is about the "
      "changed pool, with {} of {}.",
      before.usually_awake, counted(before.hosts, "host"), after.usually_awake, after.hosts);
}

}  // namespace tools::cli
