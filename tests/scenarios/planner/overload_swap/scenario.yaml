# One host has too little CPU for hours. Two others are almost idle, but each lacks a little memory for a busy VM. No
# host is asleep.
# Right: An idle VM makes room, and a busy VM takes its place, until the overload ends.
# Limits: lost_cpu_s <= 3540, migrations <= 12
length: 3h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: hot, cores: 16, memory: 128GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
  - {name: "cold{n}", count: 2, cores: 16, memory: 128GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: "busy{n}", count: 7, on: hot, vcpus: 8, memory: 16GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}, {at: 600s, cpu: 300%}]}
  - {name: "idle{n}", count: 28, on: "cold{n}", vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 5%}]}
