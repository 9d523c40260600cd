// The requests of `nemuri reboot`. Source: design.md §14.
#include <fmt/ranges.h>

#include "actors/base/text.h"
#include "actors/commands/departures.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/views/status.h"

namespace actors::commands {

namespace {

// The controller and the servers of a cluster survive the loss of one machine. Storage may not.
bool serves_storage(const Host& host) {
  constexpr std::array kOthers{std::string_view{ports::kControllerDuty}, "redis"sv, "valkey"sv,
                               "corosync"sv, "pacemaker"sv};
  const auto& info = host.actor.info();
  return info && info->facts && std::ranges::any_of(info->facts->duties, [&](const auto& duty) {
           return std::ranges::none_of(kOthers,
                                       [&](auto other) { return duty.starts_with(other); });
         });
}

std::vector<HostId> all_hosts(const Pool& pool, std::vector<std::string>& messages) {
  std::vector<HostId> out;
  for (const Host* host : pool.in_order()) {
    const std::string& name = host->name().text;
    std::string why = why_stays_away(*host);
    if (host->actor.in_maintenance()) why = name + " is in maintenance";
    if (why.empty() && serves_storage(*host))
      why = fmt::format("{0} serves storage: {1}; `nemuri reboot {0}` reboots it anyway", name,
                        host->actor.duties());
    why.empty() ? out.push_back(host->name()) : messages.push_back("skipped: " + why);
  }
  return out;
}

// The operator's command may give the other hosts of this reboot a newer QEMU.
Departures departures_in(const Context& context, const input::RebootAsked& reboot,
                         const Host& host) {
  ClusterView cluster{context.now, context.pool};
  for (HostView& other : cluster.hosts()) {
    const bool may_upgrade =
        reboot.has_command && std::ranges::count(reboot.hosts, other.host->name()) > 0;
    other.usable &= other.host != &host && (may_upgrade || !has_older_qemu(*other.host, host));
  }
  return departures_from(context, cluster, host);
}

// Each host counts with the VMs that it has now. Their targets depend on the earlier turns.
Accepted rehearse_reboot(const Context& context, input::RebootAsked reboot,
                         const std::vector<std::string>& skipped) {
  std::ranges::stable_sort(reboot.hosts, {}, std::bind_front(reboot_rank, std::cref(context.pool)));
  Accepted out{.answer = {.messages = {"The hosts can reboot, in this order:"}}};
  std::vector<std::string>& lines = out.answer.messages;
  for (const HostId& id : reboot.hosts) {
    const Host& host = context.pool.hosts.at(id);
    Departures found = departures_in(context, reboot, host);
    found.wakes.clear();
    const char* wakes = host.actor.state() == HostState::awake ? "" : "it would wake first; ";
    lines.push_back(fmt::format("  {}: {}{}", id.text, wakes, summary_of(found)));
  }
  lines.append_range(skipped);
  if (context.pool.settings.dry_run)
    lines.emplace_back(
        "The pool is in a dry run, so no host reboots before `nemuri pool dry-run off`.");
  lines.emplace_back("Nothing was changed.");
  return out;
}

Decision begin_reboot(const Context& context, input::RebootAsked reboot, bool only_rehearses) {
  const Pool& pool = context.pool;
  if (pool.reboot.current())
    return refusal("another reboot is at work: " + pool.reboot.activity() +
                   "; add --continue or --cancel");
  if (pool.settings.dry_run && !only_rehearses)
    return refusal("this is a dry run; to end it, type nemuri pool dry-run off");
  if (!context.reconciler.synced())
    return reactor::Error{reactor::Errc::busy, "it still looks for the hosts"};
  if (auto unknown = unknown_host(pool, reboot.hosts)) return *std::move(unknown);
  Accepted out;
  std::ranges::sort(reboot.hosts);
  reboot.hosts.erase(std::unique(reboot.hosts.begin(), reboot.hosts.end()), reboot.hosts.end());
  if (reboot.hosts.empty()) reboot.hosts = all_hosts(pool, out.answer.messages);
  if (reboot.hosts.empty())
    return refusal(fmt::format("no host is left; {}", fmt::join(out.answer.messages, "; ")));
  std::vector<std::string> staying;
  for (const HostId& id : reboot.hosts) {
    if (const std::string why = why_stays_away(pool.hosts.at(id)); !why.empty())
      return refusal(why);
    if (pool.hosts.at(id).actor.in_maintenance())
      return refusal(id.text +
                     " is in maintenance, and would get VMs after its reboot; first type: nemuri "
                     "maintenance --end " +
                     id.text);
    staying.append_range(departures_in(context, reboot, pool.hosts.at(id)).staying);
    const Inhibitor* inhibitor = forbids_reboot(pool, pool.hosts.at(id));
    if (staying.empty() && inhibitor && inhibitor->is_deliberate())
      return refusal(fmt::format("nothing was done, because {} is {}; see nemuri status", id.text,
                                 to_text(inhibitor->reason())));
  }
  if (!staying.empty())
    return refusal(
        fmt::format("nothing was done, because these VMs cannot leave; stop them, or leave their "
                    "hosts out: {}",
                    fmt::join(staying, "; ")));
  if (only_rehearses) return rehearse_reboot(context, std::move(reboot), out.answer.messages);
  out.inputs.emplace_back(std::move(reboot));
  return out;
}

std::string why_not_resume(const Pool& pool, const api::Reboot& request) {
  const RebootPlan& plan = pool.reboot.plan();
  if (plan.has_command && !request.has_command)
    return "this reboot runs a command for each host; give it again, after --";
  const auto host = pool.hosts.find(plan.left.front());
  return plan.is_active() || host == pool.hosts.end() ? "" : why_stays_away(host->second);
}

}  // namespace

Decision accept(const Context& context, const api::Reboot& request) {
  const RebootPlan& plan = context.pool.reboot.plan();
  input::RebootAsked asked{request.action, request.hosts, request.client, request.has_command,
                           request.why};
  if (request.action == RebootAction::begin)
    return begin_reboot(context, std::move(asked), request.dry_run == true);
  if (request.dry_run == true) return refusal("only the beginning of a reboot has a dry run");
  if (plan.step == RebootStep::done) return refusal("no reboot is at work");
  Accepted out{{std::move(asked)}};
  const std::string& host = plan.left.front().text;
  if (request.action == RebootAction::resume) {
    if (const std::string why = why_not_resume(context.pool, request); !why.empty())
      return refusal(why);
  } else if (request.action == RebootAction::cancel) {
    const auto held = context.pool.hosts.find(plan.left.front());
    if (plan.step > RebootStep::drain && held != context.pool.hosts.end() &&
        held->second.actor.in_maintenance())
      out.answer.messages.push_back(
          host + " stays in maintenance; when it is fit, type: nemuri maintenance --end " + host);
  } else if (request.client != plan.client || request.hosts != std::vector{plan.left.front()}) {
    return refusal("the reboot does not wait for this result");
  }
  return out;
}

reactor::Result<api::RebootStatus> reboot_status(const Context& context) {
  if (const auto& why = context.reconciler.why_not_leading())
    return reactor::Error{reactor::Errc::busy, "nemuri cannot act now: " + *why};
  const RollingReboot& reboot = context.pool.reboot;
  api::RebootStatus out{reboot.plan(), reboot.activity()};
  if (!reboot.current()) return out;
  if (const auto host = context.pool.hosts.find(*reboot.current());
      host != context.pool.hosts.end()) {
    if (out.plan.step == RebootStep::drain) add_what_is_left(context, host->second, out.waits_for);
    const Inhibitor* inhibitor = forbids_reboot(context.pool, host->second);
    if (inhibitor && host->second.use.residents.empty() && out.plan.step <= RebootStep::reboot)
      out.waits_for.push_back(host->first.text + " is " + to_text(inhibitor->reason()));
    const Rejection* not_ready = host->second.actor.rejections().why_not_ready();
    if (not_ready && out.plan.step == RebootStep::check) out.waits_for.push_back(not_ready->why);
  }
  if (const auto waits = pool_waits(context.now, context.reconciler))
    out.waits_for.push_back(waits->why);
  if (context.pool.settings.dry_run) out.waits_for.emplace_back("the end of the dry run");
  return out;
}

}  // namespace actors::commands
