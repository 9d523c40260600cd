# The kernel of an empty host would not sleep for a while: see README.md.
seed: 1
length: 300s
conf:
  snapshot_every: 1m
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 1, memory: 4GiB, verify: command}
vms:
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: suspend_refused, host: h2, at: 0s, until: 100s}
