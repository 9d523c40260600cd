# The pool that make.py runs. A migration of db takes a quarter of an hour, and h5 and h6 never finish a wake.
length: 2h
conf:
  power: {wake_test: {mode: "off"}, wake_method_timeout: 1h, wake_timeout: 1h}
link: {bandwidth_mb_s: 20}
hosts:
  - {name: h1, cores: 8, memory: 32GiB, may_sleep: false}
  - {name: h2, cores: 8, memory: 32GiB, may_sleep: false}
  - {name: h3, cores: 8, memory: 64GiB, may_sleep: false}
  - {name: h4, cores: 8, memory: 64GiB}
  - {name: h5, cores: 8, memory: 64GiB}
  - {name: h6, cores: 8, memory: 64GiB}
vms:
  - {name: web, on: h1, memory: 128MiB, load: [{at: 0s, cpu: 30%}]}
  - {name: db, on: h1, memory: 16GiB, load: [{at: 0s, cpu: 20%}]}
  - {name: mail, on: h2, memory: 1GiB, load: [{at: 0s, cpu: 10%}]}
  - {name: wiki, on: h3, memory: 40GiB, load: [{at: 0s, cpu: 5%}]}
faults:
  - {kind: wake_never, host: h5, at: 0s}
  - {kind: wake_never, host: h6, at: 0s}
  - {kind: host_dead, host: h3, at: 8m}
