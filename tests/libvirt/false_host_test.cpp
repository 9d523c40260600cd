// A host that was taken over answers falsely, or names an address whose lookup never ends. Two
// functions of libraries are replaced here, because only another machine could cause this.
#include <dlfcn.h>
#include <doctest/doctest.h>
#include <fmt/format.h>
#include <libvirt/virterror.h>
#include <netdb.h>

#include <atomic>
#include <cstring>
#include <thread>

#include "drivers/libvirt/hypervisor.h"
#include "tests/libvirt/world.h"

using namespace std::chrono_literals;

namespace {

std::atomic<int> slow_lookups = 0;
std::atomic<bool> lookups_hang = false;

/// Lookups hang while this exists. Declare it after the driver, whose end waits for them.
struct SlowLookups {
  SlowLookups() {
    slow_lookups = 0;
    lookups_hang = true;
  }
  ~SlowLookups() {
    lookups_hang = false;
    lookups_hang.notify_all();
  }
};

/// A libvirtd that lies to one client at a time. It speaks just enough of libvirt's protocol for a
/// link.
class FalseDaemon {
 public:
  using Words = std::vector<std::uint32_t>;
  /// The calls, by their numbers in the protocol.
  enum Call : std::uint32_t {
    kOpen = 1,
    kClose = 2,
    kCapabilities = 7,
    kDomainXml = 14,
    kDomainInfo = 16,
    kLookUp = 24,
    kHasFeature = 60,
    kAuthList = 66,
    kDomainState = 212,
    kControlInfo = 229,
    kListDomains = 273,
    kListen = 316,
    kLifecycleEvent = 318,
    kHearClose = 360,
    kStopHearingClose = 361,
    kClosedEvent = 362
  };

  /// It refuses all calls that a link does not need, unless `answers` has them.
  explicit FalseDaemon(std::map<Call, Words> answers) : answers_(std::move(answers)) {
    answers_.insert({{kOpen, {}},
                     {kClose, {}},
                     {kHasFeature, {1}},
                     {kAuthList, {0}},
                     {kListen, {1}},
                     {kHearClose, {}}});
    thread_ = std::jthread{[this] {
      for (int fd = -1; (fd = accept(port_.fd(), nullptr, nullptr)) >= 0;)
        serve(fd);
    }};
  }
  ~FalseDaemon() { shutdown(port_.fd(), SHUT_RDWR); }
  /// A string in libvirt's protocol.
  static Words text(std::string value) {
    Words out{static_cast<std::uint32_t>(value.size())};
    value.resize((value.size() + 3) / 4 * 4);
    out.resize(1 + value.size() / 4);
    std::memcpy(&out[1], value.data(), value.size());
    std::transform(out.begin() + 1, out.end(), out.begin() + 1, ntohl);
    return out;
  }
  std::string uri() const { return port_.uri(); }
  /// A client has left after the false event.
  bool client_left() const { return client_left_; }
  /// At the next look-up, it sends events about `count` other VMs, and says that this VM is gone.
  void remove_vm_after_events(std::uint32_t count) { events_ = count; }
  /// Waits until a client begins to close its connection.
  bool sees_close() const {
    return tests::World{}.until([this] { return closing_.load(); });
  }

 private:
  static constexpr std::uint32_t kProgram = 0x20008086, kReply = 1, kEvent = 2;

  void serve(int fd) {
    std::array<std::uint32_t, 7> head{};  // length, program, version, call, type, serial, status
    while (recv(fd, head.data(), sizeof head, MSG_WAITALL) == sizeof head) {
      std::string body(ntohl(head[0]) - sizeof head, 0);
      if (!body.empty()) recv(fd, body.data(), body.size(), MSG_WAITALL);
      if (ntohl(head[1]) == kProgram) answer(fd, Call{ntohl(head[3])}, ntohl(head[5]));
    }
    close(fd);
    client_left_ = sent_event_;
  }

