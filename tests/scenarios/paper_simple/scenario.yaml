# Paper §IV-B, Figures 5 to 7, with postcopy: see README.md for every number's source.
seed: 1
length: 300s
baseline: paper
conf:
  policy: paper2011
  snapshot_every: 1m
link:
  bandwidth_mb_s: 120
  usable: 78%
  page_faults: 11%
  setup: 1s
  downtime: 200ms
hosts:
  - {name: pm0, role: warehouse, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%}
  - {name: pm1, role: server, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%, verify: command, asleep: true}
  - {name: pm2, role: server, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%, verify: command, asleep: true}
  - {name: pm3, role: server, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%, verify: command, asleep: true}
  - {name: pm4, role: server, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%, verify: command, asleep: true}
  - {name: pm5, role: server, cores: 4, capacity_cores: 1, memory: 8GiB, overhead: 25%, verify: command, asleep: true}
switches: [{name: switch0, watts: 25W}, {name: switch1, watts: 25W}]
vms:
  - name: vm0
    on: pm0
    memory: 1GiB
    intensity: 60%
    working_set: 100%
    load:
      - {at: 0s, cpu: 80%}
      - {at: 75s, cpu: 40%}
  - name: vm1
    on: pm0
    memory: 1GiB
    intensity: 60%
    working_set: 100%
    load:
      - {at: 0s, cpu: 0.05%}
      - {at: 175s, cpu: 30%}
  - {name: vm2, on: pm0, memory: 1GiB, intensity: 60%, working_set: 100%, load: [{at: 0s, cpu: 0.05%}]}
  - {name: vm3, on: pm0, memory: 1GiB, intensity: 60%, working_set: 100%, load: [{at: 0s, cpu: 0.05%}]}
  - {name: vm4, on: pm0, memory: 1GiB, intensity: 60%, working_set: 100%, load: [{at: 0s, cpu: 0.05%}]}
