# All VMs run a job at the same time, several times an hour. The peak needs two hosts, but a host takes longer to wake
# than the peak lasts.
# Right: After a few peaks, the VMs stay spread over two hosts. This uses more energy than today, on purpose.
# Limits: lost_cpu_s <= 8640, migrations <= 60, hosts_on_mean <= 2.2
length: 8h
conf:
  power: {suspend_timeout: 2m, wake_method_timeout: 8m, wake_timeout: 10m}
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 3, cores: 16, memory: 192GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}, suspend_takes: 30s, resume_takes: 240s}
vms:
  - {name: "job{n}", count: 12, on: h0, vcpus: 4, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 10%}, {at: 900s, cpu: 200%}, {at: 1080s, cpu: 10%},
     {at: 1800s, cpu: 200%}, {at: 1980s, cpu: 10%}, {at: 2700s, cpu: 200%}, {at: 2880s, cpu: 10%}, {at: 3600s, cpu: 200%}, {at: 3780s, cpu: 10%}, {at: 4500s, cpu: 200%},
     {at: 4680s, cpu: 10%}, {at: 5400s, cpu: 200%}, {at: 5580s, cpu: 10%}, {at: 6300s, cpu: 200%}, {at: 6480s, cpu: 10%}, {at: 7200s, cpu: 200%}, {at: 7380s, cpu: 10%},
     {at: 8100s, cpu: 200%}, {at: 8280s, cpu: 10%}, {at: 9000s, cpu: 200%}, {at: 9180s, cpu: 10%}, {at: 9900s, cpu: 200%}, {at: 10080s, cpu: 10%},
     {at: 10800s, cpu: 200%}, {at: 10980s, cpu: 10%}, {at: 11700s, cpu: 200%}, {at: 11880s, cpu: 10%}, {at: 12600s, cpu: 200%}, {at: 12780s, cpu: 10%},
     {at: 13500s, cpu: 200%}, {at: 13680s, cpu: 10%}, {at: 14400s, cpu: 200%}, {at: 14580s, cpu: 10%}, {at: 15300s, cpu: 200%}, {at: 15480s, cpu: 10%},
     {at: 16200s, cpu: 200%}, {at: 16380s, cpu: 10%}, {at: 17100s, cpu: 200%}, {at: 17280s, cpu: 10%}, {at: 18000s, cpu: 200%}, {at: 18180s, cpu: 10%},
     {at: 18900s, cpu: 200%}, {at: 19080s, cpu: 10%}, {at: 19800s, cpu: 200%}, {at: 19980s, cpu: 10%}, {at: 20700s, cpu: 200%}, {at: 20880s, cpu: 10%},
     {at: 21600s, cpu: 200%}, {at: 21780s, cpu: 10%}, {at: 22500s, cpu: 200%}, {at: 22680s, cpu: 10%}, {at: 23400s, cpu: 200%}, {at: 23580s, cpu: 10%},
     {at: 24300s, cpu: 200%}, {at: 24480s, cpu: 10%}, {at: 25200s, cpu: 200%}, {at: 25380s, cpu: 10%}, {at: 26100s, cpu: 200%}, {at: 26280s, cpu: 10%},
     {at: 27000s, cpu: 200%}, {at: 27180s, cpu: 10%}, {at: 27900s, cpu: 200%}, {at: 28080s, cpu: 10%}]}
