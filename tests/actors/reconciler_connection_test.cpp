// The links to the hosts' libvirtds: by which URI, and when that changes.
#include <doctest/doctest.h>

#include "tests/actors/pools.h"

using namespace actors;

TEST_CASE("connections: an agent gives an address; what kind of URI it is only conf.yaml says") {
  World world = quiet_world();
  CHECK(world.seen("wh1").actor.connection().uri == "qemu+tls://wh1/system");
  CHECK(libvirt_uri({}, {}, "fd00::1") == "qemu+tls://[fd00::1]/system");
  CHECK(libvirt_uri({}, {.libvirt_uri = "qemu+ssh://x/system"}, "wh1") == "qemu+ssh://x/system");
}

TEST_CASE("connections: a URI that was changed in conf.yaml is used at once") {
  World world = quiet_world();
  Settings settings = world.settings();
  settings.hosts[0].libvirt_uri = "qemu+tls://storage.wh1/system";
  world.set(settings);
  world.run(500ms);
  CHECK(world.seen("wh1").actor.connection().uri == "qemu+tls://storage.wh1/system");
  CHECK(world.seen("wh1").actor.connected());
  settings.hosts[0].libvirt_uri.clear();
  settings.libvirt_uri = "qemu+tcp://ADDRESS/system";
  world.set(settings);
  world.run(500ms);
  CHECK(world.seen("wh1").actor.connection().uri == "qemu+tcp://wh1/system");
  CHECK(world.parked("a"));
}
