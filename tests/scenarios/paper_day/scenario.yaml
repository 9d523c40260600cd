# A small day by the rules of the paper: see README.md.
length: 5m
conf:
  policy: paper2011
  snapshot_every: 1m
link: {bandwidth_mb_s: 120, usable: 80%, setup: 1s, downtime: 200ms}
switches:
  - {name: switch0, watts: 10W}
hosts:
  - {name: wh1, role: warehouse, cores: 1, memory: 16GiB, overhead: 10%}
  - {name: srv1, role: server, cores: 1, memory: 8GiB, overhead: 10%, verify: command, asleep: true}
  - {name: srv2, role: server, cores: 1, memory: 8GiB, overhead: 10%, verify: command, asleep: true}
  - {name: srv3, role: server, cores: 1, memory: 8GiB, overhead: 10%, verify: command, asleep: true}
  - {name: srv4, role: server, cores: 1, memory: 8GiB, overhead: 10%, verify: command, asleep: true}
vms:
  - name: mail  # people come to work first of all to read mail
    on: wh1
    memory: 1GiB
    dirty_mb_s: 100
    load: [{at: 0s, cpu: 85%}, {at: 80s, cpu: 15%}, {at: 210s, cpu: 30%}, {at: 240s, cpu: 2%}]
  - name: web
    on: wh1
    memory: 1GiB
    dirty_mb_s: 100
    load: [{at: 0s, cpu: 3%}, {at: 35s, cpu: 90%}, {at: 200s, cpu: 5%}]
  - name: build
    on: wh1
    memory: 2GiB
    dirty_mb_s: 200
    load: [{at: 0s, cpu: 1%}, {at: 60s, cpu: 100%}, {at: 150s, cpu: 1%}]
  - name: report  # the day's figures, in the evening
    on: wh1
    memory: 1GiB
    dirty_mb_s: 50
    load: [{at: 0s, cpu: 0.5%}, {at: 190s, cpu: 95%}, {at: 235s, cpu: 0.5%}]
  - {name: wiki, on: wh1, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 2%}, {at: 90s, cpu: 10%}, {at: 180s, cpu: 2%}]}
  - {name: archive, on: wh1, memory: 1GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 0.5%}]}
