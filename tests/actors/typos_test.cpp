// A typo in a safety setting must not leave a VM unprotected in silence.
#include "actors/views/explanation.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;

TEST_CASE("typos: a known key needs a known value") {
  for (const char* label :
       {"manage=false", "manage=No", "Manage=no", "postcopy=off", "manage:", "manage",
        "apart=", "apart=db,manage=no", "managed=no", "Post-copy=off", "unmanaged", "reclaim=false",
        "reclaimed=no", "min_memory=6G", "min_memory=101%", "min-memory=6GiB"})
    CHECK_MESSAGE(ports::is_faulty_label(label), std::string{label});
  for (const char* label :
       {"manage=no", "manage=yes", "postcopy=no", "hosts=rack-1", "team=a/b", "manager=anna"})
    CHECK_FALSE_MESSAGE(ports::is_faulty_label(label), std::string{label});
}

TEST_CASE("typos: a misspelled key gets its correct form, and a similar word stays a free label") {
  for (const auto& [label, form] : {std::pair{"host=rack3", "hosts=NAME"},
                                    {"appart=web", "apart=NAME"},
                                    {"togehter=shop", "together=NAME"},
                                    {"mange=no", "manage=no"},
                                    {"nemuri.manage=no", "manage=no"},
                                    {"\"manage=no\"", "manage=no"},
                                    {"no-postcopy", "postcopy=no"},
                                    {"reclam=off", "reclaim=no"},
                                    {"min_mem=3GiB", "min_memory=6GiB"}}) {
    const std::string fault = ports::fault_of_labels({"prod", label}).value_or(label);
    CHECK_MESSAGE(fault.contains(std::string{"; write "} + form), fault);
  }
  CHECK_FALSE(ports::fault_of_labels({"host", "costs=12", "part=2", "hostname=db", "backup=no",
                                      "managed", "postgres=no", "", "="}));
}

namespace {

std::string explained(const World& world, World::Name vm) {
  std::string out;
  const auto explanation = explanation_of(world.now(), world.reconciler(), vm);
  for (const auto& line : explanation.value().lines)
    out += line.why + '\n';
  return out;
}

}  // namespace

TEST_CASE("typos: a VM with a faulty label stays, and the tail and `explain` say why") {
  World world{pool_of(0, 2)};
  world.add("a", "s1");
  world.vm("a").labels = {"reclaim=no", "host=s1"};
  SUBCASE("alone") {}
  SUBCASE("beside manage=no") {
    world.vm("a").labels.emplace_back("manage=no");
  }
  world.run(1min);
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(5min);
  CHECK(world.migrations().empty());
  CHECK(world.count("a", ReasonCode::faulty_label) == 1);
  const std::string text = explained(world, "a");
  for (const char* part :
       {"write hosts=NAME", "\"host=s1\" is not understood", "\"reclaim=no\" is a rule"})
    CHECK_MESSAGE(text.contains(part), text);
}

TEST_CASE("typos: a new VM with a faulty label gets no host") {
  World world{pool_of(0, 2)};
  world.run(1min);
  ports::VmRequirements vm{vm_id("new"), "new", {1 << 20}, "kvm"};
  REQUIRE(requests::decide(world, api::Place{}, vm).ok());
  vm.labels = {"host=s2"};
  const auto decision = requests::decide(world, api::Place{}, vm);
  REQUIRE_FALSE(decision.ok());
  CHECK(decision.error().detail.starts_with("the VM has the label \"host=s2\""));
}

TEST_CASE("typos: `hosts=` without such a host is a fault, until a host gets that label") {
  Settings settings = pool_of(0, 2);
  World world{settings};
  world.add("a", "s1");
  world.vm("a").labels = {"hosts=rack9"};
  world.run(1min);
  CHECK(world.count("a", ReasonCode::faulty_label) == 1);
  CHECK(explained(world, "a").contains("\"hosts=rack9\" names no host"));
  ports::VmRequirements vm{vm_id("new"), "new", {1 << 20}, "kvm"};
  vm.labels = {"hosts=s3"};
  const auto decision = requests::decide(world, api::Place{}, vm);
  REQUIRE_FALSE(decision.ok());
  CHECK(decision.error().detail.contains("no host has this name or label"));
  settings.hosts.back().labels = {"rack9"};
  world.set(settings);
  CHECK(world.run_until([&] { return world.place("a") == "s2"; }));
}

TEST_CASE("typos: no VM of a `together` group moves while the group is over its limit") {
  constexpr int kVms = 33;
  World world{pool_of(0, 2)};
  for (const char* host : {"s1", "s2"})
    world.hardware(host).memory = {128 << 20};
  for (int n = 0; n < kVms; ++n) {
    world.add("vm" + std::to_string(n), "s1", 5, 1);
    world.vm("vm" + std::to_string(n)).labels = {"together=shop"};
  }
  world.run(1min);
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(2min);
  CHECK(world.pool().in_state(VmState::unmanaged).size() == kVms);
  CHECK(world.migrations().empty());
  CHECK(explained(world, "vm7").contains("at most 32 VMs"));
  world.stop("vm7");
  CHECK(world.run_until([&] { return world.seen("s2").use.residents.size() == kVms - 1; }));
  world.check_replays();
}

TEST_CASE("typos: a guest keeps its highest minimum, and all its memory after a typo") {
  const auto gib_of_8 = [](const std::vector<std::string>& labels) {
    return ports::minimum_by_labels(labels, {8 << 20}).count >> 20;
  };
  CHECK(gib_of_8({"reclaim=yes"}) == 4);
  CHECK(gib_of_8({"min_memory=1024MiB"}) == 1);
  CHECK(gib_of_8({"min_memory=75%", "min_memory=2GiB"}) == 6);
  CHECK(gib_of_8({"min_memory=64GiB"}) == 8);
  CHECK(gib_of_8({"min_memory=2GiB", "reclaim=no"}) == 8);
  CHECK(gib_of_8({"min_memory=2G"}) == 8);
}

TEST_CASE("typos: an `exclude` that matches no VM is reported once, and the status shows it") {
  Settings settings = pool_of(0, 2);
  settings.excluded = {"bb", "a", "off"};
  settings.rules = {{.vms = {"dbb*"}, .at_most = 1}};
  settings.schedule = {{.no_moves = {"b", "erpp"}}};
  World world{settings};
  world.add("a", "s1");
  world.add("b", "s1");
  world.define("off", "s2");
  world.run(2min);
  CHECK(world.count(settings.pool, ReasonCode::exclude_without_vm) == 1);
  const auto warnings = status_of(world.now(), world.reconciler()).warnings;
  REQUIRE(warnings.size() == 3);
  CHECK(warnings[2].contains("erpp"));
  CHECK(warnings[1].contains("dbb*"));
  CHECK(warnings[0].contains("\"bb\""));
}
