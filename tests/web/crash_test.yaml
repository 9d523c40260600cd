length: 1h
link: {bandwidth_mb_s: 115}
hosts:
  - {name: crashes, cores: 4, memory: 8GiB}
  - {name: stays, cores: 4, memory: 8GiB, may_sleep: false}
vms:
  - {name: db, on: crashes, memory: 6GiB, load: [{at: 0s, cpu: 5%}]}
  - {name: web, on: stays, memory: 6GiB, load: [{at: 0s, cpu: 5%}]}
faults: [{kind: host_dead, host: crashes, at: 15s, until: 75s}]
