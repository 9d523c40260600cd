# Precopy only, as on Debian 13. One database writes its memory faster than the link can copy. All VMs fit on two hosts.
# The database must not keep the other hosts from being emptied.
# Limits: energy_j <= 2200000
length: 2h
conf: {migration: {mode: precopy}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: ctl, may_sleep: false, cores: 32, memory: 256GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "h{n}", count: 3, cores: 32, memory: 256GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: db, on: h0, vcpus: 8, memory: 32GiB, dirty_mb_s: 200, load: [{at: 0s, cpu: 600%}]}
  - {name: "web{n}", count: 16, on: [ctl, h1, h2, ctl], vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}]}
