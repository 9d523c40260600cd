// From a VM's definition to the verdict: two agents probe their hosts, and the preflight compares.
// The hosts are folders with written mount tables and /sys, and libvirt's test driver.
#include <doctest/doctest.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fstream>

#include "actors/migration/preflight.h"
#include "drivers/libvirt_objects.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/domain_xml.h"
#include "reactor/fd.h"
#include "tests/temp_folder.h"
#include "tools/agent/files.h"
#include "tools/agent/inspection.h"
#include "tools/agent/processes.h"
#include "tools/agent/uses.h"

using namespace tools::agent;

namespace {

namespace fs = std::filesystem;
using Text = const std::string&;

constexpr const char* kNode = R"(<node>
  <network><name>default</name><forward mode='nat'/><ip address='10.9.0.1'/></network>
  <network><name>lan</name><forward mode='bridge'/><bridge name='br0'/></network>
  <pool type='dir'><name>images</name><target><path>/srv/shared</path></target>
    <volume><name>vm.qcow2</name><capacity>1</capacity></volume></pool></node>)";
constexpr const char* kNfs = "nfs4 nas:/vms rw,vers=4.2,clientaddr=10.0.0.1,addr=10.0.0.9";
constexpr const char* kLun = "/dev/disk/by-id/wwn-0x6001405000000001";

struct WrittenHost {
  WrittenHost() {
    mount(kNfs);
    file("/srv/shared/vm.qcow2");
    for (const auto& [name, text] :
         {std::pair{"ifindex", "3"}, {"bridge/stp_state", "0"}, {"brif/eno1/state", "3"}})
      put(std::string{"sys/class/net/br0/"} + name, text);
    put("node.xml", kNode);
    libvirt.reset(virConnectOpen(("test://" + folder.file("node.xml")).c_str()));
    REQUIRE(libvirt);
  }
  AgentSettings settings() const {
    AgentSettings out;
    out.proc = folder.file("proc");
    out.sys = folder.file("sys");
    out.qemu_conf = folder.file("qemu.conf");
    out.nfs_exports = folder.file("etab");
    out.pid_folder = folder.path;
    out.probe_limit = std::chrono::minutes{1};
    return out;
  }
  fs::path place(Text name) const {
    fs::create_directories((folder.path / name).parent_path());
    return folder.path / name;
  }
  fs::path path(Text name) const { return place("proc/1/root" + name); }
  void put(Text name, Text text) const { std::ofstream{place(name)} << text; }
  void file(Text name, Text text = "data") const { put("proc/1/root" + name, text); }
  void mount(Text what, Text where = "/srv/shared rw") const {
    put("proc/1/mountinfo",
        "1 0 8:1 / / rw shared:1 - ext4 /dev/sda1 rw,errors=remount-ro\n2 1 0:9 / " + where +
            " - autofs systemd-1 rw\n3 2 0:50 / " + where + " shared:2 - " + what + '\n');
  }
  /// False: only root can make a device.
  bool lun(Text wwid, Text transport = "session1") const {
    const std::string device = "sys/devices/host2/" + transport + "/block/sdb";
    put(device + "/device/wwid", wwid);
    fs::create_symlink(place(device), place("sys/dev/block/8:16"));
    fs::create_symlink("../../sdb", path(kLun));
    return mknod(path("/dev/sdb").c_str(), S_IFBLK, makedev(8, 16)) == 0;
  }

  TempFolder folder;
  Prober prober{settings()};
  drivers::Owned<virConnect> libvirt{nullptr, virConnectClose};
};

std::string sample(Text name) {
  return read_file(NEMURI_SOURCE_DIR "/tests/agent/domains/" + name + ".xml").value();
}

std::string with(Text devices, Text more = "") {
  return "<domain type='kvm'><name>a</name>" + more + "<devices>" + devices + "</devices></domain>";
}

