#include "tools/cli/doctor/packing.h"

#include <algorithm>
#include <numeric>

namespace doctor {

namespace {

// Returns how many VMs find no room. A host that sleeps has none.
std::int64_t left_over(std::vector<PackedHost> hosts, const std::vector<PackedVm>& vms) {
  std::int64_t count = 0;
  for (const PackedVm& vm : vms) {
    const auto place = std::ranges::find_if(vm.hosts, [&](std::size_t one) {
      return vm.need.cpu <= hosts[one].room.cpu && vm.need.memory <= hosts[one].room.memory;
    });
    if (place == vm.hosts.end()) {
      ++count;
      continue;
    }
    hosts[*place].room.cpu -= vm.need.cpu;
    hosts[*place].room.memory -= vm.need.memory;
  }
  return count;
}

}  // namespace

// Takes one host after the other away, as long as the same number of VMs still fits. The hosts that
// use the most power for their memory come first. So do the VMs with the fewest hosts, and then the
// largest ones.
Sleepers pack(const std::vector<PackedHost>& hosts, std::vector<PackedVm> vms) {
  std::ranges::stable_sort(
      vms, {}, [](const PackedVm& vm) { return std::pair{vm.hosts.size(), -vm.need.memory}; });
  std::vector<std::size_t> order(hosts.size());
  std::iota(order.begin(), order.end(), 0);
  std::ranges::stable_sort(order, std::ranges::greater{}, [&](std::size_t place) {
    return static_cast<double>(hosts[place].sleep_saves.count) /
           static_cast<double>(hosts[place].room.memory.count + 1);
  });
  const std::int64_t left_anyway = left_over(hosts, vms);
  std::vector<PackedHost> awake = hosts;
  Sleepers out;
  for (const std::size_t place : order) {
    if (hosts[place].sleep_saves <= actors::Milliwatts{}) continue;
    awake[place].room = {};
    if (left_over(awake, vms) > left_anyway) {
      awake[place] = hosts[place];
      continue;
    }
    ++out.hosts;
    out.saved += hosts[place].sleep_saves;
  }
  return out;
}

}  // namespace doctor
