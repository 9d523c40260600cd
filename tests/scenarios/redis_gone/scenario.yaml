# Redis is away for half a minute, in the middle of a migration: see README.md.
seed: 1
length: 200s
conf:
  snapshot_every: 30s
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: command, asleep: true}
  - {name: h3, cores: 2, memory: 4GiB, verify: command}
vms:
  - name: busy
    on: h1
    memory: 1GiB
    load:
      - {at: 0s, cpu: 90%}
      - {at: 30s, cpu: 10%}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: redis_gone, at: 8002ms, until: 8500ms}
  - {kind: redis_gone, at: 20002ms, until: 60s}