struct WrittenPair {
  /// "yes", or the most severe finding: "no: WHAT [BACKEND]".
  std::string verdict(Text xml, Text next_start = "") {
    return verdict(xml, Inspection{h1.prober, h1.libvirt.get()}.all_of({xml, next_start}));
  }
  std::string verdict(Text xml, const actors::ports::ProbeResult& here) {
    const actors::ports::ProbeResult there{
        .resources =
            h2.prober.answer(h2.libvirt.get(), {.id = {}, .resources = resources_of(here)})};
    const auto requirements = drivers::xml::read_domain(xml).value().requirements;
    const auto all =
        actors::preflight::examine({.vm = requirements,
                                    .source = {.host = {"h1"}, .silent_port = {}, .probe = &here},
                                    .target = {.host = {"h2"}, .silent_port = {}, .probe = &there},
                                    .allowed = allowed});
    if (all.empty()) return "yes";
    CHECK_FALSE(all[0].fix.empty());
    return std::string{actors::name_of(all[0].severity)} + ": " + all[0].what + " [" +
           all[0].backend + ']';
  }
  void expect(Text xml, Text begin) { CHECK(verdict(xml).substr(0, begin.size()) == begin); }
  actors::ports::Attachments attachments(Text xml) {
    return Inspection{h1.prober, h1.libvirt.get()}.summary({xml, xml}).value().attachments;
  }
  /// Both hosts get the same inode, as on a cluster file system.
  void share_image(Text mount) const {
    fs::remove(h2.path("/srv/shared/vm.qcow2"));
    fs::create_hard_link(h1.path("/srv/shared/vm.qcow2"), h2.path("/srv/shared/vm.qcow2"));
    h1.mount(mount);
    h2.mount(mount);
  }

  WrittenHost h1, h2;
  std::vector<std::string> allowed;
};

struct LoopbackServer {
  LoopbackServer() {
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    REQUIRE(bind(fd.get(), as_any(), size) == 0);
    getsockname(fd.get(), as_any(), &size);
  }
  sockaddr* as_any() { return reinterpret_cast<sockaddr*>(&address); }
  std::string port() const { return std::to_string(ntohs(address.sin_port)); }

  reactor::Fd fd{socket(AF_INET, SOCK_STREAM, 0)};
  sockaddr_in address{};
};

}  // namespace

TEST_CASE_FIXTURE(WrittenPair, "resources: an old copy of the image is not the image") {
  const std::string vm = sample("storage-not-mounted");
  expect(vm, "yes");
  h2.mount("nfs nas.example:/vms/ rw,mountaddr=10.0.0.8,addr=10.0.0.9");
  expect(vm, "yes");
  for (const char* other :
       {"nfs4 nas:/backup rw,addr=10.0.0.9", "nfs4 nas:/vms rw,addr=10.0.0.8"}) {
    h2.mount(other);
    expect(vm, "no: /srv/shared/vm.qcow2 on h2 is not the same");
  }
  h2.mount(kNfs, "/srv/share rw");
  allowed = {"*"};
  expect(vm, "no: /srv/shared/vm.qcow2 is not on shared storage on h2 [/srv/shared]");
}

TEST_CASE_FIXTURE(WrittenPair,
                  "resources: one NFS server is the same under every name and address") {
  const std::string vm = sample("storage-not-mounted");
  share_image(kNfs);
  const reactor::Fd qemu{open(h1.path("/srv/shared/vm.qcow2").c_str(), O_RDWR)};
  for (const bool runs : {false, true}) {
    struct flock lock{
        .l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = 100, .l_len = 2, .l_pid = 0};
    if (runs) REQUIRE(fcntl(qemu.get(), F_OFD_SETLK, &lock) == 0);
    for (const char* way :
         {"nfs4 nas:/vms rw,addr=127.0.1.1", "nfs storage-net:/srv/vms rw,addr=fd00::9"}) {
      h2.mount(way);
      expect(vm, "yes");
    }
    const auto alias =
        h2.prober
            .answer(h2.libvirt.get(), {.id = {}, .resources = drivers::xml::read_images(vm)})[0]
            .aliases;
    CHECK(alias.value().front().ends_with("locked") == runs);  // a replica has no lock
  }
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a replica with the same name and inode has no lock") {
  const std::string vm = sample("storage-not-mounted");
  share_image(kNfs);
  h2.mount("nfs4 nas:/vms rw,addr=10.0.0.99");
  std::optional<reactor::Fd> qemu{open(h1.path("/srv/shared/vm.qcow2").c_str(), O_RDWR)};
  struct flock lock{.l_type = F_RDLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = 0, .l_pid = 0};
  REQUIRE(fcntl(qemu->get(), F_OFD_SETLK, &lock) == 0);
  const auto here = Inspection{h1.prober, h1.libvirt.get()}.all_of({vm, ""});
  CHECK(verdict(vm, here) == "yes");
  qemu.reset();
  CHECK(verdict(vm, here).contains("not the same"));
}

