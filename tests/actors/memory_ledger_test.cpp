// The budgets of a host: huge pages, NUMA nodes, and what only one VM can have.
#include "actors/memory/ledger.h"
#include "actors/policy/failover.h"
#include "actors/pool/memory.h"
#include "actors/views/explanation.h"
#include "reactor/random.h"
#include "tests/actors/requests.h"

using namespace actors;
using ports::Binding;
using ports::MemoryLayout;

namespace {

constexpr Kib kSmallPages{2'048}, kLargePages{1 << 20};

constexpr Kib gib(std::int64_t count) {
  return {count << 20};
}

Binding on_nodes(std::int64_t size, ports::NumaNodes nodes) {
  return {.memory = {{.size = gib(size), .nodes = std::move(nodes)}}};
}

Binding in_pages(std::int64_t size, Kib page_size = {}, ports::NumaNodes nodes = {}) {
  return {.memory = {{gib(size), page_size, std::move(nodes)}}};
}

/// Each node has this many GiB of ordinary memory, and of huge pages of 2 MiB.
std::optional<MemoryLayout> layout(std::int64_t nodes, std::int64_t ordinary, std::int64_t huge) {
  MemoryLayout out{.default_page_size = kSmallPages};
  for (std::int64_t node = 0; node < nodes; ++node) {
    out.pools.push_back({node, {}, gib(ordinary)});
    if (huge > 0) out.pools.push_back({node, kSmallPages, gib(huge)});
  }
  return out;
}

std::string why_not(const MemoryLedger& ledger, const Binding& binding) {
  const auto why = ledger.why_not_bound({&binding});
  return why ? why->detail : "";
}

/// Hosts of 16 GiB with two nodes. `huge` has the GiB of huge pages on each node of each host.
World hosts_with(const std::vector<std::int64_t>& huge, std::int64_t failover_hosts = 0) {
  Settings settings;
  settings.power.wake_test = WakeTestMode::off;
  settings.power.failover_hosts = failover_hosts;
  for (std::size_t n = 1; n <= huge.size(); ++n)
    settings.hosts.push_back({.name = {"h" + std::to_string(n)}, .wake_methods = {"wol"}});
  World world{settings};
  world.enable_oom_killer();
  for (std::size_t n = 0; n < huge.size(); ++n)
    world.hardware(settings.hosts[n].name.text).layout = layout(2, 8 - huge[n], huge[n]);
  return world;
}

void define(World& world, const std::string& vm, const std::string& host, std::int64_t size,
            const std::optional<Binding>& binding) {
  world.define({.name = vm, .on = {host}, .memory = gib(size), .binding = binding});
}

void add(World& world, const std::string& vm, const std::string& host, std::int64_t size,
         const std::optional<Binding>& binding) {
  define(world, vm, host, size, binding);
  world.add(vm, host, 20);
}

std::string explained(const World& world, const std::string& name) {
  const auto answer = explanation_of(world.now(), world.reconciler(), name, {});
  std::string out;
  for (const api::ExplanationLine& line : answer.value().lines)
    out += line.why + '\n';
  return out;
}

}  // namespace

TEST_CASE("ledger: each size of huge pages has its own budget") {
  auto host = layout(1, 20, 10);
  host->pools.push_back({0, kLargePages, gib(4)});
  MemoryLedger ledger{gib(19), host};
  const Binding first = in_pages(7);
  ledger.book({}, {&first});
  CHECK(why_not(ledger, in_pages(3, kSmallPages)).empty());
  CHECK(why_not(ledger, in_pages(4, kSmallPages)) == "huge pages of 2 MiB");
  CHECK(why_not(ledger, in_pages(4, kLargePages)).empty());
  CHECK(why_not(ledger, in_pages(5, kLargePages)) == "huge pages of 1 GiB");
  CHECK(ledger.fits(gib(19)));
  CHECK_FALSE(ledger.fits(gib(20)));
  ledger.release({}, {&first});
  CHECK(why_not(ledger, in_pages(10)).empty());
}

TEST_CASE("ledger: a NUMA node keeps its share of the reserve, and what was measured there") {
  auto host = layout(2, 32, 0);
  MemoryLedger ledger{gib(60), host};
  CHECK(why_not(ledger, on_nodes(30, {0})).empty());
  CHECK(why_not(ledger, on_nodes(31, {0})) == "memory on NUMA node 0");
  CHECK(why_not(ledger, on_nodes(1, {2})) == "memory on NUMA node 2");
  host->pools[0].taken = gib(18);
  host->pools[1].taken = gib(7);
  CHECK(why_not(ledger, on_nodes(30, {0})).empty());  // those VMs have left since
  const Binding resident = on_nodes(8, {1});          // it has touched 5 GiB
  *host = without_bound_vms(*host, {{&resident, gib(5)}});
  ledger.book(gib(28), {&resident});
  CHECK(why_not(ledger, on_nodes(12, {0})).empty());
  CHECK(why_not(ledger, on_nodes(13, {0})) == "memory on NUMA node 0");
  CHECK(why_not(ledger, on_nodes(20, {1})).empty());
  CHECK(why_not(ledger, on_nodes(21, {1})) == "memory on NUMA node 1");
  CHECK(why_not(ledger, on_nodes(40, {0, 1})).empty());
}

TEST_CASE("ledger: a full node stops VMs that are bound to it, or to a part of it, and no other") {
  const auto host = layout(4, 10, 2);
  MemoryLedger ledger{gib(40), host};
  const Binding wide = on_nodes(18, {0, 1}), pages = in_pages(2, {}, {3});
  ledger.book(gib(18), {&wide, &pages});
  CHECK(why_not(ledger, on_nodes(1, {0})).empty());
  CHECK(why_not(ledger, on_nodes(3, {0})) == "memory on NUMA node 0");
  CHECK(why_not(ledger, on_nodes(10, {2})).empty());
  CHECK(why_not(ledger, in_pages(1, {}, {3})) == "huge pages of 2 MiB on NUMA node 3");
  CHECK(why_not(ledger, in_pages(6)).empty());
  CHECK(ledger.fits(gib(22)));
  const Binding large = on_nodes(12, {2});
  CHECK(ledger.lack(gib(12), {&large}) == gib(2));
}

TEST_CASE("ledger: a pinned core belongs to one VM, also if the host's layout is not known") {
  const std::optional<MemoryLayout> unknown;
  MemoryLedger ledger{gib(10), unknown};
  const Binding first{.exclusive = {"core 2", "core 3"}};
  ledger.book(gib(1), {&first});
  CHECK(why_not(ledger, {.exclusive = {"core 3", "core 4"}}) == "core 3");
  CHECK(why_not(ledger, {.exclusive = {"core 4"}}).empty());
  CHECK(why_not(ledger, on_nodes(1, {5})).empty());
}

TEST_CASE("budgets: a host's huge pages are not given to an ordinary VM") {
  World world = hosts_with({6, 6});  // each has 4 GiB of ordinary memory
  add(world, "a", "h1", 2, {});
  add(world, "b", "h2", 2, {});
  world.run(30min);
  CHECK(world.migrations().empty());
  CHECK(explained(world, "a").contains("not enough memory"));
}

TEST_CASE("budgets: VMs in huge pages share a host whose ordinary memory is small") {
  World world = hosts_with({6, 6});
  add(world, "a", "h1", 6, in_pages(6));
  add(world, "b", "h2", 6, in_pages(6));
  world.run(20s);
  CHECK(world.pool().memory_to_copy(vm_id("a")) == gib(6));
  world.run(30min);
  REQUIRE(world.place("a") == world.place("b"));
  CHECK(explained(world, world.place("a")).contains("huge pages of 2 MiB: 12"));
  world.check_replays();
}

TEST_CASE("budgets: a VM in huge pages never tries a host without them") {
  World world = hosts_with({2, 0});
  add(world, "pages", "h1", 3, in_pages(3));
  add(world, "plain", "h2", 12, {});
  world.run(30min);
  CHECK(world.migrations().empty());
  CHECK(world.vm_state("pages") == VmState::unmanaged);
}

TEST_CASE("budgets: two VMs share a host only if their NUMA nodes have room") {
  for (const std::int64_t node : {0, 1}) {
    World world = hosts_with({0, 0});
    add(world, "a", "h1", 5, on_nodes(5, {0}));
    add(world, "b", "h2", 5, on_nodes(5, {node}));
    world.run(30min);
    CHECK((world.place("a") == world.place("b")) == (node == 1));
    CHECK(world.sim().totals().sla.killed == 0);
    if (node == 0) CHECK(explained(world, "a").contains("NUMA node 0"));
  }
}

TEST_CASE("budgets: a bound VM does not move to a node that an unbound VM has filled") {
  for (const std::int64_t node : {0, 1}) {
    World world = hosts_with({0, 0});
    add(world, "unbound", "h1", 6, {});  // the simulated Linux puts it on node 0
    add(world, "bound", "h2", 6, on_nodes(6, {node}));
    world.run(1s);
    world.pause();
    world.run(1min);
    const bool fits = !world.pool().misfit(world.seen("h1"), vm_id("bound"), Motive::asked);
    CHECK(fits == (node == 1));
  }
}

TEST_CASE("budgets: an unbound VM on its way cannot take the node of a bound VM that follows it") {
  World world = hosts_with({0, 0, 0});
  add(world, "unbound", "h1", 6, {});
  add(world, "bound", "h2", 6, on_nodes(6, {0}));
  add(world, "small", "h3", 1, {});
  world.run(15s);
  for (const char* vm : {"unbound", "bound"})
    world.give(input::MoveAsked{vm_id(vm), {"h3"}});
  REQUIRE(
      world.run_until([&] { return world.count("bound", ReasonCode::budget_does_not_fit) > 0; }));
  CHECK(world.place("unbound") == "h3");
  CHECK(world.place("bound") == "h2");
  CHECK(world.sim().totals().sla.killed == 0);
}

TEST_CASE("budgets: a VM in huge pages sends no memory of other guests to swap") {
  Settings settings{.reclaim = true, .cold_after = 2min};
  settings.hosts.push_back({.name = {"h1"}});
  World world{settings};
  world.hardware("h1").layout = layout(1, 6, 10);
  world.hardware("h1").swap = gib(6);
  world.define({.name = "pages",
                .on = {"h1"},
                .memory = gib(10),
                .pins_memory = true,
                .binding = in_pages(10)});
  for (const char* vm : {"pages", "a", "b", "c"})
    world.add(vm, "h1", 20);
  world.run(20min);
  Kib given;
  for (const char* vm : {"a", "b", "c"})
    given += given_to(world.pool(), vm_id(vm));
  REQUIRE(given < gib(6));
  CHECK(given > gib(9) / 2);
  CHECK(given_to(world.pool(), vm_id("pages")) == gib(10));
}

TEST_CASE("budgets: the simulated Linux kills a VM when a bound node is full") {
  World world = hosts_with({0});
  add(world, "a", "h1", 5, on_nodes(5, {0}));
  add(world, "b", "h1", 5, on_nodes(5, {0}));
  world.run(1min);
  CHECK(world.sim().totals().sla.killed == 1);
}

TEST_CASE("budgets: VMs with the same pinned core stay apart, but their owner may start both") {
  World world = hosts_with({0, 0});
  const Binding core{.exclusive = {"core 3"}};
  add(world, "a", "h1", 1, core);
  add(world, "b", "h2", 1, core);
  define(world, "c", "h1", 1, core);
  world.run(30min);
  CHECK(world.migrations().empty());
  const auto moved = requests::decide(world, api::Migrate{{}, "a", {"h2"}});
  REQUIRE_FALSE(moved.ok());
  CHECK(moved.error().detail.contains("core 3"));
  world.give(input::StartAsked{vm_id("c"), {"h1"}});
  world.run(1min);
  CHECK(world.count("c", ReasonCode::start_done) == 1);
}

TEST_CASE("budgets: a start counts huge pages as such, and moves only the VM that is in its way") {
  World world = hosts_with({6, 6});
  world.run(1s);
  world.pause();
  add(world, "plain", "h1", 1, {});
  add(world, "pages", "h1", 8, in_pages(8));
  define(world, "new", "h1", 8, in_pages(8));
  world.run(1min);
  world.resume();
  world.give(input::StartAsked{vm_id("new"), {"h1"}});
  REQUIRE(world.run_until([&] { return world.count("new", ReasonCode::start_done) == 1; }));
  CHECK(world.place("pages") == "h2");
  CHECK(world.place("plain") == "h1");
}

TEST_CASE("budgets: a start that would fill its NUMA node is refused, and names the node") {
  World world = hosts_with({0});
  add(world, "a", "h1", 5, on_nodes(5, {0}));
  define(world, "b", "h1", 5, on_nodes(5, {0}));
  world.run(1min);
  world.give(input::StartAsked{vm_id("b"), {"h1"}});
  world.run(5min);
  REQUIRE(world.count("b", ReasonCode::not_started) == 1);
  CHECK(to_text(world.changes("b").back().reason).contains("NUMA node 0"));
}

TEST_CASE("budgets: a new VM goes to the host that has its huge pages") {
  World world = hosts_with({0, 4});
  add(world, "plain", "h1", 12, {});
  world.run(5min);
  const ports::VmRequirements vm{
      .vm = vm_id("new"), .name = "new", .memory = gib(8), .virt = "kvm", .binding = in_pages(8)};
  CHECK(requests::decide(world, api::Place{}, vm).value().answer.host == HostId{"h2"});
  CHECK_FALSE(requests::decide(world, api::Place{{}, {}, {"h1"}}, vm).ok());
}

TEST_CASE("budgets: the spare for a failover has the huge pages that the VMs need") {
  World world = hosts_with({4, 0, 4}, 1);
  add(world, "pages", "h1", 8, in_pages(8));
  world.run(30min);
  CHECK(world.place("pages") == "h1");
  CHECK(world.up("h3"));
  CHECK_FALSE(world.up("h2"));
  CHECK_FALSE(lacks_spare(world.now(), world.pool()));

  World without = hosts_with({4, 0, 0}, 1);
  add(without, "pages", "h1", 8, in_pages(8));
  without.run(30min);
  CHECK(lacks_spare(without.now(), without.pool()));
}

TEST_CASE("budgets: under random loads, no VM is killed, and no migration fails for memory") {
  std::size_t moves = 0;
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    CAPTURE(seed);
    reactor::Random random{seed};
    World world = hosts_with({2, 2, 2, 2, 0, 0});
    for (std::int64_t n = 0; n < 12; ++n) {
      const std::int64_t host = n / 2 + 1;
      const bool in_huge_pages = host <= 4 && n % 2 == 0 && random.between(0, 1) == 1;
      const std::int64_t size = random.between(1, 3);
      std::optional binding = in_huge_pages ? in_pages(size) : on_nodes(size, {n % 2});
      if (n % 2 == 1 && random.between(0, 1) == 1) binding.reset();
      add(world, "vm" + std::to_string(n), "h" + std::to_string(host), size, binding);
    }
    for (int round = 0; round < 8; ++round) {
      world.load("vm" + std::to_string(random.between(0, 11)), random.between(0, 1) * 800 + 20);
      world.run(3min);
    }
    CHECK(world.sim().totals().sla.killed == 0);
    for (const auto& [id, vm] : world.pool().vms)
      CHECK(vm.last_error.value_or("").empty());
    moves += world.migrations().size();
  }
  CHECK(moves > 20);
}
