# conf.yaml: all settings of nemuri.
#
# All settings but `policy` show their default. Write only the settings that you change, and your `hosts`.
# README.md has a short example.
#
# `nemuri run --check` checks this file and lists all faults. After a change, type
#   systemctl reload nemuri
# Settings marked (restart) need a restart of the controller instead.
#
# Values are whole numbers with a unit:
#   times  500ms 10s 5m 1h 1d     shares  90%     sizes  512KiB 64MiB 4GiB     rates  100MiB/s
# The allowed values are in brackets after each description.
#
# "Paper" is Hirofuchi et al., "Making VM Consolidation More Energy-efficient by Postcopy Live
# Migration", Cloud Computing 2011. The defaults of the rules are the numbers of this paper.

# --------------------------------------------------------------------------------------------------
# The pool

# Name of the pool. VMs move among the hosts of one pool. The agents need the same name (`pool` in agent.ini).
# [up to 64 of a-z A-Z 0-9 . _ -] (restart)
pool: default

# Folder for the data of nemuri's own Redis, the passwords and the socket. It must be on a local disk
# and belong to the user that runs nemuri. (restart)
state_dir: /var/lib/nemuri

# true: show all decisions on the tail, but move no VM and put no host to sleep. Use this for the first
# day of a new pool. `nemuri run --dry-run` does the same.
# `nemuri create`, `nemuri start` and `nemuri stop` still act. (restart)
dry_run: false

# The rules that decide which VM moves. (restart)
# pack: for equal hosts. VMs share as few hosts as their load allows. Default if no host has a `role`.
# paper2011: the rules of the paper, for two kinds of hosts. Idle VMs share a warehouse node, and each busy VM has a
#   server node for itself. Default if the hosts have roles.
policy: paper2011  # only if all your hosts have a `role`; otherwise delete this line

# nemuri records all its decisions in Redis: the journal, for `nemuri replay`. It adds its full state this often, about
# 0.3 KiB for each VM. A replay can begin at each of these copies. [10s..1d]
snapshot_every: 5m

# After its start, the controller acts only when it has seen all hosts. It waits for missing hosts at
# most this long. [0s..1h]
start_patience: 20s

# VMs that nemuri may move (empty: all), and exceptions. Names, UUIDs or labels (docs/by-hand.md), with * and ?.
# To match a UUID, write at least its first 8 characters, such as 0a1b2c3d*.
# nemuri itself finds VMs that cannot move, for example because of a local disk.
manage: []
exclude: []

# Rules for VMs. If a rule is broken, nemuri moves a VM, or says why it cannot.
#
#   vms        names, UUIDs or labels of the VMs, with * and ?
#   hosts      the only hosts for these VMs: names or labels, with * and ?
#   at_most    how many of them may run on one host. 1 keeps them apart
#   together   true: all of them run on the same host
#   postcopy   false: they move by precopy only. This is slower, but they survive a broken network better
#   allow      networks and devices that do not keep them from moving, such as [default, /dev/drbd*] (docs/doctor.md)
#
# A VM can also bring its own rules, as labels such as `apart=db` (docs/by-hand.md).
#
# Example:
#   rules:
#     - vms: ["db*"]
#       at_most: 1
#     - vms: [licence-server]
#       hosts: [rack1]
rules: []

# --------------------------------------------------------------------------------------------------
# When VMs move

# Decisions use the average load of this time. Shorter: nemuri reacts sooner, but short peaks cause
# migrations. Longer: fewer migrations, but VMs stay longer on a full host. [2s..10m]
window: 10s

# nemuri decides only if it has load figures for at least this share of the window. [50%..100%]
window_cover: 80%

# When a host has too little CPU for its VMs, one of them leaves. With `policy: pack`, a host is overloaded if it uses
# 95% of its CPU now and 80% on average over `window`. These two limits are fixed.
distribution:
  # All policies: a VM may move to a host only if the host's load then stays below this share, minus
  # warehouse.admission_margin. paper2011: a warehouse node with more load is overloaded. Lower: VMs get a host of
  # their own sooner, and more hosts are awake. [10%..100%]
  threshold: 90%

  # paper2011: the VM that uses the most CPU leaves an overloaded host. If it cannot move, another VM moves, but only
  # if it uses at least this share of the host's CPU. [0%..100%]
  min_relief: 10%

  # paper2011: how many VMs may leave one warehouse node at the same time. Raise it for hosts with hundreds of VMs
  # and a fast network. [1..64]
  parallel: 1

