# A week of a home lab on three small hosts. See README.md.
seed: 1
length: 168h
conf:
  snapshot_every: 24h
link: {bandwidth_mb_s: 115}
hosts:
  - {name: first, may_sleep: false, cores: 8, memory: 32GiB, swap: 32GiB, watts: &watts {idle: 14W, full: 65W, asleep: 2W}}
  - {name: "mini{n}", count: 2, cores: 8, memory: 32GiB, swap: 32GiB, watts: *watts}
vms:
  - name: "service{n}"
    count: 8
    on: [first, "mini{n}"]
    vcpus: 2
    memory: 3GiB
    dirty_mb_s: 10
    need: [{at: 0s, memory: 1GiB}]
    load: {active_share: 5%, active_from: 30%, active_to: 90%, idle_from: 1%, idle_to: 5%, lasts_from: 1m, lasts_to: 10m}
  - name: "desk{n}"
    count: 2
    on: "mini{n}"
    vcpus: 4
    memory: 8GiB
    dirty_mb_s: 20
    need:
      - {at: 0s, memory: 2GiB}
      - {at: 18h, memory: 7GiB}
      - {at: 22h, memory: 2GiB}
      - {at: 42h, memory: 7GiB}
      - {at: 46h, memory: 2GiB}
      - {at: 90h, memory: 7GiB}
      - {at: 94h, memory: 2GiB}
    load: {work_from: 18h, work_varies: 30m, work_lasts: 4h, active_share: 60%, active_from: 40%, active_to: 90%,
           idle_from: 1%, idle_to: 5%, lasts_from: 1m, lasts_to: 5m}
