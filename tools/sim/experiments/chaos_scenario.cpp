// Creates a random pool with its load. Pauses and time limits are shorter than in production, so
// that the pool can settle within the last two minutes.
#include <algorithm>
#include <utility>

#include "reactor/random.h"
#include "tools/sim/experiments/chaos.h"
#include "tools/sim/experiments/chaos_faults.h"

namespace experiments {

using namespace drivers::sim;

using actors::Role;
using actors::SuspendCheck;
using actors::ports::MigrationMode;
using reactor::Random;

namespace {

constexpr Duration kLength{300'000}, kCalm{180'000};  // kCalm: from then on, there are no faults
constexpr std::int64_t kKibPerMib = 1'024, kMibPerGib = 1'024;
constexpr std::int64_t kMegabyte = 1'000'000;
constexpr Ucores kPercent = 10'000;
constexpr std::int64_t kMinBytes = 100 * kMegabyte;  // bandwidth of the slowest link
constexpr std::int64_t kMaxDirty = kMinBytes / 8;    // low enough for every precopy to end

// Some pools test that hosts wake (power.wake_test.mode), and some have a reserve of awake hosts.
void draw_power(Random& random, actors::PowerSettings& out) {
  if (random.chance(250)) out.wake_test = actors::WakeTestMode::required;
  out.wake_test_sleep = ms(random, 1'000, 3'000);
  out.reserve = random.chance(800) ? 0 : random.between(1, 2);
  if (random.chance(50)) out.reserve.reset();
  out.min_awake = random.chance(800) ? Duration{0} : ms(random, 0, 5'000);
  out.rotate = random.chance(300);
  out.manual_grace = Duration{5'000};
  out.failover_hosts = random.chance(50) ? 1 : 0;
}

actors::Settings settings(Random random) {
  actors::Settings out = default_settings();
  out.window = ms(random, 5, 10) * 1'000;
  out.hold_default = ms(random, 5'000, 15'000);
  out.hold_warehouse = ms(random, 5'000, 15'000);
  if (const std::int64_t tickets = random.between(1, 4); tickets <= 2) out.tickets = tickets;
  out.max_outgoing = random.between(1, 2);
  out.ticket_timeout = ms(random, 10'000, 20'000);
  out.snapshot_every = ms(random, 30'000, 120'000);
  const std::int64_t way = random.between(0, 9);
  out.migration.mode = way < 3   ? MigrationMode::postcopy
                       : way < 5 ? MigrationMode::precopy
                                 : MigrationMode::automatic;
  out.migration.max_downtime = ms(random, 300, 1'500);
  out.migration.status_timeout = ms(random, 5'000, 20'000);
  out.migration.resume_timeout = Duration{20'000};
  out.migration.resume_wait = ms(random, 500, 2'000);
  out.migration.resume_tries = 100;  // enough until the faults are over
  out.migration.half_open_timeout = ms(random, 5'000, 15'000);
  out.migration.cool_down = ms(random, 2'000, 5'000);
  out.migration.quarantine = out.migration.max_cool_down = Duration{10'000};
  out.power.idle_before_sleep = random.chance(500) ? Duration{0} : ms(random, 0, 10'000);
  out.power.suspend_timeout = ms(random, 12'000, 20'000);
  out.power.wake_method_timeout = ms(random, 4'000, 15'000);
  out.power.wake_timeout = ms(random, 20'000, 25'000);  // a missed request, and the slowest resume
  out.power.min_backoff = ms(random, 2'000, 5'000);
  out.power.max_backoff = Duration{10'000};
  out.migration.on_lost = random.chance(500) ? actors::OnLost::restart : actors::OnLost::leave;
  draw_power(random, out.power);
  out.hold_manual = out.power.manual_grace;
  if (!random.chance(700)) out.policy = "paper2011";
  out.reclaim = random.chance(200) && may_reclaim(out);
  if (random.chance(250)) out.migration.max_parallel = random.between(1, 2);
  return out;
}

// Returns a random rule for up to three VMs.
actors::VmRule draw_rule(Random& random) {
  actors::VmRule rule{};
  for (int i = 0; i < 3; ++i)
    rule.vms.push_back("vm" + std::to_string(random.between(0, 7)));
  const std::int64_t kind = random.between(0, 3);
  if (kind == 0) rule.at_most = random.between(1, 2);
  if (kind == 1) rule.together = true;
  if (kind == 2) rule.hosts = {"*" + std::to_string(random.between(0, 5))};
  if (kind == 3) rule.postcopy = false;
  return rule;
}

// The rules may contradict each other.
std::vector<actors::VmRule> rules(Random random) {
  std::vector<actors::VmRule> out;
  while (out.size() < 3 && random.chance(out.empty() ? 200 : 500))
    out.push_back(draw_rule(random));
  return out;
}

LinkModel link(Random random) {
  return {.bytes_s = random.between(kMinBytes, 12 * kMinBytes),
          .usable_pct = random.between(50, 100),
          .setup = ms(random, 200, 1'500),
          .downtime = ms(random, 50, 500)};
}

HostModel host(Random random, std::int64_t place, bool warehouse) {
  HostModel out;
  out.plan.name.text = (warehouse ? "wh" : "srv") + std::to_string(place);
  out.plan.role = warehouse ? Role::warehouse : Role::server;
  out.plan.may_sleep = random.chance(900);
  out.plan.verify = random.chance(500) ? SuspendCheck::command : SuspendCheck::none;
  out.cores = warehouse ? random.between(1, 4) : random.between(2, 4);
  out.capacity.count = out.cores * 1'000;
  out.memory.count =
      random.between(warehouse ? 8 : 4, warehouse ? 32 : 8) * kMibPerGib * kKibPerMib;
  out.overhead = random.between(0, 5) * kPercent;
  out.asleep = !warehouse && random.chance(300);
  out.suspend_takes = ms(random, 1'000, 8'000);
  out.resume_takes = ms(random, 1'000, 8'000);
  return out;
}

std::vector<HostModel> hosts(const Random& random) {
  Random of_pool = random.branch(0);
  const std::int64_t count = of_pool.between(6, 20);
  const std::int64_t warehouses = of_pool.between(1, std::max(count / 4, std::int64_t{1}));
  std::vector<HostModel> out;
  out.reserve(static_cast<std::size_t>(count));
  for (std::int64_t i = 0; i < count; ++i)
    out.push_back(host(random.branch(static_cast<std::uint64_t>(i) + 1), i, i < warehouses));
  return out;
}

// Returns 3 to 5 equal hosts. They are warehouse nodes, so each awake one begins with 1 to 6 VMs.
std::vector<HostModel> equal_hosts(Random random) {
  std::vector<HostModel> out(static_cast<std::size_t>(random.between(3, 5)),
                             host(random.branch(1), 0, true));
  for (std::size_t i = 0; i < out.size(); ++i) {
    out[i].plan.name.text = "h" + std::to_string(i);
    out[i].plan.may_sleep = random.chance(900);
    out[i].asleep = i > 0 && random.chance(500);
  }
  return out;
}

// Turns most hosts into servers without S3. They boot faster than real ones, so that a seed has
// several cycles. Some shutdowns hang, and people switch hosts off.
void use_servers(Random random, bool with_faults, Scenario& out) {
  if (random.chance(500)) out.settings.power.max_cycles = random.between(0, 2);
  for (HostModel& host : out.hosts) {
    if (random.chance(200)) continue;
    host.s3 = false;
    host.plan.wake_methods = {"wol"};
    host.alarm = random.chance(500);
    host.plan.verify = SuspendCheck::none;
    host.plan.reads_power = random.chance(750);
    host.suspend_takes = ms(random, 2'000, 15'000);
    host.resume_takes = ms(random, 5'000, 45'000);
    const Duration at = ms(random, 0, kCalm.count() - 1'000);
    const auto kind = random.chance(500) ? FaultKind::shutdown_hangs : FaultKind::switched_off;
    if (random.chance(200) && with_faults)
      out.faults.push_back(
          {kind, host.plan.name, at, std::min(at + ms(random, 1'000, 90'000), kCalm)});
  }
}

// Some BMCs report no UUID, and some BMC addresses are wrong. If an address becomes wrong later,
// only a UUID can show that.
void mislead_bmcs(Random random, Scenario& out) {
  for (HostModel& host : out.hosts)
    host.bmc_uuid = random.chance(850);
  if (!random.chance(250)) return;
  const bool have_uuids = std::ranges::all_of(out.hosts, &HostModel::bmc_uuid);
  const Duration at = have_uuids && random.chance(500) ? ms(random, 0, 60'000) : Duration{};
  const FaultKind kind = random.chance(500) ? FaultKind::bmc_swapped : FaultKind::bmc_foreign;
  const actors::HostId& host =
      random.chance(500) ? out.vms.front().on : random.pick(out.hosts).plan.name;
  out.faults.push_back({kind, host, at, kCalm});
}

void cut_off(const HostModel& host, Duration at, Duration until, Scenario& out) {
  using enum FaultKind;
  for (const FaultKind kind : {link_lost, agent_silent, migration_cut, address_silent})
    out.faults.push_back({kind, host.plan.name, at, until});
}

// A switch reboots, or the controller's own cable is pulled. The ports return one by one.
void partition_network(Random random, Scenario& out) {
  const Duration at = ms(random, 5'000, 40'000), back = at + ms(random, 30'000, 80'000);
  out.faults.push_back({FaultKind::gateway_silent, {}, at, back});
  for (const HostModel& host : out.hosts) {
    const Duration own_port = random.chance(250) ? kCalm : back + ms(random, 0, 30'000);
    if (random.chance(800)) cut_off(host, at, own_port, out);
  }
}

// The host dies, hangs, or is cut off. Then its BMC may say "off" while it resets, or always.
void fail_host(Random& random, const HostModel& host, Duration at, Scenario& out) {
  const actors::HostId& name = host.plan.name;
  const std::int64_t how = random.between(0, 4);
  if (how == 0) return out.faults.push_back({FaultKind::host_dead, name, at, kCalm});
  if (how == 1) return out.faults.push_back({FaultKind::host_crash, name, at, kCalm});
  cut_off(host, at, kCalm, out);
  if (host.s3) return;
  const Duration reset = at + ms(random, 0, 30'000), reset_ends = reset + ms(random, 5'000, 50'000);
  if (how == 3) out.faults.push_back({FaultKind::bmc_stale, name, {}, kCalm});
  if (how == 4) out.faults.push_back({FaultKind::bmc_stale, name, reset, reset_ends});
}

// Hosts fail for longer than nemuri waits.
void fail_hosts(Random random, Scenario& out) {
  if (std::ranges::all_of(out.hosts, &HostModel::s3)) use_servers(random.branch(0), false, out);
  out.settings.power.on_failure =
      random.chance(300) ? actors::OnFailure::restart : actors::OnFailure::fence;
  mislead_bmcs(random.branch(1), out);
  if (random.chance(250)) return partition_network(random.branch(2), out);
  if (random.chance(200)) out.faults.push_back({FaultKind::gateway_silent, {}, {}, kCalm});
  const Duration first = ms(random, 5'000, 60'000);
  const auto victim = std::ranges::find_if(out.hosts, [&](const HostModel& host) {
    return !host.s3 && std::ranges::count(out.vms, host.plan.name, &VmModel::on) > 0;
  });
  if (victim != out.hosts.end() && random.chance(700)) {
    victim->plan.reads_power = true;
    const bool others_stay_awake = random.chance(700);  // so that a fence has their votes
    for (HostModel& host : out.hosts)
      host.plan.may_sleep &= host.asleep || !others_stay_awake;
    return fail_host(random, *victim, first, out);
  }
  for (const HostModel& host : out.hosts)
    if (!host.asleep && random.chance(300))
      fail_host(random, host, first + ms(random, 0, 30'000), out);
}

// Most other faults make a fence wait for five minutes. So this failure outlasts all the others.
void fail_host_for_long(Random random, Scenario& out) {
  constexpr Duration kLonger{480'000};
  use_servers(random.branch(0), false, out);
  out.settings.power.on_failure = actors::OnFailure::fence;
  if (random.chance(300)) partition_network(random.branch(1), out);
  const actors::HostId name = random.pick(out.vms).on;
  HostModel& victim = *std::ranges::find(out.hosts, name, [](auto& one) { return one.plan.name; });
  victim.plan.reads_power = true;
  const Duration at = ms(random, 5'000, 60'000);
  if (random.chance(500))
    out.faults.push_back({FaultKind::host_crash, name, at, kCalm + kLonger});
  else
    cut_off(victim, at, kCalm + kLonger, out);
  out.operator_until += kLonger;
  out.length += kLonger;
}

// These guests write faster than some links carry. A plain precopy, as that of the paper or of a
// VM's owner, would not end with them.
void write_heavily(Random random, Scenario& out) {
  for (std::size_t vm = 0; vm < out.vms.size(); ++vm)
    if (random.chance(150) && !follows_paper(out.settings) &&
        std::ranges::count(out.deeds, vm, &ManualAction::vm) == 0)
      out.vms[vm].dirty_bytes = random.between(kMinBytes, 20 * kMinBytes);
}

void upgrade_qemu(Random random, Scenario& out) {
  for (const HostModel& host : out.hosts)
    if (random.chance(500))
      out.faults.push_back(
          {FaultKind::qemu_upgraded, host.plan.name, ms(random, 0, kCalm.count() / 2), kCalm});
}

// An autostart would also start a VM that its owner has stopped, so these VMs have no flag.
void mark_for_autostart(Scenario& out) {
  std::erase_if(out.faults, [](const Fault& one) { return one.kind == FaultKind::guest_off; });
  for (std::size_t vm = 0; vm < out.vms.size(); ++vm)
    out.vms[vm].autostart = std::ranges::all_of(out.deeds, [&](const ManualAction& deed) {
      return deed.vm != vm || deed.kind == ManualActionKind::migrate ||
             deed.kind == ManualActionKind::migrate_bare;
    });
}

// All hosts and the controller lose power, and return one by one.
void cut_power(Random random, Scenario& out) {
  const Duration at = ms(random, 10'000, 120'000);
  out.faults.push_back({FaultKind::controller_killed, {}, at, at + ms(random, 10'000, 60'000)});
  std::erase_if(out.faults, [&](const Fault& one) {
    return one.kind == FaultKind::controller_killed && one.at != at;
  });
  for (const HostModel& host : out.hosts)
    out.faults.push_back(
        {FaultKind::host_crash, host.plan.name, at, at + ms(random, 10'000, 60'000)});
}

std::vector<LoadStep> load(Random random, std::int64_t vcpus) {
  std::vector<LoadStep> out;
  for (Duration at{0}; at < kCalm; at += random.waiting(Duration{40'000}) + Duration{1}) {
    const std::int64_t pct = random.chance(350) ? random.between(50, 100) : random.between(0, 10);
    out.push_back({at, pct * vcpus * kPercent});
  }
  return out;
}

VmModel vm(Random random, std::int64_t place, const actors::HostId& on) {
  const std::int64_t vcpus = random.between(1, 2);
  return {.name = "vm" + std::to_string(place),
          .on = on,
          .vcpus = vcpus,
          .memory = {random.between(256, 2'048) * kKibPerMib},
          .dirty_bytes = random.between(0, kMaxDirty),
          .load = load(random.branch(0), vcpus),
          .has_snapshot = place % 3 == 1};
}

// Most VMs begin on warehouse nodes. Some have a server node to themselves.
std::vector<VmModel> vms(const Random& random, const std::vector<HostModel>& hosts) {
  std::vector<VmModel> out;
  for (const HostModel& host : hosts) {
    Random here = random.branch(out.size());
    const std::int64_t max = host.plan.role == Role::warehouse ? here.between(1, 6) : 1;
    if (host.asleep || (host.plan.role == Role::server && here.chance(700))) continue;
    for (std::int64_t i = 0; i < max; ++i) {
      const auto place = static_cast<std::int64_t>(out.size());
      out.push_back(vm(here.branch(static_cast<std::uint64_t>(i)), place, host.plan.name));
    }
  }
  return out;
}

void draw_guest(Random random, VmModel& vm) {
  vm.pins_memory = random.chance(100);
  vm.churn_pct = random.between(0, 200);
  vm.fill_bytes_s = random.between(1, 200) * kMegabyte;
  for (Duration at{0}; at < kCalm; at += random.waiting(Duration{90'000}) + Duration{1})
    vm.needs.push_back(
        {at, vm.memory * random.between(10, at > Duration{} ? 95 : 30) / 100, random.chance(100)});
}

void grow_at_once(Duration at, std::vector<VmModel>& vms) {
  for (VmModel& vm : vms) {
    std::erase_if(vm.needs, [&](const NeedStep& step) { return step.at >= at; });
    vm.needs.push_back({at, vm.memory});
  }
}

// Hosts become so small that their VMs just fit, or fit only with swap. In half of these seeds only
// nemuri places VMs. Then no VM may be killed.
void use_swap(Random random, bool has_faults, Scenario& out) {
  out.settings.vm_overhead = actors::ports::kQemuOverhead;
  out.settings.cold_after = ms(random, 10'000, 40'000);  // a seed is short
  out.oom_killer = random.chance(500);
  if (out.oom_killer) out.deeds.clear();
  if (out.oom_killer) out.recover_until = {};
  std::map<actors::HostId, actors::Kib> used;
  for (VmModel& vm : out.vms) {
    draw_guest(random.branch(static_cast<std::uint64_t>(&vm - out.vms.data())), vm);
    used[vm.on] += vm.memory + out.settings.vm_overhead;
  }
  if (random.chance(300)) grow_at_once(ms(random, 1, kCalm.count()), out.vms);
  for (HostModel& host : out.hosts) {
    const actors::Kib vms = std::max(used[host.plan.name], {3 << 20});
    const bool has_swap = random.chance(850);
    host.memory =
        vms * random.between(has_swap ? 80 : 110, 130) / 100 + out.settings.memory_reserve;
    if (has_swap) host.swap = vms * random.between(30, 100) / 100;
    for (const FaultKind kind : {FaultKind::swap_slow, FaultKind::swap_full})
      if (const Duration at = ms(random, 0, kCalm.count() - 1); random.chance(200) && has_faults)
        out.faults.push_back(
            {kind, host.plan.name, at, std::min(at + ms(random, 5'000, 120'000), kCalm)});
  }
}

// The disks are small, so that a seed has several moves. Nobody moves such a VM by hand, because
// libvirt would need its own copy of the disks for that.
void use_local_disks(Random random, bool has_faults, Scenario& out) {
  out.settings.migration.local_disks = true;
  for (VmModel& vm : out.vms) {
    if (random.chance(300)) continue;
    vm.local_disks = {random.between(50, 1'500) * kKibPerMib};
    vm.dirty_bytes = std::min(vm.dirty_bytes, kMaxDirty);
  }
  std::erase_if(out.deeds, [&](const ManualAction& deed) {
    return needs_host(deed.kind) && out.vms[deed.vm].local_disks > actors::Kib{};
  });
  for (const HostModel& host : out.hosts)
    for (const FaultKind kind :
         {FaultKind::copier_killed, FaultKind::disk_full, FaultKind::answer_lost}) {
      const Duration at = ms(random, 0, kCalm.count() - 1);
      const auto is_same = [&](const Fault& other) {
        return other.kind == kind && other.host == host.plan.name;
      };
      if (random.chance(300) && has_faults && std::ranges::none_of(out.faults, is_same))
        out.faults.push_back(
            {kind, host.plan.name, at, std::min(at + ms(random, 100, 40'000), kCalm)});
    }
}

// Office hours begin and end while the faults last. Some pools have a minimum at all times.
void add_schedule(Random random, Scenario& out) {
  const Duration from = out.wall % std::chrono::days{1} + ms(random, 0, kCalm.count() / 2);
  out.settings.schedule = {{.time = {.from = from, .lasts = ms(random, 1'000, kCalm.count() / 2)},
                            .min_hosts = random.between(0, std::ssize(out.hosts) + 1),
                            .no_moves = {random.pick(out.vms).name}}};
  if (random.chance(300)) out.settings.schedule.push_back({.min_hosts = 2});
}

}  // namespace

Scenario chaos_scenario(ChaosSeed seed) {
  const Random random{static_cast<std::uint64_t>(seed.seed)};
  Scenario out;
  out.name = "chaos";
  out.seed = seed.seed;
  out.length = kLength;
  out.settings = settings(random.branch(1));
  out.settings.rules = rules(random.branch(7));
  out.link = link(random.branch(2));
  const bool equal = out.settings.policy == "pack" && random.branch(8).chance(700);
  out.hosts = equal ? equal_hosts(random.branch(3)) : hosts(random.branch(3));
  out.vms = vms(random.branch(4), out.hosts);
  out.faults = draw_faults(random.branch(5), seed.rate, out, kCalm);
  out.deeds = draw_deeds(random.branch(6), seed.rate / 4, out, kCalm);
  write_heavily(random.branch(12), out);
  if (seed.seed % 4 == 3) use_servers(random.branch(9), seed.rate > 0, out);
  const bool operates = seed.rate > 0;
  if (random.branch(17).chance(400) && operates) out.work_until = kCalm;
  if (seed.seed % 3 == 0 && operates) out.recover_until = kCalm;
  if (random.branch(14).chance(250) && operates) out.reboot_until = kCalm;
  const bool hosts_fail = random.branch(15).chance(400) && operates;
  if (std::max(out.recover_until, out.reboot_until) > Duration{} || hosts_fail)
    out.operator_until = kCalm;
  if (hosts_fail && random.branch(18).chance(300))
    fail_host_for_long(random.branch(16), out);
  else if (hosts_fail)
    fail_hosts(random.branch(16), out);
  if (out.settings.reclaim) use_swap(random.branch(11), seed.rate > 0, out);
  if (random.branch(21).chance(300) && !follows_paper(out.settings))
    use_local_disks(random.branch(22), seed.rate > 0, out);
  if (seed.seed % 13 == 10 && seed.rate > 0) upgrade_qemu(random.branch(13), out);
  if (seed.seed % 8 == 7) mark_for_autostart(out);
  if (seed.seed % 16 == 15 && seed.rate > 0) cut_power(random.branch(10), out);
  if (random.branch(19).chance(150)) add_schedule(random.branch(20), out);
  for (const HostModel& host : out.hosts)
    out.settings.hosts.push_back(host.plan);
  return out;
}

}  // namespace experiments
