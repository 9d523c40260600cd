# nemuri starts on equal hosts with quiet VMs. All of them fit on one host.
# Right: Almost every VM moves only once.
# Limits: migrations <= 49, energy_j <= 1370000
length: 2h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 8, cores: 32, memory: 256GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: "vm{n}", count: 48, on: "h{n}", vcpus: 2, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 10%}]}
