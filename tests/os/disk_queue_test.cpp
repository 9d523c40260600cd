#include "drivers/os/disk_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <future>

#include "tests/running_loop.h"

using drivers::os::DiskQueue;
using reactor::Unit;

TEST_CASE_FIXTURE(RunningLoop,
                  "disk queue: a stuck write stops no loop, and the queue has a limit") {
  std::promise<void> release;
  std::vector<std::size_t> written;
  std::optional<reactor::Errc> refusal;
  {
    DiskQueue disk{loop};
    disk.save("a slow file", [stuck = release.get_future().share()] {
      stuck.wait();
      return Unit{};
    });
    for (std::size_t job = 1; job < DiskQueue::kMaxJobs; ++job)
      disk.save("a file", [&written, job] {
        written.push_back(job);
        return Unit{};
      });
    disk.run([] { return Unit{}; }, [&](const auto& result) { refusal = result.error().code; });
    CHECK(until([&] { return refusal == reactor::Errc::busy; }));
    release.set_value();
    disk.wait();
    bool has_room = false;
    run_for(reactor::Duration{1});
    disk.run([] { return Unit{}; }, [&](const auto& result) { has_room = result.ok(); });
    CHECK(until([&] { return has_room; }));
  }
  CHECK(written.size() == DiskQueue::kMaxJobs - 1);
  CHECK(std::ranges::is_sorted(written));
}
