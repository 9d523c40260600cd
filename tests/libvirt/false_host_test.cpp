// A host that was taken over answers falsely, or names an address whose lookup never ends. Two
// functions of libraries are replaced here, because only another machine could cause this.
#include <dlfcn.h>
#include <doctest/doctest.h>
#include <netdb.h>

#include <atomic>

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
    REQUIRE(world.until([&] { return !hypervisor.why_unlinked({"named"}).empty(); }));
    CHECK(hypervisor.why_unlinked({"named"}).find("refused") != std::string::npos);
  }
}

TEST_CASE("false host: it sends more counts of free pages than were asked for: no overflow") {
  tests::World world;
  tests::Heard heard;
  drivers::libvirt::Hypervisor hypervisor{world.loop, {}, heard};
  hypervisor.open({"false"}, "test:///default");
  REQUIRE(world.until([&] { return heard.links == 1; }));
  const auto answer = world.answer<actors::ports::Survey>([&](auto done) {
    hypervisor.survey({{"false"}, {}, {}}, std::move(done));
  });
  REQUIRE(answer);
  REQUIRE(answer->ok());
  REQUIRE_FALSE(answer->value().offers.huge_pages.empty());
  CHECK(answer->value().offers.huge_pages.front().free == 7);
}