server:
  # paper2011: how many busy VMs share one server node. With more than 1, fewer hosts are awake, but nemuri moves no
  # VM away from an overloaded server node. [1..1000]
  vms_per_node: 1

# After a migration, a VM does not move again for this time. It also waits after `virsh resume` or a backup.
# [0s, or from `window` to 1d]
hold:
  server: 20s     # on a server node, and with `policy: pack` on every host
  warehouse: 20s  # on a warehouse node

# paper2011: a VM that became idle returns to a warehouse node.
consolidation:
  # A VM returns when it uses less than this share of its vCPUs. Must be below distribution.threshold.
  # Higher: server nodes sleep sooner, but warehouse nodes become full sooner. [1%..99%]
  return_threshold: 50%

  # If no warehouse node has room, the VM tries again after this time. [100ms..1h]
  retry: 1s

memory:
  # 100%: a host has enough memory for all its VMs, even if they use all of theirs. 150%: VMs with 192 GiB in total
  # may share a host with 128 GiB, as long as they do not use it all. So fewer hosts stay awake. If the VMs need more,
  # nemuri moves some of them away. Until then the host needs swap space, or Linux kills a VM.
  # A VM with shared memory (memfd) takes its full size on both hosts when it migrates. nemuri begins its migration
  # only if its own host has room for that. Other VMs may still grow meanwhile. Keep 100% if a VM has locked or
  # preallocated memory: its start could overfill a host.
  # Only for `policy: pack`. [100%..400%]
  overcommit: 100%

# For all policies, despite the name: before a VM moves, its new host must give it an admission ticket.
warehouse:
  # How many VMs may move to one host at the same time. [1..64]
  tickets: 1

  # CPU that stays free for peaks: see distribution.threshold. [0%..99%]
  admission_margin: 5%

  # Memory of each host that VMs cannot use. It is for the host, QEMU and the page cache. Add 100MiB for each VM to what
  # an empty host uses: 1GiB and 20 VMs need about 3GiB. The default is enough for a few VMs. Add what other programs
  # on the hosts may need, including the cache of ZFS. If this value is too low, Linux may kill a VM when programs or
  # guests grow. As a second guard, nemuri moves no VM to a host that lacks the memory right now. This guard is off on
  # hosts with huge pages, unless you use memory.overcommit. [0KiB..1024GiB]
  memory_reserve: 512MiB

  # How many VMs may wait for tickets of one host. [1..100000]
  queue_limit: 1000

  # A VM loses its ticket if its migration has not started after this time. For three quarters of it, the VM waits
  # for the storage and networks of a host that has just woken. [1s..1d]
  ticket_expiry: 60s

# --------------------------------------------------------------------------------------------------
# How VMs move

