#include "actors/energy/accounts.h"

#include <algorithm>
#include <utility>

#include "actors/pool/reachability.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr Duration kMaxPause{5'000};                 // between two calls of book()
constexpr std::int64_t kMaxOfOneHost = 100'000'000;  // milliwatts
constexpr std::int64_t kMjPerJ = 1'000;

bool is_awake(const Host& host) {
  return host.actor.state() == HostState::awake;
}

// The power state of an unreachable host is not known.
std::optional<Cause> cause_of(const Host& host) {
  if (went_down_with_vms(host)) return std::nullopt;
  switch (host.actor.state()) {
    case HostState::awake: return Cause::idle;
    case HostState::asleep: return Cause::sleep;
    case HostState::suspending:
    case HostState::waking: return Cause::transition;
    case HostState::unreachable:
    case HostState::switched_off:
    case HostState::faulty: return std::nullopt;
  }
  return std::nullopt;
}

// Some PDUs report 0 W for all currents below 0.3 A.
std::string why_refused(const ports::MeterReading& reading, Duration age, bool runs) {
  const std::int64_t power = reading.power.count;
  if (!reading.fault.empty()) return reading.fault;
  if (age > std::max(reading.meter.every * 3, kMaxPause)) return "the last reading is too old";
  if (power < 0) return "a negative power is impossible";
  if (power > kMaxOfOneHost) return std::to_string(power / 1'000) + " W is impossible";
  return power == 0 && runs ? "0 W is impossible for a machine that runs" : "";
}

}  // namespace

EnergyAccounts::HostAccount::HostAccount()
    : used(kMaxPause), all_awake(kMaxPause), ideal(kMaxPause) {}

// Rounds the totals to whole joules, not each minute, so that no remainder is lost.
ports::Joules EnergyAccounts::HostAccount::sum() const {
  ports::Joules out;
  const Energy& energy = used.energy();
  for (std::size_t i = 0; i < kCauses; ++i)
    out.used[i] = energy.mj[i] / kMjPerJ;
  out.all_awake = all_awake.energy().total_mj() / kMjPerJ;
  out.ideal = ideal.energy().total_mj() / kMjPerJ;
  out.covered_ms = energy.covered.count();
  out.metered_ms = metered.count();
  out.busy_ms = busy.count();
  out.waited_ms = waited.count();
  out.swap_written_kib = swap_written.count;
  out.asleep_ms = slept.count();
  out.moves = moves;
  return out;
}

void EnergyAccounts::configure(ports::PowerModel model) {
  model_ = std::move(model);
  meters_.clear();
}

void EnergyAccounts::read(const ports::MeterReading& reading) {
  Gauge& gauge = meters_[reading.target.text];
  gauge.last = reading;
  gauge.heard_at.reset();
  if (!reading.fault.empty()) gauge.refused = reading.fault;
}

std::optional<std::int64_t> EnergyAccounts::measured(Instant now, const std::string& target,
                                                     bool runs) {
  const auto found = meters_.find(target);
  if (found == meters_.end()) return std::nullopt;
  Gauge& gauge = found->second;
  if (!gauge.heard_at) gauge.heard_at = now;
  gauge.refused = why_refused(gauge.last, now - *gauge.heard_at, runs);
  return gauge.refused.empty() ? std::optional{gauge.last.power.count} : std::nullopt;
}

std::optional<std::int64_t> EnergyAccounts::power_of(const HostId& host) const {
  const auto account = accounts_.find(host.text);
  return account == accounts_.end() ? std::nullopt : account->second.milliwatts;
}

bool EnergyAccounts::is_metered(const HostId& host) const {
  const auto account = accounts_.find(host.text);
  return account != accounts_.end() && account->second.is_metered;
}

void EnergyAccounts::note(const Change& line) {
  const bool ends_migration = line.kind == ActorKind::migration && line.from != line.to;
  if (ends_migration && line.to == name_of(Phase::complete)) ++accounts_[line.host].moves;
}

// For the ideal, the first hosts take the whole load, and all others sleep.
void EnergyAccounts::book(Instant now, const Pool& pool) {
  power_ = {};
  const auto used = [&](const Host& host) {
    return is_awake(host) ? std::min(host.load.latest(), pool.capacity(host)).count : 0;
  };
  std::int64_t load = 0;
  for (const Host* host : pool.in_order())
    load += used(*host);
  for (const Host* host : pool.in_order()) {
    const std::int64_t capacity = pool.capacity(*host).count;  // 0: it never sent host info
    const std::int64_t ideal = std::min(load, capacity);
    load -= ideal;
    book(now, {*host, std::max(capacity, std::int64_t{1}), used(*host), ideal});
  }
  for (const auto& [name, gauge] : meters_)
    if (gauge.last.meter.of_switch) book_switch(now, name);
}

void EnergyAccounts::book_switch(Instant now, const std::string& name) {
  const auto power = measured(now, name, true);
  if (!power) return;
  HostAccount& account = accounts_[name];
  account.is_metered = true;
  enter(now, account, {*power, *power, *power}, {.state = Cause::network});
}

