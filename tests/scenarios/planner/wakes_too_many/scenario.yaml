# Many desktops share one host. Their load rises, so that one more host is needed. Hosts take minutes to wake.
# Right: Only one host wakes.
# Limits: hosts_on_mean <= 2.1, lost_cpu_s <= 1150
length: 1h
conf:
  power: {suspend_timeout: 2m, wake_method_timeout: 8m, wake_timeout: 10m}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 12, cores: 16, memory: 384GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}, suspend_takes: 30s, resume_takes: 240s}
vms:
  - {name: "desk{n}", count: 64, on: h0, vcpus: 2, memory: 4GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 3%}, {at: 1200s, cpu: 30%}]}
