#include "actors/repair/judge.h"

#include <algorithm>

#include "actors/repair/planner.h"

namespace actors::repair {

namespace {

constexpr auto kCheckDisks =
    "Both copies may have written to its disks, so stop the VM soon, and check them with `qemu-img "
    "check` and fsck.";

std::string hosts_of(const Copies& copies) {
  std::string out;
  for (const Copy* copy : copies)
    out += (out.empty() ? "" : " and ") + copy->host.text;
  return out;
}

class Judge {
 public:
  Judge(const VmFacts& vm, const RepairOptions& options)
      : vm_(vm), options_(options), plan_(vm, options) {}

  Verdict verdict() const {
    if (const auto no = why_wait()) return *no;
    if (options_.keep && !find_on(all_, options_.keep))
      return plan_.refuse("has no copy on {}, so check --keep.", options_.keep->text);
    if (complete_.size() == 1 && !senders_.empty() && !executes(complete_[0]->state) &&
        !options_.keep)
      return give_up(
          fmt::format("is paused on {}, and {} may have the rest of its memory. An I/O "
                      "error can cause this, so check the storage.",
                      hosts_of(complete_), hosts_of(senders_)));
    if (std::ranges::any_of(complete_, &Copy::migrates))
      return plan_.refuse("is being migrated by you or another program. Wait for the end.");
    if (complete_.size() > 1) return runs_twice();
    if (complete_.size() == 1) return parts_.empty() ? runs_once() : runs_beside_parts();
    return parts_.empty() ? plan_.runs_nowhere() : only_parts();
  }

 private:
  std::optional<Verdict> why_wait() const {
    if (vm_.silent)
      return plan_.refuse(
          "may be on {0}, which does not answer. Repair or wake {0}. If it is off for "
          "good, type `nemuri recover {0}{1}`. If it is off, and you recover another host first, "
          "type "
          "`nemuri maintenance --no-wait {0}`, and try again.",
          vm_.silent->text, options_.host_is_off ? " --host-is-off" : "");
    if (vm_.unlisted && complete_.empty() && !options_.host_is_off)
      return plan_.refuse(
          "may run on {0}, which conf.yaml no longer names. If {0} is off, add "
          "--host-is-off.",
          vm_.unlisted->text);
    if (vm_.maybe_back && complete_.empty() && !options_.host_is_off)
      return plan_.refuse(
          "was on {0}, which counts as dead, but no BMC proves that it is still off. If you are "
          "sure that the VM does not run on {0}, add --host-is-off.",
          vm_.maybe_back->text);
    if (vm_.work == Work::migrates) return plan_.refuse("is migrating. Wait for the end.");
    if (vm_.work == Work::repairs)
      return plan_.refuse("is being repaired by nemuri. See nemuri tail.");
    if (vm_.work == Work::starts)
      return plan_.refuse("is being started by nemuri. See nemuri tail.");
    if (std::ranges::count(all_, DomainState::shutting_down, &Copy::state) == 0) return {};
    return plan_.refuse("is shutting down. Try again in a moment.");
  }

  // A paused copy has memory that is older than the disks.
  Verdict runs_twice() const {
    const Copies running = plan_.where(ports::executes);
    const Copy* kept = find_on(complete_, options_.keep);
    if (kept && !executes(kept->state) && !running.empty())
      return plan_.refuse(
          "has run on {} while it was paused on {}. The old memory of the paused copy "
          "would destroy its disks, so keep the copy that runs.",
          hosts_of(running), kept->host.text);
    if (!options_.keep && running.size() == 1 && parts_.empty()) kept = running[0];
    if (kept)
      return plan_.keep_only(*kept, plan_.say("has complete copies on {}. The copy on {} stays. {}",
                                              hosts_of(complete_), kept->host.text, kCheckDisks));
    if (running.empty())
      return give_up(
          fmt::format("is paused on {}, and the memory of each copy may be older than "
                      "the disks.",
                      hosts_of(complete_)));
    return plan_.refuse(
        "runs on {}, which can destroy its disks. nemuri cannot know which copy holds "
        "your work. Look at `nemuri tail --vm {} --since 24h` or at the consoles, then "
        "add --keep HOST.",
        hosts_of(complete_), vm_.name);
  }

