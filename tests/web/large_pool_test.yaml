# More hosts than get large cards, and more VMs than fit on one page of the table. The hosts' names differ only in
# their middle. No VM may move, so the test sees the same pool all the time.
length: 1h
conf: {exclude: ["*"], power: {idle_before_sleep: 1h}}
link: {bandwidth_mb_s: 1200}
switches:
  - {name: lan, watts: 30W}
hosts:
  - {name: "compute-{n}.rack.example.org", count: 30, cores: 32, memory: 256GiB}
vms:
  - name: "shop-production-{n}"
    count: 150
    on: [compute-0.rack.example.org, compute-1.rack.example.org, compute-2.rack.example.org]
    memory: 2GiB
    load: [{at: 0s, cpu: 5%}]
  - {name: mail, on: compute-7.rack.example.org, memory: 8GiB, vcpus: 4, load: [{at: 0s, cpu: 300%}]}
