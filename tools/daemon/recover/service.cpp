#include "tools/daemon/recover/service.h"

#include <algorithm>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/pool/start_checks.h"

namespace recover {

namespace api = actors::api;
using actors::commands::Accepted;
using actors::commands::Decision;
using actors::commands::refusal;
using reactor::Errc;
using reactor::Error;

namespace {

constexpr std::size_t kMaxJobs = 16;
constexpr const char* kTooOld = "this plan is too old; try again";

api::VmRepair plan_of(const Case& one) {
  api::VmRepair out{one.vm, one.facts.name, one.verdict.why, one.verdict.refused};
  for (const Copy& copy : one.facts.copies)
    out.copies.push_back({copy.host, copy.state, to_text(copy)});
  for (const Step& step : one.verdict.steps)
    out.steps.push_back(to_text(step, one.facts));
  return out;
}

bool acts(const Findings& findings) {
  const auto has_steps = [](const Case& one) { return !one.verdict.steps.empty(); };
  return findings.declares_dead || std::ranges::any_of(findings.cases, has_steps);
}

std::string about_host(const Findings& findings, bool has_cases) {
  if (findings.declares_dead)
    return findings.life.why + " nemuri will count it as dead, and no longer wake it.";
  if (has_cases || findings.life.life == Liveness::sleeps ||
      findings.life.life == Liveness::unclear)
    return findings.life.why;
  return findings.life.why + " None of its VMs needs a recovery.";
}

// The plan for a host leaves out its healthy VMs.
api::RepairPlan plan_of(std::int64_t id, const Findings& findings) {
  api::RepairPlan out{.id = std::to_string(id),
                      .acts = acts(findings),
                      .refused = findings.host && findings.life.life == Liveness::unclear};
  for (const Case& one : findings.cases) {
    out.refused |= one.verdict.refused;
    if (!findings.host || one.verdict.refused || !one.verdict.steps.empty())
      out.vms.push_back(plan_of(one));
  }
  if (findings.host) out.host = about_host(findings, !out.vms.empty());
  return out;
}

}  // namespace

Service::Service(reactor::Scheduler& loop, actors::Controller& controller, actors::Ports ports,
                 std::string folder)
    : definitions_(std::move(folder)), tools_{loop, controller, ports, definitions_} {}

void Service::tick(reactor::Duration wall) {
  if (tools_.controller.reconciler().leads()) keeper_.tick(tools_.loop.now(), wall, tools_.pool());
}

std::vector<api::InactiveVmStatus> Service::unrecovered() const {
  const actors::Pool& pool = tools_.pool();
  std::vector<api::InactiveVmStatus> out;
  for (const auto& [vm, kept] : definitions_.all()) {
    const auto host = pool.hosts.find(kept.host);
    if (!kept.runs || host == pool.hosts.end() || !host->second.actor.record().is_dead()) continue;
    const auto starts_it = [id = vm](const auto& one) { return one.second.starts.contains(id); };
    if (pool.vms.contains(vm) || last_host_of(pool.inventory.at(vm)) ||
        std::ranges::any_of(pool.hosts, starts_it))
      continue;
    out.push_back({.id = vm,
                   .name = kept.name,
                   .host = kept.host,
                   .why_not = "it ran on " + kept.host.text + ", which is dead" +
                              actors::type_recover(kept.name, vm)});
  }
  return out;
}

Decision Service::accept(const api::Recover& request) {
  const auto question = question_about(tools_, request.name, request.options);
  if (!question.ok()) return question.error();
  const auto oldest = std::ranges::find_if(jobs_, [](const auto& job) {
    return job.second.findings && (!job.second.progress || job.second.progress->over);
  });
  if (jobs_.size() >= kMaxJobs && oldest == jobs_.end())
    return Error{Errc::busy, "too many of these commands are running; try again"};
  if (jobs_.size() >= kMaxJobs) jobs_.erase(oldest);
  Job& job = jobs_[++last_job_] = {question.value()};
  surveyor_.look(job.question, [&job](Findings found) { job.findings = std::move(found); });
  return Accepted{
      .watch = [this, id = last_job_](const auto&, api::Progress& out) -> reactor::Result<bool> {
        if (!jobs_.contains(id)) return refusal(kTooOld);
        if (const auto& findings = jobs_.at(id).findings) out.plan = plan_of(id, *findings);
        return out.plan.has_value();
      }};
}

Decision Service::accept(const api::Repair& request) {
  const auto found = jobs_.find(actors::to_number(request.plan).value_or(0));
  if (found == jobs_.end() || !found->second.findings || found->second.progress)
    return refusal(kTooOld);
  if (executor_.busy()) return refusal("another `nemuri recover` is at work");
  Job& job = found->second;
  executor_.begin(job.question, *job.findings, job.progress.emplace());
  return Accepted{
      .watch = [this, id = found->first](const auto&, api::Progress& out) -> reactor::Result<bool> {
        if (!jobs_.contains(id)) return refusal(kTooOld);
        Progress& progress = *jobs_.at(id).progress;
        out.messages = std::exchange(progress.lines, {});
        if (progress.over && progress.failed) return refusal("not all steps were done; see above");
        return progress.over;
      }};
}

}  // namespace recover