  Verdict runs_once() const {
    const Copy& copy = *complete_[0];
    const auto there =
        fmt::format("{} on {}", executes(copy.state) ? "runs" : "is paused", copy.host.text);
    if (all_.size() > 1)
      return plan_.keep_only(
          copy, plan_.say("{}, so its definitions on other hosts are outdated.", there));
    if (copy.persistent) return plan_.say("{}, and needs no recovery.", there);
    if (options_.keep)
      return plan_.keep_only(copy, plan_.say("{} without a permanent definition.", there));
    return plan_.say("{}, and needs no recovery; --keep {} would give it a permanent definition.",
                     there, copy.host.text);
  }

  // Any host can falsely claim to run the VM. So two parts that fit are never destroyed unasked.
  Verdict runs_beside_parts() const {
    const Copy& whole = *complete_[0];
    if (parts_.size() == 1 && parts_[0]->migrates &&
        parts_[0]->state == DomainState::paused_migrating)
      return plan_.refuse(
          "is complete on {0}, and libvirt on {1} still works on a migration of it. Try again in "
          "a moment. If nothing changes for some minutes, type `virsh destroy {2}` on {1}.",
          whole.host.text, parts_[0]->host.text, vm_.name);
    const auto failed = [](const Copy* part) { return is_failed(part->state); };
    if (options_.keep == whole.host ||
        (!options_.keep && !is_pair() && std::ranges::all_of(parts_, failed)))
      return plan_.keep_only(
          whole, plan_.say("is complete on {}, so nobody needs the memory on {}.", whole.host.text,
                           hosts_of(parts_)));
    if (is_pair() && find_on(parts_, options_.keep))
      return {plan_
                  .say("migrates between {}, and has a second copy on {}. {}", hosts_of(parts_),
                       whole.host.text, kCheckDisks)
                  .why,
              {{RepairAction::discard, whole.host}}};
    return plan_.refuse(
        "is complete on {0}, but is also starting or migrating on {1}. If the copy on "
        "{0} is the right one, add --keep {0}.{2}",
        whole.host.text, hosts_of(parts_),
        is_pair() ? " If not, add --keep " + senders_[0]->host.text + "." : "");
  }

  bool is_pair() const { return senders_.size() == 1 && parts_.size() > 1; }

  Verdict only_parts() const {
    const std::string hosts = hosts_of(parts_);
    if (parts_.size() == 1 && (is_failed(parts_[0]->state) || vm_.interrupted))
      return plan_.boot(
          plan_.say("is lost: only {} has a part of its memory. Its disks remain.", hosts));
    if (parts_.size() == 1)
      return give_up("has an incomplete copy on " + hosts +
                     ". Somebody may be starting it, or migrating it from or to a machine outside "
                     "the pool.");
    if (parts_.size() > 2 || !is_pair())
      return give_up("has incomplete copies on " + hosts +
                     ", and nemuri cannot tell whether they belong together.");
    const Copy &source = *senders_[0], &target = *parts_[parts_[0] == &source ? 1 : 0];
    if (runs_in_part(target.state)) return in_postcopy(source, target);
    return give_up(
        fmt::format("has left {}, but has not begun to run on {}. It may still arrive, "
                    "unless QEMU's log on the source says `postcopy failed to start`.",
                    source.host.text, target.host.text));
  }

  Verdict in_postcopy(const Copy& source, const Copy& target) const {
    const auto move = fmt::format("migration from {} to {}", source.host.text, target.host.text);
    if (!is_broken(source.state, target.state) && !vm_.stranded)
      return plan_.refuse("is in a {} that still works. Wait for the end.", move);
    if (options_.give_up) return give_up("is in a broken " + move + ".");
    if (vm_.ran_elsewhere && !find_on(parts_, options_.keep))
      return plan_.refuse(
          "has run on a third host during its {}, so its memory is older than its disks. "
          "Add --give-up to boot it from its disks. Only if that host lies, add --keep "
          "{} to resume the migration.",
          move, target.host.text);
    return {
        plan_.say("is in a broken {}, and both hosts still have their part of its memory.", move)
            .why,
        {{RepairAction::resume, target.host, source.host}}};
  }