migration:
  # postcopy: the VM continues on the new host at once, and its memory follows. This is fast even for busy VMs. If a
  #   host or the network fails during the migration, the VM may be lost. nemuri uses precopy between hosts that are
  #   unsafe for postcopy (docs/doctor.md).
  # precopy: first copies the memory, then the VM continues on the new host. If the new host or the network fails, the
  #   VM stays where it is; in rare cases it runs twice (README, Limits). nemuri aborts a migration that takes too
  #   long, which happens with busy VMs. Never use precopy for guests without KVM.
  # postcopy_after_precopy: copies the memory once, then uses postcopy. The VM waits less for its memory.
  # precopy_then_postcopy: uses precopy, and postcopy if that takes too long.
  mode: postcopy

  # Highest network rate of one migration: before the VM continues on its new host, and after that. `mode: postcopy`
  # uses only the second setting. If it is low, the VM is slow until all its memory has arrived.
  # [1MiB/s..97GiB/s, or unlimited]
  bandwidth: unlimited
  postcopy_bandwidth: unlimited

  # Time limit of a precopy, for each GiB of the VM's memory. Then nemuri stops the migration, or switches to
  # postcopy with `mode: precopy_then_postcopy`. With `postcopy_after_precopy`, the tail only reports it. [1s..1d]
  precopy_limit_per_gib: 800s

  # If the progress of a migration is unknown, nemuri checks both hosts every look_again [100ms..1m]. After
  # doubt_limit [1s..1h] the VM is `stranded`.
  # With `mode: postcopy`, the tail also reports a migration that has not switched after doubt_limit.
  look_again: 1s
  doubt_limit: 60s

  # resume_tries: how often nemuri tries to resume a broken postcopy migration. Then the tail asks for your help.
  #   [0..1000; 0: never]
  # resume_wait: pause before the second attempt. Each later pause is twice as long, but at most 16 * resume_wait.
  #   [100ms..1h]
  resume_tries: 5
  resume_wait: 5s

  # If a resumed migration has not ended after this time, the tail says so. Use more time than the memory of your
  # largest VM needs to cross the network. If you end a migrating VM, nemuri also tries this long to destroy its
  # incomplete copy. [1s..1d]
  resume_limit: 5m

  # The target host may not notice that the connection to the source is broken. After this time, the agent on the
  # target closes the connection, so that nemuri can resume the migration. [1s..1h]
  half_open_after: 20s

  # After a wake, nemuri asks libvirt for its versions and machine types. It waits this long for the answer, then
  # uses the previous one. [0s, or 100ms..1m]
  preflight_wait: 1s

  # What to do when a migration has lost a VM, so that no host has a complete copy:
  # leave: report it, and touch nothing.
  # restart: start the VM again on its old host. Its memory is lost, as after a power failure.
  on_lost: leave

  # After a failed migration, a VM stays where it is for cool_down. The time doubles with each further failure, up
  # to cool_down_longest. If a migration loses a VM, its target gets no VMs for cool_down_longest. [1s..1d]
  cool_down: 60s
  cool_down_longest: 30m

flapping:
  # nemuri reports a VM that moves away and back `trips` times within `window`. When it leaves a full host the next time,
  # it must stay on the new host for migration.cool_down. If this happens again within `remember`, for twice as long.
  # trips [0: off, or 2..100], window [1m..1d], remember [1m..30d]
  trips: 12
  window: 1h
  remember: 24h

  # Limit of migrations in one hour, for the whole pool. [0: no limit, or 1..1000000]
  moves_per_hour: 0

# --------------------------------------------------------------------------------------------------
# When hosts sleep, and how they wake

power:
  # A host goes to sleep after it was empty for this time. With a longer time, a busy VM more often finds a host that is
  # still awake, but empty hosts use more energy. [0s..1d]
  idle_before_sleep: 0s

  # After a wake, a host stays awake for at least this time. [0s..1d]
  awake_least: 0s

  # An empty host stays awake for this time after somebody woke it, typed in a terminal there, or started, stopped or
  # defined a VM there. A VM that you move with `nemuri migrate` also stays for this time. [1s..1d, or 0 for off]
  after_hand: 10m

  # A host that does not fall asleep within this time is `faulty`. [1s..1h]
  suspend_deadline: 30s

  # If a host does not wake within wake_each, nemuri tries the next entry of its `wake` list. After wake_deadline the
  # host is `faulty`, and nemuri wakes another host. Set wake_deadline to at least wake_each times the number of entries.
  # [1s..1h]
  wake_each: 60s
  wake_deadline: 3m

  # nemuri repeats a wake request after this time, because requests can get lost. [1s..1h]
  wake_resend: 10s

  # required: a host may sleep only if it woke successfully within proof_max_age [1h..8784h]. nemuri tests all other
  #   hosts first, one at a time: the host sleeps for drill_sleep [1s..1h], then nemuri wakes it.
  # off: all hosts may sleep without a test.
  proof: required
  proof_max_age: 720h
  drill_sleep: 10s

  # How many empty hosts stay awake, so that a busy VM need not wait. auto: the largest number that was needed at
  # the same time during the last reserve_window [1m..1d]. [0..10000, or auto]
  reserve_hosts: 0
  reserve_window: 1h

  # Enough hosts stay awake to take the VMs of this many failed hosts. nemuri assumes that the fullest hosts fail, and
  # counts only memory. It does not restart these VMs itself. [0..100]
  spare: 0

  # Hosts that never sleep: names, or labels of hosts. Example: [nfs, db1]
  never_sleep: []

  # true: all hosts sleep about equally often. false: the first hosts in this file are woken first.
  rotate: false

  # A sleeping host wakes by itself after this time, even without controller and network. [0s: off, or 5m..720h]
  dead_man: 12h

  # A `faulty` host is tried again after backoff_first. The pause doubles, up to backoff_longest. [1s..1d]
  backoff_first: 60s
  backoff_longest: 30m

  # An agent ignores an order to sleep that is older than this. Must not be longer than suspend_deadline. [1s..10m]
  order_ttl: 10s

  # How many wake requests and power readings run at the same time. [1..256]
  operations: 16

