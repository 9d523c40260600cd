# Alert rules for Prometheus. docs/monitoring.md says how to use them.
groups:
  - name: nemuri
    rules:
      - alert: NemuriControllerGone
        expr: up{job="nemuri"} == 0
        for: 2m
        annotations:
          summary: A controller of nemuri does not answer. VMs continue, but without a standby no host wakes. Start `nemuri run` again.

      - alert: NemuriNoLeader
        expr: max by (pool) (nemuri_leader) == 0
        for: 2m
        annotations:
          summary: No controller leads pool {{ $labels.pool }}. `nemuri status` says why.

      - alert: NemuriStandbyNotReady
        expr: max by (pool) (nemuri_standbys_ready) == 0 and max by (pool) (max_over_time(nemuri_standbys_ready[7d])) > 0
        for: 15m
        annotations:
          summary: Pool {{ $labels.pool }} has no standby that is ready. `nemuri status` says why.

      - alert: NemuriRedisReplicaGone
        expr: max by (pool) (nemuri_redis_replicas) < max by (pool) (max_over_time(nemuri_redis_replicas[1d]))
        for: 15m
        annotations:
          summary: The Redis of pool {{ $labels.pool }} has lost a replica. One more failure may stop the pool.

      # Redis is gone, or too many hosts are unreachable.
      - alert: NemuriCannotAct
        expr: nemuri_alert{alert="held"}
        annotations:
          summary: nemuri moves no VM in pool {{ $labels.name }}. `nemuri status` says why.

      - alert: NemuriHostFaulty
        expr: nemuri_alert{alert="faulty"}
        annotations:
          summary: Host {{ $labels.name }} went off with its VMs, or does not sleep or wake. `nemuri status` says what to do.

      - alert: NemuriHostUnreachable
        expr: nemuri_alert{alert="unreachable"}
        annotations:
          summary: Host {{ $labels.name }} does not answer. If it is dead, `nemuri recover {{ $labels.name }}` starts its VMs elsewhere.

      - alert: NemuriVmIoError
        expr: nemuri_alert{alert="io_error"}
        annotations:
          summary: VM {{ $labels.name }} is paused, because one of its disks is full or does not work. Repair its storage, and resume it.

      - alert: NemuriMountLost
        expr: nemuri_alert{alert="mount_lost"}
        annotations:
          summary: Host {{ $labels.name }} has lost a mount that VMs use. `nemuri status` names it.

      - alert: NemuriNoSpare
        expr: nemuri_alert{alert="no_spare"}
        annotations:
          summary: Pool {{ $labels.name }} has too little room for the VMs of a failed host (power.failover_hosts).

      # nemuri repairs most broken migrations within this time.
      - alert: NemuriVmStranded
        expr: nemuri_alert{alert="stranded"}
        for: 5m
        annotations:
          summary: The memory of VM {{ $labels.name }} is on two hosts. `nemuri tail --vm {{ $labels.id }}` shows what to do.

      - alert: NemuriVmLost
        expr: nemuri_alert{alert="lost"}
        annotations:
          summary: VM {{ $labels.name }} was lost during a migration, or with its host. `nemuri status` names the command that starts it again.

      - alert: NemuriVmRunsTwice
        expr: nemuri_alert{alert="twice"}
        annotations:
          summary: VM {{ $labels.name }} runs on two hosts, which can destroy its disk. `nemuri tail --vm {{ $labels.id }}` names them.

      # All other kinds of docs/alerts.md, also those of later versions.
      - alert: NemuriAlert
        expr: nemuri_alert{alert!~"held|faulty|unreachable|io_error|mount_lost|no_spare|stranded|lost|twice"}
        annotations:
          summary: nemuri has the alert {{ $labels.alert }} about {{ $labels.name }}. `nemuri status` says what to do.

      - alert: NemuriHostsUncovered
        expr: nemuri_hosts_uncovered > 0
        for: 30m
        annotations:
          summary: host.on_failure would not restart the VMs of each host. `nemuri status` names the hosts, and says what to do.

      - alert: NemuriVmsWaitForCpu
        expr: nemuri_host_cpu_wait_cores > 0.1 * nemuri_host_cpu_capacity_cores
        for: 15m
        annotations:
          summary: Host {{ $labels.host }} is too full for its VMs. `nemuri tail --host {{ $labels.host }}` shows why no VM leaves.

      # Only awake hosts: some BMCs measure nothing while the host sleeps.
      - alert: NemuriMeterDown
        expr: |
          nemuri_host_power_watts{source="estimate"}
            and on (instance, host) nemuri_host_state{state="awake"}
            and on (instance, host) last_over_time(nemuri_host_power_watts{source="meter"}[1d])
        for: 15m
        annotations:
          summary: The watt meter of host {{ $labels.host }} gives no figures any more. `nemuri status --meters` says why.

      # For the node exporter. Hosts that nemuri put to sleep are not down.
      - alert: HostDown
        expr: |
          label_replace(up{job="node"} == 0, "host", "$1", "instance", "([^:]+).*")
            unless on (host) nemuri_host_state{state=~"suspending|asleep|waking|switched_off"}
        for: 5m
        annotations:
          summary: Host {{ $labels.host }} does not answer.
