# An agent goes silent under a VM, then libvirt of the warehouse node can't be reached: see README.md.
seed: 1
length: 200s
conf:
  snapshot_every: 30s
link: {bandwidth_mb_s: 120}
hosts:
  - {name: wh1, role: warehouse, cores: 1, memory: 8GiB, overhead: 5%}
  - {name: srv1, role: server, cores: 1, memory: 4GiB, verify: command}
vms:
  - name: busy
    on: srv1
    memory: 1GiB
    load:
      - {at: 0s, cpu: 80%}
      - {at: 30s, cpu: 10%}
  - {name: idle, on: wh1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
faults:
  - {kind: agent_silent, host: srv1, at: 30s, until: 59s}
  - {kind: link_lost, host: wh1, at: 55s, until: 100s}
