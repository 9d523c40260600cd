#include "drivers/config/table.h"

#include <initializer_list>
#include <iterator>

#include "actors/messages/host_record.h"
#include "actors/policy/policy.h"
#include "drivers/config/text_rules.h"
#include "drivers/config/wake_method_rules.h"
#include "drivers/config/wake_methods.h"

namespace drivers::config {

namespace {

constexpr auto kRestart = Takes::restart;
constexpr std::int64_t kSecond = 1'000, kMinute = 60 * kSecond, kHour = 60 * kMinute,
                       kDay = 24 * kHour;
constexpr std::int64_t kMebi = 1 << 20, kGibi = 1 << 30;

Number time(reactor::Duration& value, std::int64_t min, std::int64_t max) {
  return {&value, Measure::milliseconds, min, max};
}
Number time_or_zero(reactor::Duration& value, std::int64_t min, std::int64_t max) {
  return {&value, Measure::milliseconds, min, max, true};
}
Number share(std::int64_t& value, std::int64_t min, std::int64_t max) {
  return {&value, Measure::percent, min, max};
}
Number count(std::int64_t& value, std::int64_t min, std::int64_t max) {
  return {&value, Measure::count, min, max};
}
Number bytes(std::int64_t& value, std::int64_t min, std::int64_t max) {
  return {&value, Measure::bytes, min, max};
}
Number rate(std::int64_t& value) {
  return {&value, Measure::mebibytes_per_second, 1, 100'000, true};
}
Number power(std::int64_t& value) {
  return {&value, Measure::milliwatts, 0, 100'000'000};
}

Choice policy(std::string& value) {
  const std::vector<std::string_view> names = actors::policy_names();
  return {{names.begin(), names.end()},
          [&value] { return value; },
          [&value](const std::string& word) { value = word; }};
}

Table basics(actors::Settings& s, DriverSettings& d) {
  return {
      {"pool", Text{&s.pool, bad_name},
       "Name of the pool. The agents need the same name (`pool` in agent.ini).", kRestart},
      {"state_dir", Text{&d.state_dir, bad_absolute_path},
       "Folder for the data of nemuri's own Redis, the passwords and the socket. It must be on a "
       "local disk and belong to the user that runs nemuri.",
       kRestart},
      {"dry_run", Flag{&s.dry_run},
       "Move no VM and put no host to sleep. `nemuri energy` and the tail show what acting would "
       "have meant. `nemuri create`, `start` and `stop` still act.",
       kRestart},
      {"policy", policy(s.policy),
       "`pack`: VMs share as few hosts as their load allows. `paper2011`: idle VMs share a "
       "warehouse node, and each busy VM gets a server node. If the hosts have a `role`, the "
       "default is `paper2011`.",
       kRestart},
      {"manage", Names{&s.managed},
       "VMs that nemuri may move; empty: all. Names, labels or UUIDs, with `*` and `?`. Of a UUID, "
       "write at least the first 8 characters."},
      {"exclude", Names{&s.excluded},
       "Exceptions from `manage`. nemuri itself finds VMs that cannot move."},
      {"window", time(s.window, 2 * kSecond, 10 * kMinute),
       "Decisions use the average load of this time. Shorter: nemuri reacts sooner, but short "
       "peaks cause migrations."},
      {"snapshot_every", time(s.snapshot_every, 10 * kSecond, kDay),
       "How often the journal gets the full state. `nemuri replay` can begin at each such copy."},
      {"startup_timeout", time(s.startup_timeout, 0, kHour),
       "A new controller waits at most this long for missing hosts before it acts."}};
}

Table policies(actors::Settings& s) {
  return {
      {"return_threshold", share(s.return_threshold_pct, 1, 99),
       "After its hold, a VM that uses less than this share of its vCPUs asks to be consolidated. "
       "No "
       "other VM moves to save power. With `pack`, a VM that has used more for five minutes asks, "
       "too."},
      {"pack.performance", count(s.pack_performance, 2, 1'000),
       "CPU time that a VM does not get costs this many times the energy that it would have "
       "used. Higher: more hosts stay awake, and overloads are rarer. From about 150, one empty "
       "host stays awake if hosts boot for minutes ([planner.md](planner.md))."},
      {"pack.overload_now", share(s.pack_overload_now_pct, 10, 100),
       "A host is overloaded if it uses this share of its CPU now, and its vCPUs wait for CPU or "
       "it has used `overload_average` over `window`. VMs then leave, as long as that pays."},
      {"pack.overload_average", share(s.pack_overload_average_pct, 10, 100),
       "See `overload_now`. Lower: shorter peaks cause migrations."},
      {"memory.reclaim", Flag{&s.reclaim},
       "true: hosts move the cold memory of their guests to swap, where that lets a host sleep. "
       "Only swap that you have approved is used ([memory.md](memory.md))."},
      {"memory.cold_after", time(s.cold_after, kMinute, 24 * kHour),
       "Memory that a guest has not used for this time may go to swap. Shorter: more hosts sleep, "
       "but guests wait more often, and the SSDs get more writes."},
      {"memory.swap_writes_per_day", share(s.swap_writes_pct, 10, 1'000),
       "A host writes at most this share of its RAM to swap in a day, on average. Beyond that, "
       "VMs leave instead. Only a host whose RAM is full writes more."},
      {"paper2011.overload_threshold", share(s.overload_threshold_pct, 10, 100),
       "A warehouse node with this load is overloaded, and its busiest VM leaves. Must not be "
       "below `admission.max_cpu`."},
      {"paper2011.min_relief", share(s.min_relief_pct, 0, 100),
       "If the busiest VM cannot move, another one leaves, but only if it uses this share of "
       "the host's CPU."},
      {"paper2011.max_outgoing", count(s.max_outgoing, 1, 64),
       "How many VMs may leave one warehouse node at the same time."},
      {"paper2011.vms_per_server_node", count(s.vms_per_server_node, 1, 1'000),
       "How many busy VMs share a server node. No VM leaves a server node because of an "
       "overload."}};
}

Table admission(actors::Settings& s) {
  return {
      {"admission.tickets", NumberOrAuto{&s.tickets, 1, 64},
       "How many VMs may be on their way to one host. Each needs an admission ticket. Their copies "
       "still take turns. `auto`: 8, and 1 with `paper2011`."},
      {"admission.max_cpu", share(s.admission_max_cpu_pct, 1, 100),
       "A host accepts a VM only if its load then stays within this share."},
      {"admission.memory_reserve", Number{&s.memory_reserve, Measure::kibibytes, 0, kGibi},
       "Memory of each host that VMs cannot use. nemuri measures the other programs, and reserves "
       "more if they need it, except on hosts with huge pages. Without this key, it also reserves "
       "100MiB for each VM."},
      {"admission.ticket_timeout", time(s.ticket_timeout, kSecond, kDay),
       "A VM loses its ticket if its migration has not started after this time. For three quarters "
       "of it, the VM waits for the storage and networks of a host that has just woken."},
      {"hold.default", time_or_zero(s.hold_default, kSecond, kDay),
       "A VM does not move for this time after a migration, `virsh resume` or a backup. At least "
       "`window`, or 0s."},
      {"hold.warehouse", time_or_zero(s.hold_warehouse, kSecond, kDay),
       "The hold on a warehouse node of `paper2011`."},
      {"hold.manual", time_or_zero(s.hold_manual, kSecond, kDay),
       "The hold after `nemuri migrate`, if it is longer. A maintenance ends it."}};
}

Table migration(actors::MigrationSettings& m, actors::FlappingSettings& f) {
  return {
      {"migration.mode", choice_of(m.mode),
       "`auto`: the memory moves first, and nemuri switches to postcopy only for an overload, or "
       "if the copy would not end ([migration.md](migration.md)). `precopy`: it never switches, "
       "but slows a busy guest down. `postcopy`: each VM continues on the target at once, and its "
       "memory follows. With `paper2011`, `auto` means `postcopy`."},
      {"migration.tls", Flag{&m.tls},
       "Encrypts the memory of migrating VMs. Switch it off only if migrations have [a network of "
       "their own](security.md#migrations)."},
      {"migration.local_disks", Flag{&m.local_disks},
       "Lets nemuri move VMs together with [their local disks](local-disks.md). This has no effect "
       "with OpenStack."},
      {"migration.max_parallel", NumberOrAuto{&m.max_parallel, 1, 10'000},
       "How many migrations run at the same time in the pool. Further migrations wait in a "
       "queue. Resumes of broken migrations do not count. `auto`: half the number of hosts, "
       "but at least 16."},
      {"migration.max_per_hour", count(f.max_per_hour, 0, 1'000'000),
       "Limit of migrations in one hour, for the whole pool. 0: no limit."},
      {"migration.bandwidth", rate(m.bandwidth_mib_s),
       "Highest rate of one migration before the switch. `mode: postcopy` does not use it."},
      {"migration.postcopy_bandwidth", rate(m.postcopy_bandwidth_mib_s),
       "Highest rate after the switch. The VM is slow until all its memory has arrived."},
      {"migration.max_downtime", time(m.max_downtime, 300, kMinute),
       "The copy of a busy guest may end with a pause of this length. Other guests pause for up to "
       "300ms."},
      {"migration.status_timeout", time(m.status_timeout, kSecond, kHour),
       "A VM is `stranded` if the progress of its migration is unknown for this time. The tail "
       "also reports a `postcopy` that has not switched by then. A copy that sends nothing for so "
       "long is given up."},
      {"migration.resume_tries", count(m.resume_tries, 0, 1'000),
       "How often nemuri tries to resume a broken postcopy before it asks for your help."},
      {"migration.resume_wait", time(m.resume_wait, 100, kHour),
       "Pause before the second attempt. It doubles, up to 16 times this value."},
      {"migration.resume_timeout", time(m.resume_timeout, kSecond, kDay),
       "The tail reports a resumed migration that takes longer. Allow enough time to copy your "
       "largest VM. If you end a migrating VM, nemuri also tries this long to destroy its "
       "incomplete copy."},
      {"migration.half_open_timeout", time(m.half_open_timeout, kSecond, kHour),
       "The target may not notice a broken connection. After this time its agent closes the "
       "connection, so that nemuri can resume the migration."},
      {"migration.on_lost", choice_of(m.on_lost),
       "What to do if no host has a complete copy of a VM. `leave`: only report it. `restart`: "
       "start the VM on its source, as after a power failure."},
      {"migration.cool_down", time(m.cool_down, kSecond, kDay),
       "A VM stays this long after a failed migration. The time doubles with each failure."},
      {"migration.max_cool_down", time(m.max_cool_down, kSecond, kDay), "The longest cool-down."},
      {"flapping.trips", Number{&f.trips, Measure::count, 2, 100, true},
       "nemuri reports a VM that moves away and back this often. After the VM next leaves a "
       "full host, it stays for `migration.cool_down`, and twice as long if this repeats "
       "within a day. 0: off."},
      {"flapping.window", time(f.window, kMinute, kDay), "The time in which the trips count."}};
}

Table power(actors::PowerSettings& p, DriverSettings& d) {
  return {
      {"power.idle_before_sleep", time(p.idle_before_sleep, 0, kDay),
       "A host goes to sleep after it was empty for this time."},
      {"power.min_awake", time(p.min_awake, 0, kDay),
       "The shortest time from a wake to the next sleep."},
      {"power.manual_grace", time_or_zero(p.manual_grace, kSecond, kDay),
       "A host stays awake for this time after somebody woke it, typed in a terminal there, or "
       "started, stopped or defined a VM there."},
      {"power.max_sleep", TimeOrAuto{&p.max_sleep, 5 * kMinute, 30 * kDay},
       "A host wakes by itself after this time, even without controller and network. 0s: never. "
       "`auto`: 12h for `suspend`, and 7d for `poweroff`."},
      {"power.max_cycles_per_day", NumberOrAuto{&p.max_cycles, 0, actors::kMaxCyclesPerDay},
       "How often a host may go to sleep within 24 hours. This never prevents a wake. 0: no limit. "
       "`auto`: 4 for `poweroff`, and no limit for `suspend`."},
      {"power.never_sleep", Names{&p.never_sleep}, "Names or labels of hosts that stay awake."},
      {"power.reserve_hosts", NumberOrAuto{&p.reserve, 0, 10'000},
       "How many empty hosts stay awake, so that a busy VM need not wait."},
      {"power.reserve_window", time(p.reserve_window, kMinute, kDay),
       "`reserve_hosts: auto` means the most hosts that were needed at once within this time."},
      {"power.failover_hosts", count(p.failover_hosts, 0, 100),
       "Enough memory stays awake for the VMs of this many failed hosts. nemuri assumes that the "
       "fullest hosts fail. It does not restart their VMs itself."},
      {"power.rotate", Flag{&p.rotate},
       "true: all hosts sleep about equally often. false: the first of `hosts` wake first."},
      {"power.suspend_timeout", time(p.suspend_timeout, kSecond, kHour),
       "A host that does not fall asleep within this time is `faulty`. A slow host gets more: "
       "twice its measured time."},
      {"power.wake_method_timeout", time(p.wake_method_timeout, kSecond, kHour),
       "If a host does not wake within this time, nemuri tries its next wake method."},
      {"power.wake_timeout", time(p.wake_timeout, kSecond, kHour),
       "After this time the host is `faulty`, and nemuri wakes another one. A slow host gets more: "
       "twice its measured time, and 15m for its first boot."},
      {"power.command_timeout", time(d.wake.command_timeout, 100, kHour),
       "Commands in `wake` and `power_command` are killed after this time."},
      {"power.min_backoff", time(p.min_backoff, kSecond, kDay),
       "nemuri tries a `faulty` host again after this pause, which doubles with each failure."},
      {"power.max_backoff", time(p.max_backoff, kSecond, kDay), "The longest such pause."},
      {"power.operations", count(d.wake.operations, 1, 256),
       "How many wake requests and power readings run at the same time."},
      {"power.wake_test.mode", choice_of(p.wake_test),
       "`required`: a host may sleep only if it has woken recently. nemuri "
       "[tests](power.md#nemuri-tests-each-host) the other hosts first."},
      {"power.wake_test.max_age", time(p.wake_test_max_age, kHour, 366 * kDay),
       "A host needs a test if its last successful wake is older."},
      {"power.wake_test.sleep", time(p.wake_test_sleep, kSecond, kHour),
       "How long the host sleeps in a test."}};
}

Table host_health(actors::Settings& s) {
  return {{"host.unreachable_after", time(s.power.unreachable_after, 2 * kSecond, kHour),
           "A host without plausible samples for this time is `unreachable`: nemuri moves no VM "
           "from or to it. Agents send a sample each second."},
          {"host.on_failure", choice_of(s.power.on_failure),
           "What to do if a host with VMs fails. `restart`: start them elsewhere, once its BMC has "
           "said for a minute that it is off. `fence`: also cut the power of a host that hangs. "
           "See failures.md."},
          {"host.max_unreachable", share(s.guard.max_unreachable_pct, 1, 100),
           "If more hosts (and at least two) are unreachable, nemuri starts nothing new, because "
           "the cause is probably the network. Hosts in maintenance do not count."},
          {"host.quarantine", time(s.migration.quarantine, kSecond, kDay),
           "If a migration loses a VM, its target gets no VMs for this time."}};
}

Table alerts(actors::AlertSettings& a, AlertCommand& c) {
  return {
      {"alert.command", Command{&c.argv},
       "Program and arguments, run without a shell for each [alert](alerts.md)."},
      {"alert.timeout", time(c.limit, 100, 10 * kMinute),
       "The command is killed after this time, but its children are not. So in a script, start "
       "programs with `exec` or `timeout`."},
      {"alert.every", time(a.every, kSecond, 30 * kDay), "How often an open alert is repeated."},
      {"alert.held_after", time(a.held_after, 0, kDay),
       "There is an alert if nemuri cannot act for this time."},
      {"alert.lost_for", time(a.lost_for, 0, 30 * kDay),
       "A lost VM is reported for at most this long. 0s: once."}};
}

Table redis(RedisSettings& r) {
  return {
      {"redis.listen", Text{&r.listen, bad_listen_addresses},
       "HOST:PORT on which the controller accepts agents (TLS). With a [standby](standby.md), "
       "one for each controller, separated by commas.",
       kRestart},
      {"redis.url", Text{&r.url, bad_redis_url},
       "Empty: nemuri starts its own Redis. Otherwise your Redis 7 or later, which `nemuri redis "
       "use` switches to: `rediss://HOST:PORT` (this machine must trust its CA), "
       "`tcp://HOST:PORT` or `unix:/PATH`. For a cluster, list several nodes with commas. For "
       "Sentinel, list the Sentinels: `sentinel+rediss://HOST:PORT,.../MASTER`, "
       "`sentinel+tcp://`, or `sentinel://` after `nemuri redis script`. You may switch off the "
       "user `default`, but leave it the rights `~* &* +@all`. Otherwise Redis 7.0 can lose data "
       "when it restarts.",
       kRestart},
      {"redis.user", Text{&r.user, bad_name}, "User for `url`.", kRestart},
      {"redis.password_file", Text{&r.password_file, bad_path}, "Password for `url`; mode 0600.",
       kRestart},
      {"redis.keep", time(r.keep, kMinute, 30 * kDay),
       "How long Redis keeps the samples and the journal. `replay.keep` keeps them for longer.",
       kRestart},
      {"redis.keep_bytes", bytes(r.keep_bytes, 16 * kMebi, 1'024 * kGibi),
       "Memory for samples, in equal shares for all hosts. A host with 20 VMs writes about 1 "
       "KiB each second.",
       kRestart},
      {"redis.lease", time(r.lease, kSecond, 5 * kMinute),
       "If the controller fails, a standby takes over after this time.", kRestart}};
}

Table replay(ArchiveSettings& a) {
  return {
      {"replay.keep", time_or_zero(a.keep, kHour, 30 * kDay),
       "How far back `nemuri replay` reaches. The controller writes compressed files to "
       "`state_dir`/journal for this. 0s: it writes none.",
       kRestart},
      {"replay.keep_bytes", bytes(a.keep_bytes, 16 * kMebi, 1'024 * kGibi),
       "The most that these files may take. If there are more, the oldest are deleted.", kRestart}};
}

Table libvirt(actors::Settings& s, LibvirtSettings& l) {
  return {{"libvirt.uri", Text{&s.libvirt_uri, bad_uri_pattern},
           "How nemuri and the other hosts reach the libvirt of a host. nemuri replaces ADDRESS by "
           "the address that the host's agent reports."},
          {"libvirt.control_calls", count(l.control_calls, 1, 256),
           "How many calls run at the same time, besides migrations. Raise it if many hosts may "
           "hang at once.",
           kRestart},
          {"libvirt.call_timeout", time(l.call_timeout, kSecond, 10 * kMinute),
           "Timeout of one such call.", kRestart}};
}

TextFault bad_bmc_user(const std::string& text) {
  return text.empty() ? TextFault{} : bad_ipmi_user(text);
}

Table bmc_login(IpmiSettings& bmc) {
  return {{"bmc.user", Text{&bmc.user, bad_bmc_user},
           "IPMI user for the BMCs that hosts reported when they joined. Empty: nemuri uses only "
           "Wake-on-LAN, and `hosts[].wake`."},
          {"bmc.password_file", Text{&bmc.password_file, bad_path},
           "File with the password of this user."}};
}

Table sockets(SocketSettings& t, DriverSettings& d) {
  return {
      {"socket.path", Text{&t.socket, bad_socket_path},
       "The socket for `nemuri tail` and `nemuri status`. Commands have a second socket beside it. "
       "Empty: nemuri.sock in `state_dir`.",
       kRestart},
      {"socket.group", Text{&t.group, bad_group},
       "This group may read the tail and the status, and use `nemuri uri --read-only`. Type "
       "`usermod -aG GROUP nemuri`, too.",
       kRestart},
      {"socket.admin_group", Text{&t.operators, bad_group},
       "This group may give commands. Trust its members like root on all hosts, because they can "
       "create any VM. Type `usermod -aG GROUP nemuri`, too.",
       kRestart},
      {"socket.history_bytes", bytes(t.history_bytes, 0, 16 * kGibi),
       "`nemuri tail --since` goes back 30 days, if the lines fit into this.", kRestart},
      {"firewall.allow", Names{&d.firewall_allow, bad_network},
       "Addresses and networks that may reach libvirt and QEMU on the hosts, beside those of the "
       "pool. `[0.0.0.0/0, \"::/0\"]` admits everybody."},
      {"web.listen", Text{&d.web_listen, bad_listen_address},
       "Address of the live page. Everybody who reaches it can read the status and the tail, but "
       "change nothing. Empty: no page.",
       kRestart}};
}

Table openstack(OpenStackSettings& o) {
  return {{"openstack.cloud", Text{&o.cloud, [](const std::string&) { return TextFault{}; }},
           "An entry of clouds.yaml. With it, [Nova migrates the VMs](openstack.md).", kRestart},
          {"openstack.clouds_file", Text{&o.clouds_file, bad_path},
           "The path of clouds.yaml. nemuri reads it for each login, with secure.yaml beside it.",
           kRestart},
          {"openstack.postcopy", Flag{&o.postcopy},
           "Write true only if nova-compute runs with `live_migration_permit_post_copy` on all "
           "hosts. Otherwise Nova pauses the guest instead.",
           kRestart}};
}

Table energy(EnergySettings& e) {
  return {{"energy.idle", power(e.watts.idle),
           "Power of an idle host that has no meter. The default is a guess, so "
           "[measure](energy.md) a host."},
          {"energy.full", power(e.watts.full), "Its power with all cores busy."},
          {"energy.asleep", power(e.watts.asleep), "Its power while it is suspended."},
          {"energy.off", power(e.watts.off), "Its power while it is off, with its BMC."},
          {"energy.bmc", Flag{&e.bmc},
           "Measure each host with the BMC in its `wake`, unless the host is in `meters`."},
          {"energy.meter_every", time(e.meter_every, kSecond, kMinute),
           "How often nemuri reads BMCs and `meters`."},
          {"energy.price", Text{&e.price, bad_price}, "Price of a kWh, such as `0.30 EUR`."},
          {"energy.co2", count(e.co2_g, 0, 10'000), "Grams of CO2 for each kWh. 0: not shown."}};
}

// This setting is internal. A lab test shortens it, to provoke a race.
Table for_lab_tests(actors::Settings& s) {
  return {{"migration.poll_interval", time(s.migration.poll_interval, 100, kMinute)}};
}

}  // namespace

Table settings_table(Loaded& into) {
  actors::Settings& s = into.settings;
  DriverSettings& d = into.drivers;
  Table all;
  for (Table part : {basics(s, d), policies(s), admission(s), migration(s.migration, s.flapping),
                     power(s.power, d), host_health(s), alerts(s.alerts, d.alert), redis(d.redis),
                     replay(d.archive), libvirt(s, d.libvirt), openstack(d.openstack),
                     bmc_login(d.wake.bmc), ipmi_connection_table(d.wake.bmc, "bmc."),
                     sockets(d.tail, d), energy(d.energy), for_lab_tests(s)})
    all.insert(all.end(), std::make_move_iterator(part.begin()),
               std::make_move_iterator(part.end()));
  return all;
}

Table rule_table(actors::VmRule& rule) {
  return {{"vms", Names{&rule.vms}, "Required. Names, UUIDs or labels of VMs, with `*` and `?`."},
          {"hosts", Names{&rule.hosts}, "Names or labels of the only hosts for these VMs."},
          {"at_most", Number{&rule.at_most, Measure::count, 1, 10'000, true},
           "How many of these VMs may run on one host. 1 keeps them apart. 0: no limit."},
          {"together", Flag{&rule.together}, "All these VMs run on the same host."},
          {"postcopy", Flag{&rule.postcopy}, "false: these VMs move by precopy only."},
          {"allow", Names{&rule.allow},
           "Networks and devices that do not keep these VMs from moving, such as `[default, "
           "/dev/drbd*]` ([doctor.md](doctor.md))."}};
}

Table host_table(actors::HostConfig& plan, HostPower& power) {
  return {
      {"name", Text{&plan.name.text, bad_name}, "Required. The same as `host` in its agent.ini."},
      {"role", choice_of(plan.role),
       "Only for `paper2011`. Then write it for every host, and use both roles.", kRestart},
      {"may_sleep", Flag{&plan.may_sleep},
       "Without this key, a host stays awake while it serves other machines (Ceph, GlusterFS, "
       "DRBD, NFS, iSCSI, Corosync, nemuri.service). If you write `true`, it sleeps even then. "
       "Never do so for the controller's host."},
      {"labels", Names{&plan.labels}, "Words for `rules` and `power.never_sleep`."},
      {"libvirt_uri", Text{&plan.libvirt_uri, bad_libvirt_uri}, "Overrides `libvirt.uri`."},
      {"sleep_mode", choice_of(plan.sleep),
       "`auto`: `suspend` if the host has S3, otherwise `poweroff`."},
      {"energy.idle", config::power(power.idle_mw),
       "The idle power of this host, if it has no meter. `pack` prefers hosts that use little. 0W: "
       "as `energy.idle` of the pool."},
      {"energy.full", config::power(power.full_mw),
       "Its power with all cores busy. 0W: in the same ratio to its idle power as for the pool."},
      {"suspend.verify", choice_of(plan.verify),
       "How nemuri checks that the host sleeps. `none`: it no longer answers. `command`: "
       "`power_command` prints `asleep`. `s3`: its BMC or AMT reports that it sleeps or is off. "
       "`watts`: its entry in `meters` shows less than `suspend.below`. A BMC always confirms a "
       "poweroff."},
      {"suspend.below", config::power(power.asleep_below_mw),
       "More than the host uses asleep, and less than it uses awake."},
      {"wake", WakeMethods{&power.wake},
       "Its wake methods. Default: the BMC and the network card that the host reported when it "
       "joined."},
      {"power_command", Command{&power.power_command},
       "A program that prints `on`, `asleep` or `off`. Without it, nemuri asks the first BMC or "
       "AMT in `wake`."}};
}

}  // namespace drivers::config
