# The hosts are equal. Seven or more of them each run one VM that fits on no other host in use. The other hosts run
# small VMs, which all fit beside the large ones.
# Right: All b hosts sleep.
# Limits: energy_j <= 19300000, migrations <= 54
length: 6h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "a{n}", count: 7, cores: 16, memory: 128GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
  - {name: "b{n}", count: 4, cores: 16, memory: 128GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: "large{n}", count: 7, on: "a{n}", vcpus: 4, memory: 64GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 30%}]}
  - {name: "app{n}", count: 36, on: "b{n}", vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 15%}]}
