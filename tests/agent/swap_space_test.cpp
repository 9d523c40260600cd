// Which swap an agent uses for guests. /proc and /sys are folders with the files that Linux has.
#include "tools/agent/swap_space.h"

#include <doctest/doctest.h>

#include "tests/agent/fake_kernel.h"
#include "tools/agent/old_balloons.h"

namespace swap_space_test {

using actors::Kib;

constexpr Kib kGib{1 << 20};

struct SwapHost {
  SwapHost() {
    settings.sys = kernel.sys();
    settings.proc = kernel.sys() + "/proc";
    kernel.write("fs/cgroup/memory.reclaim", "");
    kernel.write("proc/sys/vm/swappiness", "60\n");
    kernel.write("proc/vmstat", "pswpin 5\npswpout 1000\n");
    disk("pci0/ata1/block/sda", "0");
    disk("pci0/ata2/block/sdb", "1");
  }
  /// `place`: below /sys/devices.
  void disk(const std::filesystem::path& place, const std::string& rotates) const {
    kernel.write("devices" / place / "queue/rotational", rotates + '\n');
    link("class/block" / place.filename(), "devices" / place);
  }
  void link(const std::filesystem::path& from, const std::filesystem::path& to) const {
    std::filesystem::create_directories(kernel.folder.path / from.parent_path());
    std::filesystem::create_symlink(kernel.folder.path / to, kernel.folder.path / from);
  }
  /// A device of LVM or dm-crypt.
  void mapped(const std::string& name, const std::string& uuid,
              std::initializer_list<std::string> lower) const {
    const std::string place = "virtual/block/" + name;
    disk(place, "0");
    kernel.write("devices/" + place + "/dm/uuid", uuid + '\n');
    for (const std::string& one : lower)
      link(std::filesystem::path{"devices"} / place / "slaves" / one, "class/block/" + one);
  }
  actors::ports::SwapSpace space(const std::string& areas) const {
    kernel.write("proc/swaps", "Filename\tType\tSize\tUsed\tPriority\n" + areas);
    return tools::agent::read_approved_swap(settings).space;
  }
  actors::ports::SwapSpace approve(const std::string& device) const {
    return space("/dev/" + device + "   partition\t1048576\t\t0\t\t7379\n");
  }
  void refuses(const std::string& device, const std::string& why) const {
    const auto found = approve(device);
    CHECK(found.size == Kib{});
    CHECK(without(found.fault.value_or("no fault"), why).empty());
  }

  FakeKernel kernel;
  tools::agent::AgentSettings settings;
};

TEST_CASE_FIXTURE(SwapHost, "swap: only an area with the approving priority counts") {
  CHECK(space("/dev/sda partition 1048576 0 -2\n") == actors::ports::SwapSpace{});
  const auto found = space("/dev/sdb partition 999 0 -2\n/dev/sda partition 1048576 0 7379\n");
  CHECK(found == actors::ports::SwapSpace{.size = kGib, .written = {4'000}});
}

TEST_CASE_FIXTURE(SwapHost, "swap: an area with a higher priority would get the guests' memory") {
  const auto found = space("/dev/sda partition 1048576 0 7379\n/dev/zram0 partition 9 0 32767\n");
  CHECK(found.size == Kib{});
  CHECK(found.fault.value_or("").starts_with("/dev/zram0 has a higher priority"));
}

TEST_CASE_FIXTURE(SwapHost, "swap: rotating disks and the network are refused, also below LVM") {
  refuses("sdb", "sdb is a rotating disk");
  kernel.write("devices/pci0/ata2/block/sdb/sdb2/partition", "2\n");
  link("class/block/sdb2", "devices/pci0/ata2/block/sdb/sdb2");
  mapped("dm-0", "LVM-1", {"sda", "sdb2"});
  refuses("dm-0", "sdb is a rotating disk");
  disk("platform/host3/session1/target3:0:0/3:0:0:1/block/sdc", "0");
  refuses("sdc", "network");
  disk("virtual/nvme-subsystem/nvme-subsys0/nvme0n1", "0");
  kernel.write("devices/virtual/nvme-subsystem/nvme-subsys0/nvme0n1/device/nvme0/transport", "tcp");
  refuses("nvme0n1", "network");
  disk("virtual/block/zram0", "0");
  refuses("zram0", "no real disk");
  refuses("sdz", "cannot find out");
}

TEST_CASE_FIXTURE(SwapHost, "swap: it is encrypted if all of it lies on dm-crypt") {
  mapped("dm-0", "CRYPT-LUKS2-1", {"sda"});
  mapped("dm-1", "LVM-1", {"dm-0"});
  mapped("dm-2", "LVM-2", {"dm-0", "sda"});
  CHECK(approve("dm-1").is_encrypted);
  CHECK_FALSE(approve("dm-2").is_encrypted);
  CHECK_FALSE(space("/dev/dm-1 partition 9 0 7379\n/dev/sda partition 9 0 -2\n").is_encrypted);
}

TEST_CASE_FIXTURE(SwapHost, "swap: a kernel that cannot move a guest's memory there is named") {
  kernel.write("proc/sys/vm/swappiness", "0\n");
  refuses("sda", "vm.swappiness is 0");
  kernel.remove("fs/cgroup/memory.reclaim");
  refuses("sda", "Linux 5.19");
}

TEST_CASE_FIXTURE(SwapHost, "swap: a page fault costs what the disks below it have lately taken") {
  mapped("dm-0", "CRYPT-PLAIN-1", {"sda"});
  approve("dm-0");
  tools::agent::FaultLatency latency;
  const auto after = [&](int reads, int took_ms) {
    kernel.write("devices/pci0/ata1/block/sda/stat", "   " + std::to_string(reads) + "  7 80000  " +
                                                         std::to_string(took_ms) + " 5 6 7 8 0\n");
    latency.note(tools::agent::read_approved_swap(settings).reads);
    return latency.us();
  };
  CHECK(after(1'000, 20) == 100);  // no disk counts as faster
  CHECK(after(1'010, 90) == 100);  // too few reads
  CHECK(after(1'200, 420) == 2'000);
  CHECK(after(50, 3) == 2'000);  // the counters have begun again
  CHECK(after(1'050, 303) == 300);
}

TEST_CASE("upgrade: a balloon of nemuri 1.0 is released only if all guests could fill their size") {
  const auto guest = [](Kib current, Kib resident) {
    return tools::agent::DomainCounters{.vm = {},
                                        .name = "",
                                        .size = kGib * 8,
                                        .current = current,
                                        .process = {{.resident = resident}}};
  };
  const Kib marked = kGib * 4 + Kib{692};
  const tools::agent::DomainList guests{guest(marked, marked), guest(kGib * 8, kGib * 6),
                                        guest(kGib * 4, kGib * 4)};
  CHECK(has_room_to_release(guests[0], guests, kGib * 7));
  CHECK_FALSE(has_room_to_release(guests[0], guests, kGib * 6));
  CHECK_FALSE(has_room_to_release(guests[2], guests, kGib * 64));  // a person has set this size
}

}  // namespace swap_space_test
