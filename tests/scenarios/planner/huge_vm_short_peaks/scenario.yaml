# Like huge_vm, with a larger database and longer peaks. The database stays. At most, small VMs leave and return in each peak.
# Limits: migrations <= 24, energy_j <= 4010000, lost_cpu_s <= 630
length: 6h
link: {bandwidth_mb_s: 125, usable: 80%}
hosts:
  - {name: "h{n}", count: 2, cores: 16, memory: 256GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: db, on: h0, vcpus: 12, memory: 96GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 100%}, {at: 2700s, cpu: 1100%}, {at: 2745s, cpu: 100%}, {at: 5400s, cpu: 1100%},
     {at: 5445s, cpu: 100%}, {at: 8100s, cpu: 1100%}, {at: 8145s, cpu: 100%}, {at: 10800s, cpu: 1100%}, {at: 10845s, cpu: 100%}, {at: 13500s, cpu: 1100%},
     {at: 13545s, cpu: 100%}, {at: 16200s, cpu: 1100%}, {at: 16245s, cpu: 100%}, {at: 18900s, cpu: 1100%}, {at: 18945s, cpu: 100%}]}
  - {name: "web{n}", count: 10, on: h0, vcpus: 2, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 60%}]}
