# `busy` needs a host of its own. `broken` does not wake, so `good` takes the VM, and `spare` sleeps.
length: 1h
conf: {power: {wake_method_timeout: 3s, wake_timeout: 5s}}
link: {bandwidth_mb_s: 120}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB}
  - {name: broken, role: server, cores: 1, memory: 4GiB, verify: command, asleep: true, resume_takes: 1s}
  - {name: good, role: server, cores: 1, memory: 4GiB, verify: command, asleep: true, resume_takes: 1s}
  - {name: spare, role: server, cores: 1, memory: 4GiB, verify: command, asleep: true, resume_takes: 1s}
vms:
  - {name: busy, on: wh, memory: 256MiB, load: [{at: 0s, cpu: 95%}]}
faults:
  - {kind: wake_never, host: broken, at: 0s}
