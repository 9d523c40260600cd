# `hot` is overloaded, and the memory of `full` is full. So a busy VM can move only after an idle one has left `full`.
length: 10h
conf:
  window: 2s
  startup_timeout: 2s
link: {bandwidth_mb_s: 500, usable: 100%, setup: 200ms, downtime: 100ms}
hosts:
  - {name: hot, cores: 2, memory: 4608MiB, overhead: 5%, verify: command}
  - {name: full, cores: 2, memory: 2560MiB, overhead: 5%, verify: command}
vms:
  - {name: mail, on: hot, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 100%}]}
  - {name: web, on: hot, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 100%}]}
  - {name: wiki, on: full, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 1%}]}
  - {name: archive, on: full, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 1%}]}