host:
  # A host without samples for this time is `silent`. nemuri moves no VM from or to it. Agents send a sample each
  # second. [2s..1h]
  silent_after: 3s

# nemuri ignores load figures (samples) that cannot be true. If a host sends only such samples, it is `silent`.
guard:
  # After this number of identical samples, nemuri ignores them: the agent probably hangs. [0: off, or 3..1000]
  frozen_samples: 10

  # If more than this share of the hosts (and at least two) are silent, nemuri starts nothing new, because the cause
  # is probably the network or Redis. Silent hosts in maintenance do not count. [1%..100%]
  silent_share: 50%

# --------------------------------------------------------------------------------------------------
# Alerts when something is wrong (docs/alerts.md)

alert:
  # Program and arguments, run without a shell. It gets the alert as one line of JSON on its standard input.
  # Empty: no alerts.
  command: []

  # The command is killed after this time, but programs that it has started are not. So in a script, start them with
  # `exec` or `timeout`. [100ms..10m]
  limit: 10s

  # An alert is repeated after this time until the problem is solved. [1s..30d]
  every: 15m

  # There is an alert if nemuri cannot act for this time (Redis is gone, or too many hosts are silent). [0s..1d]
  held_after: 10s

  # A lost VM is reported for this long, or until it runs again. [0s: once, or up to 30d]
  lost_for: 24h

exec:
  # Commands in `wake` and `power_command` are killed after this time. Must not be longer than power.wake_each.
  # [100ms..1h]
  limit: 10s

# --------------------------------------------------------------------------------------------------
# Redis: carries samples, orders and the journal. All settings of this section need a restart.

redis:
  # Empty: nemuri starts its own Redis. Otherwise your Redis 7 or later: rediss://HOST:PORT (TLS; the machines must trust
  # the authority that signed its certificate), tcp://HOST:PORT (no TLS) or unix:/PATH. The agents need an
  # address of the same Redis. docs/security.md lists the users that they need. You may switch off its user `default`, but
  # leave it the rights `~* &* +@all`. Without them, Redis 7.0 can lose data when it restarts.
  # nemuri cannot limit what hosts send to your Redis, so one compromised host can block it.
  url: ""

  # User and password file for `url`. The file has mode 0600.
  user: nemuri-controller
  password_file: ""

  # HOST:PORT on which the controller accepts agents (TLS), for example 10.0.0.1:7379. Empty: only this machine.
  listen: ""

  # Samples are kept for this time [1m..30d], up to this size in memory [16MiB..1024GiB]. Each host has the same share of
  # the memory. A host with 20 VMs writes about 1 KiB each second. Only `nemuri replay` needs old samples.
  keep: 1h
  keep_bytes: 256MiB

  # How many entries of the journal are kept. Its memory limit is this number times 1 KiB (default: 1 GiB), but at
  # least 64 MiB. If the entries are longer, nemuri keeps fewer. The journal can exceed the limit by an eighth for a
  # moment. [1000..1000000000]
  journal_keep_entries: 1000000

  # If the controller fails, another one can start after this time. [1s..5m]
  lease: 5s

