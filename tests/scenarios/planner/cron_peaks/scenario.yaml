# All VMs run a job at the same time, every few minutes. The peak needs two hosts, the pause needs one. Hosts wake in 5
# s.
# Right: After a few peaks, the VMs stay spread over two hosts. This uses more energy than today, on purpose.
# Limits: migrations <= 80, lost_cpu_s <= 4610, hosts_on_mean <= 2.2
length: 6h
link: {bandwidth_mb_s: 1250, usable: 80%}
hosts:
  - {name: "h{n}", count: 3, cores: 16, memory: 192GiB, verify: command, watts: {idle: 100W, full: 250W, asleep: 5W}}
vms:
  - {name: "job{n}", count: 12, on: h0, vcpus: 4, memory: 8GiB, dirty_mb_s: 20, load: [{at: 0s, cpu: 10%}, {at: 300s, cpu: 200%}, {at: 420s, cpu: 10%},
     {at: 600s, cpu: 200%}, {at: 720s, cpu: 10%}, {at: 900s, cpu: 200%}, {at: 1020s, cpu: 10%}, {at: 1200s, cpu: 200%}, {at: 1320s, cpu: 10%}, {at: 1500s, cpu: 200%},
     {at: 1620s, cpu: 10%}, {at: 1800s, cpu: 200%}, {at: 1920s, cpu: 10%}, {at: 2100s, cpu: 200%}, {at: 2220s, cpu: 10%}, {at: 2400s, cpu: 200%}, {at: 2520s, cpu: 10%},
     {at: 2700s, cpu: 200%}, {at: 2820s, cpu: 10%}, {at: 3000s, cpu: 200%}, {at: 3120s, cpu: 10%}, {at: 3300s, cpu: 200%}, {at: 3420s, cpu: 10%}, {at: 3600s, cpu: 200%},
     {at: 3720s, cpu: 10%}, {at: 3900s, cpu: 200%}, {at: 4020s, cpu: 10%}, {at: 4200s, cpu: 200%}, {at: 4320s, cpu: 10%}, {at: 4500s, cpu: 200%}, {at: 4620s, cpu: 10%},
     {at: 4800s, cpu: 200%}, {at: 4920s, cpu: 10%}, {at: 5100s, cpu: 200%}, {at: 5220s, cpu: 10%}, {at: 5400s, cpu: 200%}, {at: 5520s, cpu: 10%}, {at: 5700s, cpu: 200%},
     {at: 5820s, cpu: 10%}, {at: 6000s, cpu: 200%}, {at: 6120s, cpu: 10%}, {at: 6300s, cpu: 200%}, {at: 6420s, cpu: 10%}, {at: 6600s, cpu: 200%}, {at: 6720s, cpu: 10%},
     {at: 6900s, cpu: 200%}, {at: 7020s, cpu: 10%}, {at: 7200s, cpu: 200%}, {at: 7320s, cpu: 10%}, {at: 7500s, cpu: 200%}, {at: 7620s, cpu: 10%}, {at: 7800s, cpu: 200%},
     {at: 7920s, cpu: 10%}, {at: 8100s, cpu: 200%}, {at: 8220s, cpu: 10%}, {at: 8400s, cpu: 200%}, {at: 8520s, cpu: 10%}, {at: 8700s, cpu: 200%}, {at: 8820s, cpu: 10%},
     {at: 9000s, cpu: 200%}, {at: 9120s, cpu: 10%}, {at: 9300s, cpu: 200%}, {at: 9420s, cpu: 10%}, {at: 9600s, cpu: 200%}, {at: 9720s, cpu: 10%}, {at: 9900s, cpu: 200%},
     {at: 10020s, cpu: 10%}, {at: 10200s, cpu: 200%}, {at: 10320s, cpu: 10%}, {at: 10500s, cpu: 200%}, {at: 10620s, cpu: 10%}, {at: 10800s, cpu: 200%},
     {at: 10920s, cpu: 10%}, {at: 11100s, cpu: 200%}, {at: 11220s, cpu: 10%}, {at: 11400s, cpu: 200%}, {at: 11520s, cpu: 10%}, {at: 11700s, cpu: 200%},
     {at: 11820s, cpu: 10%}, {at: 12000s, cpu: 200%}, {at: 12120s, cpu: 10%}, {at: 12300s, cpu: 200%}, {at: 12420s, cpu: 10%}, {at: 12600s, cpu: 200%},
     {at: 12720s, cpu: 10%}, {at: 12900s, cpu: 200%}, {at: 13020s, cpu: 10%}, {at: 13200s, cpu: 200%}, {at: 13320s, cpu: 10%}, {at: 13500s, cpu: 200%},
     {at: 13620s, cpu: 10%}, {at: 13800s, cpu: 200%}, {at: 13920s, cpu: 10%}, {at: 14100s, cpu: 200%}, {at: 14220s, cpu: 10%}, {at: 14400s, cpu: 200%},
     {at: 14520s, cpu: 10%}, {at: 14700s, cpu: 200%}, {at: 14820s, cpu: 10%}, {at: 15000s, cpu: 200%}, {at: 15120s, cpu: 10%}, {at: 15300s, cpu: 200%},
     {at: 15420s, cpu: 10%}, {at: 15600s, cpu: 200%}, {at: 15720s, cpu: 10%}, {at: 15900s, cpu: 200%}, {at: 16020s, cpu: 10%}, {at: 16200s, cpu: 200%},
     {at: 16320s, cpu: 10%}, {at: 16500s, cpu: 200%}, {at: 16620s, cpu: 10%}, {at: 16800s, cpu: 200%}, {at: 16920s, cpu: 10%}, {at: 17100s, cpu: 200%},
     {at: 17220s, cpu: 10%}, {at: 17400s, cpu: 200%}, {at: 17520s, cpu: 10%}, {at: 17700s, cpu: 200%}, {at: 17820s, cpu: 10%}, {at: 18000s, cpu: 200%},
     {at: 18120s, cpu: 10%}, {at: 18300s, cpu: 200%}, {at: 18420s, cpu: 10%}, {at: 18600s, cpu: 200%}, {at: 18720s, cpu: 10%}, {at: 18900s, cpu: 200%},
     {at: 19020s, cpu: 10%}, {at: 19200s, cpu: 200%}, {at: 19320s, cpu: 10%}, {at: 19500s, cpu: 200%}, {at: 19620s, cpu: 10%}, {at: 19800s, cpu: 200%},
     {at: 19920s, cpu: 10%}, {at: 20100s, cpu: 200%}, {at: 20220s, cpu: 10%}, {at: 20400s, cpu: 200%}, {at: 20520s, cpu: 10%}, {at: 20700s, cpu: 200%},
     {at: 20820s, cpu: 10%}, {at: 21000s, cpu: 200%}, {at: 21120s, cpu: 10%}, {at: 21300s, cpu: 200%}, {at: 21420s, cpu: 10%}]}
