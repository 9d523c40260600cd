// The projection and its remedies, against pools in which nemuri acts.
#include "tools/sim/plan/projection.h"

#include "tests/plan/pools.h"
#include "tools/sim/plan/cpu_needs.h"
#include "tools/sim/plan/remedies.h"

namespace {

using namespace std::chrono_literals;
using namespace planning;
using drivers::sim::Override;
using tests::RealPool;

// Each generation needs two hosts for its 40 GiB, but three hosts can run all. The link is so slow
// that the moves pay only after hours.
const std::string kTwoGenerations = R"(
length: 24h
conf: {dry_run: true, memory: {reclaim: false}}
link: {bandwidth_mb_s: 20}
hosts:
  - {name: "old{n}", count: 3, cpu_generation: 1, cores: 16, memory: 32GiB, swap: 32GiB, s3: false, resume_takes: 4m}
  - {name: "new{n}", count: 3, cpu_generation: 2, cores: 16, memory: 32GiB, swap: 32GiB, s3: false, resume_takes: 4m}
vms:
  - {name: "vm{n}", count: 42, on: ["old{n}", "new{n}"], vcpus: 2, memory: 2GiB, load: [{at: 0s, cpu: 10%}]}
)";

Picture after_two_minutes(const std::vector<Override>& changes = {}) {
  RealPool real{kTwoGenerations, changes};
  real.run(2min);
  return real.picture();
}

std::vector<Gain> gains_in(const Picture& picture) {
  const Level level = levels_of(picture).usual;
  return gains_of(picture, level, settle(picture, level, real_placement(picture)));
}

TEST_CASE("projection: two minutes of a dry run show where an acting pool is after hours") {
  const Projection found = project(after_two_minutes());
  RealPool acting{kTwoGenerations, {{"conf.dry_run", "false"}}};
  acting.run(5h);
  CHECK(acting.hosts_awake() == 4);
  CHECK(found.usually_awake == 4);
  const std::int64_t saved = joules_of_year({2L * (53'000 - 10'000)});
  CHECK(found.least_saved_j < saved);
  CHECK(found.most_saved_j > saved);
}

TEST_CASE("remedies: one CPU model and reclaim each let hosts sleep, the better one first") {
  const Picture picture = after_two_minutes();
  const std::vector<Gain> gains = gains_in(picture);
  REQUIRE(gains.size() == 2);
  CHECK(gains[0].remedies == std::vector{Remedy::reclaim});
  CHECK(gains[0].more_asleep == 2);
  CHECK(gains[1].remedies == std::vector{Remedy::cpu_model});
  CHECK(gains[1].more_asleep == 1);
  CHECK(subjects_of(picture, Remedy::cpu_model).size() == 42);

  const Picture common = after_two_minutes({{"vms.vm{n}.cpu", "common"}});
  CHECK(project(common).usually_awake == 3);
  CHECK(subjects_of(common, Remedy::cpu_model).empty());
}

TEST_CASE("projection: office hours count for their share of the week, and pin no VM for ever") {
  const auto power_with = [](const std::string& schedule) {
    const Picture picture = after_two_minutes({{"conf.schedule", schedule}});
    return settle(picture, levels_of(picture).usual, real_placement(picture)).power.count;
  };
  const std::int64_t without = power_with("[{during: '22:00-23:00', no_moves: ['*']}]");
  CHECK(power_with("[{min_hosts: 5}]") - without == doctest::Approx(43'000).epsilon(0.01));
  CHECK(power_with("[{during: '06:00-12:00', min_hosts: 6}]") - without ==
        doctest::Approx(2 * 43'000 / 4.0).epsilon(0.01));
}

TEST_CASE("levels: a short watch gives a wide range of loads, and a day gives its own") {
  Picture picture = after_two_minutes();
  Levels levels = levels_of(picture);
  CHECK(levels.busy.load_of(picture).count == doctest::Approx(3 * 4'200).epsilon(0.06));
  CHECK(levels.quiet.load_of(picture).count == doctest::Approx(4'200 / 3.0).epsilon(0.06));

  std::vector<std::int16_t> day(24, 100);
  std::ranges::fill(std::span{day}.subspan(9, 8), 400);
  day[12] = 900;
  for (drivers::sim::VmModel& vm : picture.scenario.vms)
    vm.load = drivers::sim::LoadTrace{1h, 2'000'000, day};
  picture.watched = 24h;
  levels = levels_of(picture);
  CHECK(levels.quiet.load_of(picture).count == 42 * 200);
  CHECK(levels.busy.load_of(picture).count == 42 * 800);
  CHECK(cpu_needs_of(picture).front().peak.count == 42 * 1'800);
}

}  // namespace
