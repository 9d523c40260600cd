#include "drivers/sim/sim_wake.h"

#include <utility>

namespace drivers::sim {

using actors::ports::Done;
using actors::ports::Power;
using reactor::Unit;

namespace {

constexpr Duration kBmcAnswers{20};

}  // namespace

// A host that is still falling asleep misses the request, like a real network card that is not
// ready for Wake-on-LAN yet.
void SimWake::wake(const HostId& host, int /*method*/, Done<Unit> done) {
  const Duration late = faults_.by(FaultKind::wake_slow, host);
  loop_.after(kBmcAnswers + late, [this, host] {
    const auto place = world_.find(host);
    if (place && !faults_.now(FaultKind::wake_never, host)) world_.resume(*place);
  });
  loop_.after(kBmcAnswers, [done = std::move(done)] { done(Unit{}); });
}

void SimWake::power_off(const HostId& host, Done<Unit> done) {
  loop_.after(kBmcAnswers, [this, host, done = std::move(done)] {
    cut_power_(host);
    done(Unit{});
  });
}

void SimWake::read(const HostId& host, Done<Power> done) {
  loop_.after(kBmcAnswers, [this, host, done = std::move(done)] {
    const auto place = world_.find(host);
    if (!place) return done(reactor::Error{reactor::Errc::refused, "no such host: " + host.text});
    const Host& there = world_.hosts()[*place];
    if (!there.model.s3 && !there.model.plan.reads_power)
      return done(reactor::Error{reactor::Errc::refused, "it has no BMC"});
    for (const FaultKind off :
         {FaultKind::switched_off, FaultKind::host_dead, FaultKind::bmc_stale})
      if (faults_.now(off, host)) return done(Power::off);
    if (there.power != HostPower::asleep) return done(Power::on);
    done(there.model.s3 ? Power::asleep : Power::off);
  });
}

}  // namespace drivers::sim