// The two images have different inodes here, so only the server's address can show the match.
TEST_CASE_FIXTURE(WrittenPair,
                  "resources: an NFS server that mounts itself has its clients' disk") {
  const std::string vm = sample("storage-not-mounted");
  const auto images = drivers::xml::read_images(vm);
  const auto status_on = [&](const WrittenHost& host, Text address) {
    AgentSettings settings = host.settings();
    settings.address = address;
    return Prober{settings}.answer(host.libvirt.get(), {.id = {}, .resources = images}).at(0);
  };
  const auto can_move = [&](const ResourceStatus& here, const ResourceStatus& there) {
    const actors::ports::ProbeResult source{.resources = {here}}, target{.resources = {there}};
    const auto requirements = drivers::xml::read_domain(vm).value().requirements;
    return actors::preflight::examine(
               {.vm = requirements,
                .source = {.host = {"h1"}, .silent_port = {}, .probe = &source},
                .target = {.host = {"h2"}, .silent_port = {}, .probe = &target},
                .allowed = allowed})
        .empty();
  };
  constexpr const char* kItself = "nfs h1:/srv/vms rw,vers=3,addr=127.0.1.1";
  h1.mount(kItself);
  h1.put("etab", "/srv/vms\t192.0.2.0/24(rw,sync)\n");
  h2.mount("nfs h1:/srv/vms rw,vers=3,addr=192.0.2.1");
  ResourceStatus server = status_on(h1, "192.0.2.1");
  const ResourceStatus client = status_on(h2, "192.0.2.2");
  CHECK(server.identity == client.identity);  // the hook compares these
  CHECK(can_move(server, client));
  CHECK(can_move(client, server));

  h2.mount("nfs h1:/srv/vms rw,vers=3,addr=198.51.100.1");
  const ResourceStatus by_storage_network = status_on(h2, "192.0.2.2");
  CHECK_FALSE(can_move(server, by_storage_network));
  server.served_as.value().push_back(by_storage_network.identity);  // if h1 had that address
  CHECK(can_move(server, by_storage_network));

  h2.mount(kItself);
  h2.put("etab", "/srv/vms\t192.0.2.0/24(rw,sync)\n");
  CHECK_FALSE(can_move(server, status_on(h2, "192.0.2.2")));  // each has its own folder
  for (const WrittenHost* host : {&h1, &h2})
    host->put("etab", "");
  CHECK(can_move(status_on(h1, "192.0.2.1"), status_on(h2, "192.0.2.2")));  // both have a tunnel
}

TEST_CASE_FIXTURE(WrittenPair, "resources: an NFS server that uses its own folder gets advice") {
  const std::string vm = sample("storage-not-mounted");
  share_image(kNfs);
  for (WrittenHost* server : {&h1, &h2}) {
    server->mount("ext4 /dev/sdb1 rw");
    server->put("etab", "/srv/iso\t*(ro)\n/srv/shared\t10.0.0.0/24(rw,sync)\n");
    expect(vm, server == &h1 ? "no: h1 exports /srv/shared/vm.qcow2"
                             : "no: h2 exports /srv/shared/vm.qcow2");
    server->put("qemu.conf", "shared_filesystems = [ \"/srv/shared\" ]\n");
    expect(vm, "yes");
    server->mount(kNfs);
  }
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a file with a console on one host's address") {
  const std::string xml = sample("vnc-on-host-address");
  const auto here = h1.prober.answer(h1.libvirt.get(),
                                     {.id = {}, .resources = drivers::xml::read_resources(xml)});
  CHECK(verdict(xml, {.resources = here})
            .starts_with("no: h2 has no address 192.0.2.1, on which the VM's console"));
}

