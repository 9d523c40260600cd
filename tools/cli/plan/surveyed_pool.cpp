#include "tools/cli/plan/surveyed_pool.h"

#include <fmt/format.h>

#include <filesystem>

#include "actors/base/text.h"
#include "actors/messages/effect.h"
#include "drivers/config/text_rules.h"
#include "drivers/net/libvirt_uri.h"
#include "drivers/sim/scenario.h"
#include "tools/cli/plan/shared_disks.h"

namespace tools::cli {

namespace {

namespace ports = actors::ports;
using namespace std::chrono_literals;

// All hosts of libvirt's test driver have the same name and UUID.
bool is_test_driver(const WatchedHost& host) {
  return host.uri.starts_with("test:");
}

bool is_same_machine(const WatchedHost& one, const WatchedHost& other) {
  if (is_test_driver(one) || is_test_driver(other)) return one.uri == other.uri;
  return one.machine->hostname == other.machine->hostname &&
         one.machine->capabilities.uuid == other.machine->capabilities.uuid;
}

std::string short_name_of(const WatchedHost& host) {
  if (is_test_driver(host)) return std::filesystem::path{host.uri}.stem();
  return host.machine->hostname.substr(0, host.machine->hostname.find('.'));
}

std::string why_left_out(const WatchedHost& host) {
  const char* advice = drivers::net::is_ssh(host.uri)
                           ? " nemuri cannot ask for a password, so ssh needs a key for that host."
                           : "";
  return fmt::format("{} is left out, with its VMs: {}.{}", actors::clean(host.uri),
                     host.fault.empty() ? "it has not answered yet" : actors::clean(host.fault),
                     advice);
}

/// Plays the agents and the libvirt of the surveyed hosts.
class SurveyPlayer {
 public:
  SurveyPlayer(const Survey& survey, const std::vector<std::string>& shared, SurveyedPool& into)
      : survey_(survey), disks_(survey.hosts, shared), out_(into), pool_(into.reconciler->pool()) {
    for (std::size_t place = 0; place < survey.hosts.size(); ++place)
      infos_.push_back(info_of(place));
  }

  // The VMs need a full window of samples before the controller knows them.
  void play() {
    std::vector<actors::Input> inputs{actors::input::Leading{.epoch = 1}};
    for (std::int64_t second = 1; second <= pool_.settings.window / 1s + 5; ++second) {
      out_.now = reactor::Instant{second * 1s};
      for (std::size_t place = 0; place < infos_.size(); ++place)
        inputs.emplace_back(stats_of(place, second));
      inputs.emplace_back(actors::input::Ticked{});
      while (!inputs.empty())
        inputs = answers_to(out_.reconciler->turn(out_.now, inputs).effects);
    }
  }

 private:
  std::size_t place_of(const actors::HostId& host) const {
    return pool_.hosts.at(host).position.value();
  }

  // What an agent would report as keeping the VM on its host.
  ports::Attachments attachments_of(const WatchedHost& host, const drivers::libvirt::SeenVm& seen) {
    const actors::VmId& vm = seen.id;
    ports::Attachments out;
    if (!host.resources.contains(vm)) return out;
    for (const ports::Resource& resource : host.resources.at(vm)) {
      const bool is_local_network = resource.kind == ports::ResourceKind::user_network ||
                                    (resource.kind == ports::ResourceKind::network &&
                                     host.objects.local_networks.contains(resource.id));
      if (is_local_network) out.blockers.push_back({resource, ports::Condition::local_network});
      const auto path = SharedDisks::path_of(host, resource);
      if (!path) continue;
      const bool is_shared = disks_.is_shared(host, *path);
      ++(is_shared ? out_.shared_folders
                   : out_.local_folders)[std::filesystem::path{*path}.parent_path()];
      if (is_shared) continue;
      out.blockers.push_back({resource, ports::Condition::local_file});
      out.local_disks = {seen.memory * drivers::sim::kUsualDisksOfMemory};
    }
    return out;
  }

