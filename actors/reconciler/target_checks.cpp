#include "actors/reconciler/target_checks.h"

#include <algorithm>

namespace actors {

using enum ReasonCode;
using preflight::Finding;

namespace {

constexpr Duration kProbeAgain{500};

std::optional<std::vector<ports::TcpPort>> ports_of(const Pool& pool, const HostId& target) {
  const Host& host = pool.hosts.at(target);
  if (!host.actor.info()) return std::nullopt;
  auto out = preflight::ports_to_check(*host.actor.info(), pool.libvirt_uri(host));
  if (out.empty()) return std::nullopt;
  return out;
}

}  // namespace

std::optional<TargetChecks::Passed> TargetChecks::check(const VmId& vm) {
  const VmActor& actor = pool_.vms.at(vm).actor;
  Check& check = find_or_begin(vm, actor.target());
  const auto verdict = advance(check);
  if (!verdict) return std::nullopt;
  if (verdict->no) {
    fail(check, *verdict->no);
    return std::nullopt;
  }
  record(check, std::nullopt);
  pool_.vms.at(vm).qemu_differs = std::ranges::any_of(check.at_source->resources, ports::may_differ,
                                                      &ports::ResourceStatus::condition);
  if (!verdict->no_postcopy) return Passed{verdict->mode, {}, verdict->copies_disks};
  return Passed{ports::MigrationMode::precopy, verdict->no_postcopy->what, verdict->copies_disks};
}

TargetChecks::Check& TargetChecks::find_or_begin(const VmId& vm, const HostId& target) {
  const Check first{vm, pool_.vms.at(vm).actor.host(), target, context_.now};
  Check& check = checks_.try_emplace(first.key(), first).first->second;
  check.wanted = true;
  return check;
}

void TargetChecks::end_tick() {
  for (auto next = checks_.begin(); next != checks_.end();) {
    const auto check = next++;
    if (std::exchange(check->second.wanted, false)) continue;
    open_probes_.erase(check->second.probe);
    checks_.erase(check);
  }
}

// Each verdict is given once. After it, the check begins again.
std::optional<TargetChecks::Verdict> TargetChecks::advance(Check& check) {
  if (context_.now >= check.restart_at) {
    check.at_source = check.at_target = std::nullopt;
    send(check, check.source, {.id = {}, .vm = check.vm, .ports = ports_of(pool_, check.target)});
  }
  if (!check.probe.text.empty() || !check.at_source) return std::nullopt;
  auto move = pool_.move_to(pool_.hosts.at(check.target), check.vm);
  if (!move) return std::nullopt;
  move->source.probe = &*check.at_source;
  if (check.at_target) move->target.probe = &*check.at_target;
  Verdict verdict{obstacle(*move), why_precopy(*move), safe_mode(*move), copies_disks(*move)};
  if (verdict.no || check.at_target) {
    check.restart_at = context_.now;
    return verdict;
  }
  send(check, check.target, {.id = {}, .resources = resources_of(*check.at_source)});
  return std::nullopt;
}

// A new controller also reads the last answers to its predecessor. So the id contains the epoch.
void TargetChecks::send(Check& check, const HostId& host, ports::Probe probe) {
  const HostActor& to = pool_.hosts.at(host).actor;
  open_probes_.erase(check.probe);
  check.probe.text = probe.id = std::to_string(context_.epoch) + '-' + std::to_string(++probes_);
  open_probes_[check.probe] = check.key();
  check.restart_at = context_.now + ports::kProbeTimeout;
  context_.ask(effect::Probe{
      {host, probe_command(to.boot(), to.epoch_for(context_.epoch), std::move(probe))}});
}

void TargetChecks::take(const input::AgentReply& event) {
  const auto& result = event.reply.probe;
  const auto open = result ? open_probes_.find({result->id}) : open_probes_.end();
  if (open == open_probes_.end()) return;
  Check& check = checks_[open->second];
  if (event.reply.host != (check.at_source ? check.target : check.source)) return;
  (check.at_source ? check.at_target : check.at_source) = result;
  open_probes_.erase(std::exchange(check.probe, {}));
  if (Host* target = pool_.find(check.target)) context_.touch(*target);
}

void TargetChecks::fail(Check& check, const Finding& no) {
  pool_.vms.at(check.vm).last_error = no.what;
  if (may_pass_soon(check, no)) {
    if (++check.failures == 1)
      context_.report(check.vm, check.source, {.code = check_repeated, .detail = no.what});
    check.at_source = check.at_target = std::nullopt;
    check.restart_at = context_.now + kProbeAgain;
    return;
  }
  Reason why{.code = target_rejected, .about = check.target.text, .detail = with_fix(no)};
  if (check.at_target) {
    record(check, no);
    return vms_.tell(check.vm, Refused{std::move(why)});
  }
  why.code = cannot_leave;
  vms_.tell(check.vm, MoveFailed{std::move(why)});
}

// Storage and networks need some time after a wake. The wait ends before the VM's ticket expires.
bool TargetChecks::may_pass_soon(const Check& check, const Finding& no) const {
  const Duration limit = pool_.settings.backends_come_within();
  if (has_timeout(check.at_target ? *check.at_target : *check.at_source))
    return context_.now < check.began + limit;
  return !no.backend.empty() && context_.now < pool_.hosts.at(check.target).actor.since() + limit;
}

void TargetChecks::record(const Check& check, const std::optional<Finding>& no) {
  Host& host = pool_.hosts.at(check.target);
  Rejections next = host.actor.rejections();
  if (no)
    next.add({check.vm, with_fix(*no), no->backend, context_.now, context_.now});
  else
    next.remove(check.vm, pool_.vms.at(check.vm).attachments.backends);
  set(host, std::move(next), no ? host_tried_again : host_ready);
}

void TargetChecks::set(Host& host, Rejections next, ReasonCode if_ready) {
  host.actor.set_rejections(context_.host_context(), std::move(next), if_ready);
  context_.touch_use(host);
}

// Without this, a reserve that lacks its storage would show the fault only when a VM needs it, and
// the next host would need another boot. A failed check is repeated, so a late mount does little
// harm.
void TargetChecks::check_after_boot(Host& host) {
  Readiness& readiness = host.readiness;
  const auto probe_vms = host.actor.record().probe_vms();
  if (probe_vms.empty() || readiness.boot == host.actor.boot() || !host.actor.answers()) return;
  if (readiness.checked >= probe_vms.size()) {
    readiness = {host.actor.boot()};
    return;
  }
  context_.touch(host);
  const VmId id = probe_vms[readiness.checked];
  const auto vm = pool_.vms.find(id);
  const Host* source = vm == pool_.vms.end() ? nullptr : pool_.find(vm->second.actor.host());
  const bool can_tell = source && source != &host && source->actor.answers() &&
                        vm->second.actor.target().text.empty();
  constexpr Duration kGivenUp{120'000};
  if (can_tell && context_.now - host.actor.since() < kGivenUp) {
    Check& check = find_or_begin(id, host.name());
    const auto verdict = advance(check);
    if (!verdict) return;
    const bool of_host = check.at_target && verdict->no && !verdict->no->backend.empty();
    if (of_host && may_pass_soon(check, *verdict->no)) {
      check.at_source = check.at_target = std::nullopt;
      check.restart_at = context_.now + kProbeAgain * 10;
      return;
    }
    if (of_host) record(check, verdict->no);
  }
  ++readiness.checked;
}

// Checks one VM at a time. While a check is due, the host stays in the work queue.
void TargetChecks::recheck(Host& host) {
  if (host.actor.rejections().all().empty()) return;
  const Rejection first = std::ranges::min(host.actor.rejections().all(), {}, &Rejection::due);
  const auto vm = pool_.vms.find(first.vm);
  const Host* source = vm == pool_.vms.end() ? nullptr : pool_.find(vm->second.actor.host());
  if (!source || source == &host || context_.now >= first.expires()) {
    Rejections next = host.actor.rejections();
    next.remove(first.vm);
    return set(host, std::move(next), host_tried_again);
  }
  context_.queue.set_deadline(host, context_.now < first.due() ? first.due() : first.expires());
  const bool rests = vm->second.actor.target().text.empty();
  if (context_.now < first.due() || !host.actor.answers()) return;
  context_.touch(host);
  if (!rests || !source->actor.answers()) return;
  Check& check = find_or_begin(first.vm, host.name());
  const auto verdict = advance(check);
  if (!verdict) return;
  if (check.at_target) return record(check, verdict->no);
  Rejections next = host.actor.rejections();  // the check said nothing about this host
  next.add({first.vm, first.why, first.backend, first.since, context_.now});
  set(host, std::move(next), host_tried_again);
}

}  // namespace actors
