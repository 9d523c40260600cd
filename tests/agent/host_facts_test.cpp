#include "tools/agent/host_facts.h"

#include <doctest/doctest.h>

#include "tests/agent/fake_kernel.h"
#include "tests/temp_folder.h"

using namespace tools::agent;
using actors::ports::HostFacts;
using actors::ports::Userfaultfd;

TEST_CASE("host facts: qemu.conf: user and ports as set, comments and lists passed over") {
  HostFacts facts;
  read_qemu_conf(
      "# user = \"nobody\"\n"
      "user = \"libvirt-qemu\"  # as Debian has it\n"
      "cgroup_device_acl = [\n  \"/dev/null\",\n]\n"
      "  migration_port_min=50000\r\n"
      "migration_port_max = 50099",
      facts);
  CHECK(facts.qemu_user == "libvirt-qemu");
  CHECK(facts.first_port == 50'000);
  CHECK(facts.last_port == 50'099);
}

TEST_CASE("host facts: Nova permits postcopy only if its last file says so") {
  const TempFolder folder;
  const auto permits = [&](const char* file, const char* text) {
    std::ofstream{folder.file(file)} << "[libvirt]\n" << text;
    return nova_permits_postcopy(folder.file(""));
  };
  CHECK(permits("other.conf", "") == std::nullopt);
  CHECK(permits("nova.conf", "#live_migration_permit_post_copy = true") == false);
  CHECK(permits("nova.conf", "live_migration_permit_post_copy=True") == true);
  CHECK(permits("nova-compute.conf", "live_migration_permit_post_copy = false") == false);
}

TEST_CASE("host facts: an empty qemu.conf: libvirt's own ports, user not known") {
  HostFacts facts;
  read_qemu_conf("", facts);
  CHECK(facts == HostFacts{});
}

TEST_CASE("host facts: the lock manager of qemu.conf") {
  HostFacts facts;
  read_qemu_conf("#lock_manager = \"sanlock\"\nlock_manager = \"nop\"", facts);
  CHECK_FALSE(facts.lock_manager);
  read_qemu_conf("lock_manager = \"lockd\"", facts);
  CHECK(facts.lock_manager == "lockd");
}

TEST_CASE("host facts: with a list of its own devices, QEMU may not get /dev/userfaultfd") {
  HostFacts facts{.userfaultfd = Userfaultfd::device, .qemu_user = {}, .address_here = {}};
  read_qemu_conf("#namespaces = []", facts);
  CHECK(facts.userfaultfd == Userfaultfd::device);
  read_qemu_conf("cgroup_device_acl = [\n", facts);
  CHECK(facts.userfaultfd == Userfaultfd::root);
}

TEST_CASE("host facts: migration address: here, elsewhere, a name, none") {
  AgentSettings settings;
  settings.migration_address = "127.0.0.1";
  CHECK(read_host_facts(settings).address_here == true);
  settings.migration_address = "192.0.2.1";  // for documentation, RFC 5737: nobody's
  CHECK(read_host_facts(settings).address_here == false);
  settings.migration_address = "somewhere";
  CHECK_FALSE(read_host_facts(settings).address_here);
  settings.migration_address = "";
  CHECK_FALSE(read_host_facts(settings).address_here);
}

TEST_CASE("host facts: this kernel has userfaultfd") {
  CHECK(read_host_facts({}).userfaultfd != Userfaultfd::none);
}

TEST_CASE("link: a bridge has the speed of a card in its bond, not that of a VM's port") {
  const FakeKernel kernel;
  for (const char* file : {"br0/lower_bond0", "br0/lower_vnet0", "bond0/lower_eth0",
                           "bond0/lower_eth1", "eth0/device", "eth1/device"})
    kernel.write(std::string{"class/net/"} + file, "");
  kernel.write("class/net/vnet0/speed", "10000\n");
  kernel.write("class/net/eth0/speed", "-1\n");
  kernel.write("class/net/eth1/speed", "1000\n");
  CHECK(link_mbit(kernel.sys(), "br0") == 1'000);
  CHECK_FALSE(link_mbit(kernel.sys(), "vnet0"));
}

TEST_CASE("duties: services and kernel modules that other machines need; clients are none") {
  const FakeKernel kernel;
  AgentSettings settings;
  settings.sys = kernel.sys();
  settings.proc = kernel.sys() + "/proc";
  settings.nfs_exports = kernel.sys() + "/etab";
  kernel.write("proc/1/comm", "systemd\n");
  kernel.write("proc/12/comm", "ceph-fuse\n");
  kernel.write("proc/fs/nfsd/threads", "8\n");
  kernel.write("proc/20/comm", "redis-server\n");
  kernel.write("proc/20/cmdline", "/usr/bin/redis-server 127.0.0.1:6379");
  CHECK(other_duties(settings).empty());
  kernel.write("proc/21/comm", "redis-sentinel\n");
  kernel.write("proc/21/cmdline", "/usr/bin/redis-sentinel *:7382 [sentinel]");
  kernel.write("proc/13/comm", "ceph-osd\n");
  kernel.write("proc/14/comm", "ceph-osd\n");
  kernel.write("etab", "/srv *(rw)\n");
  kernel.write("block/drbd0/size", "1\n");
  kernel.write("kernel/config/target/iscsi/iqn.2026-12.org.example:a/enable", "1\n");
  kernel.write("fs/cgroup/system.slice/nemuri.service/cgroup.procs", "7\n");
  const std::vector<std::string> all{"ceph-osd",          "drbd",        "iscsi target",
                                     "nemuri controller", "nfs exports", "redis-sentinel"};
  CHECK(other_duties(settings) == all);
}

TEST_CASE("duties: an ordinary user cannot keep the host awake by the name of a process") {
  const FakeKernel kernel;
  AgentSettings settings;
  settings.sys = kernel.sys();
  settings.proc = kernel.sys() + "/proc";
  const std::string no_login = "4294967295",
                    session = "/user.slice/user-1003.slice/session-8.scope";
  const auto counts = [&](const std::string& user, const std::string& login,
                          const std::string& cgroup) {
    kernel.write("proc/31/comm", "glusterfsd\n");
    kernel.write("proc/31/status", "Name:\tglusterfsd\nUid:\t" + user + "\t0\t0\t0\nGid:\t0\n");
    kernel.write("proc/31/loginuid", login);
    kernel.write("proc/31/cgroup", "0::" + cgroup + "\n");
    return !other_duties(settings).empty();
  };
  CHECK_FALSE(counts("1003", "1003", session));
  CHECK_FALSE(counts("1003", "1003", "/system.slice/cron.service"));
  CHECK_FALSE(counts("1003", no_login, "/user.slice/user-1003.slice/user@1003.service/app.slice"));
  CHECK_FALSE(counts("65534", no_login, "/"));
  CHECK(counts("0", "1003", session));  // by sudo
  CHECK(counts("64045", no_login, "/"));
  CHECK(counts("1001", no_login, "/system.slice/docker-5e1f.scope"));
}
