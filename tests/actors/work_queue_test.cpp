// Which hosts a turn looks at.
#include "actors/pool/work_queue.h"

#include "actors/policy/pack.h"
#include "tests/actors/bench.h"

namespace {

struct Queue {
  std::string turn(Duration at = {}, Host* added_late = nullptr) {
    queue.begin(Instant{at});
    queue.begin_planning();
    if (added_late) queue.add(*added_late);
    std::string names;
    for (const Host* host : queue.take_hosts())
      names += host->name().text;
    return names;
  }

  Bench bench{std::make_unique<Pack>()};
  Host &b = bench.add({"b"}), &a = bench.add({"a"});
  WorkQueue queue;
};

}  // namespace

TEST_CASE_FIXTURE(Queue,
                  "work queue: a host that the plan may have missed is in the next turn, too") {
  queue.add(b);
  CHECK(turn({}, &a) == "ab");
  CHECK(turn() == "a");
  CHECK(turn().empty());
}

TEST_CASE_FIXTURE(Queue, "work queue: a turn ends a host's deadline, but not its alarm") {
  queue.set_deadline(a, Instant{1s});
  queue.add_at(a, Instant{3s});
  queue.set_deadline(b, Instant{2s});
  queue.add(a);
  CHECK(turn() == "a");
  CHECK(turn(2s) == "b");
  queue.add(b);
  bench.pool.hosts.erase({"b"});
  queue.rebuild(bench.pool);
  CHECK(turn(3s) == "a");
  CHECK(turn(9s).empty());
}
