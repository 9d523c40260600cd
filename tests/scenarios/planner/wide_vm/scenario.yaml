# A small host is always on, and two large hosts may sleep. A build VM has more vCPUs than the small host has cores. It
# is idle for 30 minutes, and then busy.
# Right: The build VM runs on a large host while it is busy.
# Limits: lost_cpu_s <= 2000, migrations <= 4, hosts_on_mean <= 2.05
length: 3h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: small, cores: 4, memory: 64GiB, verify: command, watts: {idle: 25W, full: 60W, asleep: 5W}, may_sleep: false}
  - {name: "big{n}", count: 2, cores: 32, memory: 128GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: dns, on: small, vcpus: 1, memory: 2GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 5%}]}
  - {name: build, on: big0, vcpus: 16, memory: 16GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 10%}, {at: 1800s, cpu: 1400%}]}
