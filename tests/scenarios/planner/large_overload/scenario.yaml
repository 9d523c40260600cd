# The load of a host jumps from 30 % to 165 %, and empty hosts are awake. Several VMs leave at once, without waiting for an average.
# Page faults are left out, so that only the reaction counts.
# Limits: lost_cpu_s <= 100, migrations <= 10
length: 20m
link: {bandwidth_mb_s: 1250, usable: 94%, page_faults: 0%}
hosts:
  - {name: full, cores: 32, memory: 256GiB, may_sleep: false, watts: &watts {idle: 100W, full: 300W, asleep: 5W}}
  - {name: "spare{n}", count: 2, cores: 32, memory: 256GiB, may_sleep: false, watts: *watts}
vms:
  - {name: "jump{n}", count: 12, on: full, vcpus: 4, memory: 8GiB, dirty_mb_s: 50, load: [{at: 0s, cpu: 40%}, {at: 10m, cpu: 400%}]}
  - {name: "calm{n}", count: 12, on: full, vcpus: 4, memory: 8GiB, dirty_mb_s: 50, load: [{at: 0s, cpu: 40%}]}
