# Two hosts have the same size, but the old one uses over three times as much power when idle. The new one comes first
# in the list. All VMs fit on either.
# Right: All VMs run on the new host.
# Limits: energy_j <= 2090000, migrations <= 20
length: 6h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: new, cores: 16, memory: 128GiB, verify: command, watts: {idle: 60W, full: 180W, asleep: 5W}}
  - {name: old, cores: 16, memory: 128GiB, verify: command, watts: {idle: 220W, full: 380W, asleep: 5W}}
vms:
  - {name: "a{n}", count: 4, on: new, vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 15%}]}
  - {name: "b{n}", count: 6, on: old, vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 15%}]}
