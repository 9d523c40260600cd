#include "drivers/net/reach.h"

#include <doctest/doctest.h>

#include "tests/libvirt/world.h"

using drivers::net::endpoint_of;
using drivers::net::Reach;
using tests::World;
using namespace std::chrono_literals;

namespace {

bool leads_to(const char* uri, const char* host, const char* port) {
  const auto endpoint = endpoint_of(uri);
  return endpoint && endpoint->host == host && endpoint->port == port;
}

}  // namespace

TEST_CASE("reach: a URI: host and port where libvirt connects by TCP") {
  CHECK(leads_to("qemu+tcp://wh1/system", "wh1", "16509"));
  CHECK(leads_to("qemu+tcp://10.77.0.1:1/system", "10.77.0.1", "1"));
  CHECK(leads_to("qemu://wh1.example/system", "wh1.example", "16514"));
  CHECK(leads_to("qemu+tls://wh1?no_verify=1", "wh1", "16514"));
  CHECK(leads_to("qemu+tcp://me@wh1:5/system", "wh1", "5"));
  CHECK(leads_to("qemu+tcp://[fd00::1]:5/system", "fd00::1", "5"));
  CHECK(leads_to("qemu+tcp://[fd00::1]/system", "fd00::1", "16509"));
  CHECK_FALSE(endpoint_of("qemu:///system"));
  CHECK_FALSE(endpoint_of("qemu+ssh://root@wh1/system"));
  CHECK(drivers::net::is_ssh("qemu+SSH://root@wh1/system"));
  CHECK_FALSE(drivers::net::is_ssh("qemu+libssh://wh1/system?x=+ssh:"));
  CHECK_FALSE(endpoint_of("qemu+unix:///system?socket=/run/x"));
  CHECK_FALSE(endpoint_of("test:///default"));
  CHECK_FALSE(endpoint_of("nonsense"));
}

TEST_CASE(
    "reach: a refusal is an answer; a name that nobody has is neither an answer nor silence") {
  using drivers::net::Echo;
  using drivers::net::Endpoint;
  World world;
  Reach reach{world.loop};
  for (const auto& [endpoint, expected] :
       {std::pair{Endpoint{"127.0.0.1", "1"}, Echo::answer},
        {Endpoint{"no-such-host.invalid", "1"}, Echo::unasked}}) {
    std::optional<Echo> echo;
    reach.ask("h1", endpoint, 15s, [&](Echo heard) { echo = heard; });
    CHECK_FALSE(echo.has_value());
    REQUIRE(world.until([&] { return echo.has_value(); }));
    CHECK(echo == expected);
  }
  std::optional<Echo> echo;
  reach.ask("h1", {"127.0.0.1", "no port"}, 15s, [&](Echo heard) { echo = heard; });
  REQUIRE(world.until([&] { return echo.has_value(); }));
  CHECK((echo == Echo::answer || echo == Echo::unasked));
}

TEST_CASE("reach: it ends with questions open: nothing is answered") {
  World world;
  bool answered = false;
  {
    Reach reach{world.loop};
    for (int i = 0; i < 10; ++i)
      reach.ask("h1", {"127.0.0.1", "1"}, 1s, [&](auto) { answered = true; });
  }
  CHECK_FALSE(world.until([&] { return answered; }, 200ms));
}