  void answer(int fd, Call call, std::uint32_t serial) {
    if (call == kLookUp && events_ > 0) return remove_vm(fd, serial);
    if (call == kStopHearingClose) closing_ = true;
    const bool known = answers_.contains(call);
    say(fd, {call, kReply, serial, known ? 0U : 1U}, known ? answers_.at(call) : error(1));
    if (call != kStopHearingClose || known) return;
    std::this_thread::sleep_for(100ms);  // the client believes by now that it has stopped listening
    say(fd, {kClosedEvent, kEvent, 0, 0}, {1});
    sent_event_ = true;
  }

  void remove_vm(int fd, std::uint32_t serial) {
    for (std::uint32_t n = events_.exchange(0); n > 0; --n)  // callback, name, UUID, id, event
      say(fd, {kLifecycleEvent, kEvent, 0, 0}, {1, 4, 0x61616161, n, 0, 0, 0, 7, 0, 0});
    say(fd, {kLookUp, kReply, serial, 1}, error(VIR_ERR_NO_DOMAIN));
  }

  static Words error(std::uint32_t code) { return {code, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0}; }

  static void say(int fd, const Words& head, const Words& body) {
    Words all{static_cast<std::uint32_t>(4 * (3 + head.size() + body.size())), kProgram, 1};
    all.insert(all.end(), head.begin(), head.end());
    all.insert(all.end(), body.begin(), body.end());
    std::ranges::transform(all, all.begin(), htonl);
    send(fd, all.data(), 4 * all.size(), MSG_NOSIGNAL);
  }

  std::map<Call, Words> answers_;
  tests::Mute port_;
  bool sent_event_ = false;
  std::atomic<bool> client_left_ = false;
  std::atomic<std::uint32_t> events_ = 0;
  std::atomic<bool> closing_ = false;
  std::jthread thread_;
};

}  // namespace

// Names that end in .slow hang at once. Those that end in .later hang only when libvirt is about to
// connect, which is the lookup with a port.
extern "C" int getaddrinfo(const char* name, const char* port, const addrinfo* hints,
                           addrinfo** found) {
  const std::string_view text = name == nullptr ? "" : name;
  if (text.ends_with(".slow") || (text.ends_with(".later") && port != nullptr)) {
    ++slow_lookups;
    lookups_hang.wait(true);
  }
  if (text.ends_with(".slow") || text.ends_with(".later")) return EAI_NONAME;
  const auto real = reinterpret_cast<decltype(&getaddrinfo)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(name, port, hints, found);
}

// What libvirt 9.0 does if the host sends the longest answer that the protocol allows.
extern "C" int virNodeGetFreePages(virConnectPtr, unsigned, unsigned*, int, unsigned,
                                   unsigned long long* counts, unsigned) {
  std::fill_n(counts, 1'024, 7);
  return 1'024;
}

TEST_CASE("false host: it gives many addresses whose lookups hang: other hosts are still linked") {
  for (const std::string zone : {".slow", ".later"}) {
    CAPTURE(zone);
    tests::World world;
    tests::Heard heard;
    drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
    const SlowLookups slow;
    for (int i = 0; i < 20; ++i) {
      hypervisor.open({"false"}, "qemu+tcp://n" + std::to_string(i) + zone + "/system");
      world.until([] { return false; }, 10ms);
    }
    REQUIRE(world.until([] { return slow_lookups > 0; }));
    CHECK(slow_lookups <= 2);
    hypervisor.open({"named"}, "qemu+tcp://localhost:1/system");
    REQUIRE(world.until([&] { return !hypervisor.why_disconnected({"named"}).empty(); }));
    CHECK(hypervisor.why_disconnected({"named"}).contains("refused"));
  }
}

TEST_CASE("false host: it sends more counts of free pages than were asked for: no overflow") {
  tests::World world;
  tests::Heard heard;
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"false"}, "test:///default");
  REQUIRE(world.until([&] { return heard.links == 1; }));
  const auto answer = world.answer<actors::ports::Inspection>(
      [&](auto done) { hypervisor.inspect({{"false"}, {}, {}}, std::move(done)); });
  REQUIRE(answer);
  REQUIRE(answer->ok());
  REQUIRE_FALSE(answer->value().capabilities.huge_pages.empty());
  CHECK(answer->value().capabilities.huge_pages.front().free == 7);
}

