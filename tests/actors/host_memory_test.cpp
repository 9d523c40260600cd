// How the memory of a host is counted, and when its VMs leave for it.
#include "actors/policy/pack.h"
#include "actors/pool/blockers.h"
#include "tests/actors/bench.h"
#include "tests/actors/fixture.h"

namespace {

const HostId kFirst{"h1"}, kSecond{"h2"};

}  // namespace

TEST_CASE("memory: a host whose VMs were given too much is relieved when they begin to use it") {
  Bench bench{std::make_unique<Pack>()};
  bench.add(kFirst);
  bench.add(kSecond);
  for (const char* name : {"a", "b", "c"})
    bench.vm(name, kFirst, 50);
  for (const char* name : {"a", "b", "c"})
    bench.memory(name, 7);  // 21 GiB of a host with 16
  const auto uses = [&](std::int64_t mib) {
    bench.resident(kFirst, mib);
    return bench.relief_of(kFirst);
  };
  CHECK(uses(2'048).empty());
  const auto move = only<Move>(uses(5'400));
  CHECK(move.why.code == ReasonCode::memory_short);
  CHECK(move.to == kSecond);
}

TEST_CASE("memory: a backup on a packed host moves a VM only if little memory is free") {
  for (const std::int64_t mib : {6'200, 7'400}) {
    Bench bench{std::make_unique<Pack>()};
    bench.add(kFirst);
    bench.add(kSecond);
    bench.vm("a", kFirst, 100);
    bench.vm("b", kFirst, 100);
    bench.memory("a", 7);
    bench.memory("b", 8);
    bench.resident(kFirst, mib);
    bench.programs_use(kFirst, 1'200);
    CHECK(bench.relief_of(kFirst).empty() == (mib == 6'200));
  }
}

TEST_CASE("memory: a VM with shared memory stays while its migration would overfill its own host") {
  Bench bench{std::make_unique<Pack>()};
  bench.add(kFirst);
  bench.add(kSecond);
  for (const char* name : {"a", "b", "c"}) {
    bench.vm(name, kFirst, 50);
    bench.memory(name, 7);  // 21 GiB of a host with 16
  }
  const auto shares = [&](const char* name) -> ports::VmRequirements& {
    return bench.pool.vms.at(vm_id(name))
        .requirements.emplace(ports::VmRequirements{.fills_memory = true});
  };
  shares("a");
  shares("b");
  bench.resident(kFirst, 2'048);
  CHECK_FALSE(why_source_keeps(bench.pool, vm_id("a")));
  bench.pool.hosts.at(kFirst).filled_at = bench.pool.hosts.at(kFirst).load.sampled_at();
  CHECK(why_source_keeps(bench.pool, vm_id("a")));  // until a newer sample shows what is free
  bench.pool.hosts.at(kFirst).filled_at.reset();
  bench.pool.inventory.observe(kFirst,
                               {.vm = vm_id("d"),
                                .state = ports::DomainState::running,
                                .job = ports::Job::migration,
                                .max_memory = {7 << 20}},
                               true);
  CHECK(why_source_keeps(bench.pool, vm_id("a")));  // a migration that nemuri does not follow yet
  bench.pool.inventory.observe(kFirst, {.vm = vm_id("d")}, true);
  bench.resident(kFirst, 5'400);
  CHECK(why_source_keeps(bench.pool, vm_id("a")).value().code == ReasonCode::source_full);
  CHECK(only<Move>(bench.relief_of(kFirst)).vm == vm_id("c"));
  shares("c");
  CHECK(only<Note>(bench.relief_of(kFirst)).why.code == ReasonCode::source_full);
  bench.resident(kFirst, 7 << 10);  // not measured
  CHECK(why_source_keeps(bench.pool, vm_id("a")));
  shares("a").binding = ports::Binding{{{.size = {7 << 20}, .page_size = Kib{2'048}}}};
  CHECK_FALSE(why_source_keeps(bench.pool, vm_id("a")));
}

TEST_CASE("memory: the last sample of a host does not count for a VM that has left since") {
  Bench bench{std::make_unique<Pack>()};
  const Host& host = bench.add(kFirst);
  bench.vm("a", kFirst, 100);
  bench.resident(kFirst, 2'048);
  bench.programs_use(kFirst, 1'024);
  bench.pool.forget(vm_id("a"));
  CHECK(bench.pool.memory_of(host) <= Kib{1 << 20});
}

TEST_CASE("memory: one sample that has a VM's memory, but not the VM, does not fill the host") {
  HostLoad load;
  auto next = [&, t = Duration{}](std::int64_t kib) mutable {
    load.take(kNow, {.t = t += 1s, .dt = 1s, .use = {.memory = {kib}}}, {});
    return load.memory_of_programs().count;
  };
  CHECK(next(100) == 100);
  CHECK(next(9'000) == 100);
  CHECK(next(9'000) == 9'000);
}