# --------------------------------------------------------------------------------------------------
# libvirt. All settings of this section except uri need a restart.

libvirt:
  # The URI with which nemuri and the other hosts reach the libvirt of each host. nemuri replaces ADDRESS by the
  # address that the host's agent reports.
  uri: qemu+tls://ADDRESS/system

  # How many migrations run at the same time in the pool. With 8, the limits are 6 per host and 5 per pair
  # of hosts. [1..256]
  migrate_calls: 8

  # How many other libvirt calls run at the same time. Raise it if many hosts may hang at once. [1..256]
  control_calls: 4

  # Time limit of one such call. [1s..10m]
  call_limit: 10s

  # Longest pause before the next attempt to connect. The first pause is 500ms, and each next one is twice as long. [500ms..1h]
  reconnect_longest: 10s

# --------------------------------------------------------------------------------------------------
# The sockets for `nemuri tail`, `nemuri status` and commands. All settings of this section need a restart.

tail:
  # Path of the socket. Empty: nemuri.sock in state_dir.
  socket: ""

  # Members of this group may read the tail and the status. Empty: only root and the user that runs nemuri.
  # This user must be a member of `group` and of `operators`: `adduser nemuri GROUP`.
  group: ""

  # Members of this group may give commands, such as `nemuri migrate`. Commands have a second socket beside the first.
  # Trust these people like root on all hosts, because they can create any VM. Empty: no group.
  operators: ""

  # Memory for old lines, for `nemuri tail --since`. A restart empties it. [0B..16GiB]
  history_bytes: 16MiB

# --------------------------------------------------------------------------------------------------
# Energy: what the pool uses and saves (`nemuri energy`), and the live page.

energy:
  # Power of a host: awake without load, with all cores busy, and asleep. nemuri uses these figures for all hosts
  # that it cannot measure. The defaults are only a guess, so measure one of your hosts. [0W..100kW]
  idle: 100W
  full: 250W
  asleep: 5W

  # true: nemuri measures each host with the BMC in its `wake` (ipmi or redfish), unless the host is in `meters`.
  bmc: true

  # How often nemuri reads BMCs and `meters`. [1s..1m]
  meter_every: 10s

  # For each kWh: the price, such as "0.30 EUR", and grams of CO2 [0..10000]. Empty and 0: `nemuri energy` leaves them out.
  price: ""
  co2: 0

# Your watt meters: smart plugs, PDUs, UPSs. docs/energy.md has examples.
#
#   host or switch  name of the host that it measures, or any name for a network switch
#   url or command  nemuri reads this URL, or runs this program (a list of arguments, without a shell). The program may
#                   end, or print a line again and again. Meters with the same URL or program share one request.
#   json            only with url: where the number is in the JSON, such as /meters/0/power
#   metric          instead of json: the text before the number in its line, such as 'watts{outlet="2"}'.
#                   Without json and metric, the last line must be only a number.
#   unit            unit of the readings [1mW..1kW]. Default: 1W
#   accuracy        from the meter's data sheet; nemuri only shows it [0%..100%]. Default: 2%
#   user, password_file, pin   only with url, if it needs them: as for redfish below
meters: []

web:
  # Address of the live page. Everybody who reaches it can read the state of the pool and the tail, but change
  # nothing. Empty: no page. (restart)
  listen: 127.0.0.1:7380

