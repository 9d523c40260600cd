// The load program of the lab's guests (tools/dev/workload), as far as it needs no guest.
#include "tools/dev/workload/workload.h"

#include <doctest/doctest.h>

#include <string>

using namespace workload;
namespace {

double value_of(const std::string& key, const std::string& reply) {
  const auto found = reply.find(" " + key + "=");
  REQUIRE(found != std::string::npos);
  return std::stod(reply.substr(found + key.size() + 2));
}

/// The `stat` of a guest after so many seconds of its own time. Each task takes 10 ms of ours.
std::string stat_after(double seconds, const std::string& load) {
  Memory memory(64 * 256);
  Worker worker(memory, 1);
  CHECK(worker.answer(load, 0).starts_with("ok "));
  for (double now_s = 0; now_s < seconds; now_s += 0.1) {
    while (worker.work(now_s)) {
    }
  }
  return worker.answer("stat", seconds);
}

TEST_CASE("workload: memory: a damaged page is found once") {
  Memory memory(16);
  for (int i = 0; i < 40; ++i)
    memory.write_next(10);
  memory.verify();
  CHECK(memory.verified() == 10);
  CHECK(memory.bad() == 0);
  memory.pages()[3].words[8] ^= 1;
  memory.verify();
  memory.verify();
  CHECK(memory.bad() == 1);
}

TEST_CASE("workload: memory: an older copy of a page and a copy of another page are bad") {
  Memory memory(4);
  for (int i = 0; i < 4; ++i)
    memory.write_next(4);
  const Page old = memory.pages()[0];
  memory.write_next(4);
  memory.pages()[0] = old;
  memory.pages()[1] = memory.pages()[2];
  memory.verify();
  CHECK(memory.bad() == 2);
}

TEST_CASE("workload: memory: a working set that is larger than the memory is all of it") {
  Memory memory(4);
  for (int i = 0; i < 9; ++i)
    memory.write_next(1000);
  memory.verify();
  CHECK(memory.verified() == 4);
}

TEST_CASE("workload: load: the reply repeats it, and the working set stays until it is changed") {
  Memory memory(1);
  Worker worker(memory, 1);
  CHECK(worker.answer("load 0.05 2.5 40", 0) == "ok cpu=0.05 dirty=2.5 wss=40");
  CHECK(worker.answer("load 80 5", 0) == "ok cpu=80 dirty=5 wss=40");
}

TEST_CASE("workload: orders that make no sense are refused") {
  Memory memory(1);
  Worker worker(memory, 1);
  for (const char* order :
       {"load 80", "load 101 0", "load -1 0", "load 80 4001", "load 80 5 0", "load 80 5 -1",
        "load 80 5 x", "load 80 5 40 x", "load 80 5 1.5", "load 0 5", "load nan 0", "statt"}) {
    CAPTURE(order);
    CHECK(worker.answer(order, 0).starts_with("err "));
  }
}

TEST_CASE("workload: tasks make up the CPU load and the dirty rate") {
  const std::string stat = stat_after(100, "load 1 4 8");
  CHECK(value_of("tasks", stat) == doctest::Approx(100).epsilon(0.3));
  CHECK(value_of("dirtied_mib", stat) == doctest::Approx(400).epsilon(0.3));
}

TEST_CASE("workload: without a load there is no task") {
  CHECK(value_of("tasks", stat_after(1000, "load 0 0")) == 0);
}

TEST_CASE("workload: a guest that was stopped for an hour does not make up for it") {
  Memory memory(1);
  Worker worker(memory, 1);
  worker.answer("load 10 0", 0);
  int tasks = 0;
  while (worker.work(3600))
    ++tasks;
  CHECK(tasks < 30);
}

}  // namespace