TEST_CASE_FIXTURE(WrittenHost, "resources: a short definition needs what libvirt makes of it") {
  const auto needs = [](Text xml) {
    auto all = drivers::xml::read_resources(xml);
    std::erase_if(all, [](const auto& one) { return is_firmware(one.kind); });
    return std::pair{all, drivers::xml::read_domain(xml).value().requirements.memory};
  };
  for (Text device :
       {std::string{"<graphics type='vnc' listen='192.0.2.1'/>"},
        {"<graphics type='vnc' listen='192.0.2.1'><listen type='address'/></graphics>"},
        {"<graphics type='vnc' socket='/run/consoles/a'/>"},
        {"<serial type='unix'><source path='/run/a.sock'/></serial>"},
        {"<disk><source file='/srv/a.img'/><target dev='hda'/></disk>"}}) {
    CAPTURE(device);
    const std::string file =
        "<domain type='test'><name>a</name><vcpu>2</vcpu><os><type>hvm</type></os><cpu><numa>"
        "<cell cpus='0' memory='1' unit='G'/><cell cpus='1' memory='512' unit='M'/></numa></cpu>"
        "<devices>" +
        device + "</devices></domain>";
    const drivers::Owned<virDomain> domain{virDomainDefineXML(libvirt.get(), file.c_str()),
                                           virDomainFree};
    REQUIRE(domain);
    const auto completed = needs(drivers::take_text(virDomainGetXMLDesc(domain.get(), 0)).value());
    CHECK(completed.first.size() == 1);
    CHECK((needs(file) == completed));
    virDomainUndefine(domain.get());
  }
}

TEST_CASE_FIXTURE(WrittenPair, "resources: links and spaces lead to the right mount") {
  h2.mount(kNfs, "/mnt/my\\040nas rw");
  fs::rename(h2.path("/srv/shared"), h2.path("/mnt/my nas"));
  fs::create_symlink("/mnt/my nas", h2.path("/srv/shared"));
  expect(sample("storage-not-mounted"), "yes");
  fs::remove(h2.path("/mnt/my nas/vm.qcow2"));
  expect(sample("storage-not-mounted"), "no: h2 has no /srv/shared/vm.qcow2 []");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a read-only mount serves only read-only files") {
  h2.mount(kNfs, "/srv/shared ro,relatime");
  expect(sample("storage-read-only"), "no: /srv/shared/vm.qcow2 is read-only on h2 [/srv/shared]");
  expect(with("<disk device='cdrom'><source file='/srv/shared/vm.qcow2'/></disk>"), "yes");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a probe that hangs ends in time, and spoils no other") {
  AgentSettings impatient = h2.settings();
  impatient.probe_limit = std::chrono::seconds{2};
  Prober prober{impatient};
  const auto table = h2.place("proc/1/mountinfo");
  fs::remove(table);
  REQUIRE(mkfifo(table.c_str(), 0600) == 0);
  reactor::Fd silent_writer{open(table.c_str(), O_RDWR)};
  const std::string vm = sample("storage-late-after-wake");
  Inspection inspection{prober, h2.libvirt.get()};
  const auto hung = inspection.all_of({vm, vm}).resources;
  CHECK(hung.at(0).condition == Condition::timeout);
  CHECK(hung.at(1).condition == Condition::ok);
  fs::remove(table);
  h2.mount(kNfs);
  const auto disk = [&] { return inspection.all_of({vm, vm}).resources.at(0).condition; };
  CHECK(disk() == Condition::timeout);  // no second thread while the first one hangs
  silent_writer = reactor::Fd{};
  for (int tries = 0; tries < 100'000 && disk() == Condition::timeout; ++tries) {
  }
  CHECK(disk() == Condition::ok);
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a local read-only file must have an equal copy") {
  for (const auto& [name, path] :
       {std::pair<std::string, std::string>{"local-iso", "/var/local/seed.iso"},
        {"local-backing-file", "/var/local/base.img"}}) {
    CHECK(attachments(sample(name)).blockers.size() == 1);  // deleted while the VM runs
    h1.file(path, "one");
    CHECK(attachments(sample(name)).blockers.empty());
    expect(sample(name), "no: h2 has no " + path + " []");
    h2.file(path, "two");
    fs::last_write_time(h2.path(path), fs::file_time_type::clock::now() - std::chrono::hours{1});
    expect(sample(name), "no: " + path + " on h2 is not the same as on the VM's host []");
    fs::resize_file(h2.path(path), 100LL << 30);
    expect(sample(name), "no: " + path + " is not on shared storage on h2");
    h2.file(path, "one");
    expect(sample(name), "yes");
  }
}

TEST_CASE_FIXTURE(WrittenPair, "resources: FUSE is local, unless qemu.conf says otherwise") {
  h1.mount("fuse.bindfs /data rw", "/srv/pool rw");
  h1.file("/srv/pool/vm.qcow2");
  expect(sample("local-fuse"), "no: /srv/pool/vm.qcow2 is a local disk of h1");
  CHECK(attachments(sample("local-fuse")).blockers.size() == 1);
  h1.put("qemu.conf",
         "#shared_filesystems = [\"/a\"]\nshared_filesystems = [\n\"/b\",\n\"/srv/pool\"]\n");
  CHECK(attachments(sample("local-fuse")).blockers.empty());
}

