#include "actors/director/samples.h"

namespace actors {

namespace {

constexpr std::int64_t kMostUnnamed = 10;  // an agent needs a second or two to see a new VM

// False if the sample contradicts the stored hello, in which the agent describes its host. A
// stopped agent sends no samples. If some arrive, another host's agent may have reported the stop.
bool fits_hello(const Host& host, const ports::HostSample& sample) {
  const auto& hello = host.hello;
  if (!hello || hello->boot != sample.boot || hello->revision < sample.revision) return false;
  return hello->state == ports::AgentState::up || host.actor.state() == HostState::suspending;
}

}  // namespace

// Updates the windows first, and tells the VMs after the whole batch. A host that was cut off sends
// its stored samples, oldest first. nemuri must not act on their average before the newest one has
// arrived.
void Samples::take(const input::Stats& stats) {
  Agenda::Hosts heard;
  for (const ports::HostSample& sample : stats.samples)
    if (Host* host = pool_.find(sample.host); host && take(*host, sample)) heard.insert(host);
  for (const Host* host : heard)
    if (stage_.now - *host->load.sampled_at() < pool_.settings.power.silent_after)
      measure_vms(*host);
}

void Samples::take(const input::Deleted& event) {
  if (const Host* host = pool_.find(event.host))
    stage_.say_of(*host, {.code = ReasonCode::entries_deleted, .detail = event.why});
}

// Returns true if the sample was used. An ignored sample can also make us read the hello again,
// because it may seem wrong only when the hello is outdated.
bool Samples::take(Host& host, const ports::HostSample& sample) {
  if (sample.boot == host.record.boot()) host.own_sample_at = stage_.now;
  const bool taken = believed(host, sample) &&
                     host.load.take(stage_.now, sample, pool_.settings, pool_.capacity(host));
  if (!taken && !host.guard.wrong()) return false;
  stage_.touch(host);
  if (!fits_hello(host, sample)) links_.want_hello(host);
  return taken;
}

// An ignored sample is used only to explain why the host becomes silent.
bool Samples::believed(Host& host, const ports::HostSample& sample) {
  const auto cores = host.hello ? host.hello->cores : std::nullopt;
  const auto code = [&] {
    return host.guard.wrong() ? std::optional{host.guard.wrong()->code} : std::nullopt;
  };
  const auto before = code();
  const auto verdict = host.guard.judge(stage_.now, sample, cores);
  if (code() != before) hosts_.tell(host, Doubted{host.guard.wrong()});
  if (verdict == SampleGuard::Verdict::anew) host.load.forget();
  return verdict == SampleGuard::Verdict::good || verdict == SampleGuard::Verdict::anew;
}

void Samples::measure_vms(const Host& host) {
  const std::vector<VmId> listening(host.use.listening.begin(), host.use.listening.end());
  for (const VmId& vm : listening) {
    note_missing(host, vm);
    vms_.tell(vm, Measure{host.load.average(vm, pool_.settings), pool_.vms.at(vm).vcpus});
  }
}

// Reports a VM that libvirt lists, but that is missing from the samples. Such a VM never moves, and
// people have to know why.
void Samples::note_missing(const Host& host, const VmId& id) {
  Vm& vm = pool_.vms.at(id);
  vm.unnamed = host.load.names(id) ? 0 : vm.unnamed + 1;
  if (vm.unnamed != kMostUnnamed) return;
  const std::string state{name_of(vm.actor.state())};
  const std::string& here = host.plan.name.text;
  const Reason why{.code = ReasonCode::not_in_samples, .about = here};
  stage_.say({ActorKind::vm, id.text(), pool_.name_of_vm(id), state, state, why, {}, here});
}

}  // namespace actors
