// The operator's rules for VMs: in the policy's plans, and where one is broken.
#include "actors/policy/rules.h"

#include "actors/policy/evacuation.h"
#include "actors/policy/pack.h"
#include "tests/actors/bench.h"

namespace {

const HostId kFirst{"h1"}, kSecond{"h2"}, kThird{"h3"};

/// h1 with `db1` and `db2`, h2 with `web`, h3 with nothing.
Bench pool_with(VmRule rule) {
  Bench bench{std::make_unique<Pack>()};
  bench.rule(std::move(rule));
  for (const HostId& id : {kFirst, kSecond, kThird})
    bench.add(id);
  bench.vm("db1", kFirst, 50);
  bench.vm("db2", kFirst, 50);
  bench.vm("web", kSecond, 300);
  return bench;
}

std::vector<Proposal> evacuated(const Bench& bench) {
  ClusterView cluster{kNow, bench.pool, {bench.pool.in_order()}};
  return proposals_of(evacuate(cluster));
}

}  // namespace

TEST_CASE("rules: at most one on a host: one of two leaves, and to no host that has one") {
  Bench bench = pool_with({.vms = {"db*"}, .at_most = 1});
  const auto move = only<Move>(evacuated(bench));
  CHECK(move.to == kSecond);
  CHECK(move.why.code == ReasonCode::rule_broken);
  CHECK(move.why.detail == "db*: at most 1 on a host");
  bench.vm("db3", kSecond, 50);
  CHECK(only<Move>(evacuated(bench)).to == kThird);
  bench.vm("db4", kThird, 50);
  CHECK(only<Note>(evacuated(bench)).why.code == ReasonCode::rule_stays_broken);
}

TEST_CASE("rules: only on some hosts: VMs go there, and no plan takes them away") {
  Bench bench = pool_with({.vms = {"web"}, .hosts = {"h[13]"}});
  CHECK(only<Move>(evacuated(bench)).to == kFirst);
  Bench right = pool_with({.vms = {"db?"}, .hosts = {"h1"}});
  CHECK(evacuated(right).empty());
  CHECK(only<Move>(right.plan()).vm == vm_id("web"));  // without the rule, h1 is emptied
}

TEST_CASE("rules: together: a host is emptied with all of them, and a single one never leaves") {
  Bench bench = pool_with({.vms = {"db*"}, .together = true});
  bench.memory("web", 6);
  const auto moves = bench.plan();
  REQUIRE(moves.size() == 2);
  for (const Proposal& move : moves)
    CHECK(std::get<Move>(move).to == kSecond);
  const Host& second = bench.pool.hosts.at(kSecond);
  CHECK(rule_against(bench.pool, vm_id("db1"), second, Partners::stay));
  CHECK_FALSE(rule_against(bench.pool, vm_id("db1"), second, Partners::follow));
}

TEST_CASE("rules: together, but apart: the later ones go to the first") {
  Bench bench = pool_with({.vms = {"db*", "web"}, .together = true});
  const auto moves = evacuated(bench);
  REQUIRE_FALSE(moves.empty());
  const HostId home = bench.pool.vms.begin()->second.actor.host();
  for (const Proposal& move : moves)
    CHECK(std::get<Move>(move).to == home);
}

TEST_CASE("rules: a VM that must leave its host goes to its partner, which stays") {
  for (const bool first : {true, false}) {
    Bench bench = pool_with({.vms = {"x?"}, .together = true});
    bench.rule({.vms = {"x?"}, .hosts = {"h1", "h3"}});
    bench.vm("x1", first ? kSecond : kThird, 50);
    bench.vm("x2", first ? kThird : kSecond, 50);
    const auto move = only<Move>(evacuated(bench));
    CHECK(move.vm == vm_id(first ? "x1" : "x2"));
    CHECK(move.to == kThird);
  }
}

TEST_CASE("rules: broken by a VM that nemuri must not move: said") {
  Bench bench = pool_with({.vms = {"web"}, .hosts = {"h1"}});
  bench.tell("web", Movable{Reason{.code = ReasonCode::excluded}});
  CHECK(only<Note>(evacuated(bench)).why.code == ReasonCode::rule_stays_broken);
}

TEST_CASE("rules: no postcopy; by the label of a VM's definition, or its UUID") {
  Bench bench = pool_with({.vms = {"careful"}, .postcopy = false});
  Pool& pool = bench.pool;
  CHECK(pool.mode_of(vm_id("web")) == ports::MigrationMode::automatic);
  bench.label("web", "careful");
  CHECK(pool.mode_of(vm_id("web")) == ports::MigrationMode::precopy);
  bench.rule({.vms = {vm_id("db1").text()}, .postcopy = false});
  CHECK(pool.mode_of(vm_id("db1")) == ports::MigrationMode::precopy);
}

