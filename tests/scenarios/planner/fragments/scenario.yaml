# Each of the equal hosts runs one large and one small VM. Two large VMs fit on a host only after its small VM has left.
# Right: One host in three sleeps. The memory of the VMs allows no fewer hosts.
# Limits: energy_j <= 5170000, migrations <= 6
length: 6h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 3, cores: 16, memory: 64GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: "large{n}", count: 3, on: "h{n}", vcpus: 4, memory: 28GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 30%}]}
  - {name: "small{n}", count: 3, on: "h{n}", vcpus: 2, memory: 10GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 10%}]}
