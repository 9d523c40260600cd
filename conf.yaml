# An example of /etc/nemuri/conf.yaml for ten rack servers. Only `hosts` is required.
# `nemuri settings` (docs/settings.md) explains all settings and gives their defaults.
# After a change, type `nemuri run --check` and `systemctl reload nemuri`.

# Only show the decisions. After a day, delete this line and restart nemuri.
dry_run: true

redis:
  listen: 10.0.0.1:7379           # an address of this machine: the agents report here

libvirt:
  uri: qemu+tls://ADDRESS/system  # nemuri replaces ADDRESS by the address of each host

# VMs that nemuri never moves: names, labels or UUIDs, with * and ?.
exclude: ["pacemaker-*"]

rules:
  - {vms: ["db*"], at_most: 1}             # never two of them on one host
  - {vms: [licence-server], hosts: [srv1]}

admission:
  max_cpu: 85%                    # nemuri fills a host up to this load
  memory_reserve: 4GiB            # what an empty host uses, plus 100MiB for each VM

migration:
  # postcopy is fast even for busy VMs, but can lose a VM if a host or the network fails.
  # precopy is safer, but may not finish for busy VMs.
  mode: postcopy

power:
  failover_hosts: 1               # enough memory stays awake for the VMs of one failed host

energy:
  price: 0.30 EUR                 # of a kWh; nemuri reads the watts from the BMCs

# alert:
#   command: [/usr/local/sbin/nemuri-alert]   # see docs/alerts.md

# nemuri prefers the first hosts. docs/power.md says how to prepare them for sleep.
# A password file has one line and mode 0600, and belongs to the user nemuri.
hosts:
  - name: srv1
    may_sleep: false              # it runs the controller
  - name: srv2
    wake:
      - wol: {mac: "52:54:00:00:00:02", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.2, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv3
    wake:
      - wol: {mac: "52:54:00:00:00:03", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.3, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv4
    wake:
      - wol: {mac: "52:54:00:00:00:04", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.4, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv5
    wake:
      - wol: {mac: "52:54:00:00:00:05", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.5, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv6
    wake:
      - wol: {mac: "52:54:00:00:00:06", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.6, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv7
    wake:
      - wol: {mac: "52:54:00:00:00:07", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.7, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv8
    wake:
      - wol: {mac: "52:54:00:00:00:08", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.8, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv9
    wake:
      - wol: {mac: "52:54:00:00:00:09", broadcast: 10.0.0.255}
      - ipmi: {address: 10.0.1.9, user: nemuri, password_file: /etc/nemuri/bmc}
  - name: srv10
    wake:
      - wol: {mac: "52:54:00:00:00:10", broadcast: 10.0.0.255}
      - redfish:
          url: https://10.0.1.10
          user: nemuri
          password_file: /etc/nemuri/bmc
          ca_file: /etc/nemuri/bmc-ca.pem
