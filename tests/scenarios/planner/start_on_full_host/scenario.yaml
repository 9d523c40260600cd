# Some VMs are off for a while, and nemuri fills their host with others. Then their owner starts them there with virsh.
# Limits: vms_killed <= 0, hosts_on_mean >= 1.6
length: 2h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: ctl, may_sleep: false, cores: 24, memory: 128GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
  - {name: "h{n}", count: 2, cores: 24, memory: 128GiB, s3: false, suspend_takes: 30s, resume_takes: 240s, watts: {idle: 100W, full: 250W, off: 10W}}
vms:
  - {name: "day{n}", count: 3, on: ctl, vcpus: 4, memory: 16GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 40%}]}
  - {name: "web{n}", count: 15, on: [ctl, h0, h1], vcpus: 2, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 20%}]}
deeds:
  - {kind: shut_down, vm: day0, at: 60s, until: 30m}
  - {kind: shut_down, vm: day1, at: 60s, until: 30m}
  - {kind: shut_down, vm: day2, at: 60s, until: 30m}
