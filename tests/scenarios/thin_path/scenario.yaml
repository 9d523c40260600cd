# One VM goes out and comes back: see README.md.
seed: 1
length: 100s
conf:
  snapshot_every: 30s
link: {bandwidth_mb_s: 120, setup: 500ms, downtime: 200ms}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, overhead: 5%, verify: command}
vms:
  - name: busy
    on: h1
    memory: 512MiB
    dirty_mb_s: 50
    load:
      - {at: 0s, cpu: 90%}
      - {at: 45s, cpu: 10%}
  - name: idle
    on: h1
    memory: 512MiB
    load:
      - {at: 0s, cpu: 1%}
