# The host that was chosen does not come up: see README.md.
seed: 1
length: 300s
conf:
  snapshot_every: 1m
  power:
    wake_method_timeout: 10s
    wake_timeout: 30s
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: command, asleep: true}
  - {name: h3, cores: 2, memory: 4GiB, verify: command, asleep: true}
vms:
  - {name: busy, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 90%}]}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: wake_never, host: h2, at: 0s}
