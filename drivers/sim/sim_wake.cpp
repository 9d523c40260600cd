#include "drivers/sim/sim_wake.h"

#include <utility>

namespace drivers::sim {

using actors::ports::Done;
using actors::ports::Power;
using reactor::Unit;

namespace {

constexpr Duration kBmcAnswers{20};
// A host has power for at least this time before its libvirt answers again.
constexpr Duration kShortestBoot{5'000};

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

std::optional<std::size_t> SimWake::bmc_owner(std::size_t host) const {
  const std::size_t count = world_.hosts().size();
  const auto has = [this](FaultKind kind, std::size_t one) {
    return faults_.now(kind, world_.hosts()[one].model.plan.name);
  };
  const std::size_t previous = (host + count - 1) % count;
  if (has(FaultKind::bmc_foreign, host)) return std::nullopt;
  if (has(FaultKind::bmc_swapped, host)) return (host + 1) % count;
  return has(FaultKind::bmc_swapped, previous) ? previous : host;
}

reactor::Result<std::size_t> SimWake::host_with_bmc(const HostId& host) const {
  const auto place = world_.find(host);
  if (!place) return reactor::Error{reactor::Errc::refused, "no such host: " + host.text};
  const HostModel& model = world_.hosts()[*place].model;
  if (!model.s3 && !model.plan.reads_power)
    return reactor::Error{reactor::Errc::refused, "it has no BMC"};
  return *place;
}

Power SimWake::power_of(std::size_t host) const {
  const Host& there = world_.hosts()[host];
  const HostId& name = there.model.plan.name;
  if (faults_.now(FaultKind::bmc_stale, name)) return Power::off;
  for (const FaultKind off : {FaultKind::switched_off, FaultKind::host_dead})
    if (faults_.lasts(off, name, kShortestBoot)) return Power::off;
  if (there.power != HostPower::asleep) return Power::on;
  return there.model.s3 ? Power::asleep : Power::off;
}

void SimWake::power_off(const HostId& host, Done<Unit> done) {
  loop_.after(kBmcAnswers, [this, host, done = std::move(done)] {
    const auto place = host_with_bmc(host);
    if (!place.ok()) return done(place.error());
    if (const auto owner = bmc_owner(place.value()))
      cut_power_(world_.hosts()[*owner].model.plan.name);
    else
      foreign_off_.insert(host);
    done(Unit{});
  });
}

void SimWake::read(const HostId& host, Done<Power> done) {
  loop_.after(kBmcAnswers, [this, host, done = std::move(done)] {
    const auto place = host_with_bmc(host);
    if (!place.ok()) return done(place.error());
    if (const auto owner = bmc_owner(place.value())) return done(power_of(*owner));
    done(foreign_off_.contains(host) ? Power::off : Power::on);
  });
}

// A simulated host has its name as its system UUID.
void SimWake::identify(const HostId& host, Done<actors::ports::BmcIdentity> done) {
  loop_.after(kBmcAnswers, [this, host, done = std::move(done)] {
    const auto place = host_with_bmc(host);
    if (!place.ok()) return done(place.error());
    actors::ports::BmcIdentity out{.address = "bmc-of-" + host.text, .cuts_power = true};
    const auto owner = bmc_owner(place.value());
    if (!owner)
      out.uuid = "a-foreign-server";
    else if (const HostModel& model = world_.hosts()[*owner].model; model.bmc_uuid)
      out.uuid = model.plan.name.text;
    done(std::move(out));
  });
}

}  // namespace drivers::sim
