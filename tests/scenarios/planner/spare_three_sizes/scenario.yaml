# Five small hosts are together the spare for a large one. A second large host replaces them all.
# Limits: hosts_on_mean <= 2.6
length: 6h
conf: {power: {failover_hosts: 1}}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "old{n}", count: 5, cores: 32, memory: 64GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "mid{n}", count: 3, cores: 32, memory: 192GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "new{n}", count: 2, cores: 32, memory: 512GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: "app{n}", count: 40, on: ["old{n}", "mid{n}", "new{n}"], vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}]}
