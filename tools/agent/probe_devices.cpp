#include <fmt/format.h>
#include <netdb.h>
#include <poll.h>
#include <sys/sysmacros.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <set>
#include <sstream>

#include "reactor/fd.h"
#include "tools/agent/files.h"
#include "tools/agent/probes.h"

namespace tools::agent {

namespace {

bool is_there(const std::string& path) {
  return access(path.c_str(), F_OK) == 0;
}

std::string first_line(const std::string& path) {
  const std::string text = read_file(path).value_or("");
  return text.substr(0, text.find('\n'));
}

// ---- block devices. `device` is a folder in /sys.

/// What a block device consists of, through partitions, LVM and multipath down to its LUNs.
struct Stack {
  std::set<std::string> ids;
  std::int64_t local_disks = 0, working_paths = 0;
};

// Disks behind a RAID controller or on SATA have a WWID, too, but only one host reaches them.
bool is_on_san(const std::string& device) {
  constexpr std::array kTransports{"/session",       "/rport-", "/end_device-", "/nvme-subsystem/",
                                   "/nvme-fabrics/", "/rbd/",   "/virtio"};
  return std::ranges::any_of(kTransports, [&](const char* part) { return device.contains(part); });
}

std::string lun_id(const std::string& device) {
  std::string out;
  for (const char* file : {"/wwid", "/device/wwid", "/device/cluster_fsid", "/device/image_id"})
    out += first_line(device + file);
  return out;
}

void add_layers(const std::string& link, Stack& stack) {
  std::error_code none;
  const std::string device = std::filesystem::canonical(link, none);
  if (const auto number = read_number(device + "/partition")) {
    stack.ids.insert("partition " + std::to_string(*number));
    return add_layers(device + "/..", stack);
  }
  if (const std::string uuid = first_line(device + "/dm/uuid"); !uuid.empty()) {
    stack.ids.insert(uuid);
    const std::string below = device + "/slaves/";
    for (const std::string& name : names_in(below))
      add_layers(below + name, stack);
    return;
  }
  const std::string id = lun_id(device), state = first_word(device + "/device/state");
  const bool works = state.empty() || state == "running" || state == "live";
  if (!id.empty()) stack.ids.insert(id);
  if (!is_on_san(device) || (works && id.empty())) ++stack.local_disks;
  if (works) ++stack.working_paths;
}

// ---- networks. `interface` is a folder in /sys/class/net.

// A port that is no tap of a VM leads out of this host.
Probed probe_bridge(const std::string& interface) {
  constexpr std::int64_t kForwarding = 3;
  const std::string all = interface.substr(0, interface.rfind('/') + 1);
  std::vector<std::string> uplinks = names_in(interface + "/brif");
  std::erase_if(uplinks,
                [&](const std::string& port) { return is_there(all + port + "/tun_flags"); });
  if (uplinks.empty()) return found(Condition::local_network);
  const auto forwards = [&](const std::string& port) {
    return read_number(interface + "/brif/" + port + "/state") == kForwarding;
  };
  if (std::ranges::none_of(uplinks, forwards))
    return found(Condition::unavailable, "its port " + uplinks.front() + " does not forward");
  return found(read_number(interface + "/bridge/stp_state") == 0 ? Condition::ok : Condition::stp);
}

// ---- storage servers

void begin_connecting(const std::string& server, std::vector<reactor::Fd>& sockets) {
  const std::size_t colon = server.rfind(':');
  addrinfo hints{}, *list = nullptr;
  hints.ai_socktype = SOCK_STREAM;
  if (getaddrinfo(server.substr(0, colon).c_str(), server.substr(colon + 1).c_str(), &hints,
                  &list) != 0)
    return;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned{list, freeaddrinfo};
  for (const addrinfo* one = list; one != nullptr; one = one->ai_next) {
    reactor::Fd fd{socket(one->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    if (connect(fd.get(), one->ai_addr, one->ai_addrlen) == 0 || errno == EINPROGRESS)
      sockets.push_back(std::move(fd));
  }
}

bool any_connects(const std::vector<reactor::Fd>& sockets) {
  constexpr int kWaitMs = 1'500;
  std::vector<pollfd> waiting;
  waiting.reserve(sockets.size());
  for (const reactor::Fd& one : sockets)
    waiting.push_back({one.get(), POLLOUT, 0});
  while (!waiting.empty() && poll(waiting.data(), waiting.size(), kWaitMs) > 0) {
    if (std::ranges::count(waiting, POLLOUT, &pollfd::revents) > 0) return true;
    std::erase_if(waiting, [](const pollfd& one) { return one.revents != 0; });
  }
  return false;
}

}  // namespace

Probed probe_block_device(const AgentSettings& settings, dev_t device, bool writable) {
  const auto folder = fmt::format("{}/dev/block/{}:{}", settings.sys, major(device), minor(device));
  if (!is_there(folder)) return found(Condition::missing);
  if (writable && read_number(folder + "/ro") == 1) return found(Condition::read_only);
  Stack stack;
  add_layers(folder, stack);
  if (stack.working_paths == 0) return found(Condition::unavailable, "all its paths are down");
  Probed out = found(stack.local_disks > 0 ? Condition::local_device : Condition::ok);
  out.status.identity = fmt::format("{}", fmt::join(stack.ids, " "));
  if (stack.local_disks == 0) out.status.backend = out.status.identity;
  out.local.size = {read_number(folder + "/size").value_or(0) / 2};  // sectors
  return out;
}

// A bridge of Open vSwitch forwards even if its own interface is down, and /sys lacks its ports.
Probed probe_interface(const AgentSettings& settings, const std::string& name) {
  const std::string all = settings.sys + "/class/net/", interface = all + name;
  if (name.contains('/') || !is_there(interface + "/ifindex")) return found(Condition::missing);
  if (is_there(interface + "/bridge")) return probe_bridge(interface);
  const bool may_be_ovs = is_there(all + "ovs-system") && !is_there(interface + "/device");
  if (may_be_ovs || read_number(interface + "/carrier") == 1) return {};
  return found(Condition::unavailable, name + " has no link");
}

Probed probe_servers(const std::string& list) {
  constexpr std::size_t kMaxSockets = 16;
  std::vector<reactor::Fd> sockets;
  std::istringstream servers{list};
  for (std::string server; sockets.size() < kMaxSockets && std::getline(servers, server, ',');)
    begin_connecting(server, sockets);
  return any_connects(sockets) ? Probed{} : found(Condition::unavailable, "no connection");
}

}  // namespace tools::agent
