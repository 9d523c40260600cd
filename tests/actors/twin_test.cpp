// Tests is_twin(), which keeps a client from deleting the volume of the wrong host.
#include "actors/broker/twin.h"

#include <doctest/doctest.h>

TEST_CASE("twin: a file is the same only on shared storage, or on the host that exports it") {
  using enum actors::ports::Condition;
  const actors::ports::ResourceStatus local{.condition = local_file},
      exported{.condition = exported_file}, mounted{.backend = "/srv"},
      absent{.condition = missing}, folder{.condition = local_device};
  const auto twins = [](const auto& own, const auto& other, bool is_reported = false) {
    return actors::is_twin("/srv/a.raw", &own, &other, is_reported);
  };
  CHECK(twins(local, local));
  CHECK(twins(local, mounted));
  CHECK(twins(mounted, local));
  CHECK(twins(exported, exported));
  CHECK_FALSE(twins(mounted, mounted));
  CHECK_FALSE(twins(mounted, exported, true));
  CHECK_FALSE(twins(exported, mounted));
  CHECK_FALSE(twins(local, absent, true));
  for (const bool is_reported : {false, true}) {
    CHECK(twins(folder, folder, is_reported) == is_reported);
    CHECK(actors::is_twin("/srv/a.raw", &mounted, nullptr, is_reported) == is_reported);
  }
}

TEST_CASE("twin: a device is the same only if both hosts give it one identity") {
  using enum actors::ports::Condition;
  using Status = actors::ports::ResourceStatus;
  const Status first{.condition = local_device, .identity = "LVM-1"},
      second{.condition = local_device, .identity = "LVM-2"}, nameless{.condition = local_device},
      on_san{.identity = "LVM-3 naa.5", .backend = "LVM-3 naa.5"}, absent{.condition = missing};
  const auto twins = [](const Status* own, const Status* other, bool is_reported) {
    return actors::is_twin("/dev/vg/data", own, other, is_reported);
  };
  CHECK(twins(&first, &second, false));
  CHECK(twins(&nameless, &nameless, false));
  CHECK(twins(&on_san, &first, false));
  CHECK(twins(nullptr, &first, false));
  CHECK(twins(&first, nullptr, true));
  CHECK_FALSE(twins(&first, nullptr, false));
  CHECK_FALSE(twins(&first, &absent, true));
  CHECK_FALSE(twins(&first, &first, true));  // as on DRBD, which looks local
  CHECK_FALSE(twins(&on_san, &on_san, true));
  CHECK_FALSE(twins(&on_san, nullptr, true));
}
