// A domain's cgroup, as a folder with the files that Linux has.
#include "tools/agent/guest_cgroup.h"

#include <doctest/doctest.h>

#include "tests/agent/fake_kernel.h"

namespace guest_cgroup_test {

using actors::Kib;
using actors::ports::kMib;

struct Cgroup {
  /// QEMU has `mapped` in RAM. Of its `slots` in swap, `cached` are in RAM, too.
  actors::agent::GuestReading read(Kib mapped, Kib slots, Kib cached, int faults, int stall_us) {
    const auto bytes = [](Kib amount) { return std::to_string(amount.count * 1'024) + '\n'; };
    kernel.write("vm/memory.swap.current", bytes(slots));
    kernel.write("vm/memory.stat", "anon 1\nswapcached " + bytes(cached) + "pgmajfault " +
                                       std::to_string(faults) + '\n');
    kernel.write("vm/memory.pressure",
                 "some avg10=0.00 avg60=0.00 avg300=0.00 total=" + std::to_string(stall_us) + '\n');
    kernel.write("qemu/status", "VmSwap:\t " + std::to_string((size - mapped).count) + " kB\n");
    actors::agent::GuestReading out{.size = size, .resident = mapped};
    reader.complete(out, fault_us);
    return out;
  }

  FakeKernel kernel;
  Kib size = kMib * 1'000;
  std::int64_t fault_us = 100;
  tools::agent::SwapReader reader{kernel.sys() + "/vm", kernel.sys() + "/qemu"};
};

TEST_CASE_FIXTURE(Cgroup,
                  "cgroup: a page that was read back counts as RAM before the guest uses it") {
  const auto reading = read(kMib * 600, kMib * 400, kMib * 100, 0, 0);
  CHECK(reading.swapped == kMib * 300);
  CHECK(reading.resident == kMib * 700);
}

TEST_CASE_FIXTURE(Cgroup,
                  "cgroup: a guest's waits are its pressure, or its faults if those say more") {
  CHECK(read(kMib * 600, kMib * 400, {}, 10, 50'000).stall_us == 50'000);
  CHECK(read(kMib * 610, kMib * 390, {}, 1'010, 50'001).stall_us == 150'000);
  fault_us = 900;
  CHECK(read(kMib * 620, kMib * 380, {}, 1'110, 50'002).stall_us == 240'000);
}

TEST_CASE("cgroup: the parents of guests protect the sum, but the root stays as it is") {
  const FakeKernel kernel;
  for (const std::string folder : {"", "slice/", "slice/a/", "slice/b/"})
    kernel.write(folder + "memory.low", "");
  tools::agent::protect({{kernel.sys() + "/slice/a", {1}}, {kernel.sys() + "/slice/b", {2}}},
                        kernel.sys());
  CHECK(kernel.read("slice/b/memory.low") == "2K");
  CHECK(kernel.read("slice/memory.low") == "3K");
  CHECK(kernel.read("memory.low").empty());
}

}  // namespace guest_cgroup_test
