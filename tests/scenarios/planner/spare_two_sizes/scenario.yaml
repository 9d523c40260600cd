# Small old hosts and large new ones, with a spare. All VMs fit on one new host, so two new hosts are enough.
# Limits: energy_j <= 3350000, hosts_on_mean <= 2.3
length: 3h
conf: {power: {failover_hosts: 1}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "old{n}", count: 4, cores: 24, memory: 128GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "new{n}", count: 3, cores: 32, memory: 256GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: "app{n}", count: 28, on: ["old{n}", "new{n}"], vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}]}