TEST_CASE_FIXTURE(WrittenPair,
                  "resources: GlusterFS must not cache the length of a growing image") {
  share_image("fuse.glusterfs nas:vms rw");
  const std::string vm = sample("storage-stale-read"), no = "no: GlusterFS on h2 caches the length";
  h2.file("/srv/shared/.meta/root/private", "attribute_timeout = 1.000000\n");
  expect(vm, no);
  expect(with("<disk><driver type='raw'/><source file='/srv/shared/vm.qcow2'/></disk>"), "yes");
  h2.file("/srv/shared/.meta/root/private", "attribute_timeout = 0.000000\n");
  expect(vm, "yes");
  h2.file("/srv/shared/.meta/graphs/active/vms-md-cache/name");
  expect(vm, no);
  h2.file("/srv/shared/.meta/graphs/active/vms-md-cache/options/pass-through", "true\n");
  expect(vm, "yes");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a volume counts as the file in its pool") {
  expect(sample("volume"), "yes");
  CHECK(attachments(sample("volume")).backends == std::vector<std::string>{"/srv/shared", "br0"});
  h2.mount("ext4 /dev/sdb rw");
  expect(sample("volume"), "no: volume images/vm.qcow2 is not on shared storage on h2");
  const drivers::Owned<virStoragePool> pool{virStoragePoolLookupByName(h2.libvirt.get(), "images"),
                                            virStoragePoolFree};
  virStoragePoolDestroy(pool.get());
  expect(sample("volume"),
         "no: volume images/vm.qcow2 does not work on h2: \"its pool is not active");
}

TEST_CASE_FIXTURE(WrittenPair,
                  "resources: a block device moves if it is the same LUN, or by a rule") {
  const std::string vm = sample("shared-block"), no = std::string{"no: "} + kLun;
  if (!h1.lun("naa.1")) return static_cast<void>(std::puts("skipped: needs root for mknod"));
  SUBCASE("the same") {
    h2.lun("naa.1", "rport-2");
    expect(vm, "yes");
    h2.put("sys/dev/block/8:16/device/state", "transport-offline");
    expect(vm, no + " does not work on h2");
  }
  SUBCASE("another") {
    h2.lun("naa.2");
    expect(vm, no + " on h2 is not the same");
  }
  SUBCASE("local") {
    h2.lun("naa.1", "ata1");
    expect(vm, no + " is a local disk of h2");
    allowed = {"/dev/disk/*"};
    expect(vm, "yes");
  }
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a network must lead to the LAN, and forward at once") {
  const std::string by_name =
      with("<interface type='bridge'><source network='lan' bridge='br7'/></interface>");
  expect(by_name, "yes");
  expect(sample("missing-bridge"), "no: h2 has no interface br9 []");
  fs::create_symlink("br0", h1.place("sys/class/net/br9"));
  expect(sample("missing-bridge"), "no: h2 has no interface br9 [br9]");
  expect(sample("nat-network"), "no: network default on h1 is not bridged to the LAN");
  expect(with("<interface type='user'/>"), "no: the interface of type user on h1 is not bridged");
  allowed = {"default"};
  expect(sample("nat-network"), "yes");
  h1.put("sys/class/net/br0/brif/eno1/state", "0");
  expect(by_name, "yes");
  h2.put("sys/class/net/br0/bridge/stp_state", "1");
  expect(sample("bridge-with-stp"), "no: interface br0 on h2 runs STP");
  h2.put("sys/class/net/br0/brif/eno1/state", "0");
  expect(by_name, "no: network lan does not work on h2");
  h2.put("sys/class/net/eno1/tun_flags", "0x1002");
  expect(by_name, "no: network lan on h2 is not bridged");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a storage server must answer") {
  const LoopbackServer down, up;
  const std::string vm =
      with("<disk type='network'><source protocol='rbd'><host name='127.0.0.1' port='" +
           down.port() + "'/><host name='127.0.0.1' port='" + up.port() + "'/></source></disk>");
  expect(vm, "no: server ");
  listen(up.fd.get(), 8);
  expect(vm, "yes");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: what libvirt refuses, and VMs of CloudStack") {
  expect(sample("transient-disk"), "no: transient disk vda");
  expect(sample("cloudstack"), "no: managed by CloudStack");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: all else that the definition names must exist") {
  expect(with("<serial type='file'><source path='/logs/a'/></serial>"), "no: h2 has no /logs ");
  expect(with("<tpm><backend type='emulator'/></tpm>"), "no: h2 has no /usr/bin/swtpm");
  expect(with("", "<vcpu cpuset='2,8-47,^60'>1</vcpu>"),
         "no: h2 has no /sys/devices/system/cpu/cpu47");
  expect(with("<disk><auth><secret usage='ceph'/></auth></disk>"), "no: secret ceph");
  expect(with("", "<seclabel type='dynamic' model='apparmor'/>"), "no: h2 has no security_driver");
  h1.file("/a.ign");
  expect(with("",
              "<qemu:commandline><qemu:arg value='-fw_cfg'/><qemu:arg "
              "value='name=a,file=/a.ign'/></qemu:commandline>"),
         "no: h2 has no /a.ign");
  expect(with("<serial type='pty'><source path='/dev/pts/3'/></serial><channel type='unix'><source "
              "mode='bind' path='/run/libvirt/qemu/channel/3-a/agent'/></channel>"),
         "yes");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: the definition for the next start counts, too") {
  CHECK(verdict(with(""), sample("local-iso")) == "yes");  // it would not start on h1 either
  h1.file("/var/local/seed.iso");
  CHECK(verdict(with(""), sample("local-iso")) == "no: h2 has no /var/local/seed.iso []");
  CHECK(verdict(with(""), with("<hostdev type='pci'/>"))
            .starts_with("no: its host says: \"after its next start"));
}

