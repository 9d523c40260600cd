# The postcopy of `shop` breaks, and cannot be resumed.
length: 1h
conf: {window: 2s, migration: {mode: postcopy, status_timeout: 4s, resume_tries: 1}}
link: {bandwidth_mb_s: 100}
hosts:
  - {name: home, cores: 4, memory: 16GiB, may_sleep: false}
  - {name: away, cores: 4, memory: 16GiB}
vms:
  - {name: shop, on: away, memory: 4GiB, load: [{at: 0s, cpu: 5%}]}
  - {name: db, on: home, memory: 6GiB, load: [{at: 0s, cpu: 5%}]}
faults:
  - {kind: postcopy_broken, host: away, at: 20s, until: 59m}
