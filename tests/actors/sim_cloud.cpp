#include "tests/actors/sim_cloud.h"

#include <algorithm>

namespace drivers::sim {

using actors::ports::CloudHost;
using actors::ports::CloudVm;
using actors::ports::Scheduling;

void SimCloud::later(reactor::Duration delay, reactor::Work work) {
  loop_.after(delay, [this, client = client_, work = std::move(work)] {
    if (client == client_) work();
  });
}

CloudHost SimCloud::books_of(const HostId& host) {
  CloudHost out = nodes[host].facts;
  out.host = host;
  out.capacity = out.free = nodes[host].capacity;
  out.largest_vm = largest_vm;
  for (const Domain& domain : world_.hosts()[world_.find(host).value()].domains) {
    const Vm& vm = world_.vms()[domain.vm];
    CloudVm& listed = out.vms.emplace_back(vms[vm.id]);
    listed.vm = vm.id;
    listed.size = {1, vm.model.memory, 0};
    out.free.vcpus = std::max<std::int64_t>(out.free.vcpus - 1, 0);
    out.free.memory.count =
        std::max<std::int64_t>(out.free.memory.count - vm.model.memory.count, 0);
    out.allocated = true;
  }
  std::ranges::sort(out.vms, {}, &CloudVm::vm);
  return out;
}

// The answer is old when it arrives.
void SimCloud::read(std::vector<HostId> hosts, Done<actors::ports::CloudReading> done) {
  std::vector<CloudHost> out(hosts.size());
  std::ranges::transform(hosts, out.begin(), [this](const HostId& host) { return books_of(host); });
  later(answers_after, [=, this] {
    is_down ? done(reactor::Error{reactor::Errc::unreachable, "the cloud is down"})
            : done(actors::ports::CloudReading{out, time, creations});
  });
}

void SimCloud::cordon(const HostId& host, bool on, Done<reactor::Unit> done) {
  later(on ? answers_after : opens_after, [=, this] {
    Node& node = nodes[host];
    if (is_down) return done(reactor::Error{reactor::Errc::unreachable, "the cloud is down"});
    if (node.facts.scheduling == Scheduling::closed)
      return done(reactor::Error{reactor::Errc::refused, node.facts.why_closed});
    if (!on && !node.reports)
      return done(reactor::Error{reactor::Errc::busy, "it does not report"});
    node.facts.scheduling = on ? Scheduling::cordoned : Scheduling::open;
    done(reactor::Unit{});
  });
}

void SimCloud::migrate(const actors::ports::MigrateCall& call, Done<reactor::Unit> done) {
  constexpr reactor::Duration kFinishTakes{3'000};
  const reactor::Error error{reactor::Errc::outcome_unknown, "the cloud has ended it as an error"};
  if (is_down || refuses_migrations || nodes[call.target].facts.scheduling != Scheduling::open)
    return later(answers_after, [=] { done(error); });
  const auto finish = [=, this](const reactor::Result<reactor::Unit>& result) {
    later(kFinishTakes, [=, this] { done(fails_after_migrations ? error : result); });
  };
  loop_.after(answers_after, [=, this] { libvirt_.migrate(call, finish); });
}

}  // namespace drivers::sim