TEST_CASE("rules: a VM that gets another name gets the rules of this name") {
  Bench bench = pool_with({.vms = {"db*"}, .at_most = 1});
  const auto rename = [&](const char* name) {
    bench.pool.vms.at(vm_id("db2")).name = name;
    bench.pool.index(vm_id("db2"));
  };
  rename("wiki");
  CHECK(evacuated(bench).empty());
  rename("db9");
  CHECK(only<Move>(evacuated(bench)).why.code == ReasonCode::rule_broken);
}

TEST_CASE("rules: labels such as apart=db need no rule in conf.yaml") {
  Bench bench = pool_with({.vms = {"nobody"}, .at_most = 1});
  bench.label("db1", "apart=db");
  bench.label("db2", "apart=other");
  CHECK(evacuated(bench).empty());
  bench.label("db2", "apart=db");
  CHECK(only<Move>(evacuated(bench)).why.detail == "apart=db: at most 1 on a host");
  bench.label("db2", "hosts=h3");
  CHECK(only<Move>(evacuated(bench)).to == kThird);
  bench.label("db2", "together=shop");
  bench.label("web", "together=shop");
  CHECK(only<Move>(evacuated(bench)).why.detail == "together=shop: together on one host");
  bench.pool.forget(vm_id("web"));
  CHECK(evacuated(bench).empty());
  CHECK(rule_against(bench.pool, {.labels = {"hosts=h2"}}, bench.pool.hosts.at(kFirst)));
  CHECK_FALSE(rule_of("together="));
  CHECK_FALSE(rule_of("hosts=$(evil)"));
}

TEST_CASE("rules: together: a VM does not move back and forth between partners that cannot move") {
  for (const bool two_groups : {false, true}) {
    std::vector<std::string> x{"x1", "x2", "x3"};
    std::ranges::sort(x, {}, [](const std::string& name) { return vm_id(name); });
    Bench bench = pool_with({.vms = two_groups ? std::vector{x[0], x[2]} : x, .together = true});
    if (two_groups) bench.rule({.vms = {x[1], x[2]}, .together = true});
    bench.vm(x[0], kSecond, 50);
    bench.vm(x[1], kThird, 50);
    bench.vm(x[2], kSecond, 50);
    bench.tell(x[1], Movable{Reason{.code = ReasonCode::paused_by_owner}});
    CHECK(only<Note>(evacuated(bench)).why.code == ReasonCode::rule_stays_broken);
  }
}

TEST_CASE("rules: together: nobody follows a VM that two hosts show") {
  Bench bench = pool_with({.vms = {"db1", "web"}, .together = true});
  REQUIRE_FALSE(evacuated(bench).empty());
  for (const char* vm : {"db1", "web"})
    for (const HostId& host : {bench.pool.vms.at(vm_id(vm)).actor.host(), kThird})
      bench.pool.inventory.observe(host, {.vm = vm_id(vm), .state = ports::DomainState::running},
                                   true);
  CHECK(evacuated(bench).empty());
}

TEST_CASE("rules: labels: 32 VMs can be together, and any number apart") {
  RuleGroups rules;
  for (int n = 0; n < 100; ++n)
    rules.set(vm_id(std::to_string(n)), "vm", {"together=a", "apart=b"});
  CHECK(rules.all().at(0).vms.size() == 32);
  CHECK(rules.all().at(1).vms.size() == 100);
  CHECK(rules.over_limit({"together=a"}));
  CHECK_FALSE(rules.over_limit({"apart=b"}));
}

TEST_CASE("rules: labels: each label of a VM counts, up to 256 different ones in a pool") {
  RuleGroups rules;
  std::vector<std::string> labels;
  for (int n = 0; n < 256; ++n)
    labels.push_back("apart=g" + std::to_string(n));
  rules.set(vm_id("first"), "first", labels);
  CHECK(rules.all().size() == 256);
  CHECK_FALSE(rules.over_limit(labels));
  rules.set(vm_id("late"), "late", {"hosts=h1"});
  CHECK(rules.over_limit({"hosts=h1"}).value_or("").contains("at most 256"));
  rules.remove(vm_id("first"));
  rules.set(vm_id("late"), "late", {"hosts=h1"});
  CHECK_FALSE(rules.over_limit({"hosts=h1"}));
}

TEST_CASE("rules: at_most: of many VMs on one host, all but the first ones break the rule") {
  Bench bench = pool_with({.vms = {"db*"}, .at_most = 3});
  for (int n = 3; n <= 9; ++n)
    bench.vm("db" + std::to_string(n), kFirst, 10);
  for (int n = 1; n <= 9; ++n)
    CHECK(broken_rule(bench.pool, vm_id("db" + std::to_string(n)), {}).has_value() == (n > 3));
}
