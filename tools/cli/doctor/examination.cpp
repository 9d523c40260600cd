#include "tools/cli/doctor/examination.h"

#include <algorithm>
#include <utility>

#include "actors/base/reason.h"
#include "actors/base/text.h"
#include "actors/migration/resources.h"

namespace doctor {

using actors::clean_texts;
using actors::ports::AgentState;
using actors::ports::DomainStatus;
using actors::ports::GuestCpu;
using actors::ports::InspectCall;
using actors::ports::Inspection;
using actors::ports::Probe;
using actors::ports::Resource;
using drivers::config::Loaded;
using reactor::Duration;
using reactor::Result;

namespace {

// Shortens the time limit of libvirt calls, because a person waits for the result.
drivers::LibvirtSettings with_limit(drivers::LibvirtSettings settings, Duration limit) {
  settings.call_timeout = std::min(settings.call_timeout, limit);
  return settings;
}

constexpr const char* kNoUri =
    "its agent has not reported; a new libvirt first probes QEMU for a minute; after that, see "
    "journalctl -u nemuri-agent on the host";

// Makes the texts from a host and its libvirt safe to print on a terminal.
void clean(HostSeen& host) {
  clean_texts(host.inspection);
  clean_texts(host.running);
  clean_texts(host.info);
  clean_texts(host.why_unseen);
  for (auto& [cpu, verdict] : host.fits)
    clean_texts(verdict);
}

bool is_subject(const Subjects& subjects, const actors::ports::DefinedDomain& domain) {
  const auto names_it = [&](const std::string& word) {
    return word == domain.name || word == domain.vm.text();
  };
  return (subjects.running.empty() && subjects.new_vms.empty()) ||
         std::ranges::any_of(subjects.running, names_it);
}

// Not for a raw image: its guest can write anything into the first bytes.
Probe probe_of_backing_files(const NewVm& vm) {
  Probe out{.id = {}, .backing_files = true};
  std::ranges::copy_if(vm.resources, std::back_inserter(out.resources), &Resource::grows);
  return out;
}

void add_backing_files(NewVm& vm, const actors::ports::ResourceStatus& image) {
  if (!image.backing_files || std::ranges::count(vm.resources, image.resource) == 0) return;
  for (const std::string& path : *image.backing_files)
    vm.resources.push_back({.id = path});
}

}  // namespace

Examination::Examination(reactor::Loop& loop, const Loaded& config,
                         const Result<drivers::redis::Endpoint>& redis, Duration limit)
    : loop_(loop),
      config_(config),
      limit_(limit),
      reach_(loop),
      hypervisor_(loop, with_limit(config.drivers.libvirt, limit), *this) {
  for (const actors::HostConfig& plan : config.settings.hosts) {
    pool_.hosts.emplace_back().host = plan.name;
    uris_[plan.name] = plan.libvirt_uri;
  }
  if (redis.ok())
    redis_.emplace(loop, redis.value(), config.settings.pool, host_names(config));
  else
    pool_.why_no_redis = redis.error().detail;
}

HostSeen& Examination::seen(const HostId& host) {
  return *std::ranges::find(pool_.hosts, host, &HostSeen::host);
}

void Examination::begin(Subjects subjects, std::function<void(PoolSeen)> done) {
  subjects_ = std::move(subjects);
  done_ = std::move(done);
  if (!redis_) return loop_.post([this] { open_links(); });
  redis_->read(limit_, [this](AgentsSaid said) { agents_said(std::move(said)); });
}

void Examination::agents_said(AgentsSaid said) {
  pool_.why_no_redis = said.why_not;
  for (HostSeen& host : pool_.hosts) {
    const auto info = said.infos.find(host.host);
    const auto clock = said.clocks.find(host.host);
    if (clock != said.clocks.end()) host.clock_ahead = clock->second;
    if (info == said.infos.end()) continue;
    host.info = std::move(info->second);
    const auto plan =
        std::ranges::find(config_.settings.hosts, host.host, &actors::HostConfig::name);
    uris_[host.host] = libvirt_uri(config_.settings, *plan, host.info->address);
  }
  open_links();
}

// True if we can connect to the host. Otherwise sets `why_unseen`. Skips a host whose agent
// reported that it sleeps, because the connection would only time out.
bool Examination::has_uri(HostSeen& host) const {
  if (host.info && host.info->state == AgentState::down)
    host.why_unseen = "it sleeps, by its agent's word";
  else if (uris_.at(host.host).empty())
    host.why_unseen = kNoUri;
  return host.seen();
}

void Examination::open_links() {
  next_ = &Examination::find_common_cpus;
  waiting_ = 1;  // counts this function, so that next_ cannot run before the loop ends
  for (HostSeen& host : pool_.hosts) {
    if (!has_uri(host)) continue;
    ++waiting_;
    linking_.insert(host.host);
    hypervisor_.open(host.host, uris_.at(host.host));
  }
  loop_.after(limit_, [this] { give_up_links(); });
  answered();
}

void Examination::give_up_links() {
  for (const HostId& host : std::exchange(linking_, {})) {
    const std::string why = hypervisor_.why_disconnected(host);
    seen(host).why_unseen =
        why.empty() ? "its libvirt has not answered in " + std::to_string(limit_.count()) + " ms"
                    : why;
    if (why.contains("Connection refused"))
      seen(host).why_unseen += "; if libvirt runs there, add this machine to firewall.allow";
    hypervisor_.close(host);
    answered();
  }
}

void Examination::connected(const HostId& name, actors::ports::HostDomains look) {
  if (linking_.erase(name) == 0) return;
  HostSeen& host = seen(name);
  if (host.info && is_other_machine(*host.info, look.machine)) {
    host.why_unseen =
        actors::to_text({.code = actors::ReasonCode::other_machine, .detail = uris_.at(name)});
    return answered();
  }
  for (const DomainStatus& domain : look.domains)
    if (!is_gone(domain.state)) host.running.push_back({domain.vm, domain.name});
  knock(host);
  inspect(host);
}

// Nothing to do: if the connection breaks, the calls to this host report the error.
void Examination::disconnected(const HostId& /*host*/, std::string /*why*/) {}

// Tests the last migration port, because a QEMU may be waiting for its source on the first one.
// A refused connection is good. No answer means that a firewall drops the packets.
void Examination::knock(HostSeen& host) {
  const auto libvirt = drivers::net::endpoint_of(uris_.at(host.host));
  std::string address = host.info ? host.info->migration_address : std::string{};
  if (address.empty() && libvirt) address = libvirt->host;
  if (address.empty()) return;
  const bool told = host.info && host.info->facts;
  const auto facts = told ? *host.info->facts : actors::ports::HostFacts{};
  ++waiting_;
  const drivers::net::Endpoint to{address, std::to_string(facts.last_port)};
  reach_.ask(host.host.text + ":" + to.port, to, limit_,
             [this, &host, port = facts.last_port](drivers::net::Echo echo) {
               if (echo == drivers::net::Echo::timeout) host.silent_port = port;
               answered();
             });
}

std::vector<actors::ports::TcpPort> Examination::ports_of_others(const HostSeen& source) const {
  std::vector<actors::ports::TcpPort> out;
  for (const HostSeen& host : pool_.hosts)
    if (&host != &source && host.info && host.info->state == actors::ports::AgentState::up)
      std::ranges::move(actors::preflight::ports_to_check(*host.info, uris_.at(host.host)),
                        std::back_inserter(out));
  return out;
}

void Examination::inspect(HostSeen& host) {
  InspectCall call{host.host, {}, {}};
  call.baseline_of.emplace();
  for (const auto& domain : host.running)
    if (is_subject(subjects_, domain)) call.vms.push_back(domain.vm);
  hypervisor_.inspect(call, [this, &host](const auto& inspection) { synced(host, inspection); });
}

void Examination::synced(HostSeen& host, const Result<Inspection>& inspection) {
  if (inspection.ok())
    host.inspection = inspection.value();
  else
    host.why_unseen = inspection.error().detail;
  for (const auto& domain : host.running) {
    const bool is_read =
        std::ranges::count(host.inspection.vms, domain.vm, &actors::ports::VmRequirements::vm) > 0;
    if (host.seen() && is_subject(subjects_, domain) && !is_read)
      host.unread.push_back(domain.name);
  }
  answered();
}

// Each libvirt knows other names of models and features, so each host is asked. If none of them
// finds a model that all accept, the own model of the oldest host may still do.
void Examination::find_common_cpus() {
  next_ = &Examination::compare_cpus;
  waiting_ = 1;
  for (const HostSeen& host : pool_.hosts)
    if (const auto& own = host.inspection.baseline;
        own && std::ranges::count(pool_.common_cpus, own->id, &GuestCpu::id) == 0)
      pool_.common_cpus.push_back(*own);
  const std::vector<GuestCpu> own_models = pool_.common_cpus;
  for (const HostSeen& host : pool_.hosts) {
    if (!host.seen() || own_models.size() < 2) continue;
    ++waiting_;
    hypervisor_.inspect({host.host, {}, {}, own_models}, [this](const Result<Inspection>& answer) {
      const auto common = answer.ok() ? answer.value().baseline : std::nullopt;
      if (common && std::ranges::count(pool_.common_cpus, common->id, &GuestCpu::id) == 0)
        pool_.common_cpus.insert(pool_.common_cpus.begin(), *common);
      answered();
    });
  }
  answered();
}

void Examination::compare_cpus() {
  next_ = &Examination::probe_sources;
  waiting_ = 1;
  for (HostSeen& host : pool_.hosts) {
    if (!host.seen()) continue;
    InspectCall call{host.host, {}, pool_.common_cpus};
    for (const HostSeen& other : pool_.hosts)
      for (const GuestCpu& cpu : other.inspection.cpus)
        if (&other != &host && std::ranges::count(call.cpus, cpu.id, &GuestCpu::id) == 0)
          call.cpus.push_back(cpu);
    for (const NewVm& vm : subjects_.new_vms)
      if (vm.cpu) call.cpus.push_back(*vm.cpu);
    if (call.cpus.empty()) continue;
    ++waiting_;
    hypervisor_.inspect(call,
                        [this, &host](const auto& inspection) { compared(host, inspection); });
  }
  answered();
}

void Examination::compared(HostSeen& host, const Result<Inspection>& inspection) {
  if (inspection.ok())
    for (const actors::ports::CpuVerdict& verdict : inspection.value().fits)
      host.fits.emplace(verdict.cpu, verdict);
  answered();
}

void Examination::probe_sources() {
  next_ = &Examination::probe_targets;
  waiting_ = 1 + pool_.hosts.size();
  retry_until_ = loop_.now() + limit_;
  for (HostSeen& host : pool_.hosts) {
    if (host.seen() && host.info) host.probed.emplace();
    std::vector<Probe> probes;
    probes.reserve(host.inspection.vms.size());
    for (const actors::ports::VmRequirements& vm : host.inspection.vms)
      probes.push_back({.id = {}, .vm = vm.vm});
    if (!probes.empty()) probes.front().ports = ports_of_others(host);
    std::ranges::transform(subjects_.new_vms, std::back_inserter(probes), probe_of_backing_files);
    send_probes(host, std::move(probes));
  }
  answered();
}

// Takes the answers about backing files out of `probed`, which is for the next step.
void Examination::complete_new_vms() {
  pool_.new_vms = subjects_.new_vms;
  for (HostSeen& host : pool_.hosts) {
    if (!host.probed) continue;
    for (const auto& image : std::exchange(host.probed->resources, {}))
      for (NewVm& vm : pool_.new_vms)
        add_backing_files(vm, image);
  }
}

void Examination::probe_targets() {
  complete_new_vms();
  next_ = &Examination::finish;
  waiting_ = 1 + pool_.hosts.size();
  retry_until_ = loop_.now() + limit_;
  std::set<Resource> all;
  for (const NewVm& vm : pool_.new_vms)
    all.insert(vm.resources.begin(), vm.resources.end());
  for (const HostSeen& host : pool_.hosts)
    for (const auto& [vm, result] : host.probed_vms)
      if (const auto named = resources_of(result);
          actors::json_text(named).size() <= actors::ports::kMaxProbeBytes)
        all.insert(named.begin(), named.end());
  const std::vector<Probe> probes = actors::preflight::probes_for(all);
  for (HostSeen& host : pool_.hosts)
    send_probes(host, probes);
  answered();
}

// Sends one probe at a time, and no more to an agent that does not answer.
void Examination::send_probes(HostSeen& host, std::vector<Probe> probes) {
  if (loop_.now() > retry_until_ + std::chrono::minutes{1}) host.probed.reset();
  if (probes.empty() || !host.probed) return answered();
  const Probe next = probes.back();
  redis_->probe(*host.info, next, [this, &host, vm = next.vm, probes](auto result) mutable {
    if (result && has_timeout(*result) && loop_.now() < retry_until_)
      return loop_.after(Duration{500}, [this, &host, probes] { send_probes(host, probes); });
    probes.pop_back();
    clean_texts(result);
    if (!result)
      host.probed.reset();
    else if (vm)
      host.probed_vms.emplace(*vm, *std::move(result));
    else
      std::ranges::move(result->resources, std::back_inserter(host.probed->resources));
    send_probes(host, probes);
  });
}

void Examination::answered() {
  if (--waiting_ == 0) (this->*next_)();
}

// Only one probe of each host has tried the ports, but its answer counts for all VMs there.
void Examination::finish() {
  for (HostSeen& host : pool_.hosts) {
    std::optional<std::vector<actors::ports::TcpPort>> closed;
    for (const auto& [vm, result] : host.probed_vms)
      if (result.closed_ports) closed = result.closed_ports;
    for (auto& [vm, result] : host.probed_vms)
      result.closed_ports = closed;
  }
  std::ranges::for_each(pool_.hosts, clean);
  const auto done = std::exchange(done_, nullptr);
  done(std::move(pool_));
}

}  // namespace doctor
