#include "actors/agent/dirty_meter.h"

#include <doctest/doctest.h>

using actors::Kib;
using actors::agent::DirtyMeter;
using namespace std::chrono_literals;

namespace {

/// A guest that changes 100 MiB in each second of CPU time, within 1 GiB.
struct Guest {
  /// Returns the number of measurements that began.
  int run(reactor::Duration time, std::int64_t mcores) {
    int starts = 0;
    for (const auto end = now + time; now < end; now += 1s) {
      const DirtyMeter::Action action = meter.step(now, {mcores});
      starts += action == DirtyMeter::Action::start ? 1 : 0;
      if (action == DirtyMeter::Action::read)
        meter.take(now,
                   std::min(Kib{100 << 10} * (meter.period() / 1s) * mcores / 1'000, Kib{1 << 20}));
    }
    return starts;
  }
  DirtyMeter meter;
  reactor::Instant now{1h};
};

}  // namespace

TEST_CASE("dirty meter: an idle guest is never measured, and a busy one each ten minutes") {
  Guest guest;
  CHECK(guest.run(1h, 100) == 0);
  CHECK(guest.run(3s, 2'000) == 1);
  CHECK(guest.meter.writes().per_core_s == Kib{100 << 10});
  CHECK(guest.run(10min, 2'000) == 1);
  CHECK(guest.meter.writes().working_set == Kib{1 << 20});
  CHECK(guest.run(2min, 2'000) == 2);
}

TEST_CASE("dirty meter: a guest whose load has doubled is measured again at once") {
  Guest guest;
  CHECK(guest.run(1min, 300) == 2);
  CHECK(guest.run(1min, 500) == 0);
  CHECK(guest.run(1s, 600) == 1);
}
