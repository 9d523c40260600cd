# Precopy only. A host is overloaded. Its busiest VM writes memory faster than the link can copy, so small VMs leave instead.
# Limits: lost_cpu_s <= 2000
length: 2h
conf: {migration: {mode: precopy}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: ctl, may_sleep: false, cores: 16, memory: 192GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "h{n}", count: 2, cores: 16, memory: 192GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: build, on: ctl, vcpus: 8, memory: 16GiB, dirty_mb_s: 200, load: [{at: 0s, cpu: 10%}, {at: 20m, cpu: 780%}]}
  - {name: "web{n}", count: 10, on: ctl, vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 30%}, {at: 20m, cpu: 110%}]}
