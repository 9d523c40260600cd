# One VM moves at once, and its host sleeps.
length: 1h
conf: {window: 2s}
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: stays, cores: 2, memory: 8GiB, may_sleep: false}
  - {name: sleeps, cores: 2, memory: 8GiB}
vms:
  - {name: large, on: stays, memory: 4GiB, load: [{at: 0s, cpu: 5%}]}
  - {name: small, on: sleeps, memory: 256MiB, load: [{at: 0s, cpu: 5%}]}
