# A VM updates its memory faster than the link can carry it: see README.md.
seed: 1
length: 300s
conf:
  snapshot_every: 1m
  migration:
    mode: precopy
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: command}
vms:
  - name: busy
    on: h2
    memory: 1GiB
    dirty_mb_s: 200
    load:
      - {at: 0s, cpu: 30%}
      - {at: 60s, cpu: 90%}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
