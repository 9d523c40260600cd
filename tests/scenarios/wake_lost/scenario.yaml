# A wake that comes while the host is still on its way down is lost: see README.md.
seed: 1
length: 120s
conf:
  snapshot_every: 30s
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: none, suspend_takes: 10s}
vms:
  - {name: busy, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 90%}]}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
