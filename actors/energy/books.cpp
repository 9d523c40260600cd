#include "actors/energy/books.h"

#include <algorithm>
#include <utility>

namespace actors {

using reactor::Instant;

namespace {

constexpr Duration kLongestPause{5'000};              // between two calls of book()
constexpr std::int64_t kMostOfOneHost = 100'000'000;  // milliwatts
constexpr std::int64_t kMjPerJ = 1'000;

bool is_awake(const Host& host) {
  return host.actor.state() == HostState::awake;
}

// The power state of an unreachable host is not known.
std::optional<Cause> cause_of(HostState state) {
  switch (state) {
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
  if (age > std::max(reading.meter.every * 3, kLongestPause)) return "the last reading is too old";
  if (power < 0) return "a negative power is impossible";
  if (power > kMostOfOneHost) return std::to_string(power / 1'000) + " W is impossible";
  return power == 0 && runs ? "0 W is impossible for a machine that runs" : "";
}

}  // namespace

EnergyBooks::Book::Book() : used(kLongestPause), all_awake(kLongestPause), ideal(kLongestPause) {}

// Rounds the totals to whole joules, not each minute, so that no remainder is lost.
ports::Joules EnergyBooks::Book::sum() const {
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
  return out;
}

void EnergyBooks::configure(ports::PowerModel model) {
  model_ = std::move(model);
  meters_.clear();
}

void EnergyBooks::read(const ports::MeterReading& reading) {
  Gauge& gauge = meters_[reading.target.text];
  gauge.last = reading;
  gauge.heard_at.reset();
  if (!reading.fault.empty()) gauge.refused = reading.fault;
}

std::optional<std::int64_t> EnergyBooks::measured(Instant now, const std::string& target,
                                                  bool runs) {
  const auto found = meters_.find(target);
  if (found == meters_.end()) return std::nullopt;
  Gauge& gauge = found->second;
  if (!gauge.heard_at) gauge.heard_at = now;
  gauge.refused = why_refused(gauge.last, now - *gauge.heard_at, runs);
  return gauge.refused.empty() ? std::optional{gauge.last.power.count} : std::nullopt;
}

std::optional<std::int64_t> EnergyBooks::power_of(const HostId& host) const {
  const auto book = books_.find(host.text);
  return book == books_.end() ? std::nullopt : book->second.milliwatts;
}

bool EnergyBooks::is_metered(const HostId& host) const {
  const auto book = books_.find(host.text);
  return book != books_.end() && book->second.is_metered;
}

// For the ideal, the first hosts take the whole load, and all others sleep.
void EnergyBooks::book(Instant now, const Pool& pool) {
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

void EnergyBooks::book_switch(Instant now, const std::string& name) {
  const auto power = measured(now, name, true);
  if (!power) return;
  Book& book = books_[name];
  book.is_metered = true;
  enter(now, book, {*power, *power, *power}, {.state = Cause::network});
}

// Books nothing while the power is unknown. An unreachable or faulty host counts as saving nothing,
// even if it is off, because nemuri did not put it to sleep.
void EnergyBooks::book(Instant now, const Second& second) {
  const Host& host = second.host;
  Book& book = books_[host.name().text];
  const auto meter = measured(now, host.name().text, is_awake(host));
  book.is_metered = meter.has_value();
  book.milliwatts = meter ? meter : estimate(book, second);
  if (!book.milliwatts) return;
  if (meter) learn(now, book, second);
  const bool saves = cause_of(host.actor.state()).value_or(Cause::idle) != Cause::idle;
  const std::int64_t base = is_awake(host) ? std::min(idle(book), *book.milliwatts) : idle(book);
  const std::int64_t work = is_awake(host) ? *book.milliwatts - base : 0;  // the same on any host
  const std::int64_t ideal =
      work + (second.ideal > 0 ? base : std::min(asleep(book, host), *book.milliwatts));
  const Duration covered = book.used.energy().covered;
  enter(now, book, {*book.milliwatts, saves ? idle(book) : *book.milliwatts, ideal},
        doing(book, second));
  const Duration time = book.used.energy().covered - covered;
  book.busy += time * second.used / second.capacity;
  if (is_awake(host)) book.waited += time * host.load.cpu_wait().count / 1'000;
}

void EnergyBooks::enter(Instant now, Book& book, const Power& power, const Doing& doing) {
  const Duration covered = book.used.energy().covered;
  book.used.book(now, power.now, doing);
  book.all_awake.book(now, power.all_awake, {.state = Cause::network});
  book.ideal.book(now, power.ideal, {.state = Cause::network});
  if (book.is_metered) book.metered += book.used.energy().covered - covered;
  power_.now += power.now;
  power_.all_awake += power.all_awake;
  power_.ideal += power.ideal;
}

// Scales the model to the learned idle power: if a host's idle power is half the model's, its
// extra power under load is half, too.
std::int64_t EnergyBooks::extra(const Book& book, std::int64_t used, std::int64_t capacity) const {
  const std::int64_t base = model(book).awake.front();
  const std::int64_t more = awake_power(model(book), used * 1'000 / capacity, 1'000) - base;
  return base > 0 ? more * idle(book) / base : more;
}

std::optional<std::int64_t> EnergyBooks::estimate(const Book& book, const Second& second) const {
  const auto cause = cause_of(second.host.actor.state());
  if (!cause) return std::nullopt;
  const HostActor& host = second.host.actor;
  if (*cause == Cause::sleep) return asleep(book, second.host);
  if (host.state() == HostState::waking && host.profile().powers_off())
    return idle(book) * ports::kBootPowerPct / 100;
  if (*cause == Cause::transition) return book.idle.value_or(model(book).transition);
  return idle(book) + extra(book, second.used, second.capacity);
}

// Learns the host's idle power, as an average over about a minute. Readings under load count
// little, because they depend on the model. Skips readings just after a wake: they may be stale.
void EnergyBooks::learn(Instant now, Book& book, const Second& second) const {
  constexpr std::int64_t kIdleWeight = 1'000, kHalfWeightAt = 50;  // thousandths of the capacity
  const Duration every = meters_.at(second.host.name().text).last.meter.every;
  const bool woke = second.host.actor.record().woke_at() >= now - every * 2;
  const std::int64_t load = second.used * 1'000 / second.capacity;
  const std::int64_t expected = awake_power(model(book), load, 1'000);
  if (!is_awake(second.host) || woke || *book.milliwatts <= asleep(book, second.host) ||
      expected <= 0)
    return;
  const std::int64_t seen =
      std::min(*book.milliwatts * model(book).awake.front() / expected, *book.milliwatts);
  const std::int64_t weight = kIdleWeight / (1 + load * load / (kHalfWeightAt * kHalfWeightAt));
  book.weight = std::min(book.weight + weight, 60 * kIdleWeight);
  book.idle = idle(book) + (seen - idle(book)) * weight / book.weight;
}

// While VMs migrate, the power for the host's own CPU use is booked to the migrations.
Doing EnergyBooks::doing(const Book& book, const Second& second) {
  const Host& host = second.host;
  std::int64_t own = second.used;
  shares_.clear();
  for (const VmId& vm : host.use.residents) {
    shares_.push_back({vm, host.load.latest(vm)});
    own -= shares_.back().cpu.count;
  }
  own = std::max(own, std::int64_t{0});
  Doing out{.state = cause_of(host.actor.state()).value_or(Cause::idle),
            .idle_mw = idle(book),
            .vms = shares_};
  if (host.use.moves > 0)
    out.migration_mw =
        extra(book, second.used, second.capacity) - extra(book, second.used - own, second.capacity);
  else
    out.own = {own};
  return out;
}

ports::Joules EnergyBooks::sum() const {
  ports::Joules out;
  for (const auto& [host, book] : books_)
    out += book.sum();
  return out;
}

std::vector<ports::EnergyEntry> EnergyBooks::close(Duration at) {
  std::vector<ports::EnergyEntry> out;
  for (auto& [host, book] : books_) {
    ports::Joules sum = book.sum();
    const ports::Joules before = std::exchange(book.told, sum);
    sum -= before;
    if (sum.covered_ms > 0) out.push_back({at, host, sum});
  }
  return out;
}

std::vector<ports::EnergyEntry> EnergyBooks::close_vms(Duration at, const Pool& pool) {
  std::map<VmId, std::int64_t> mj;
  for (auto& [host, book] : books_) {
    for (const Account::VmEnergy& vm : book.used.vms())
      mj[vm.vm] += vm.mj;
    book.used.forget_vms();
  }
  std::vector<ports::EnergyEntry> out;
  for (const auto& [vm, energy] : mj) {
    out.push_back({at, pool.name_of_vm(vm), {}});
    out.back().joules.used[static_cast<std::size_t>(Cause::vms)] = energy / kMjPerJ;
  }
  return out;
}

}  // namespace actors