TEST_CASE("false host: it counts more domains than it lists: only the list is read") {
  tests::World world;
  tests::Heard heard;
  const FalseDaemon daemon{
      {{FalseDaemon::kListDomains, {0, 100'000}}, {FalseDaemon::kStopHearingClose, {}}}};
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"false"}, daemon.uri());
  REQUIRE(world.until([&] { return heard.links == 1; }));
  CHECK(heard.up.at({"false"}).empty());
}

TEST_CASE("false host: it is asked for one VM, and answers with another: no answer") {
  tests::World world;
  tests::Heard heard;
  const FalseDaemon daemon{
      {{FalseDaemon::kListDomains, {0, 0}},
       {FalseDaemon::kLookUp, {4, 0x61616161, 0, 1, 0, 2, 7}},  // name, UUID, id
       {FalseDaemon::kDomainState, {1, 1}},
       {FalseDaemon::kDomainInfo, {1, 0, 1, 0, 1, 1, 0, 1}},
       {FalseDaemon::kStopHearingClose, {}}}};
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"false"}, daemon.uri());
  REQUIRE(world.until([&] { return heard.links == 1; }));
  const auto answers = [&](const actors::VmId& vm) {
    const auto ask = [&](auto done) { hypervisor.look_up({"false"}, vm, done); };
    return world.answer<actors::ports::DomainStatus>(ask).value().ok();
  };
  CHECK(answers({1, 2}));
  CHECK_FALSE(answers({1, 3}));
}

