# A day of PlanetLab's VMs, as CloudSim has them: `--set trace=FILE`. See README.md.
seed: 1
length: 24h
conf:
  admission: {memory_reserve: 0KiB, tickets: 3}
link:
  bandwidth_mb_s: 125
  usable: 50%
  cpu_per_100mb_s: 0%  # CloudSim has none either
hosts:
  - name: "g5-{n}"
    count: 100
    cores: 2
    memory: &memory 1024GiB
    verify: command
    watts: &g5 {points: [93.7W, 97W, 101W, 105W, 110W, 116W, 121W, 125W, 129W, 133W, 135W], asleep: 0W}
  - {name: "g5-more-{n}", count: 300, cores: 2, memory: *memory, verify: command, asleep: true, watts: *g5}
  - name: "g4-{n}"
    count: 400
    cores: 1
    memory: *memory
    verify: command
    asleep: true
    watts: {points: [86W, 89.4W, 92.6W, 96W, 99.5W, 102W, 106W, 108W, 112W, 114W, 117W], asleep: 0W}
vms:
  - {name: "a{n}", on: "g5-{n}", memory: 870MiB, load: {part: 1/4, full: 94%}}
  - {name: "b{n}", on: "g5-{n}", memory: 1740MiB, load: {part: 2/4, full: 75.2%}}
  - {name: "c{n}", on: "g5-{n}", memory: 1740MiB, load: {part: 3/4, full: 37.6%}}
  - {name: "d{n}", on: "g5-{n}", memory: 613MiB, load: {part: 4/4, full: 18.8%}}