TEST_CASE_FIXTURE(WrittenPair,
                  "resources: around an upgrade of QEMU's firmware, a VM needs one precopy") {
  const std::string vm = with("<emulator>/usr/bin/kvm</emulator>"),
                    rom = "/usr/lib/ipxe/qemu/efi-virtio.rom";
  for (const WrittenHost* host : {&h1, &h2}) {
    host->file("/usr/bin/kvm");
    host->file(rom);
  }
  h1.put("a.pid", "1");
  expect(vm, "yes");
  h2.file(rom, "more data");
  expect(vm, "precopy: QEMU (/usr/bin/kvm) on h2 has another version");
  h1.file(rom, "more data");
  fs::last_write_time(h1.place("a.pid"), fs::file_time_type::clock::now() - std::chrono::hours{1});
  expect(vm, "precopy: QEMU (/usr/bin/kvm) on h1 was upgraded while the VM ran");
  h1.put("a.pid", "2");
  expect(vm, "yes");
  h1.put("a.xml", "<domstatus>\n  <taint flag='high-privileges'/>\n");
  expect(vm, "yes");
  h1.put("a.xml", "<domstatus>\n  <taint flag='custom-monitor'/>\n");
  expect(vm, "precopy: QEMU (/usr/bin/kvm) on h1 got monitor commands");
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a console is open while a client is connected") {
  LoopbackServer vnc;
  listen(vnc.fd.get(), 1);
  const std::string vm =
      with("<graphics type='vnc' port='" + vnc.port() + "'><listen socket='/run/vnc'/></graphics>");
  h1.put("proc/net/unix", "0: 02 00 10000 0001 01 7 /run/vnc\n");
  const auto uses = [&] {
    const AgentSettings settings = h1.settings();
    UseFinder finder{settings};
    finder.look_at({}, {vm, vm});
    return finder.take().size();
  };
  CHECK(uses() == 0);
  const reactor::Fd client{socket(AF_INET, SOCK_STREAM, 0)};
  SUBCASE("by TCP") {
    REQUIRE(connect(client.get(), vnc.as_any(), sizeof vnc.address) == 0);
  }
  SUBCASE("by a Unix socket") {
    h1.put("proc/net/unix", "0: 03 00 00000 0001 03 8 /run/vnc\n");
  }
  CHECK(uses() == 1);
}