// If the loop closed the connection, the host could freeze the controller by never answering.
TEST_CASE("false host: a removed definition exceeds its limit of VMs: a thread closes the link") {
  tests::World world;
  tests::Heard heard;
  FalseDaemon daemon{
      {{FalseDaemon::kListDomains, {0, 0}},
       {FalseDaemon::kLookUp, {4, 0x61616161, 0, 1, 0, 2, 7}},
       {FalseDaemon::kDomainState, {VIR_DOMAIN_SHUTOFF, VIR_DOMAIN_SHUTOFF_MIGRATED}},
       {FalseDaemon::kDomainInfo, {1, 0, 1, 0, 1, 1, 0, 1}},
       {FalseDaemon::kStopHearingClose, {}}}};
  drivers::libvirt::Hypervisor hypervisor{world.loop, {.call_timeout = 4min}, heard};
  hypervisor.open({"false"}, daemon.uri());
  REQUIRE(world.until([&] { return heard.links == 1; }));
  heard.on_disconnected = [&] { CHECK(daemon.sees_close()); };  // the loop does not run meanwhile
  hypervisor.look_up({"false"}, {1, 2}, [&](auto) { daemon.remove_vm_after_events(4'096); });
  REQUIRE(world.until([&] { return !heard.lost.empty(); }, 60s));
  CHECK(heard.lost.at({"false"}).contains("many new VMs"));
}

// During a precopy, libvirt often has a command running. It then reports the age of the migration.
TEST_CASE("look: libvirt has been busy with a job for 12 s: that is a migration, not a hang") {
  tests::World world;
  tests::Heard heard;
  const FalseDaemon daemon{{{FalseDaemon::kListDomains, {0, 0}},
                            {FalseDaemon::kLookUp, {4, 0x61616161, 0, 1, 0, 2, 7}},
                            {FalseDaemon::kDomainState, {1, 1}},
                            {FalseDaemon::kDomainInfo, {1, 0, 1, 0, 1, 1, 0, 1}},
                            {FalseDaemon::kControlInfo, {VIR_DOMAIN_CONTROL_JOB, 0, 0, 12'000}},
                            {FalseDaemon::kStopHearingClose, {}}}};
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"busy"}, daemon.uri());
  REQUIRE(world.until([&] { return heard.links == 1; }));
  const auto ask = [&](auto done) { hypervisor.look_up({"busy"}, {1, 2}, done); };
  const auto look = world.answer<actors::ports::DomainStatus>(ask).value();
  REQUIRE(look.ok());
  CHECK(look.value().job == actors::ports::Job::migration);
}

TEST_CASE("false host: its 400 VMs have long definitions: the inspection stays below 4 MiB") {
  const auto vms_inspected = [](char letter) {
    const std::string name(250, letter);
    std::string xml = fmt::format(
        "<domain type='{0}'><name>a</name><os><type arch='{0}' "
        "machine='{0}'/></os><metadata><nemuri:labels>",
        std::string(1'000, letter));
    for (int label = 0; label < 64; ++label)
      xml += std::string(63, letter) + ' ';
    xml += "</nemuri:labels></metadata><devices>";
    for (int each = 0; each < 4; ++each) {
      xml += fmt::format("<shmem name='{0}'/><hostdev type='{0}'/>", name);
      for (const char* type : {"nvme", "dir", "vhostuser", "file"})
        xml += fmt::format("<disk type='{}'><transient/><target dev='{}'/></disk>", type, name);
    }
    const FalseDaemon daemon{
        {{FalseDaemon::kListDomains, {0, 0}},
         {FalseDaemon::kCapabilities, FalseDaemon::text("<capabilities><host/></capabilities>")},
         {FalseDaemon::kLookUp, {4, 0x61616161, 0, 1, 0, 2, 7}},
         {FalseDaemon::kDomainXml, FalseDaemon::text(xml + "</devices></domain>")},
         {FalseDaemon::kStopHearingClose, {}}}};
    tests::World world;
    tests::Heard heard;
    // With sanitizers on a busy machine, these 800 calls can take longer than the usual limit.
    drivers::libvirt::Hypervisor hypervisor{world.loop, {.call_timeout = 4min}, heard};
    hypervisor.open({"false"}, daemon.uri());
    REQUIRE(world.until([&] { return heard.links == 1; }));
    const std::vector vms(400, actors::VmId{1, 2});
    const auto ask = [&](auto done) { hypervisor.inspect({{"false"}, vms, {}}, done); };
    return world.answer<actors::ports::Inspection>(ask, 4min).value().value().vms.size();
  };
  const std::size_t count = vms_inspected('a');  // 15 KB each
  CHECK(count > 260);
  CHECK(count < 300);
  CHECK(vms_inspected('\x01') == 0);  // over 32 KiB each, after they are escaped
}

TEST_CASE("false host: it accepts the connection of a migration, and says nothing: the call ends") {
  tests::World world;
  tests::Heard heard;
  const FalseDaemon daemon{
      {{FalseDaemon::kListDomains, {0, 0}}, {FalseDaemon::kStopHearingClose, {}}}};
  drivers::LibvirtSettings settings;
  settings.call_timeout = 1s;
  drivers::libvirt::Hypervisor hypervisor{world.loop, settings, heard};
  hypervisor.open({"false"}, daemon.uri());
  REQUIRE(world.until([&] { return heard.links == 1; }));
  const auto ended = world.answer<reactor::Unit>([&](auto done) {
    actors::ports::MigrateCall call;
    call.source = {"false"};
    hypervisor.migrate(call, done);
  });
  REQUIRE(ended);
  CHECK(ended->error().code == reactor::Errc::unreachable);
}

TEST_CASE("false host: it refuses to remove the close callback, then triggers it: it is cut off") {
  tests::World world;
  tests::Heard heard;
  const FalseDaemon daemon{{}};
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"false"}, daemon.uri());
  REQUIRE(world.until([&] { return daemon.client_left(); }));
  hypervisor.open({"honest"}, "test:///default");
  CHECK(world.until([&] { return heard.up.contains({"honest"}); }));
}
