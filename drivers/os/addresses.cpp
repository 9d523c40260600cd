#include "drivers/os/addresses.h"

#include <ifaddrs.h>

#include <algorithm>
#include <array>
#include <memory>
#include <set>

#include "reactor/resolver.h"

namespace drivers::os {

std::vector<OwnAddress> own_addresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owned{list, freeifaddrs};
  std::vector<OwnAddress> out;
  for (const ifaddrs* one = list; one != nullptr; one = one->ifa_next)
    if (std::string text = one->ifa_addr ? reactor::ip_text(*one->ifa_addr) : ""; !text.empty())
      out.push_back({one->ifa_name, std::move(text)});
  return out;
}

// Each port of a VM has a link-local address.
std::vector<std::string> source_addresses() {
  constexpr std::size_t kMax = 32;
  std::set<std::string> out;
  for (const auto& [interface, address] : own_addresses())
    if (!address.starts_with("127.") && address != "::1" && !address.starts_with("fe80:") &&
        out.size() < kMax)
      out.insert(address);
  return {out.begin(), out.end()};
}

}  // namespace drivers::os
