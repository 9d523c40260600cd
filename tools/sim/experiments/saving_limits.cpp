#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "actors/policy/rules.h"
#include "actors/pool/inhibited.h"
#include "tools/sim/experiments/pool_copy.h"
#include "tools/sim/experiments/shadow.h"

namespace experiments {

namespace {

std::string n_hosts(std::int64_t count) {
  return fmt::format("{} host{}", count, count == 1 ? "" : "s");
}

class SavingLimits {
 public:
  SavingLimits(reactor::Instant now, const actors::Pool& real, const actors::Pool& shadow)
      : now_(now), real_(real), shadow_(shadow) {
    for (const actors::Host* host : shadow.in_order())
      if (host->actor.state() == actors::HostState::awake && real.hosts.contains(host->name()))
        awake_.push_back(host);
  }

  // One host must be awake anyway.
  std::map<std::string, std::string> find() && {
    if (awake_.size() < 2) return {};
    for (const actors::Host* host : awake_)
      examine(*host);
    examine_sizes();
    if (const auto* minimum = keeps_minimum(shadow_);
        minimum && minimum->hosts >= std::ssize(awake_))
      found_["schedule"] = minimum->why;
    return std::move(found_);
  }

 private:
  void examine(const actors::Host& host) {
    const std::string& name = host.name().text;
    if (const std::string why = why_on(host); !why.empty()) found_["host " + name] = name + why;
    if (!host.actor.may_sleep()) return;
    for (const actors::VmId& vm : host.use.residents)
      if (const auto why = why_stays(host, vm))
        found_["vm " + vm.text()] = fmt::format(
            "VM {} keeps {} awake: {}", actors::as_name(shadow_.name_of_vm(vm)), name, *why);
  }

  /// Why the host itself stays awake, to be printed after its name.
  std::string why_on(const actors::Host& host) const {
    const auto is_sleepless = [](const actors::Host* one) { return !one->actor.may_sleep(); };
    const bool empty = host.use.residents.empty();
    if (host.actor.in_maintenance()) return " is in maintenance";
    if (is_sleepless(&host) && (empty || std::ranges::count_if(awake_, is_sleepless) > 1))
      return why_sleepless(real_.hosts.at(host.name()).actor);
    if (host.actor.profile().next_cycle_at) return " has reached `power.max_cycles_per_day`";
    const bool has_own_line = shadow_.settings.power.failover_hosts > 0 || keeps_minimum(shadow_);
    if (!empty || !host.reserve || has_own_line) return {};
    return shadow_.settings.power.reserve == 0
               ? " is a reserve for growing load, because hosts wake slowly"
               : " is a reserve, as `power.reserve_hosts` demands";
  }

  std::string why_sleepless(const actors::HostActor& host) const {
    if (!host.record().duties().empty())
      return " never sleeps, because other machines need it: " + host.record().duties();
    if (never_sleeps(host.config(), real_.settings.power)) return " is in `power.never_sleep`";
    if (host.config().may_sleep) return " has no S3; remove its `sleep_mode`";
    return host.config().wake_methods.empty()
               ? " never sleeps: nemuri has no way to wake it; see `nemuri doctor`"
               : " never sleeps: it has `may_sleep: false`, or its `wake` is faulty";
  }

  // Names an obstacle only if it holds for every other host that is awake.
  std::optional<std::string> why_stays(const actors::Host& home, const actors::VmId& id) const {
    const auto vm = real_.vms.find(id);
    if (vm == real_.vms.end()) return std::nullopt;
    if (const auto why = why_pinned(now_, real_, vm->first)) return to_text(*why);
    std::optional<std::string> why;
    for (const actors::Host* host : awake_) {
      if (host == &home) continue;
      const auto rule = rule_against(shadow_, id, *host, actors::Partners::follow);
      if (!rule) return std::nullopt;
      if (!why) why = why_forbidden(real_.hosts.at(host->name()), id, *rule);
    }
    return why;
  }

  // The shadow also has rules for hosts that cannot run a VM: see PoolCopy.
  std::string why_forbidden(const actors::Host& to, const actors::VmId& vm,
                            const std::string& rule) const {
    const auto no = to.use.residents.contains(vm) ? std::nullopt : real_.obstacle(to, vm);
    if (no) return with_fix(*no);
    if (real_.is_one_way(to, vm))
      return actors::to_text({.code = actors::ReasonCode::no_way_back, .about = to.name().text});
    return actors::to_text(
        {.code = actors::ReasonCode::forbidden, .about = to.name().text, .detail = rule});
  }

  void examine_sizes() {
    actors::Load all;
    for (const auto& [id, vm] : shadow_.vms)
      all = all + shadow_.need_of(id);
    const std::int64_t for_cpu = fewest_hosts(all.cpu, &actors::Load::cpu);
    const std::int64_t for_memory = fewest_hosts(all.memory, &actors::Load::memory);
    if (for_memory > for_cpu)
      found_["memory"] =
          fmt::format("memory is the limit: the VMs need {} for it, but only {} for CPU",
                      n_hosts(for_memory), for_cpu);
    const std::int64_t spares = shadow_.settings.power.failover_hosts;
    if (spares > 0 && std::ssize(awake_) > std::max(for_cpu, for_memory))
      found_["failover"] =
          "`power.failover_hosts` keeps room awake for the VMs of " + n_hosts(spares);
  }

  /// How many of the largest hosts together admit this much.
  template <class Amount>
  std::int64_t fewest_hosts(Amount need, Amount actors::Load::* kind) const {
    std::vector<Amount> sizes;
    for (const actors::Host* host : shadow_.in_order())
      sizes.push_back(host->terms.admission.max.*kind);
    std::ranges::sort(sizes, std::ranges::greater{});
    std::int64_t count = 0;
    for (auto size = sizes.begin(); size != sizes.end() && need.count > 0; ++size, ++count)
      need.count -= size->count;
    return std::max<std::int64_t>(count, 1);
  }

  reactor::Instant now_;
  const actors::Pool &real_, &shadow_;
  std::vector<const actors::Host*> awake_;
  std::map<std::string, std::string> found_;
};

}  // namespace

std::map<std::string, std::string> saving_limits(reactor::Instant now, const actors::Pool& real,
                                                 const actors::Pool& shadow) {
  return SavingLimits{now, real, shadow}.find();
}

}  // namespace experiments
