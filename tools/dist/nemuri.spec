# tools/package has installed each package's files into a folder with its name, in %%{tree}.
%global __os_install_post %{nil}
%global _build_id_links none
Name: nemuri
Version: %{nemuri_version}
Release: %{nemuri_release}
Summary: Saves power in a KVM/libvirt cluster (controller)
License: Apache-2.0 AND MIT AND BSD-3-Clause
Requires: ipmitool, systemd, (redis >= 7 or valkey)

%description
nemuri moves idle virtual machines together onto a few hosts, and puts the empty hosts to sleep.

%package agent
Summary: Saves power in a KVM/libvirt cluster (agent of a host)
Requires: diffutils, ethtool, findutils, iproute, nftables, systemd, util-linux
Recommends: ipmitool, libvirt-client, libvirt-daemon-kvm

%description agent
The agent reports the load of a host to nemuri's controller, and puts the host to sleep.

%install
cp -a %{tree}/nemuri/. %{tree}/nemuri-agent/. %{buildroot}/

# `nemuri init` and the join enable the units. $1 is 0 at the removal.
%preun
if [ "$1" = 0 ] && [ -e /etc/nemuri/conf.yaml ]; then
  systemctl disable --now nemuri.service || true
  nemuri wake --all --watch 0s || echo "nemuri: if a host above still sleeps, press its power button"
fi
if [ "$1" = 0 ] && [ -e /etc/nemuri/close-ports ]; then
  sh /etc/nemuri/close-ports || true
  rm /etc/nemuri/close-ports
fi

%postun
systemctl daemon-reload || true
[ "$1" = 0 ] || systemctl try-restart nemuri.service 'nemuri@*' || true

%post agent
/usr/libexec/nemuri/setup-host upgrade

%preun agent
if [ "$1" = 0 ]; then
  /usr/libexec/nemuri/setup-host leave
  systemctl disable --now nemuri-agent nemuri-autostart nemuri-copier.socket nemuri-firewall nemuri-renew.timer || true
fi

%postun agent
systemctl daemon-reload || true
[ "$1" = 0 ] || systemctl try-restart nemuri-agent.service || true

%files -f %{tree}/nemuri.files
%files agent -f %{tree}/nemuri-agent.files
