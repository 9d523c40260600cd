#include "tools/daemon/recover/executor.h"

#include <algorithm>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/xml/domain_xml.h"

namespace recover {

namespace input = actors::input;
using actors::ports::DomainAct;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

namespace {

constexpr std::chrono::minutes kWakeTakes{15}, kControllerFollows{2}, kStartTakes{15};
constexpr auto kChanged =
    "Something has changed since nemuri showed its plan, so it has done nothing. Try again.";

/// All that the operator has confirmed.
std::string fingerprint(const Findings& findings) {
  std::string out =
      fmt::format("{} {}", findings.declares_dead, findings.life.life == Liveness::dead);
  for (const Case& one : findings.cases) {
    if (one.verdict.steps.empty()) continue;
    out += "\n" + one.vm.text();
    for (const Copy& copy : one.facts.copies)
      out += fmt::format(" {} {} {}", copy.host.text, actors::name_of(copy.state), copy.domain_id);
    for (const Step& step : one.verdict.steps)
      out += "\n" + to_text(step, one.facts);
  }
  return out;
}

// If a host is declared dead, on_lost could restart any of its VMs, also those without steps.
input::RecoveryAsked needs_of(const Findings& findings) {
  input::RecoveryAsked out;
  for (const Case& one : findings.cases) {
    if (findings.declares_dead || !one.verdict.steps.empty()) out.vms.insert(one.vm);
    for (const Step& step : one.verdict.steps)
      out.hosts.insert(step.host);
  }
  return out;
}

}  // namespace

void Executor::begin(Question question, Findings confirmed, Progress& progress) {
  progress_ = &progress;
  question_ = std::move(question);
  findings_ = std::move(confirmed);
  const auto dead = findings_.life.life == Liveness::dead ? findings_.host : std::nullopt;
  for (const Case& one : findings_.cases) {
    if (one.verdict.steps.empty()) continue;
    if (work_on(tools_.pool(), one.vm, dead) != Work::none) return end(kChanged);
    if (one.facts.room) question_.rooms[one.vm] = *one.facts.room;
  }
  const input::RecoveryAsked needs = needs_of(findings_);
  tools_.controller.command(needs);
  const auto answers = [this](const HostId& host) { return tools_.pool().connected(host); };
  for (const HostId& host : needs.hosts)
    if (!answers(host)) say("waiting until " + host.text + " is awake");
  wait_until([=] { return std::ranges::all_of(needs.hosts, answers); }, "a host did not wake",
             tools_.loop.now() + kWakeTakes,
             [this](const Outcome& woken) {
               woken.ok() ? look_again() : end("Nothing was done: " + woken.error().detail + ".");
             });
}

void Executor::wait_until(const std::function<bool()>& is_so, const std::string& what,
                          reactor::Instant limit, const Done& done) {
  if (is_so()) return done(Unit{});
  if (tools_.loop.now() >= limit) return done(Error{Errc::unreachable, what + "; see nemuri tail"});
  tools_.loop.after(reactor::Duration{100}, [=, this] { wait_until(is_so, what, limit, done); });
}

void Executor::look_again() {
  surveyor_.look(question_, [this](Findings found) {
    if (fingerprint(found) != fingerprint(findings_)) return end(kChanged);
    findings_ = std::move(found);
    case_ = step_ = 0;
    if (findings_.declares_dead) declare_dead();
    if (std::ranges::all_of(findings_.cases, [this](auto& one) { return back_up(one); })) next();
  });
}

// A VM is created only after its definitions are gone. If that fails, the next try needs the file.
bool Executor::back_up(const Case& one) {
  const auto create = std::ranges::find(one.verdict.steps, Action::create, &Step::action);
  if (create == one.verdict.steps.end() || create->from == HostId{}) return true;
  Definition chosen = one.definitions.at(create->from);
  if (const Definition* kept = tools_.definitions.find(one.vm)) {
    chosen.outdated_on = kept->outdated_on;
    chosen.unmovable = kept->unmovable;
  }
  const auto put = tools_.definitions.put(one.vm, std::move(chosen));
  if (!put.ok()) end("No VM was touched, because " + put.error().detail + ".");
  return put.ok();
}

// The controller forgets the host's VMs now. So the files must say which of them ran.
void Executor::declare_dead() {
  const HostId& host = *findings_.host;
  for (const Case& one : findings_.cases) {
    if (!one.facts.kept) continue;
    Definition kept = one.definitions.at({});
    kept.outdated_on = host;
    if (one.facts.kept_from_dead) kept.runs = one.facts.interrupted;
    keep(one, std::move(kept));
  }
  tools_.controller.command(input::HostDead{host});
  say(host.text + " counts as dead. If it returns, type `nemuri recover " + host.text + "`.");
}

void Executor::next() {
  const auto& cases = findings_.cases;
  for (; case_ < cases.size() && step_ >= cases[case_].verdict.steps.size(); step_ = 0)
    ++case_;
  if (case_ == cases.size()) return end();
  const Case& one = cases[case_];
  if (!tools_.controller.reconciler().leads())
    return end("The controller has stopped leading the pool. Try again when it leads.");
  take(one, one.verdict.steps[step_], [this](const Outcome& outcome) { step_ended(outcome); });
}

// After a failure, the other VMs of a host still get their turn.
void Executor::step_ended(const Outcome& outcome) {
  const Case& one = findings_.cases[case_];
  const std::string what = to_text(one.verdict.steps[step_], one.facts);
  if (outcome.ok())
    say(one.facts.name + ": done: " + what);
  else
    say(one.facts.name + ": FAILED to " + what + ": " + actors::clean(outcome.error().detail));
  if (outcome.ok()) note_new_host(one, one.verdict.steps[step_]);
  progress_->failed |= !outcome.ok();
  step_ = outcome.ok() ? step_ + 1 : one.verdict.steps.size();
  tools_.loop.post([this] { next(); });
}

// The keeper does not replace the definition of a dead host by itself.
void Executor::note_new_host(const Case& one, const Step& step) {
  const Definition* kept = tools_.definitions.find(one.vm);
  if (!kept || (step.action != Action::define && step.action != Action::create)) return;
  Definition moved = one.definitions.at(step.from);
  moved.host = step.host;
  moved.runs = step.action == Action::create;
  moved.outdated_on = kept->outdated_on;
  moved.gone_at.reset();
  keep(one, std::move(moved));
}

void Executor::keep(const Case& one, Definition definition) {
  const auto put = tools_.definitions.put(one.vm, std::move(definition));
  if (!put.ok()) say(one.facts.name + ": " + put.error().detail);
}

void Executor::take(const Case& one, const Step& step, const Done& done) {
  switch (step.action) {
    case Action::resume: return resumer_.resume(one.vm, step.from, step.host, done);
    case Action::destroy:
    case Action::discard:
    case Action::undefine: return remove(one, step, done);
    case Action::persist:
    case Action::define: return define(one, step, done);
    case Action::create:
    case Action::start: return boot(one, step, done);
  }
}

// libvirt may report an error although the domain is gone, so a second look decides.
void Executor::remove(const Case& one, const Step& step, const Done& done) {
  auto& libvirt = tools_.ports.hypervisor;
  const DomainAct act = step.action == Action::destroy   ? DomainAct::destroy
                        : step.action == Action::discard ? DomainAct::discard
                                                         : DomainAct::undefine;
  const auto is_done = [act](const auto& status) {
    return status.ok() && (act == DomainAct::undefine ? status.value().state == DomainState::absent
                                                      : is_gone(status.value().state));
  };
  const auto acted = [=, &libvirt, &one, &step](const Outcome& outcome) {
    libvirt.look_up(step.host, one.vm,
                    [=](const auto& after) { done(is_done(after) ? Outcome{Unit{}} : outcome); });
  };
  libvirt.look_up(step.host, one.vm, [=, &libvirt, &one, &step](const auto& before) {
    if (!before.ok()) return done(before.error());
    if (is_done(before)) return done(Unit{});
    const Copy& seen = *std::ranges::find(one.facts.copies, step.host, &Copy::host);
    if (before.value().domain_id != seen.domain_id && act != DomainAct::undefine)
      return done(Error{Errc::refused, "somebody has started the VM there again"});
    libvirt.act({step.host, one.vm, act}, acted);
  });
}

void Executor::define(const Case& one, const Step& step, const Done& done) {
  const auto defined = [=, this, &one, &step](const Outcome& outcome) {
    if (outcome.ok()) tools_.controller.command(input::DefinitionChosen{one.vm, step.host});
    done(outcome);
  };
  tools_.ports.hypervisor.start(step.host, one.definitions.at(step.from).xml,
                                actors::ports::Definition::only,
                                with_autostart(one, step, defined));
}

// The controller must first see that the VM's copies are gone, and end its migration.
void Executor::boot(const Case& one, const Step& step, const Done& done) {
  const auto is_over = [this, &one] {
    return !tools_.pool().vms.contains(one.vm) && !tools_.pool().migration_of(one.vm);
  };
  wait_until(is_over, "the controller still sees a copy", tools_.loop.now() + kControllerFollows,
             [=, this, &one, &step](const Outcome& over) {
               over.ok() ? start(one, step, done) : done(over);
             });
}

// The controller starts the VM as for `nemuri start` or `nemuri create`, with all their checks.
void Executor::start(const Case& one, const Step& step, const Done& done) {
  started_.reset();
  tools_.controller.command(input::DefinitionChosen{one.vm, step.host});
  if (step.action == Action::start) {
    tools_.controller.command(input::StartAsked{one.vm, step.host});
  } else {
    const Definition& definition = one.definitions.at(step.from);
    const actors::Kib memory = drivers::xml::read_domain(definition.xml)->requirements.memory;
    tools_.controller.keep_definition(one.vm, definition.xml);
    tools_.controller.command(input::CreateAsked{one.vm, step.host, definition.name, memory});
  }
  const Done finish = step.action == Action::start ? done : with_autostart(one, step, done);
  wait_until([this] { return started_.has_value(); }, "it has not started in time",
             tools_.loop.now() + kStartTakes,
             [this, finish](const Outcome& known) { finish(known.ok() ? *started_ : known); });
}

void Executor::note(const actors::Change& change) {
  if (!busy() || case_ >= findings_.cases.size()) return;
  const actors::ReasonCode code = change.reason.code;
  if (change.id != findings_.cases[case_].vm.text()) return;
  if (const auto host = tools_.pool().hosts.find({change.host}); host != tools_.pool().hosts.end())
    for (const auto& [vm, start] : host->second.starts)
      if (vm.text() == change.id && start.waits() && start.waits()->code == code)
        say(findings_.cases[case_].facts.name + ": " + to_text(change.reason));
  if (code == actors::ReasonCode::start_done) started_ = Unit{};
  if (code == actors::ReasonCode::not_started)
    started_ = Error{Errc::refused, change.reason.detail};
}

Executor::Done Executor::with_autostart(const Case& one, const Step& step, Done done) {
  if (!one.definitions.at(step.from).autostart) return done;
  return [=, this, &one, &step](const Outcome& outcome) {
    if (!outcome.ok()) return done(outcome);
    const actors::ports::VmSnapshots flag{{actors::ports::SnapshotKind::autostart, "flag", {}}};
    tools_.ports.hypervisor.restore_snapshots(step.host, one.vm, flag, [=, this](const auto& set) {
      if (!set.ok()) say("the autostart flag is not set: " + actors::clean(set.error().detail));
      done(Unit{});
    });
  };
}

void Executor::say(const std::string& line) {
  drivers::log::info("nemuri recover: {}", line);
  progress_->lines.push_back(line);
}

void Executor::end(const std::string& failure) {
  if (!failure.empty()) say(failure);
  progress_->failed |= !failure.empty();
  std::exchange(progress_, nullptr)->over = true;
  tools_.controller.command(input::RecoveryAsked{});
}

}  // namespace recover
