# Several small hosts have no free memory for another VM. One large, empty host could run all VMs with less than half of
# the power.
# Right: The large host runs all VMs.
# Limits: energy_j <= 4360000, migrations <= 27
length: 6h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: big, cores: 48, memory: 384GiB, verify: command, watts: {idle: 120W, full: 400W, asleep: 5W}}
  - {name: "small{n}", count: 6, cores: 8, memory: 32GiB, verify: command, watts: {idle: 60W, full: 130W, asleep: 5W}}
vms:
  - {name: "vm{n}", count: 18, on: "small{n}", vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 15%}]}
