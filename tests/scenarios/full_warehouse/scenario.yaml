# Two active VMs become idle at the same time; the one warehouse node has memory for one only.
seed: 1
length: 150s
conf:
  policy: paper2011
  snapshot_every: 1m
link: {bandwidth_mb_s: 120}
hosts:
  - {name: wh1, role: warehouse, cores: 2, memory: 5GiB, overhead: 5%, verify: command}
  - {name: srv1, role: server, cores: 1, memory: 4GiB, verify: command}
  - {name: srv2, role: server, cores: 1, memory: 4GiB, verify: command}
vms:
  - {name: idle, on: wh1, memory: 2GiB, load: [{at: 0s, cpu: 1%}]}
  - name: web1
    on: srv1
    memory: 2GiB
    load:
      - {at: 0s, cpu: 80%}
      - {at: 60s, cpu: 10%}
  - name: web2
    on: srv2
    memory: 2GiB
    load:
      - {at: 0s, cpu: 80%}
      - {at: 60s, cpu: 10%}
      - {at: 90s, cpu: 80%}