// Books nothing while the power is unknown. An unreachable or faulty host counts as saving nothing,
// even if it is off, because nemuri did not put it to sleep.
void EnergyAccounts::book(Instant now, const Second& second) {
  const Host& host = second.host;
  HostAccount& account = accounts_[host.name().text];
  if (const SwapWrites writes = host.actor.record().swap_writes(); writes.counter()) {
    const Kib total = writes.total();
    account.swap_written += std::max(total - account.swap_total.value_or(total), Kib{});
    account.swap_total = total;
  }
  const auto meter = measured(now, host.name().text, is_awake(host));
  account.is_metered = meter.has_value();
  account.milliwatts = meter ? meter : estimate(account, second);
  if (!account.milliwatts) return;
  if (meter) learn(now, account, second);
  const bool saves = cause_of(host).value_or(Cause::idle) != Cause::idle;
  const std::int64_t base =
      is_awake(host) ? std::min(idle(account), *account.milliwatts) : idle(account);
  const std::int64_t work =
      is_awake(host) ? *account.milliwatts - base : 0;  // the same on any host
  const std::int64_t ideal =
      work + (second.ideal > 0 ? base : std::min(asleep(account, host), *account.milliwatts));
  const Duration covered = account.used.energy().covered;
  enter(now, account, {*account.milliwatts, saves ? idle(account) : *account.milliwatts, ideal},
        doing(account, second));
  const Duration time = account.used.energy().covered - covered;
  account.busy += time * second.used / second.capacity;
  if (cause_of(host) == Cause::sleep) account.slept += time;
  if (is_awake(host)) account.waited += time * host.load.cpu_wait().count / 1'000;
}

void EnergyAccounts::enter(Instant now, HostAccount& account, const Power& power,
                           const Doing& doing) {
  const Duration covered = account.used.energy().covered;
  account.used.book(now, power.now, doing);
  account.all_awake.book(now, power.all_awake, {.state = Cause::network});
  account.ideal.book(now, power.ideal, {.state = Cause::network});
  if (account.is_metered) account.metered += account.used.energy().covered - covered;
  power_.now += power.now;
  power_.all_awake += power.all_awake;
  power_.ideal += power.ideal;
}

// Scales the model to the learned idle power: if a host's idle power is half the model's, its
// extra power under load is half, too.
std::int64_t EnergyAccounts::extra(const HostAccount& account, std::int64_t used,
                                   std::int64_t capacity) const {
  const std::int64_t base = model(account).awake.front();
  const std::int64_t more = awake_power(model(account), used * 1'000 / capacity, 1'000) - base;
  return base > 0 ? more * idle(account) / base : more;
}

std::optional<std::int64_t> EnergyAccounts::estimate(const HostAccount& account,
                                                     const Second& second) const {
  const auto cause = cause_of(second.host);
  if (!cause) return std::nullopt;
  const HostActor& host = second.host.actor;
  if (*cause == Cause::sleep) return asleep(account, second.host);
  if (host.state() == HostState::waking && host.profile().powers_off())
    return idle(account) * ports::kBootPowerPct / 100;
  if (*cause == Cause::transition) return account.idle.value_or(model(account).transition);
  return idle(account) + extra(account, second.used, second.capacity);
}

// Learns the host's idle power, as an average over about a minute. Readings under load count
// little, because they depend on the model. Skips readings just after a wake: they may be stale.
void EnergyAccounts::learn(Instant now, HostAccount& account, const Second& second) const {
  constexpr std::int64_t kIdleWeight = 1'000, kHalfWeightAt = 50;  // thousandths of the capacity
  const Duration every = meters_.at(second.host.name().text).last.meter.every;
  const bool woke = second.host.actor.record().woke_at() >= now - every * 2;
  const std::int64_t load = second.used * 1'000 / second.capacity;
  const std::int64_t expected = awake_power(model(account), load, 1'000);
  if (!is_awake(second.host) || woke || *account.milliwatts <= asleep(account, second.host) ||
      expected <= 0)
    return;
  const std::int64_t seen =
      std::min(*account.milliwatts * model(account).awake.front() / expected, *account.milliwatts);
  const std::int64_t weight = kIdleWeight / (1 + load * load / (kHalfWeightAt * kHalfWeightAt));
  account.weight = std::min(account.weight + weight, 60 * kIdleWeight);
  account.idle = idle(account) + (seen - idle(account)) * weight / account.weight;
}

// While VMs migrate, the power for the host's own CPU use is booked to the migrations.
Doing EnergyAccounts::doing(const HostAccount& account, const Second& second) {
  const Host& host = second.host;
  std::int64_t own = second.used;
  shares_.clear();
  for (const VmId& vm : host.use.residents) {
    shares_.push_back({vm, host.load.latest(vm)});
    own -= shares_.back().cpu.count;
  }
  own = std::max(own, std::int64_t{0});
  Doing out{
      .state = cause_of(host).value_or(Cause::idle), .idle_mw = idle(account), .vms = shares_};
  if (host.use.moves > 0)
    out.migration_mw = extra(account, second.used, second.capacity) -
                       extra(account, second.used - own, second.capacity);
  else
    out.own = {own};
  return out;
}

ports::Joules EnergyAccounts::sum() const {
  ports::Joules out;
  for (const auto& [host, account] : accounts_)
    out += account.sum();
  return out;
}

std::vector<ports::EnergyEntry> EnergyAccounts::close(Duration at) {
  std::vector<ports::EnergyEntry> out;
  for (auto& [host, account] : accounts_) {
    ports::Joules sum = account.sum();
    const ports::Joules before = std::exchange(account.told, sum);
    sum -= before;
    if (sum.covered_ms > 0 || sum.moves > 0) out.push_back({at, host, sum});
  }
  return out;
}

std::vector<ports::EnergyEntry> EnergyAccounts::close_vms(Duration at, const Pool& pool) {
  std::map<VmId, std::int64_t> mj;
  for (auto& [host, account] : accounts_) {
    for (const Account::VmEnergy& vm : account.used.vms())
      mj[vm.vm] += vm.mj;
    account.used.forget_vms();
  }
  std::vector<ports::EnergyEntry> out;
  for (const auto& [vm, energy] : mj) {
    out.push_back({at, pool.name_of_vm(vm), {}});
    out.back().joules.used[static_cast<std::size_t>(Cause::vms)] = energy / kMjPerJ;
  }
  return out;
}

}  // namespace actors
