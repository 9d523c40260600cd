#include "tools/daemon/recover/service.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/pool/start_checks.h"

namespace recover {

using actors::Json;
using reactor::Errc;
using reactor::Error;

struct Service::Request {
  std::string op;
  std::optional<std::string> name;  ///< begins a job
  std::optional<Wishes> wishes;
  std::optional<std::int64_t> job;
  std::optional<bool> confirm;
  static void fields(auto& archive, auto& self) {
    archive("op", self.op)("name", self.name)("wishes", self.wishes)("job", self.job);
    archive("confirm", self.confirm);
  }
};

namespace {

constexpr std::size_t kMaxJobs = 16;

Json json_of(const Case& one) {
  Json out{{"id", one.vm.text()}, {"name", one.picture.name}, {"why", one.verdict.why}};
  out["refused"] = one.verdict.refused;
  out["copies"] = out["steps"] = Json::array();
  for (const Seen& copy : one.picture.copies)
    out["copies"].push_back({{"host", copy.host.text},
                             {"state", actors::name_of(copy.state)},
                             {"text", to_text(copy)}});
  for (const Step& step : one.verdict.steps)
    out["steps"].push_back(to_text(step, one.picture));
  return out;
}

bool acts(const Findings& findings) {
  const auto has_steps = [](const Case& one) { return !one.verdict.steps.empty(); };
  return findings.declares_dead || std::ranges::any_of(findings.cases, has_steps);
}

std::string about_host(const Findings& findings, bool has_cases) {
  if (findings.declares_dead)
    return findings.life.why + " nemuri will count it as dead, and no longer wake it.";
  if (has_cases || findings.life.life == Life::sleeps || findings.life.life == Life::unclear)
    return findings.life.why;
  return findings.life.why + " None of its VMs needs a recovery.";
}

// The plan for a host leaves out its healthy VMs.
Json json_of(const Findings& findings) {
  Json out{{"vms", Json::array()}, {"acts", acts(findings)}};
  bool refused = findings.host && findings.life.life == Life::unclear;
  for (const Case& one : findings.cases) {
    refused |= one.verdict.refused;
    if (!findings.host || one.verdict.refused || !one.verdict.steps.empty())
      out["vms"].push_back(json_of(one));
  }
  out["refused"] = refused;
  if (findings.host)
    out["host"] = {{"name", findings.host->text},
                   {"why", about_host(findings, !out["vms"].empty())}};
  return out;
}

}  // namespace

Service::Service(reactor::Scheduler& loop, actors::Controller& controller, actors::Ports ports,
                 std::string folder)
    : definitions_(std::move(folder)), tools_{loop, controller, ports, definitions_} {}

void Service::tick(reactor::Duration wall) {
  if (tools_.controller.reconciler().leads()) keeper_.tick(tools_.loop.now(), wall, tools_.pool());
}

Json Service::unrecovered() const {
  const actors::Pool& pool = tools_.pool();
  Json out = Json::array();
  for (const auto& [vm, kept] : definitions_.all()) {
    const auto host = pool.hosts.find(kept.host);
    if (!kept.runs || host == pool.hosts.end() || !host->second.actor.record().is_dead()) continue;
    const auto starts_it = [id = vm](const auto& one) { return one.second.to_start.contains(id); };
    if (pool.vms.contains(vm) || last_host_of(pool.inventory.at(vm)) ||
        std::ranges::any_of(pool.hosts, starts_it))
      continue;
    out.push_back({{"id", vm.text()},
                   {"name", kept.name},
                   {"host", kept.host.text},
                   {"state", "shut_off"},
                   {"why_not", "it ran on " + kept.host.text + ", which is dead" +
                                   actors::type_recover(kept.name, vm)}});
  }
  return out;
}

std::optional<std::string> Service::answer(const std::string& text) {
  Request request;
  if (!actors::from_json_text(text, request) || request.op != "recover") return std::nullopt;
  tools_.controller.end_turn();
  const auto out = request.job ? answer(request) : begin(request);
  return actors::print_json(out.ok() ? out.value()
                                     : Json{{"type", "error"}, {"error", out.error().detail}});
}

reactor::Result<Json> Service::begin(const Request& request) {
  if (const auto& why = tools_.controller.reconciler().why_not_leading())
    return Error{Errc::refused, "nemuri cannot act now: " + *why};
  const auto question =
      question_about(tools_, request.name.value_or(""), request.wishes.value_or(Wishes{}));
  if (!question.ok()) return question.error();
  const auto oldest = std::ranges::find_if(jobs_, [](const auto& job) {
    return job.second.findings && (!job.second.progress || job.second.progress->over);
  });
  if (jobs_.size() >= kMaxJobs && oldest == jobs_.end())
    return Error{Errc::busy, "too many of these commands are running; try again"};
  if (jobs_.size() >= kMaxJobs) jobs_.erase(oldest);
  Job& job = jobs_[++last_job_] = {question.value()};
  surveyor_.look(job.question, [&job](Findings found) { job.findings = std::move(found); });
  return Json{{"type", "recover"}, {"job", last_job_}};
}

reactor::Result<Json> Service::answer(const Request& request) {
  const auto found = jobs_.find(*request.job);
  if (found == jobs_.end()) return Error{Errc::refused, "this plan is too old; try again"};
  Job& job = found->second;
  if (request.confirm == true && job.findings && !job.progress) {
    if (executor_.busy()) return Error{Errc::busy, "another `nemuri recover` is at work"};
    executor_.begin(job.question, *job.findings, job.progress.emplace());
  }
  Json out{{"type", "recover"}, {"job", found->first}};
  if (job.findings && !job.progress) out["plan"] = json_of(*job.findings);
  if (!job.progress) return out;
  out["lines"] = job.progress->lines;
  if (job.progress->over) out["failed"] = job.progress->failed;
  return out;
}

}  // namespace recover
