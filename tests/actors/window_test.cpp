#include <doctest/doctest.h>

#include <chrono>

#include "actors/host/host_load.h"
#include "tests/actors/dice.h"
#include "tests/actors/snapshot.h"

using namespace actors;
using namespace std::chrono_literals;
using reactor::Duration;

namespace {

constexpr Duration kSpan = 10s;

const VmId kBusy{0, 2}, kVisitor{0, 1};

/// A sample in which one VM uses all CPU of its host. Another VM comes and goes.
void add(HostLoad& load, Duration t, Duration dt, Mcores cpu) {
  Settings settings;
  settings.power.unreachable_after = 1h;
  ports::HostSample sample{.t = t, .dt = dt, .use = {cpu}, .vms = {{kBusy, {cpu}}}};
  if (t / 3s % 2 == 1) sample.vms.push_back({kVisitor});
  REQUIRE(load.take(reactor::Instant{t}, sample, settings));
}

std::optional<Mcores> average(const HostLoad& load) {
  REQUIRE(load.average(kBusy, {}) == load.average({}));
  return load.average({});
}

}  // namespace

TEST_CASE("window: empty: no average") {
  CHECK_FALSE(average(HostLoad{}));
}

TEST_CASE("window: less than 80 % covered: no average; from 80 % on: one") {
  HostLoad window;
  for (int second = 1; second <= 7; ++second)
    add(window, second * 1s, 1s, {500});
  CHECK_FALSE(average(window));
  add(window, 8s, 1s, {500});
  CHECK(average(window) == Mcores{500});
}

TEST_CASE("window: weighted by what each sample spans, not by how many there are") {
  HostLoad window;
  add(window, 8s, 8s, {1'000});
  add(window, 9s, 1s, {0});
  add(window, 10s, 1s, {0});
  CHECK(average(window) == Mcores{800});
}

TEST_CASE("window: samples that end ten seconds ago or earlier count no more") {
  HostLoad window;
  for (int second = 1; second <= 10; ++second)
    add(window, second * 1s, 1s, {1'000});
  for (int second = 11; second <= 15; ++second)
    add(window, second * 1s, 1s, {0});
  CHECK(average(window) == Mcores{500});
}

TEST_CASE("window: a gap: not covered until it has passed by") {
  HostLoad window;
  for (int second = 1; second <= 10; ++second)
    add(window, second * 1s, 1s, {900});
  add(window, 14s, 1s, {900});
  CHECK_FALSE(average(window));
  for (int second = 15; second <= 20; ++second)
    add(window, second * 1s, 1s, {900});
  CHECK_FALSE(average(window));
  add(window, 21s, 1s, {900});
  CHECK(average(window) == Mcores{900});
}

TEST_CASE("window: restarted: as if nothing had been measured") {
  HostLoad window;
  add(window, 10s, 10s, {900});
  window.restart();
  window.came(kBusy, {});
  CHECK_FALSE(average(window));
  add(window, 11s, 8s, {100});
  CHECK(average(window) == Mcores{100});
  add(window, 20s, 2s, {600});  // the sample from before the restart is dropped now
  CHECK(average(window) == Mcores{200});
}

TEST_CASE("window: sums kept as samples come and go are the sums of what it holds") {
  Dice dice{3};
  HostLoad window;
  std::vector<std::pair<Duration, std::pair<Duration, std::int64_t>>> all;
  Duration t{};
  for (int i = 0; i < 2'000; ++i) {
    const Duration dt{1 + dice.roll(3'000)};
    const std::int64_t cpu = dice.roll(64'000);
    t += dt;
    add(window, t, dt, {cpu});
    all.push_back({t, {dt, cpu}});
    std::int64_t covered = 0, sum = 0;
    for (const auto& [end, one] : all) {
      if (end <= t - kSpan) continue;
      covered += one.first.count();
      sum += one.second * one.first.count();
    }
    if (t >= kSpan) REQUIRE(average(window) == Mcores{sum / covered});
  }
}

TEST_CASE("window: snapshot: goes on as the live one does") {
  HostLoad live;
  for (int second = 1; second <= 30; ++second) {
    HostLoad again = restored(live);
    add(again, second * 1s, 1s, {second * 10});
    add(live, second * 1s, 1s, {second * 10});
    CHECK(average(live) == average(again));
  }
}
