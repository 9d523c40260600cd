# A week of 96 desktops on servers that boot for four minutes. See README.md.
seed: 1
length: 168h
conf:
  snapshot_every: 24h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 6, cores: 16, memory: 512GiB, s3: false, suspend_takes: 30s, resume_takes: 240s,
     watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - name: "desk{n}"
    count: 96
    on: "h{n}"
    vcpus: 2
    memory: 4GiB
    dirty_mb_s: 20
    load: {work_from: 8h, work_varies: 5m, work_lasts: 9h, active_share: 90%, active_from: 20%, active_to: 80%,
           idle_from: 1%, idle_to: 5%, lasts_from: 1m, lasts_to: 5m}
