# An agent goes silent under a VM, then libvirt of h1 can't be reached: see README.md.
seed: 1
length: 200s
conf:
  snapshot_every: 30s
link: {bandwidth_mb_s: 120}
hosts:
  - {name: h1, cores: 1, memory: 8GiB, overhead: 5%, may_sleep: false}
  - {name: h2, cores: 2, memory: 4GiB, verify: command}
vms:
  - name: busy
    on: h2
    memory: 1GiB
    load:
      - {at: 0s, cpu: 80%}
      - {at: 30s, cpu: 10%}
  - {name: idle, on: h1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: agent_silent, host: h2, at: 30s, until: 59s}
  - {kind: link_lost, host: h1, at: 63s, until: 100s}
