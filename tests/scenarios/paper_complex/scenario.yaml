# Paper §IV-C, Figures 8 and 9, Table IV: see README.md for every number's source.
seed: 1
length: 800s
baseline: paper
paper: {none: 390175, ideal: 294033, postcopy: 344204, precopy: 369877}
conf:
  policy: paper2011
  snapshot_every: 5m
link:
  bandwidth_mb_s: 120
  usable: 78%
  page_faults: 11%
  setup: 1s
  downtime: 200ms
hosts:
  - {name: pm0, role: warehouse, cores: 1, memory: 8GiB, overhead: 20%, verify: command}
  - {name: pm1, role: server, cores: 1, memory: 8GiB, overhead: 20%, verify: command, asleep: true}
  - {name: pm2, role: server, cores: 1, memory: 8GiB, overhead: 20%, verify: command, asleep: true}
  - {name: pm3, role: server, cores: 1, memory: 8GiB, overhead: 20%, verify: command, asleep: true}
  - {name: pm4, role: server, cores: 1, memory: 8GiB, overhead: 20%, verify: command, asleep: true}
  - {name: pm5, role: server, cores: 1, memory: 8GiB, overhead: 20%, verify: command, asleep: true}
switches: [{name: switch0, watts: 25W}, {name: switch1, watts: 25W}]
vms:
  - {name: "vm{n}", count: 5, on: pm0, memory: 1GiB, intensity: 60%, working_set: 100%, load: {active_share: 40%}}
