#include "actors/controller/surveyor.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "actors/migration/resources.h"

namespace actors {

namespace {

constexpr std::string_view kOfSurvey = "survey-";  // the ids of our probes begin with this

}  // namespace

void Surveyor::ask(std::vector<ports::Resource> resources, const std::optional<HostId>& only,
                   Done done) {
  const std::set<ports::Resource> each_once{resources.begin(), resources.end()};
  begin_round(open_.insert(open_.end(), {std::move(resources), only, std::move(done)}), each_once);
}

// An agent that looks for backing files computes no checksums, which can take minutes. A new
// controller also reads the last answers to its predecessor, so an id contains the epoch.
void Surveyor::begin_round(At open, const std::set<ports::Resource>& resources) {
  open->until = loop_.now() + ports::kProbeTimeout;
  const auto probes =
      resources.empty() ? std::vector<ports::Probe>{} : preflight::probes_for(resources);
  for (const auto& [name, host] : reconciler_.pool().hosts) {
    if (!host.actor.answers() || name != open->only.value_or(name)) continue;
    for (ports::Probe probe : probes) {
      probe.id = fmt::format("{}{}-{}", kOfSurvey, reconciler_.epoch(), ++probes_);
      probe.backing_files = true;
      open->awaited.emplace(name, probe.id);
      agents_.give(
          name, probe_command(host.actor.boot(), host.actor.epoch_for(reconciler_.epoch()), probe),
          [this, name, id = probe.id](const auto& sent) {
            if (!sent.ok()) answered(name, id, nullptr);
          });
    }
  }
  if (open->awaited.empty()) end_round(open);
}

void Surveyor::end_round(At open) {
  open->awaited.clear();
  if (!std::exchange(open->asks_for_backing_files, true)) {
    std::set<ports::Resource> below;
    for (const ports::Resource& one : with_backing_files(open->resources, open->survey))
      if (!std::ranges::contains(open->resources, one)) below.insert(one);
    return begin_round(open, below);
  }
  const Open ended = std::move(*open);
  open_.erase(open);
  ended.done(ended.survey);
}

bool Surveyor::take(const ports::Reply& reply) {
  if (!reply.probe || !reply.probe->id.starts_with(kOfSurvey)) return false;
  answered(reply.host, reply.probe->id, &*reply.probe);
  return true;
}

void Surveyor::answered(const HostId& host, const std::string& id,
                        const ports::ProbeResult* result) {
  const At open = std::ranges::find_if(
      open_, [&](const Open& one) { return one.awaited.contains({host, id}); });
  if (open == open_.end()) return;
  open->awaited.erase({host, id});
  if (result)
    for (ports::ResourceStatus status : result->resources) {
      const ports::Resource resource = status.resource;
      clean_texts(status);
      open->survey[host][resource] = std::move(status);
    }
  if (open->awaited.empty()) end_round(open);
}

void Surveyor::tick() {
  for (auto next = open_.begin(); next != open_.end();)
    if (const At open = next++; loop_.now() >= open->until) end_round(open);
}

}  // namespace actors