TEST_CASE_FIXTURE(WrittenPair, "resources: an image is opened with the rights of its owner") {
  const auto image = h2.path("/srv/shared/vm.qcow2");
  CHECK((chown(image.c_str(), 64'055, 64'055) == 0 || geteuid() != 0));
  chmod(image.c_str(), 0600);
  expect(sample("storage-read-only"), "yes");
  chmod(image.c_str(), 0400);
  expect(sample("storage-read-only"), "no: h2 may not open");
  share_image(kNfs);
  CHECK((chown(image.c_str(), 64'055, 64'055) == 0 || geteuid() != 0));
  chmod(image.c_str(), 0400);
  expect(sample("storage-read-only"), "precopy: the agent of h2 may not open");
}

TEST_CASE_FIXTURE(WrittenPair,
                  "resources: an image that was replaced under the running VM keeps it") {
  h1.put("volume.pid", "77");
  fs::last_write_time(h1.place("volume.pid"),
                      fs::file_time_type::clock::now() - std::chrono::hours{1});
  fs::create_symlink("/proc/self", h1.place("proc/77"));
  const auto image = h1.path("/srv/shared/vm.qcow2");
  const reactor::Fd of_qemu{open(image.c_str(), O_RDONLY)};
  expect(sample("volume"), "yes");
  fs::remove(image);
  h1.file("/srv/shared/vm.qcow2");
  expect(sample("volume"), "no: volume images/vm.qcow2 was deleted or replaced");
  CHECK(attachments(sample("volume")).blockers.size() == 1);
}

TEST_CASE_FIXTURE(WrittenHost, "resources: the agent reads the backing files from qcow2 headers") {
  const auto overlay = [this](Text image, Text backing) {
    std::string header = "QFI\xfb" + std::string(68, '\0');
    header[15] = 72;
    header[19] = static_cast<char>(backing.size());
    file(image, header + backing);
  };
  const auto chain = [this] {
    const Resource top{.id = "/srv/shared/vm.qcow2", .writable = true, .grows = true};
    const actors::ports::Probe question{.id = {}, .resources = {top}, .backing_files = true};
    return prober.answer(libvirt.get(), question).at(0).backing_files.value();
  };
  CHECK(chain().empty());
  overlay("/srv/shared/vm.qcow2", "old/a:1");
  overlay("/srv/shared/old/a:1", "/var/base");
  const std::vector<std::string> both{"/srv/shared/old/a:1", "/var/base"};
  CHECK(chain() == both);
  overlay("/var/base", "nbd://nas/base");
  CHECK(chain() == both);
  overlay("/var/base", "base");
  CHECK(chain().size() < 100);
}

TEST_CASE_FIXTURE(WrittenPair,
                  "uses: an open image, a new overlay, an installer, a serial console") {
  const AgentSettings settings = h1.settings();
  const auto uses = [&](Text running, Text next_start = "<domain/>") {
    UseFinder finder{settings};
    finder.look_at({1, 1}, {running, next_start});
    finder.look_at_other_images();
    std::string out;
    for (const auto& use : finder.take())
      out += (use.vm ? "" : "host: ") + use.what;
    return out;
  };
  const auto opens = [&](Text pid, Text program, Text path) {
    h1.put("proc/" + pid + "/comm", program);
    fs::create_symlink(path, h1.place("proc/" + pid + "/fd/3"));
  };
  const auto on_overlay = [](Text index) {
    return "<domain><devices><disk><source file='/link/top' index='" + index +
           "'/><backingStore index='2'><source file='/link/vm.qcow2'/></backingStore></disk>"
           "<console type='pty'><source path='/dev/pts/4'/></console></devices></domain>";
  };
  const std::string
      clone = on_overlay("1"),
      ends = "<domain><os><boot dev='cdrom'/></os><on_reboot>destroy</on_reboot></domain>";
  opens("7", "qemu-system-x86", "/srv/shared/vm.qcow2");
  opens("8", "virtlockd", "/srv/shared/top");
  CHECK(uses(clone) == "");
  CHECK(uses(on_overlay("10")) == "it runs on the new overlay /link/top (index 10)");
  CHECK(uses(ends) == "its installer runs");
  CHECK(uses(ends, ends) == "");
  CHECK(uses(ends, "<domain><os><boot dev='cdrom'/></os></domain>") == "");
  opens("9", "libvirtd", "/dev/pts/4");
  CHECK(uses(clone) == "its console is open");
  opens("10", "qemu-nbd", "/srv/shared/vm.qcow2");
  CHECK(uses("", clone) == "qemu-nbd has /srv/shared/vm.qcow2 open");
  CHECK(uses("") == "host: qemu-nbd has /srv/shared/vm.qcow2 open");
}

