#include "tools/agent/port_check.h"

#include "tests/running_loop.h"
#include "tests/silent_port.h"

TEST_CASE("port check: a port that drops packets is closed, and one that refuses is open") {
  using Ports = tools::agent::PortCheck::Ports;
  const SilentPort silent;
  const int unused = SilentPort{}.number();
  RunningLoop running;
  tools::agent::PortCheck check{running.loop};
  Ports closed;
  bool is_done = false;
  check.find_closed({{"127.0.0.1", unused}, {"127.0.0.1", silent.number()}}, [&](Ports found) {
    closed = std::move(found);
    is_done = true;
  });
  REQUIRE(running.until([&] { return is_done; }));
  CHECK(closed == Ports{{"127.0.0.1", silent.number()}});
}
