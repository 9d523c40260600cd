#include "tools/agent/witnesses.h"

#include <arpa/inet.h>

#include <algorithm>
#include <bit>
#include <sstream>

#include "tools/agent/files.h"
#include "tools/agent/mounts.h"

namespace tools::agent {

namespace {

using actors::ports::Witness;

// Most routers answer on the port of DNS, or refuse the connection, which is an answer, too.
constexpr std::int64_t kGatewayPort = 53, kNfsPort = 2'049;

/// A line of /proc/net/route. The addresses are in network byte order.
struct Route {
  std::string interface;
  std::uint32_t destination = 0, gateway = 0, mask = 0;
  std::int64_t metric = 0;
};

std::vector<Route> read_routes(const AgentSettings& settings) {
  std::istringstream table{read_file(settings.proc + "/net/route").value_or("")};
  std::vector<Route> out;
  for (std::string line; std::getline(table, line);) {
    std::istringstream words{line};
    Route route;
    std::string flags, references, uses;
    words >> route.interface >> std::hex >> route.destination >> route.gateway;
    words >> flags >> references >> uses >> std::dec >> route.metric >> std::hex >> route.mask;
    if (words) out.push_back(std::move(route));  // the heading fails
  }
  return out;
}

/// The route that Linux chooses for this address. Null: there is none, or it is not IPv4.
const Route* route_to(const std::vector<Route>& routes, const std::string& address) {
  in_addr to{};
  if (inet_pton(AF_INET, address.c_str(), &to) != 1) return nullptr;
  const auto rank = [](const Route& route) {
    return std::pair{std::popcount(route.mask), -route.metric};
  };
  const Route* best = nullptr;
  for (const Route& route : routes)
    if ((to.s_addr & route.mask) == route.destination && (!best || rank(route) > rank(*best)))
      best = &route;
  return best;
}

/// True if the ARP table has this neighbour, and its MAC address is not one that libvirt gives out.
/// A router or storage server in a VM may run beside the controller, and answer without any cable.
bool is_real_machine(const AgentSettings& settings, const std::string& neighbour) {
  std::istringstream table{read_file(settings.proc + "/net/arp").value_or("")};
  for (std::string line; std::getline(table, line);) {
    std::string address, type, flags, mac;
    std::istringstream{line} >> address >> type >> flags >> mac;
    if (address == neighbour && mac != "00:00:00:00:00:00") return !mac.starts_with("52:54:00:");
  }
  return false;
}

std::string address_text(std::uint32_t address) {
  std::array<char, INET_ADDRSTRLEN> text{};
  return inet_ntop(AF_INET, &address, text.data(), text.size());
}

}  // namespace

std::vector<Witness> witnesses_behind(const AgentSettings& settings, const std::string& interface) {
  const std::vector<Route> routes = read_routes(settings);
  std::vector<Witness> out;
  const auto add = [&](const Witness& witness) {
    const Route* route = route_to(routes, witness.address);
    if (!route || route->interface != interface) return;
    const std::string next_hop =
        route->gateway != 0 ? address_text(route->gateway) : witness.address;
    const bool is_new = std::ranges::count(out, witness) == 0;
    if (is_new && out.size() < Witness::kMax && is_real_machine(settings, next_hop))
      out.push_back(witness);
  };
  for (const Route& route : routes)
    if (route.mask == 0 && route.gateway != 0) add({address_text(route.gateway), kGatewayPort});
  for (const Mount& mount : all_mounts(settings))
    if (mount.type == "nfs" || mount.type == "nfs4") add({mount.option("addr"), kNfsPort});
  return out;
}

}  // namespace tools::agent
