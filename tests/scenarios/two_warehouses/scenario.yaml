# The VM's own warehouse node has filled up meanwhile; the second one, asleep, is woken for it.
seed: 1
length: 260s
conf:
  policy: paper2011
  snapshot_every: 1m
link: {bandwidth_mb_s: 120}
hosts:
  - {name: wh1, role: warehouse, cores: 1, memory: 8GiB, overhead: 5%, verify: command}
  - {name: wh2, role: warehouse, cores: 1, memory: 8GiB, overhead: 5%, verify: command}
  - {name: srv1, role: server, cores: 1, memory: 4GiB, verify: command, asleep: true}
vms:
  - name: busy
    on: wh1
    memory: 1GiB
    load:
      - {at: 0s, cpu: 85%}
      - {at: 60s, cpu: 40%}
  - name: rising
    on: wh1
    memory: 1GiB
    load:
      - {at: 0s, cpu: 5%}
      - {at: 40s, cpu: 60%}
  - {name: idle, on: wh1, memory: 1GiB, load: [{at: 0s, cpu: 1%}]}
