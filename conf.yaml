# An example of /etc/nemuri/conf.yaml. `nemuri init` writes all that is required.
# `nemuri settings` (docs/settings.md) explains all settings and gives their defaults.
# After a change, type `nemuri run --check` and `systemctl reload nemuri`.

# Only show what nemuri would do and save. `nemuri pool dry-run off` ends this.
dry_run: true

redis:
  listen: 10.0.0.1:7379           # an address of this machine: the agents report here

# For the BMCs that the hosts reported when they joined.
# A password file has one line and mode 0600, and belongs to the user nemuri.
bmc:
  user: nemuri
  password_file: /etc/nemuri/bmc

# The three rules that each VM follows (docs/planner.md). These are the defaults.
hold:
  default: 20s                    # after a migration, the VM stays where it is for so long
return_threshold: 50%             # below this share of its vCPUs, it asks to be consolidated
admission:
  tickets: auto                   # so many VMs may be on their way to one host, first come first served

# VMs that nemuri never moves: names, labels or UUIDs, with * and ?.
exclude: ["pacemaker-*"]

rules:
  - {vms: ["db*"], at_most: 1}             # never two of them on one host
  - {vms: [licence-server], hosts: [srv1]}

schedule:
  - {min_hosts: 2}                                      # always
  - {during: "Mon-Fri 07:00-19:00", no_moves: ["db*"]}  # they move only outside office hours

migration:
  mode: precopy                   # never depend on two hosts; busy guests are slowed down instead

memory:
  reclaim: true                   # move cold memory to swap, so that more hosts can sleep

power:
  failover_hosts: 1               # enough memory stays awake for the VMs of one failed host

energy:
  price: 0.30 EUR                 # of a kWh; nemuri reads the watts from the BMCs

# alert:
#   command: [/usr/local/sbin/nemuri-alert]

# A host that joined by `nemuri host add` needs an entry only if it is special.
hosts:
  - name: srv1
    may_sleep: false
  - name: srv2
    energy: {idle: 220W, full: 400W}       # it has no meter
    wake:
      - wol: {mac: "52:54:00:00:00:02", broadcast: 10.0.0.255}
      - redfish:
          url: https://10.0.1.2
          user: nemuri
          password_file: /etc/nemuri/bmc
          ca_file: /etc/nemuri/bmc-ca.pem
