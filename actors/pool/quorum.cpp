#include "actors/pool/quorum.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/pool/blockers.h"

namespace actors {

namespace {

/// True if the host is known to be off, so it has no vote. A sleeping host counts only if we poll
/// its power: during a network partition it could wake unnoticed. A maintenance alone proves
/// nothing, because `nemuri reboot` begins one, too.
bool is_known_off(const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.state() == HostState::switched_off || actor.power().reads_off()) return true;
  if (actor.record().is_dead()) return true;
  if (actor.state() == HostState::asleep)
    return actor.profile().is_watched() && !why_may_be_on(host);
  return actor.in_maintenance() && actor.record().last_power() == LastPower::switched_off;
}

bool has_address(const Host& host, const std::string& address) {
  const auto& info = host.actor.info();
  if (!info) return false;
  const bool has_list = info->facts && info->facts->addresses;
  return info->address == address ||
         (has_list && std::ranges::count(*info->facts->addresses, address) > 0);
}

std::string why_bmc_is_not_trusted(const Pool& pool, const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.record().trusts_bmc()) return {};
  if (actor.record().doubts_bmc())
    return "its BMC says that it is off, although it answers; check the BMC's address";
  const auto& identity = actor.bmc().identity();
  if (!identity && actor.answers())
    return "its BMC has not answered yet; if this stays, check its address and login";
  if (const Host* owner = identity ? other_owner(pool, host, *identity) : nullptr)
    return "its BMC's address leads to " + owner->name().text + "; correct that address";
  const std::string doubt =
      "its BMC does not report this host's UUID, so it may belong to another server; ";
  if (!actor.may_sleep() || host.limits.why_never_sleeps())
    return doubt +
           "only a wake test proves it, so let the host sleep once, or be ready to type `nemuri "
           "recover " +
           host.name().text + " --host-is-off`";
  return doubt + fmt::format(
                     "check its address; then empty the host with `nemuri maintenance {0}`, "
                     "type `nemuri maintenance --end {0}`, and at once `nemuri power test "
                     "{0}`, which can take half an hour",
                     host.name().text);
}

/// Another host that blocks each restart, because nemuri cannot see whether it runs the VMs.
const Host* lost_host_beside(const Pool& pool, const Host& host) {
  for (const Host* other : pool.in_order()) {
    const HostActor& actor = other->actor;
    const bool is_lost = actor.state() == HostState::unreachable && !actor.connected();
    if (other != &host && is_lost && !actor.in_maintenance() && !had_vms(*other)) return other;
  }
  return nullptr;
}

}  // namespace

// A new controller knows the VMs of a silent host only from its agent's last report.
bool had_vms(const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.record().is_dead()) return false;
  const bool is_new = actor.connection().verified_uri.empty();
  const bool lists_vms = actor.info() && !actor.info()->vms.empty();
  return !host.use.residents.empty() || host.use.moves > 0 || (is_new && lists_vms);
}

Votes votes_on(const Pool& pool, const Host& host) {
  Votes out;
  for (const auto& [id, other] : pool.hosts) {
    if (&other == &host) continue;
    if (!other.actor.connected() && had_vms(other)) out.vms_are_missing = true;
    const HostState state = other.actor.state();
    const bool is_missing = !other.actor.answers() && !is_known_off(other);
    out.answering += other.actor.answers();
    out.missing += is_missing;
    out.in_transit += is_missing && (state == HostState::waking || state == HostState::suspending);
    out.last_loss = std::max(out.last_loss, other.monitor.lost_at());
    out.is_one_lost |=
        is_missing && (state == HostState::unreachable || state == HostState::faulty);
  }
  return out;
}

std::vector<ports::Witness> witnesses_of(const Pool& pool, const Host& host) {
  const auto& info = host.actor.info();
  if (!info || !info->facts || !info->facts->witnesses) return {};
  std::vector<ports::Witness> out = *info->facts->witnesses;
  std::erase_if(out, [&](const ports::Witness& witness) {
    return std::ranges::any_of(
        pool.hosts, [&](const auto& other) { return has_address(other.second, witness.address); });
  });
  return out;
}

const Host* other_owner(const Pool& pool, const Host& host, const ports::BmcIdentity& bmc) {
  if (bmc.uuid.empty() || names_machine(bmc.uuid, host.actor.record().machine())) return nullptr;
  for (const auto& [id, other] : pool.hosts)
    if (names_machine(bmc.uuid, other.actor.record().machine())) return &other;
  return nullptr;
}

std::string why_no_failover(const Pool& pool, const Host& host) {
  if (pool.settings.manager) return "another manager owns its VMs";
  if (!host.actor.config().reads_power) return "nemuri cannot read its power state";
  if (!host.actor.profile().powers_off())
    return "its BMC may report a suspend as off; set `sleep_mode: poweroff`";
  return {};
}

std::string why_not_covered(reactor::Instant now, const Pool& pool, const Host& host) {
  if (std::string why = why_no_failover(pool, host); !why.empty()) return why;
  if (const auto said = host.monitor.said(); said && had_vms(host)) return to_text(*said);
  const bool was_checked = host.actor.record().bmc_is_right().has_value();
  if (!host.actor.answers()) return was_checked ? why_bmc_is_not_trusted(pool, host) : "";
  if (std::string why = why_bmc_is_not_trusted(pool, host); !why.empty()) return why;
  if (const Host* lost = had_vms(host) ? lost_host_beside(pool, host) : nullptr)
    return fmt::format(
        "{0} does not answer, and could hide a copy of its VMs; repair {0}, or switch "
        "it off and type `nemuri maintenance --no-wait {0}`",
        lost->name().text);
  if (pool.settings.power.on_failure != OnFailure::fence) return {};

  const std::string hangs = "if it hangs, its power stays on, because ";
  if (const auto& identity = host.actor.bmc().identity(); identity && !identity->cuts_power)
    return hangs + "its power state is not read by `ipmi` or `redfish`";
  Votes votes = votes_on(pool, host).without_transit();
  votes.answering = std::max<std::int64_t>(votes.answering, 1);  // nemuri would wake a host
  if (votes.is_quorum(host.monitor.has_witness(now))) return {};
  if (votes.vms_are_missing || votes.is_one_lost)
    return hangs + "too many other hosts do not answer, and may be on; repair those first";
  if (votes.missing > 0)
    return hangs + "too many hosts sleep whose power state nemuri cannot read; give them a BMC";
  const std::string doubt = hangs + "nemuri could not tell that from a fault of its own network: ";
  if (witnesses_of(pool, host).empty())
    return doubt +
           "its agent names no witness; upgrade an agent of release 1.0, or keep three hosts awake";
  return doubt +
         "neither the host's gateway (TCP port 53) nor an NFS server outside the pool answers; "
         "keep three hosts awake, or let the gateway accept that port; nemuri asks every five "
         "minutes";
}

}  // namespace actors
