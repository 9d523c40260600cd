# The copier of a host, for `up --local-disks`. socat starts one for each connection, as systemd does on a real host.
# shellcheck shell=bash

# The hosts share /etc/pki and most of /var/lib, so nemuri finds these in a folder of the host's own.
readonly HOST_ROOT=/var/lib/libvirt/root

root_of() { echo "$(home_of "$1")/var/root"; }

new_certificate() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "$@" 2>/dev/null; }

make_authority() {
  new_certificate -subj /CN=lab -keyout "$LAB/authority.key" -out "$LAB/authority.pem"
}

give_certificates() {
  local pki role
  pki=$(root_of "$1")/etc/pki
  mkdir -p "$pki/libvirt/private" && install -D "$LAB/authority.pem" "$pki/CA/cacert.pem" || return 1
  for role in client server; do
    new_certificate -subj "/CN=$1" -CA "$LAB/authority.pem" -CAkey "$LAB/authority.key" \
      -addext "subjectAltName=IP:$(address_of "$1")" -addext basicConstraints=CA:FALSE \
      -keyout "$pki/libvirt/private/${role}key.pem" -out "$pki/libvirt/${role}cert.pem" || return 1
  done
}

# Once for each boot, because /run is new then.
start_copier() {
  local socket=$HOST_ROOT/run/nemuri-copier.sock
  [ -e "$LAB/authority.pem" ] && mkdir "$(home_of "$1")/run/nemuri/copier" 2>/dev/null || return 0
  give_certificates "$1" && mkdir -p "$(root_of "$1")"/{run,var/lib} || return 1
  rm -f "$(root_of "$1")/run/nemuri-copier.sock"
  in_host "$1" env "NEMURI_ROOT=$HOST_ROOT" setsid socat "UNIX-LISTEN:$socket,fork" "EXEC:$NEMURI agent --copier,nofork" \
    </dev/null >>"$(home_of "$1")/log/copier.log" 2>&1 7>&- 8>&- &
  disown
  wait_until 10 test -S "$(root_of "$1")/run/nemuri-copier.sock"
}
