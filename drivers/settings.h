// Settings of the drivers: everything in conf.yaml that the actors do not need.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/base/ids.h"
#include "actors/ports/power_model.h"
#include "reactor/time.h"

namespace drivers {

struct RedisSettings {
  std::string url;  ///< see redis::parse_url(); empty: nemuri starts its own redis-server
  std::string user = "nemuri-controller";  ///< in nemuri's own Redis, nemuri creates it
  std::string password_file;               ///< password file for the Redis at `url`; mode 0600
  std::string listen;  ///< HOST:PORT of each controller's proxy, with commas; empty: no proxy
  reactor::Duration keep{3'600'000};
  std::int64_t keep_bytes = 256LL * 1024 * 1024;
  reactor::Duration lease{5'000};

  /// The full state of a large pool has many MiB.
  std::int64_t journal_bytes() const { return std::max(4 * keep_bytes, std::int64_t{64} << 20); }
};

/// The files that keep the journal and the samples for longer than Redis does.
struct ArchiveSettings {
  reactor::Duration keep{86'400'000};  ///< 0: no files are written
  std::int64_t keep_bytes = 1024LL * 1024 * 1024;
};

struct LibvirtSettings {
  std::int64_t control_calls = 4;  ///< most short calls at a time; they have their own threads
  reactor::Duration call_timeout{10'000};
  reactor::Duration max_reconnect_pause{10'000};
  /// The folder with the controller's certificate. Empty: libvirt looks in its usual places.
  std::string pki_path{};
};

/// The command socket's path is the tail socket's path plus this suffix.
inline constexpr const char* kCommandSocketEnd = ".commands";
/// The same for the pool's libvirt socket.
inline constexpr const char* kLibvirtSocketEnd = ".libvirt";
/// The storage pool that exists on a host while nemuri reads or writes a VM's state files there.
inline constexpr const char* kStatePool = "nemuri-vm-state";
/// The read-only libvirt socket's path is the tail socket's path plus this suffix.
inline constexpr const char* kMonitorSocketEnd = ".monitor";
/// The same for the folder that has a socket for each screen of a VM.
inline constexpr const char* kScreenFolderEnd = ".screens";

struct SocketSettings {
  std::string socket;     ///< empty: `state_dir`/nemuri.sock
  std::string group;      ///< Unix group that may use the tail socket; empty: none
  std::string operators;  ///< Unix group that may use the command socket; empty: none
  std::int64_t history_bytes = 64LL * 1024 * 1024;  ///< kept for --since, in memory and in Redis
};

// Wake methods (`hosts[].wake`); drivers/power has a file for each. These structs contain
// no passwords, only the file or the name in $CREDENTIALS_DIRECTORY to read them from
// (drivers/power/secret.h).

/// The operator's command: an argument list that is run as it is, without a shell.
struct ExecSettings {
  static constexpr std::string_view kKind = "exec";
  static constexpr bool kReads = false;
  std::vector<std::string> argv;

  friend bool operator==(const ExecSettings&, const ExecSettings&) = default;
};

/// A Wake-on-LAN packet.
struct WolSettings {
  static constexpr std::string_view kKind = "wol";
  static constexpr bool kReads = false;
  std::string mac;        ///< 52:54:00:00:00:01
  std::string broadcast;  ///< IPv4 broadcast address of the host's subnet, such as 10.0.0.255
  std::int64_t port = 9;
  std::string secure_on_file;  ///< file with the SecureOn password, 01:02:03:04[:05:06]; or empty

  friend bool operator==(const WolSettings&, const WolSettings&) = default;
};

/// Chassis control by a BMC, IPMI 2.0 over LAN.
struct IpmiSettings {
  static constexpr std::string_view kKind = "ipmi";
  static constexpr bool kReads = true;
  std::string address;  ///< of the BMC; a name is looked up each time
  std::int64_t port = 623;
  std::string user, password_file;
  std::optional<std::int64_t> cipher_suite{};  ///< 3 or 17; none: the one that the BMC takes
  reactor::Duration limit{10'000};

  friend bool operator==(const IpmiSettings&, const IpmiSettings&) = default;
};

/// ComputerSystem.Reset with On, or PushPowerButton where the BMC has no On.
struct RedfishSettings {
  static constexpr std::string_view kKind = "redfish";
  static constexpr bool kReads = true;
  std::string url;     ///< https://10.0.1.11, without a path
  std::string system;  ///< such as /redfish/v1/Systems/1; empty: the BMC's only system
  std::string user, password_file;
  /// `ca_file` replaces the system's CAs. `pin` is the hash of the BMC's key: sha256//BASE64.
  /// With `pin` and no `ca_file`, only the key is checked.
  std::string ca_file, pin;
  reactor::Duration limit{30'000};  ///< an old iDRAC needs 12 s for one answer

  friend bool operator==(const RedfishSettings&, const RedfishSettings&) = default;
};

/// CIM_PowerManagementService of Intel AMT.
struct AmtSettings {
  static constexpr std::string_view kKind = "amt";
  static constexpr bool kReads = true;
  std::string url;  ///< https://10.0.1.12:16993, without a path
  std::string user = "admin", password_file;
  std::string ca_file, pin;         ///< see RedfishSettings
  reactor::Duration limit{30'000};  ///< sleeping firmware misses the first requests

  friend bool operator==(const AmtSettings&, const AmtSettings&) = default;
};

using WakeMethodSettings =
    std::variant<ExecSettings, WolSettings, IpmiSettings, RedfishSettings, AmtSettings>;

inline std::string_view kind_of(const WakeMethodSettings& method) {
  return std::visit([](const auto& settings) { return settings.kKind; }, method);
}

/// True if this method can read the power state.
inline bool reads(const WakeMethodSettings& method) {
  return std::visit([](const auto& settings) { return settings.kReads; }, method);
}

/// How one host is woken, and how its power state is read.
struct HostPower {
  std::vector<WakeMethodSettings> wake;    ///< in the order they are tried
  std::vector<std::string> power_command;  ///< prints on, asleep or off; empty: ask the BMC
  std::int64_t asleep_below_mw = 15'000;   ///< for `suspend.verify: watts`
  std::int64_t idle_mw = 0, full_mw = 0;   ///< 0: as in EnergySettings
};

struct WakeSettings {
  std::int64_t operations = 16;               ///< most power operations at a time, in the pool
  reactor::Duration command_timeout{10'000};  ///< time limit of one command
  std::map<actors::HostId, HostPower> hosts;
  IpmiSettings bmc{};  ///< for the BMCs that hosts have reported; its address is not used
};

/// The command that sends alerts to people. It runs without a shell.
struct AlertCommand {
  std::vector<std::string> argv;  ///< empty: no alerts
  reactor::Duration limit{10'000};
};

/// An entry of `meters`. It has either `host` or `network_switch`, and either `url` or `command`.
struct MeterSettings {
  std::string host{}, network_switch{};
  std::string url{}, user{}, password_file{}, pin{};
  std::vector<std::string> command{};
  /// Where the reading is in the answer: a JSON pointer, or the text before the number. If both are
  /// empty, the last line must be only the number.
  std::string json{}, metric{};
  std::int64_t unit_mw = 1'000;
  std::int64_t accuracy_pct = 2;

  const std::string& target() const { return host.empty() ? network_switch : host; }
  friend bool operator==(const MeterSettings&, const MeterSettings&) = default;
};

/// The meters, the estimated power of a host without a meter, and the cost of a kilowatt-hour.
struct EnergySettings {
  actors::ports::Watts watts;
  std::vector<MeterSettings> meters;
  reactor::Duration meter_every{10'000};
  bool bmc = true;         ///< read the watts from the BMCs, too
  std::string price;       ///< price per kWh, such as "0.30 EUR"; empty: not known
  std::int64_t co2_g = 0;  ///< grams of CO2 per kWh; 0: not known
};

struct OpenStackSettings {
  std::string cloud;  ///< an entry of `clouds_file`; empty: the pool has no cloud
  std::string clouds_file = "/etc/openstack/clouds.yaml";
  bool postcopy = false;
};

struct DriverSettings {
  std::string state_dir = "/var/lib/nemuri";
  std::string tail_socket() const {
    return tail.socket.empty() ? state_dir + "/nemuri.sock" : tail.socket;
  }
  std::string archive_folder() const { return state_dir + "/journal"; }
  RedisSettings redis;
  ArchiveSettings archive;
  LibvirtSettings libvirt;
  OpenStackSettings openstack;
  SocketSettings tail;
  AlertCommand alert;
  WakeSettings wake;
  EnergySettings energy;
  std::string web_listen = "127.0.0.1:7380";  ///< address of the live page; empty: no page
  /// Addresses and networks beside the pool's own that may reach the hosts' ports.
  std::vector<std::string> firewall_allow;
  std::set<actors::HostId> revoked;  ///< hosts that are locked out, but not yet removed
};

}  // namespace drivers
