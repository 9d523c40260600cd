// What the agent finds out about its gateway and its shared mounts, from a /proc of files.
#include <doctest/doctest.h>

#include <thread>

#include "tests/agent/fake_kernel.h"
#include "tools/agent/mount_watch.h"
#include "tools/agent/mounts.h"
#include "tools/agent/witnesses.h"

namespace network_storage_test {

using actors::ports::Witness;
using tools::agent::MountWatch;

constexpr const char* kRoot = "21 1 8:1 / / rw - ext4 /dev/sda1 rw\n";
constexpr const char* kVms = "40 21 0:40 / /srv/vms rw - nfs4 nas:/vms rw,hard,addr=192.0.2.20\n";
constexpr const char* kBackup = "41 21 0:41 / /srv/backup rw - nfs filer:/b rw,addr=198.51.100.9\n";

struct Proc : FakeKernel {
  tools::agent::AgentSettings settings() const {
    tools::agent::AgentSettings out;
    out.proc = sys();
    return out;
  }
  void mount(const std::string& table) const { write("1/mountinfo", kRoot + table); }
};

/// A mount is asked on a thread, so its answer needs some looks.
bool comes_to(MountWatch& watch, const MountWatch::Lost& expected) {
  for (int look = 0; look < 3'000; ++look) {
    if (look > 0 && watch.look() == expected) return true;
    if (look == 0) watch.look();
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
  return false;
}

TEST_CASE_FIXTURE(Proc, "witnesses: only real machines count, behind the same interface") {
  write("net/route",
        "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
        "br0\t00000000\t010200C0\t0003\t0\t0\t100\t00000000\t0\t0\t0\n"
        "br0\t000200C0\t00000000\t0001\t0\t0\t100\t00FFFFFF\t0\t0\t0\n"
        "eno2\t006433C6\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n");
  const auto neighbours = [&](const std::string& gateway) {
    write("net/arp", "IP address  HW type  Flags  HW address  Mask  Device\n192.0.2.1  0x1  0x2  " +
                         gateway +
                         "  *  br0\n192.0.2.20  0x1  0x2  00:00:5e:00:53:02  *  br0\n"
                         "198.51.100.9  0x1  0x2  00:00:5e:00:53:03  *  eno2\n");
  };
  mount(std::string{kVms} + kBackup);
  for (const char* vm_or_unknown : {"52:54:00:12:34:56", "00:00:00:00:00:00"}) {
    neighbours(vm_or_unknown);
    CHECK(witnesses_behind(settings(), "br0") == std::vector<Witness>{{"192.0.2.20", 2'049}});
  }
  neighbours("00:00:5e:00:53:01");
  CHECK(witnesses_behind(settings(), "br0") ==
        std::vector<Witness>{{"192.0.2.1", 53}, {"192.0.2.20", 2'049}});
  CHECK(witnesses_behind(settings(), "eno2") == std::vector<Witness>{{"198.51.100.9", 2'049}});
  CHECK(witnesses_behind(settings(), "eno3").empty());
}

TEST_CASE_FIXTURE(Proc, "mount watch: a shared mount is lost while it is gone, or gives errors") {
  write("1/root/srv/vms/disk", "");
  mount(kVms);
  MountWatch watch{settings()};
  CHECK(comes_to(watch, {}));
  mount("");
  CHECK(comes_to(watch, {{"/srv/vms", "it is no longer mounted"}}));
  mount(kVms);
  CHECK(comes_to(watch, {}));
  remove("1/root/srv/vms");
  CHECK(comes_to(watch, {{"/srv/vms", "No such file or directory"}}));
}

TEST_CASE_FIXTURE(Proc, "mount watch: a shared mount of fstab is lost if it has never come") {
  write("1/root/etc/fstab",
        "# nas:/old /srv/old nfs defaults\r\n"
        "/dev/sdb1 /srv/local ext4 defaults 0 0\n\n"
        "nas:/vms\t/srv/vms/\tnfs4\tdefaults,_netdev\t0 0\n"
        "nas:/iso /srv/iso nfs ro,noauto");
  write("1/root/srv/vms/disk", "");
  mount("");
  MountWatch watch{settings()};
  CHECK(comes_to(watch, {{"/srv/vms", "fstab names it, but it is not mounted"}}));
  mount(kVms);
  CHECK(comes_to(watch, {}));
}

TEST_CASE_FIXTURE(Proc, "lockless mounts: NFSv3 and local locks count, unless they are read-only") {
  mount(
      "40 21 0:40 / /v4 rw - nfs4 nas:/a rw,vers=4.2,local_lock=none\n"
      "41 21 0:41 / /v3 rw - nfs nas:/b rw,vers=3,local_lock=none\n"
      "42 21 0:42 / /iso ro - nfs nas:/c ro,vers=3,local_lock=none\n"
      "43 21 0:43 / /local rw - nfs4 nas:/d rw,vers=4.2,local_lock=all\n"
      "44 21 0:44 / /smb rw - cifs //nas/e rw,vers=3.1.1\n"
      "45 21 0:45 / /nobrl rw - cifs //nas/f rw,vers=3.1.1,nobrl\n");
  CHECK(tools::agent::lockless_mounts(settings()) ==
        std::vector<std::string>{"/v3", "/local", "/nobrl"});
}

}  // namespace network_storage_test
