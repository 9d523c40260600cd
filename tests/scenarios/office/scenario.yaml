# A week of 100 real VMs on eight equal hosts: `--set trace=FILE`. See README.md.
seed: 1
memory_format: memory_mb
length: 168h
conf:
  snapshot_every: 24h
link: {bandwidth_mb_s: 1250, usable: 50%}
hosts:
  - {name: first, role: warehouse, cores: 16, memory: &memory 128GiB, swap: *memory, verify: command, watts: &watts {idle: 100W, full: 250W, asleep: 5W}}
  - {name: "host{n}", count: 7, role: server, cores: 16, memory: *memory, swap: *memory, verify: command, watts: *watts}
vms:
  - {name: "vm{n}", on: [first, "host{n}"], dirty_mb_s: 20, load: {format: bitbrains}}
