# OpenStack, for `up --cloud`. The machine `cloud` runs Keystone, Placement, Nova, MariaDB and RabbitMQ,
# and each host runs nova-compute. Debian's packages are not installed: they are unpacked into the cache,
# and only the lab's machines see them (hostinit.sh).
# shellcheck shell=bash

readonly CLOUD_PACKAGES=(python3-keystone python3-placement python3-nova nova-common python3-libvirt python3-pymysql
  rabbitmq-server mariadb-server-core mariadb-client-core)
readonly CLOUD_CACHE=$CACHE/cloud CLOUD=$LAB/cloud

has_cloud() { [ -d "$CLOUD" ]; }
need_cloud() { has_cloud || die "this lab has no cloud (tools/lab up N --cloud)"; }

missing_cloud_packages() { apt-get install -s --no-install-recommends "${CLOUD_PACKAGES[@]}" | awk '/^Inst/ { print $2 }'; }

unpack_cloud() (
  local package folder
  [ ! -d "$CLOUD_CACHE" ] || return 0
  say "fetches OpenStack"
  rm -rf "$CLOUD_CACHE.new" && mkdir -p "$CLOUD_CACHE.new/usr" && cd "$CLOUD_CACHE.new" || return 1
  missing_cloud_packages | xargs -r apt-get download -qq -o APT::Sandbox::User=root || return 1
  for package in ./*.deb; do dpkg -x "$package" . && rm "$package" || return 1; done
  for folder in bin sbin lib; do [ ! -d $folder ] || cp -al $folder usr/ || return 1; done
  mv "$CLOUD_CACHE.new" "$CLOUD_CACHE"
)

make_cloud() {
  ( flock 9 && unpack_cloud ) 9>"$CACHE/lock" || return 1
  mkdir -p "$CLOUD"/{db,images} && ln -s "$CLOUD_CACHE/usr" "$CLOUD/usr" && make_home cloud 2 '' &&
    ln -s "$KERNEL/vmlinux" "$CLOUD/images/kernel" && ln -s "$(initrd_path)" "$CLOUD/images/ramdisk" &&
    truncate -s 1M "$CLOUD/images/disk" && cloud_script configure "$LAB"
}

cloud_script() { /usr/bin/python3 -B "$LAB_PARTS/cloud.py" "$@"; }

# in_cloud MACHINE COMMAND...
in_cloud() {
  in_host "$1" env -i PATH=/run/bin:/usr/sbin:/usr/bin LANG=C.UTF-8 HOME="$CLOUD" \
    PYTHONPYCACHEPREFIX="$CLOUD_CACHE/bytecode" "${@:2}"
}
# openstack_program MACHINE NAME ARGUMENT...
openstack_program() { in_cloud "$1" python3 "$LAB_PARTS/cloud_services.py" "$CLOUD" "${@:2}"; }
# start_service MACHINE NAME COMMAND...
start_service() { "${@:3}" </dev/null >>"$(home_of "$1")/log/$2.log" 2>&1 7>&- 8>&- & disown; }
start_program() { start_service "$1" "$2" openstack_program "$@"; }
listens() { (: <"/dev/tcp/$(address_of cloud)/$1") 2>/dev/null; }
wait_for_port() { wait_until 600 listens "$1" || die "cloud: nothing listens on port $1; see $(home_of cloud)/log"; }

make_databases() {
  local name
  for name in keystone placement nova_api nova_cell0 nova; do echo "create database $name character set utf8;"; done |
    in_cloud cloud mariadb --no-defaults -S /run/mariadb.sock
  openstack_program cloud keystone-manage db_sync &&
    openstack_program cloud keystone-manage fernet_setup --keystone-user root --keystone-group root &&
    openstack_program cloud keystone-manage bootstrap --bootstrap-password lab --bootstrap-region-id lab \
      --bootstrap-{public,internal}-url="http://$(address_of cloud):5000/v3" &&
    openstack_program cloud nova-manage api_db sync && openstack_program cloud nova-manage cell_v2 map_cell0 &&
    openstack_program cloud nova-manage cell_v2 create_cell --name lab && openstack_program cloud nova-manage db sync
}

start_cloud() {
  local name log
  log=$(home_of cloud)/log/start.log
  boot_machine cloud || return 1
  start_service cloud mariadb in_cloud cloud mariadbd --no-defaults --user=root --datadir="$CLOUD/db" \
    --socket=/run/mariadb.sock --skip-grant-tables --innodb-flush-log-at-trx-commit=0
  start_service cloud rabbitmq in_cloud cloud env RABBITMQ_{MNESIA,LOG}_BASE="$CLOUD/rabbitmq" \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+sbwt none +sbwtdcpu none +sbwtdio none' /usr/lib/rabbitmq/bin/rabbitmq-server
  wait_for_port 3306
  make_databases >"$log" 2>&1 || { say "cloud: $(tail -n 5 "$log")"; return 1; }
  for name in keystone placement stubs; do start_program cloud $name; done
  for name in 5000 8778 9292 5672; do wait_for_port $name; done
  cloud_script register "$LAB" || return 1
  for name in nova-{conductor,scheduler,api}; do start_program cloud "$name"; done
  wait_for_port 8774
}

start_compute() { start_program "$1" nova-compute; }

join_computes() {
  cloud_script finish "$LAB" "$(hosts | wc -l)" &&
    openstack_program cloud nova-manage cell_v2 discover_hosts >>"$(home_of cloud)/log/start.log" 2>&1
}

# The second serial port of a server takes its orders.
order_port_of() {
  look_in "$1" virsh -q -c qemu:///system dumpxml "$2" | sed -n "s/.*host='\(.*\)' service='\([0-9]*\)'.*/\1:\2/p" | sed -n 2p
}

# Of a program of the machine `cloud`.
service_pids() {
  local pid
  for pid in $(host_pids cloud); do ! process_is "$pid" "cloud_services.py $CLOUD $1" || echo "$pid"; done
}

lab_cloud() {
  need_cloud
  case "$# ${1:-}" in
    [23]\ server | [34]\ call) cloud_script "$1" "$LAB" "${@:2}" ;;
    2\ freeze) service_pids "$2" | xargs -r kill -STOP ;;
    2\ thaw) service_pids "$2" | xargs -r kill -CONT ;;
    *) bad_usage ;;
  esac
}
