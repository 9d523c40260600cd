# `dead` loses its power, with its VM.
length: 1h
link: {bandwidth_mb_s: 120}
hosts:
  - {name: good, cores: 2, memory: 8GiB, s3: false}
  - {name: dead, cores: 2, memory: 8GiB, s3: false}
vms:
  - {name: mail, on: good, memory: 5GiB, load: [{at: 0s, cpu: 5%}]}
  - {name: db, on: dead, memory: 5GiB, load: [{at: 0s, cpu: 5%}]}
faults:
  - {kind: host_dead, host: dead, at: 4s}