# --------------------------------------------------------------------------------------------------
# Hosts. nemuri prefers the first ones. These four are examples: replace them by yours.
#
#   name           as in `host` of its /etc/nemuri/agent.ini
#   role           only for `policy: paper2011`. warehouse: for many idle VMs; needs much memory. server: for one busy
#                  VM. The pool needs at least one of each. (restart)
#   may_sleep      false: the host never sleeps. Default: it may sleep, unless it serves other machines (Ceph, GlusterFS,
#                  DRBD, NFS exports, iSCSI targets, Corosync, nemuri.service). true: even then; never write it
#                  for the controller's host. Hosts that may sleep need `wake`.
#   labels         words for `rules` and power.never_sleep, for example [rack1, nfs]
#   libvirt_uri    URI of its libvirtd, if libvirt.uri does not fit
#   suspend.verify how nemuri checks that the host sleeps:
#                    none     the host does not answer any more (default)
#                    s3       the BMC or AMT reports that it sleeps or is off
#                    command  power_command prints "asleep"
#                    watts    its entry in `meters` shows less than suspend.below
#   suspend.below  more than the host uses asleep, and less than it uses awake [0W..100kW]. Default: 15W
#   wake           how to wake it. nemuri tries the entries in this order. Two independent ones are better than one.
#   power_command  program that prints `on`, `asleep` or `off`. Default: nemuri asks the first BMC or AMT in `wake`.
#
# Entries of `wake`. docs/power.md compares them and says how to prepare the hosts.
#
# - exec: program and arguments, run without a shell. Exit status 0: the request was sent. No passwords here.
#     It must never cut the power or reset the host, because nemuri may run it while the host runs VMs.
#
# - wol: a Wake-on-LAN packet
#     mac             of the host's network card, in quotes
#     broadcast       broadcast address of the host's subnet
#     port            UDP port [1..65535]. Default: 9
#     secure_on_file  secret with the SecureOn password of the card. Default: none
#
# - ipmi: a BMC with IPMI 2.0
#     address         of the BMC: IP address or name
#     port            UDP port [1..65535]. Default: 623
#     user            with privilege OPERATOR; up to 16 characters
#     password_file   secret; up to 20 bytes
#     cipher_suite    3 (default), or 17 for BMCs without 3. 17 needs the program `ipmitool`.
#     limit           of one request [100ms..5m]. Default: 5s
#
# - redfish: a BMC with Redfish
#     url             https://ADDRESS or https://ADDRESS:PORT
#     system          the host, for example /redfish/v1/Systems/1. To find it: curl -k URL/redfish/v1/Systems
#     user            with role Operator
#     password_file   secret
#     ca_file         CA certificates that may have signed the BMC's certificate. Default: those of the system
#     pin             sha256//... of the BMC's own certificate. docs/power.md says how to get it.
#     limit           of one request [100ms..5m]. Default: 30s
#
# - amt: Intel AMT
#     url             https://ADDRESS:16993, or http://ADDRESS:16992 without encryption
#     user            Default: admin
#     password_file, ca_file, pin, limit   as for redfish. Use a limit of at least 20s.
#
# A secret is a file with one line, mode 0600 or 0400, owned by the user that runs nemuri. A name without a
# slash means a systemd credential. nemuri reads a file for each request, but a new credential needs a restart.

hosts:
  - name: warehouse1
    role: warehouse
    may_sleep: false

  # A server with an IPMI BMC. The Wake-on-LAN packet is tried first.
  - name: server1
    role: server
    may_sleep: true  # do not copy this line: with it, a host sleeps even while others use its NFS or Ceph
    labels: [rack1]
    libvirt_uri: qemu+ssh://root@server1.example/system
    wake:
      - wol:
          mac: "52:54:00:00:00:01"
          broadcast: 10.0.0.255
          port: 9
          secure_on_file: /etc/nemuri/server1.secureon
      - ipmi:
          address: 10.0.1.11
          port: 623
          user: nemuri
          password_file: /etc/nemuri/server1.bmc
          cipher_suite: 3
          limit: 5s
      - exec: [/usr/local/sbin/call-the-caretaker, server1]
    suspend:
      verify: command
      below: 15W
    power_command: [/usr/local/sbin/power-state, server1]

  # A server with a Redfish BMC.
  - name: server2
    role: server
    wake:
      - redfish:
          url: https://10.0.1.12
          system: /redfish/v1/Systems/1
          user: nemuri
          password_file: /etc/nemuri/server2.bmc
          ca_file: /etc/nemuri/bmc-ca.pem
          pin: ""
          limit: 30s
    suspend:
      verify: s3

  # A desktop machine with AMT and a self-signed certificate.
  - name: server3
    role: server
    wake:
      - amt:
          url: https://10.0.1.13:16993
          user: admin
          password_file: /etc/nemuri/server3.amt
          ca_file: ""
          pin: sha256//YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXoxMjM0NTY=
          limit: 30s
    suspend:
      verify: s3