TEST_CASE_FIXTURE(WrittenPair, "services: programs that others can reach, and containers") {
  std::string table;
  const auto listens = [&](Text pid, Text program, Text address) {
    h1.put("proc/" + pid + "/comm", program);
    fs::create_symlink("socket:[" + pid + "]", h1.place("proc/" + pid + "/fd/3"));
    table += "0: " + address + " 00000000:0000 0A 0:0 00:0 0 0 0 " + pid + " 1\n";
  };
  listens("1", "systemd", "00000000:4082");
  listens("7", "smbd", "00000000:01BD");
  listens("8", "exim4", "0100007F:0019");
  listens("9", "qemu-system-x86", "00000000:170C");
  h1.put("proc/net/tcp", table);
  h1.put("proc/1/status", "NSpid:\t1\n");
  h1.put("proc/20/comm", "minio\n");
  h1.put("proc/20/status", "Name:\tminio\nNSpid:\t20\t1\n");
  CHECK(other_services(h1.settings()) ==
        std::vector<std::string>{"a container with minio", "smbd (port 445)"});
}

TEST_CASE_FIXTURE(WrittenPair,
                  "disks: only those count that are shared, written and not shareable") {
  const auto disks = [&](Text inside) {
    return attachments("<domain><name>a</name><devices><disk>" + inside +
                       "</disk></devices></domain>")
        .disks;
  };
  const std::string file = "<source file='/srv/shared/vm.qcow2'/>";
  h1.file("/local.img");
  CHECK(disks(file) == std::vector<std::string>{"10.0.0.9:/vms/vm.qcow2"});
  CHECK(disks("<source pool='images' volume='vm.qcow2'/>") == disks(file));
  CHECK(disks("<source protocol='rbd' name='vms/a'><host name='m2'/><host name='m1'/></source>") ==
        std::vector<std::string>{"rbd://m1/vms/a"});
  CHECK(disks(file + "<shareable/>").empty());
  CHECK(disks(file + "<readonly/>").empty());
  CHECK(disks("<source file='/local.img'/>").empty());
  CHECK(disks("<source protocol='nbd'><host name='localhost'/></source>").empty());
}

TEST_CASE_FIXTURE(WrittenPair, "pacemaker: its configuration names the definitions of its VMs") {
  h1.file("/var/lib/pacemaker/cib/cib.xml",
          "<cib><primitive type='VirtualDomain'><instance_attributes><nvpair name='config' "
          "value='/srv/shared/db.xml'/></instance_attributes></primitive></cib>");
  h1.file("/srv/shared/db.xml", "<domain><name>db</name></domain>");
  Prober prober{h1.settings()};
  Inspection inspection{prober, h1.libvirt.get()};
  CHECK(inspection.summary({"<domain><name>db</name></domain>", ""}).value().unmovable ==
        "managed by Pacemaker");
  CHECK_FALSE(inspection.summary({"<domain><name>web</name></domain>", ""}).value().unmovable);
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a VM stays if its TPM state is on shared storage") {
  const std::string usual = with("<tpm><backend type='emulator'/></tpm>");
  const std::string moved = with(
      "<tpm><backend type='emulator'><source type='dir' path='/srv/shared/tpm'/></backend></tpm>");
  const auto unmovable = [&](Text xml) {
    return Inspection{h1.prober, h1.libvirt.get()}.summary({xml, xml}).value().unmovable;
  };
  CHECK_FALSE(unmovable(usual));
  CHECK(unmovable(moved).value_or("").ends_with("/srv/shared/tpm on a local disk"));
  SUBCASE("by a mount") {
    h1.mount(kNfs, "/var/lib/libvirt rw");
  }
  SUBCASE("by a link") {
    fs::create_symlink("/srv/shared/tpm", h1.path("/var/lib/libvirt/swtpm"));
  }
  CHECK(unmovable(usual));
  CHECK(verdict(usual).starts_with("no: its host says: \"its TPM state is on shared storage"));
}

TEST_CASE_FIXTURE(WrittenPair, "resources: a VM stays if a new label waits for its next start") {
  const auto labelled = [](Text labels) {
    return with("", "<metadata><labels xmlns='urn:nemuri'>" + labels + "</labels></metadata>");
  };
  CHECK(verdict(labelled("web manage=no"), labelled("web")) == "yes");
  CHECK(verdict(labelled("web"), labelled("web manage=no")).contains("only from its next start"));
}
