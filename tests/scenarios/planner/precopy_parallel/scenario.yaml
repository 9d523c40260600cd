# Precopy only. A host is overloaded, and all others are awake. Each VM can move if it has the link for itself, so they take turns.
# Limits: lost_cpu_s <= 5300
length: 2h
conf: {migration: {mode: precopy}}
link: {bandwidth_mb_s: 118, usable: 80%}
hosts:
  - {name: "h{n}", count: 4, may_sleep: false, cores: 16, memory: 192GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: "ci{n}", count: 8, on: h0, vcpus: 4, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 5%}, {at: 10m, cpu: 350%}]}
  - {name: "web{n}", count: 4, on: "h{n}", vcpus: 2, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}]}