  // The facts that only an agent can see are those of a rack server that has joined.
  ports::HostInfo info_of(std::size_t place) {
    const WatchedHost& host = survey_.hosts[place];
    const drivers::xml::Capabilities& seen = host.machine->capabilities;
    ports::HostInfo out;
    out.host = pool_.settings.hosts[place].name;
    out.boot = {out.host.text};
    out.address = out.host.text;
    out.cores = host.machine->cores;
    out.capacity = {host.machine->cores * 1'000};
    out.memory = host.capabilities.memory;
    ports::HostFacts& facts = out.facts.emplace();
    facts.userfaultfd = ports::Userfaultfd::everybody;
    facts.can_suspend = false;
    facts.copier.emplace();
    facts.memory_layout = seen.layout;
    if (!seen.cpu_kind.empty()) facts.cpu_kind = seen.cpu_kind;
    for (const drivers::libvirt::SeenVm& vm : host.vms)
      out.vms.push_back(
          {vm.id, vm.name, vm.vcpus, vm.memory, std::nullopt, attachments_of(host, vm)});
    return out;
  }

  // The loads are in the survey's own record. Each VM counts with its full memory.
  actors::input::Stats stats_of(std::size_t place, std::int64_t second) const {
    const ports::HostInfo& info = infos_[place];
    ports::HostSample sample{.host = info.host,
                             .boot = info.boot,
                             .seq = second,
                             .t = second * 1s,
                             .dt = 1s,
                             .use = {{}, pool_.settings.memory_reserve / 2 + actors::Kib{1}},
                             .vms = {}};
    for (const ports::InventoryVm& vm : info.vms) {
      sample.vms.push_back({vm.vm, {{}, vm.max_memory}, vm.vcpus});
      sample.use.memory += vm.max_memory;
    }
    std::ranges::sort(sample.vms, {}, &ports::VmSample::vm);
    return {.host = info.host, .first = {}, .last = {}, .samples = {std::move(sample)}};
  }

  actors::input::Connected domains_of(const actors::HostId& host) const {
    actors::input::Connected out{host, {}};
    for (const ports::InventoryVm& vm : infos_[place_of(host)].vms)
      out.domains.push_back({.vm = vm.vm,
                             .domain_id = 1,
                             .state = ports::DomainState::running,
                             .name = vm.name,
                             .vcpus = vm.vcpus,
                             .max_memory = vm.max_memory});
    return out;
  }

  // Hosts with the same UUID cannot exchange VMs. That is a matter of their set-up, like TLS.
  ports::Inspection inspection_of(const ports::InspectCall& call) const {
    const WatchedHost& host = survey_.hosts[place_of(call.host)];
    ports::Inspection out{host.capabilities, {}, {}, {}};
    out.capabilities.uuid.clear();
    out.capabilities.defined.clear();
    for (const actors::VmId& id : call.vms) {
      if (!host.requirements.contains(id)) continue;
      const auto& cpu = out.vms.emplace_back(host.requirements.at(id)).cpu;
      if (cpu && !std::ranges::contains(out.cpus, *cpu, &ports::GuestCpu::id))
        out.cpus.push_back(survey_.cpus.at(*cpu));
    }
    for (const auto& [id, verdict] : host.fits)
      out.fits.push_back(verdict);
    return out;
  }

  std::vector<actors::Input> answers_to(const std::vector<actors::Effect>& effects) const {
    std::vector<actors::Input> out;
    for (const actors::Effect& effect : effects) {
      if (const auto* read = std::get_if<actors::effect::ReadInfo>(&effect))
        out.emplace_back(actors::input::InfoRead{read->host, infos_[place_of(read->host)]});
      if (const auto* connect = std::get_if<actors::effect::Connect>(&effect))
        out.emplace_back(domains_of(connect->host));
      if (const auto* asked = std::get_if<actors::effect::Inspection>(&effect))
        out.emplace_back(actors::input::Inspected{asked->call.host, inspection_of(asked->call)});
    }
    return out;
  }

  const Survey& survey_;
  const SharedDisks disks_;
  SurveyedPool& out_;
  const actors::Pool& pool_;
  std::vector<ports::HostInfo> infos_;
};

}  // namespace

std::vector<std::string> drop_unusable(Survey& survey) {
  std::vector<std::string> out;
  std::vector<WatchedHost> kept;
  std::set<actors::VmId> vms;
  for (WatchedHost& host : survey.hosts) {
    if (!host.machine) {
      out.push_back(why_left_out(host));
      continue;
    }
    const auto twin = std::ranges::find_if(kept, std::bind_front(is_same_machine, std::cref(host)));
    if (twin != kept.end()) {
      out.push_back(fmt::format("{} is the same host as {}, and counts once.",
                                actors::clean(host.uri), actors::clean(twin->uri)));
      continue;
    }
    if (!host.fault.empty())
      out.push_back(fmt::format("{} has stopped answering, so it counts as it was last seen: {}.",
                                actors::clean(host.uri), actors::clean(host.fault)));
    std::erase_if(host.vms, [&](const auto& vm) { return !vms.insert(vm.id).second; });
    kept.push_back(std::move(host));
  }
  survey.hosts = std::move(kept);
  return out;
}

actors::Settings settings_for(const Survey& survey) {
  actors::Settings out;
  out.vm_overhead = ports::kQemuOverhead;
  std::set<std::string> names;
  for (const WatchedHost& host : survey.hosts) {
    actors::HostConfig& config = out.hosts.emplace_back();
    config.name = {drivers::config::unique_name(short_name_of(host), names)};
    config.wake_methods = {"ipmi"};
    config.reads_power = true;
  }
  return out;
}

SurveyedPool pool_of(const Survey& survey, actors::Settings settings,
                     const std::vector<std::string>& shared) {
  settings.dry_run = true;
  SurveyedPool out{std::make_unique<actors::Reconciler>(std::move(settings))};
  SurveyPlayer{survey, shared, out}.play();
  return out;
}

}  // namespace tools::cli