  /// `what`: why nemuri is not sure that the VM is lost.
  Verdict give_up(const std::string& what) const {
    if (options_.give_up) return plan_.boot(plan_.say("{} You give up its memory.", what));
    return plan_.refuse(
        "{} If nothing changes for some minutes, add --give-up: the VM then loses its "
        "memory, and boots from its disks.",
        what);
  }

  const VmFacts& vm_;
  const RepairOptions& options_;
  Planner plan_;
  Copies all_ = plan_.where([](DomainState) { return true; });
  Copies complete_ = plan_.where(ports::runs_here);
  Copies parts_ = plan_.where(ports::is_part), senders_ = plan_.where(has_switched);
};

}  // namespace

std::vector<std::string> VmFacts::lost_state() const {
  std::vector<std::string> out = kept ? kept->state_files : std::vector<std::string>{};
  std::erase_if(out, [this](const std::string& file) {
    return std::ranges::contains(kept_state.at_home, file) ||
           std::ranges::contains(kept_state.copied, file);
  });
  return out;
}

Verdict judge(const VmFacts& vm, const RepairOptions& options) {
  return Judge{vm, options}.verdict();
}

// If a host that counts as dead is still on, its VMs run twice.
HostVerdict judge(const HostFacts& host, const RepairOptions& options) {
  using ports::Power;
  const auto is = [&](Liveness life, const char* why) {
    return HostVerdict{life, host.name + why};
  };
  if (host.connected && options.host_is_off)
    return is(Liveness::unclear, " is not off: its libvirt answers.");
  if (host.connected) return is(Liveness::answers, " answers.");
  if (host.agent_reports)
    return is(Liveness::unclear, " is on, because its agent reports. Repair its libvirt.");
  if (host.wakes)
    return is(Liveness::unclear,
              " is being woken. Wait for the result; a maintenance prevents the next attempt.");
  if (host.power == Power::on && host.bmc_is_unproven)
    return is(Liveness::unclear,
              " is on, says a BMC that has not proved that it belongs to this host. If the host is "
              "off, correct or remove the BMC's address in conf.yaml. Do not switch off a server "
              "through this BMC before you have checked its address.");
  if (host.power == Power::on)
    return is(Liveness::unclear, " is on, says its BMC, so its VMs may still run. Switch it off.");
  if (host.sleeps && host.keeps_vms_in_maintenance && !options.host_is_off)
    return {
        Liveness::unclear,
        fmt::format("{0} sleeps, so its VMs cannot leave it. Type `nemuri wake {0}`, and nemuri "
                    "moves them. If it is off for good, add --host-is-off.",
                    host.name)};
  if (host.sleeps && !options.host_is_off)
    return is(Liveness::sleeps, " sleeps, and needs no recovery.");
  if (host.power == Power::asleep)
    return is(Liveness::unclear,
              " is suspended, says its BMC, so its VMs may continue. Switch it off.");
  const bool reads_off = host.power == Power::off && host.powers_off;
  // An earlier proof, or the operator's earlier word, does not show that the host is still off.
  const bool is_still_off = options.host_is_off || (reads_off && !host.bmc_is_unproven);
  if (host.known_dead && is_still_off) return is(Liveness::dead, " already counts as dead.");
  if (host.known_dead)
    return is(Liveness::unclear,
              " counts as dead, but no BMC proves that it is still off. Make sure that nobody has "
              "switched it on, then add --host-is-off.");
  if (reads_off && !host.bmc_is_unproven && host.steady_in == Duration{})
    return is(Liveness::dead, " is off, says its BMC.");
  if (options.host_is_off)
    return is(Liveness::dead, " does not answer, and you say that it is off.");
  if (reads_off && host.bmc_is_unproven)
    return is(
        Liveness::unclear,
        " does not answer. Its BMC says that it is off, but has not proved that it belongs to "
        "this host. Make sure that the host is off, then add --host-is-off.");
  if (reads_off)
    return is(
        Liveness::unclear,
        " does not answer, and its BMC has only just said that it is off, which a BMC also "
        "does when it resets. Try again in a minute, or add --host-is-off if you have cut its "
        "power.");
  return is(Liveness::unclear,
            " does not answer, but no BMC proves that it is off, so its VMs may still run. Cut its "
            "power, then add --host-is-off.");
}

}  // namespace actors::repair
