// The settings of `nemuri agent`. They come from its command line
// (tools/agent/command_line/agent_command.cpp).
#pragma once

#include <string>
#include <vector>

#include "actors/base/ids.h"
#include "actors/base/units.h"
#include "reactor/time.h"

namespace tools::agent {

struct AgentSettings {
  actors::HostId host;
  std::string pool = "default";
  std::string version;

  std::string redis;  ///< as for drivers::redis::parse_url()
  std::string redis_user;
  std::string redis_password_file;

  std::string libvirt = "qemu:///system";  ///< URI of this host's libvirt
  std::string address;                     ///< where other machines reach this host
  std::string migration_address;

  actors::Mcores capacity;  ///< 0: all cores that are online
  std::string cgroup;       ///< empty: the host is the whole machine

  /// Empty: the host suspends by logind if that runs, else by /sys/power/state.
  std::vector<std::string> suspend_command;
  std::vector<std::string> poweroff_command{"poweroff"};  ///< used if logind does not run
  std::string wake_device;  ///< network interface that must have Wake-on-LAN on; empty: no check
  std::string bus;          ///< D-Bus address of logind; empty: the system bus
  reactor::Duration interval{1'000};
  /// See InventoryWatch. Only tests change it.
  reactor::Duration inventory_every{30'000};
  reactor::Duration ack_limit{10'000};     ///< time for the controller's ack of going_down
  reactor::Duration look_limit{5'000};     ///< time for libvirt to list the domains
  reactor::Duration probe_limit{4'000};    ///< time for all resources of a probe
  reactor::Duration carrier_limit{5'000};  ///< time for wake_device's link after a sleep
  reactor::Duration exit_limit{1'000};     ///< time to write the last data before the exit

  std::string state_dir = "/var/lib/nemuri-agent";  ///< see tools/dist/hold-autostart
  std::string copier_socket = "/run/nemuri-copier.sock";
  std::string proc = "/proc";
  std::string sys = "/sys";
  std::string boot_id_file = "/proc/sys/kernel/random/boot_id";
  std::string qemu_conf = "/etc/libvirt/qemu.conf";
  std::string nova_folder = "/etc/nova";
  std::string tuned_profile = "/etc/tuned/active_profile";
  std::string tuned_pid = "/run/tuned/tuned.pid";
  std::string nfs_exports = "/var/lib/nfs/etab";
  std::string terminals = "/dev/pts";
  std::string pid_folder = "/run/libvirt/qemu";  ///< has a file NAME.pid for each domain

  std::string cgroup_root() const { return sys + "/fs/cgroup"; }
};

}  // namespace tools::agent
