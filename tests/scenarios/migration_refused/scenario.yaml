# libvirt of h1 refuses to migrate for two minutes: see README.md.
seed: 1
length: 300s
conf:
  snapshot_every: 1m
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: command, asleep: true}
vms:
  - {name: busy, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 90%}]}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: migration_refused, host: h1, at: 0s, until: 120s}
