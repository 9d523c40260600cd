#include "tools/sim/experiments/run_totals.h"

#include <algorithm>
#include <utility>

namespace experiments {

using namespace drivers::sim;

using actors::Account;
using actors::Cause;

namespace {

constexpr Duration kMaxGap{600'000};
constexpr std::int64_t kBookAllEvery = 300;  // seconds
constexpr std::int64_t kNsPerMs = 1'000'000;
constexpr std::int64_t kMilli = 1'000;

// A second in which the host began or ended its sleep counts as transition.
Cause state_of(HostPower before, HostPower now) {
  if (before == HostPower::awake && now == HostPower::awake) return Cause::idle;
  const auto sleeps = [](HostPower power) {
    return power == HostPower::asleep || power == HostPower::off;
  };
  if (sleeps(before) && sleeps(now)) return Cause::sleep;
  return Cause::transition;
}

std::optional<std::int64_t> p99_ms(std::vector<Duration> times) {
  if (times.empty()) return std::nullopt;
  std::ranges::sort(times);
  return times[(times.size() * 99 + 99) / 100 - 1].count();
}

}  // namespace

void RunTotals::open(const Second& first) {
  const Account account{kMaxGap};
  hosts_.assign(first.hosts.size(), account);
  switches_.assign(first.switches.size(), account);
  for (const HostSecond& host : first.hosts)
    cycles_.push_back({.power = host.power});
}

void RunTotals::count_cycles(Cycles& cycles, const HostSecond& host, Duration at) {
  const bool was_asleep = std::exchange(cycles.power, host.power) == HostPower::asleep;
  if (!host.vms.empty()) cycles.unused = false;
  if (was_asleep == (host.power == HostPower::asleep)) return;
  if (was_asleep) {
    ++wakes_;
    cycles.unused = host.vms.empty();
    return;
  }
  if (cycles.unused) ++useless_wakes_;
  cycles.sleeps.push_back(at);
  while (at - cycles.sleeps.front() >= std::chrono::days{1})
    cycles.sleeps.pop_front();
  max_cycles_ = std::max(max_cycles_, std::ssize(cycles.sleeps));
}

void RunTotals::second_over(const Second& second) {
  if (hosts_.empty()) open(second);
  const Instant now{second.at};
  sla_ = second.sla;
  if (seconds_ % kBookAllEvery == 0)
    for (Account& host : hosts_)
      book_sleep(host);
  for (const std::size_t i : second.active) {
    book_sleep(hosts_[i]);
    book(hosts_[i], second.hosts[i], cycles_[i].power, now);
    count_cycles(cycles_[i], second.hosts[i], second.at);
  }
  last_second_ = now;
  for (std::size_t i = 0; i < switches_.size(); ++i)
    switches_[i].book(now, second.switches[i], {.state = Cause::network});
  if (second.at == Duration{0}) return;
  ++seconds_;
  hosts_on_ += second.hosts_on;
  lost_ns_ += second.lost_ns;
}

// A host that is not active draws what it did when it was last booked.
void RunTotals::book_sleep(Account& account) const {
  account.extend(last_second_, Cause::sleep);
}

void RunTotals::book(Account& account, const HostSecond& host, HostPower before, Instant t) {
  actors::VmShare all_vms;  // a summary has no figures for single VMs
  for (const VmCpu& vm : host.vms)
    all_vms.cpu.count += vm.got / kUcoresPerMcore;
  account.book(t, host.milliwatts,
               {.state = state_of(before, host.power),
                .idle_mw = host.idle_milliwatts,
                .migration_mw = host.migration_milliwatts,
                .own = {std::max(host.own - host.moving, Ucores{0}) / kUcoresPerMcore},
                .vms = {&all_vms, 1}});
}

void RunTotals::migration_over(const MigrationRecord& migration) {
  missed_ns_ += migration.missed_ns;
  if (migration.postcopy > Duration{}) ++postcopies_;
  postcopy_ += migration.postcopy;
  if (!migration.completed) return;
  ++completed_;
  downtimes_.push_back(migration.downtime);
}

RunSummary RunTotals::summary() const {
  RunSummary out;
  for (Account account : hosts_) {
    book_sleep(account);
    out.energy += account.energy();
  }
  for (const Account& account : switches_)
    out.energy += account.energy();
  out.lost_cpu_ms = lost_ns_ / kNsPerMs;
  Sla sla = sla_;
  sla += {.asked_ns = missed_ns_, .lacked_migrating_ns = missed_ns_};
  out.slatah_pct = sla.slatah_pct();
  out.pdm_pct = sla.pdm_pct();
  out.vms_killed = sla_.killed;
  out.memory_shortages = sla_.shortages;
  out.memory_short_pct = sla_.memory_short_pct();
  out.worst_stall_pct = sla_.worst_hour_pct();
  out.swap_written_gib = sla_.swap_written.count >> 20;
  out.migrations = completed_;
  out.postcopies = postcopies_;
  out.postcopy_ms = postcopy_.count();
  out.hosts_on_milli = seconds_ > 0 ? hosts_on_ * kMilli / seconds_ : 0;
  out.wakes = wakes_;
  out.useless_wakes = useless_wakes_;
  out.max_cycles_per_day = max_cycles_;
  out.downtime_ms_p99 = p99_ms(downtimes_);
  return out;
}

}  // namespace experiments
