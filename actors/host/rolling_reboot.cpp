#include "actors/host/rolling_reboot.h"

#include <fmt/format.h>

#include "actors/base/text.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr std::chrono::minutes kNoVmLeaves{60};  // a backup may keep a VM in place for a while
constexpr std::chrono::minutes kStorageComes{5};

std::string names_of(const auto& hosts) {
  std::string out;
  for (const HostId& host : hosts)
    out += ' ' + host.text;
  return out;
}

}  // namespace

RebootOutcome RollingReboot::on(Instant now, const input::RebootAsked& request) {
  const bool awaits_command = plan_.step == RebootStep::command;
  switch (request.action) {
    case RebootAction::begin:
      if (plan_.is_active() || request.hosts.empty()) return {};
      plan_ = {.left = request.hosts, .client = request.client, .has_command = request.has_command};
      enter(now, RebootStep::wake);
      return {.line = Reason{ReasonCode::reboot_begun, {std::ssize(plan_.left)}}};
    case RebootAction::resume:
      plan_.client = request.client;
      plan_.has_command |= request.has_command;
      return plan_.step == RebootStep::stopped ? enter(now, RebootStep::wake) : RebootOutcome{};
    case RebootAction::cancel: return cancel();
    case RebootAction::succeeded:
      return awaits_command ? enter(now, RebootStep::reboot) : RebootOutcome{};
    case RebootAction::failed: return awaits_command ? stop(request.why) : RebootOutcome{};
  }
  return {};
}

// The operator's command has no limit here, because its client has one. It may also restart libvirt
// or the agent.
RebootOutcome RollingReboot::on(Instant now, const RebootFacts& facts) {
  if (!facts.may_act) since_ = now;
  if (!facts.may_act || plan_.step == RebootStep::command) return {};
  if (facts.state == HostState::faulty || facts.state == HostState::switched_off)
    return stop(fmt::format("it is {}; see nemuri tail", name_of(facts.state)));
  if (plan_.step == RebootStep::drain) return drain(now, facts);
  if (plan_.step == RebootStep::reboot) return reboot(now, facts);
  if (plan_.step == RebootStep::check) return check(now, facts);
  if (facts.answers) return enter(now, RebootStep::drain);
  return now - since_ < kRebootTimeout ? RebootOutcome{} : stop("it does not answer");
}

RebootOutcome RollingReboot::drain(Instant now, const RebootFacts& facts) {
  if (facts.answers && facts.vms == 0 && facts.inhibited.empty())
    return enter(now, plan_.has_command ? RebootStep::command : RebootStep::reboot);
  if (std::exchange(vms_, facts.vms) > facts.vms) since_ = now;
  if (now - since_ < kNoVmLeaves) return {};
  if (!facts.inhibited.empty()) return stop("it is " + facts.inhibited);
  return stop(facts.answers ? "no VM has left it for " + age_text(kNoVmLeaves)
                            : "it does not answer");
}

// A boot during the operator's command may have come too early, so it does not count.
RebootOutcome RollingReboot::reboot(Instant now, const RebootFacts& facts) {
  if (facts.answers && plan_.boot.text.empty()) plan_.boot = facts.boot;
  if (facts.answers && facts.boot != plan_.boot) return enter(now, RebootStep::check);
  if (now - since_ < kRebootTimeout) return {};
  if (facts.answers && !facts.inhibited.empty()) return stop("it is " + facts.inhibited);
  return stop(facts.answers ? "it has not rebooted; see nemuri tail"
                            : "it has not returned; look at its console");
}

RebootOutcome RollingReboot::check(Instant now, const RebootFacts& facts) {
  if (!facts.answers || !facts.is_checked || !facts.why_not_ready.empty()) {
    if (now - since_ < kStorageComes * (facts.why_not_ready.empty() ? 2 : 1)) return {};
    return stop(facts.why_not_ready.empty() ? "it does not answer" : facts.why_not_ready);
  }
  const HostId host = plan_.done.emplace_back(plan_.left.front());
  plan_.left.erase(plan_.left.begin());
  enter(now, plan_.left.empty() ? RebootStep::done : RebootStep::wake);
  return {host, Reason{ReasonCode::reboot_passed, {std::ssize(plan_.left)}, host.text}};
}

RebootOutcome RollingReboot::enter(Instant now, RebootStep step) {
  plan_.step = step;
  plan_.boot = {};
  plan_.why.clear();
  since_ = now;
  return {.line = needs_operator()};
}

std::optional<Reason> RollingReboot::needs_operator() const {
  if (plan_.step == RebootStep::stopped) return why_stopped();
  if (plan_.step != RebootStep::command) return std::nullopt;
  return Reason{.code = ReasonCode::reboot_awaits_command, .about = current()->text};
}

// Until the operator's command begins, the host is as good as before.
std::optional<HostId> RollingReboot::untouched_host() const {
  return plan_.step == RebootStep::drain ? std::optional{*current()} : std::nullopt;
}

RebootOutcome RollingReboot::stop(std::string why) {
  const auto untouched = untouched_host();
  plan_.why = std::move(why);
  if (holds(*current()) && !untouched)
    plan_.why +=
        "; it stays in maintenance until `nemuri maintenance --end " + current()->text + "`";
  plan_.step = RebootStep::stopped;
  return {untouched, why_stopped()};
}

RebootOutcome RollingReboot::cancel() {
  if (plan_.step == RebootStep::done) return {};
  const auto untouched = untouched_host();
  plan_.why = "not rebooted:" + names_of(plan_.left);
  plan_.step = RebootStep::done;
  return {untouched, Reason{.code = ReasonCode::reboot_cancelled, .detail = plan_.why}};
}

Reason RollingReboot::why_stopped() const {
  const std::string command = plan_.has_command ? " -- COMMAND" : "";
  const auto others = std::span{plan_.left}.subspan(1);
  return {.code = ReasonCode::reboot_stopped,
          .about = plan_.left.front().text,
          .detail = fmt::format("{}. To try it again, type `nemuri reboot --continue{}`. To go on "
                                "without it, type `nemuri reboot{}`",
                                plan_.why, command,
                                others.empty() ? " --cancel" : names_of(others) + command)};
}

std::string RollingReboot::activity() const {
  constexpr std::array kWords{"is next", "is emptied", "waits for the command", "reboots",
                              "is checked"};
  if (plan_.step == RebootStep::stopped) return to_text(why_stopped());
  if (!current()) return {};
  return fmt::format("{} {} (host {} of {})", current()->text,
                     kWords.at(static_cast<std::size_t>(plan_.step)), plan_.done.size() + 1,
                     plan_.done.size() + plan_.left.size());
}

}  // namespace actors
