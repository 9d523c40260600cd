# A large database VM and some small VMs share a host. The network has 1 Gbit/s. Now and then the host lacks one core
# for less than a minute.
# Right: The database stays. At most, one small VM leaves and returns in each peak.
# Limits: migrations <= 24, energy_j <= 4450000, lost_cpu_s <= 660
length: 6h
link: {bandwidth_mb_s: 125, usable: 80%}
hosts:
  - {name: "h{n}", count: 2, cores: 16, memory: 256GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: db, on: h0, vcpus: 12, memory: 64GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 100%}, {at: 1800s, cpu: 900%}, {at: 1830s, cpu: 100%}, {at: 3600s, cpu: 900%},
     {at: 3630s, cpu: 100%}, {at: 5400s, cpu: 900%}, {at: 5430s, cpu: 100%}, {at: 7200s, cpu: 900%}, {at: 7230s, cpu: 100%}, {at: 9000s, cpu: 900%},
     {at: 9030s, cpu: 100%}, {at: 10800s, cpu: 900%}, {at: 10830s, cpu: 100%}, {at: 12600s, cpu: 900%}, {at: 12630s, cpu: 100%}, {at: 14400s, cpu: 900%},
     {at: 14430s, cpu: 100%}, {at: 16200s, cpu: 900%}, {at: 16230s, cpu: 100%}, {at: 18000s, cpu: 900%}, {at: 18030s, cpu: 100%}, {at: 19800s, cpu: 900%},
     {at: 19830s, cpu: 100%}]}
  - {name: "web{n}", count: 8, on: h0, vcpus: 2, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 100%}]}
