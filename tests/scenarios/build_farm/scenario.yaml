# Four days of a build farm on twelve rack servers: `--set trace=FILE`. See README.md.
seed: 1
length: 96h
conf:
  snapshot_every: 24h
link:
  bandwidth_mb_s: 1250
  usable: 80%
# The power curves are SPECpower results with 50 W added to each point.
hosts:
  - name: ctl  # an old server that is the management node
    may_sleep: false
    cpu_generation: 1
    cores: 24
    memory: 128GiB
    swap: 128GiB
    watts: &old_watts
      points: [97W, 140W, 157W, 174W, 191W, 204W, 217W, 234W, 259W, 290W, 329W]
      off: 10W
    s3: false
    suspend_takes: &shutdown 30s
    resume_takes: &boot 240s
  - name: "old{n}"
    count: 7
    cpu_generation: 1
    cores: 24
    memory: 128GiB
    swap: 128GiB
    watts: *old_watts
    s3: false
    suspend_takes: *shutdown
    resume_takes: *boot
  - name: "new{n}"
    count: 4
    cpu_generation: 2
    cores: 32
    memory: 256GiB
    swap: 256GiB
    watts:
      points: [107W, 150W, 166W, 180W, 193W, 212W, 241W, 261W, 281W, 300W, 318W]
      off: 10W
    s3: false
    suspend_takes: *shutdown
    resume_takes: *boot
vms:
  - name: "vm{n}"
    on: ["new{n}", ctl, "old{n}"]  # the VMs go to these hosts in turn
    cpu: common  # the model that `nemuri doctor` prints
    dirty_mb_s: 20
    load: {format: bitbrains, every: 30s}
