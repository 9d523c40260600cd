// Reading back what fields() wrote: strict, since it comes from outside.
#include <doctest/doctest.h>

#include <climits>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "tests/actors/dice.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

Json plan_json() {
  return to_json(HostConfig{.name = {"wh1"}, .role = Role::warehouse, .libvirt_uri = "test:///x"});
}

template <class T>
bool reads(const Json& json) {
  T value{};
  return from_json_text(json.dump(), value);
}

Json changed(Json json, const char* key, Json value) {
  json[key] = std::move(value);
  return json;
}

/// A snapshot of a pool in the middle of all kinds of things.
const Json& real_snapshot() {
  static const Json kSnapshot = [] {
    World world = paper_world(3, 2, 60s);
    world.add("c", "wh1");
    make_active(world);
    world.load("c", 900);
    REQUIRE(world.run_until([&] { return world.migrating("c"); }));
    world.load("a", 100);
    REQUIRE(world.run_until([&] { return world.leaves("a"); }, 60s));
    return Json::parse(world.reconciler().snapshot());
  }();
  return kSnapshot;
}

/// All values of a tree, the root left out.
void list_all(Json& node, std::vector<Json*>& out) {
  if (!node.is_structured()) return;
  for (Json& child : node) {
    out.push_back(&child);
    list_all(child, out);
  }
}

Json any_scalar(Dice& dice) {
  const std::vector<Json> all{
      nullptr,       true,           -1,         0,         1,          2,
      100,           30'000,         1.5,        "",        "wh1",      "s1",
      "a",           "parked",       "moving",   LLONG_MAX, ULLONG_MAX, LLONG_MIN,
      Json::array(), Json::object(), "departing"};
  return dice.pick(all);
}

void mutate(Json& tree, Dice& dice) {
  std::vector<Json*> all;
  list_all(tree, all);
  Json& node = *dice.pick(all);
  switch (dice.roll(4)) {
    case 0: node = Json{any_scalar(dice)}[0]; return;
    case 1:
      if (node.is_object() && !node.empty()) node.erase(node.begin());
      return;
    case 2:
      if (node.is_array() && !node.empty()) node.push_back(Json(node[0]));
      if (node.is_object()) node["surprise"] = 1;
      return;
    default: node = Json(*dice.pick(all)); return;
  }
}

/// The likely kinds of damage: another value of the same kind.
void mutate_gently(Json& tree, Dice& dice) {
  std::vector<Json*> all;
  list_all(tree, all);
  Json& node = *dice.pick(all);
  for (int i = 0; i < 50; ++i) {
    const Json other = *dice.pick(all);
    if (other.type() != node.type() || other.is_structured()) continue;
    node = other;
    return;
  }
}

/// Whether it was taken for a reconciler; then it has run for a hundred ticks.
bool runs(const Json& snapshot) {
  auto reconciler = Reconciler::restore(snapshot.dump());
  if (!reconciler.ok()) return false;
  const std::unique_ptr<Reconciler> live = std::move(reconciler).value();
  for (int i = 1; i <= 100; ++i)
    live->turn(reactor::Instant{1h + i * 100ms}, {input::Ticked{}});
  return true;
}

}  // namespace

TEST_CASE("fields: what was written is read back") {
  HostConfig plan;
  REQUIRE(from_json_text(plan_json().dump(), plan));
  CHECK(plan.name == HostId{"wh1"});
  CHECK(plan.role == Role::warehouse);
  CHECK(to_json(plan) == plan_json());
}

TEST_CASE("fields: a key missing, or no object at all: malformed; one too many: passed over") {
  Json missing = plan_json();
  missing.erase("role");
  CHECK_FALSE(reads<HostConfig>(missing));
  CHECK(reads<HostConfig>(changed(plan_json(), "colour", "red")));
  for (const Json& other : {Json{}, Json(3), Json("x"), Json::array(), Json::object()})
    CHECK_FALSE(reads<HostConfig>(other));
}

TEST_CASE("fields: a value of the wrong type: malformed") {
  for (const char* key : {"name", "role", "may_sleep", "verify", "libvirt_uri"})
    for (const Json& wrong : {Json{}, Json(3), Json(1.5), Json::array(), Json::object()})
      CHECK_FALSE(reads<HostConfig>(changed(plan_json(), key, wrong)));
  CHECK_FALSE(reads<HostConfig>(changed(plan_json(), "may_sleep", "true")));
  CHECK_FALSE(reads<HostConfig>(changed(plan_json(), "role", "storehouse")));
}

TEST_CASE("fields: numbers: whole, in the type's range, no more than any sum of ours can bear") {
  CHECK(reads<std::int32_t>(Json(INT_MAX)));
  CHECK_FALSE(reads<std::int32_t>(Json(INT_MAX + 1LL)));
  CHECK_FALSE(reads<std::int64_t>(Json(1.0)));
  CHECK_FALSE(reads<std::int64_t>(Json(ULLONG_MAX)));
  CHECK_FALSE(reads<std::int64_t>(Json(LLONG_MIN)));
  CHECK(reads<Kib>(Json(1'000'000'000'000'000)));
  CHECK_FALSE(reads<Kib>(Json(1'000'000'000'000'001)));
  CHECK_FALSE(reads<Mcores>(Json(-1)));
  CHECK(reads<Duration>(Json(-1)));
  CHECK_FALSE(reads<Duration>(Json(LLONG_MAX)));
}

TEST_CASE("fields: optional: left out when there is none; null is no value") {
  const Reason reason{.code = ReasonCode::started};
  CHECK_FALSE(to_json(reason).contains("clears_at"));
  CHECK_FALSE(reads<Reason>(changed(to_json(reason), "clears_at", nullptr)));
}

TEST_CASE("fields: a set has no item twice, and an array has exactly its size") {
  std::set<HostId> hosts{HostId{"old"}};
  REQUIRE(from_json_text(R"(["b","a"])", hosts));
  CHECK(json_text(hosts) == R"(["a","b"])");
  CHECK_FALSE(from_json_text(R"(["a","a"])", hosts));
  std::array<Duration, 2> times{};
  REQUIRE(from_json_text("[2,-1]", times));
  CHECK(json_text(times) == "[2,-1]");
  for (const char* wrong : {"[1]", "[1,2,3]", "[1,true]", R"({"1":2})", "[1,2]x"})
    CHECK_FALSE(from_json_text(wrong, times));
}

TEST_CASE("fields: an unknown key is skipped, however deep its value is") {
  const std::string deep = std::string(100'000, '[') + std::string(100'000, ']');
  HostConfig plan;
  REQUIRE(from_json_text("{\"x\":" + deep + "," + plan_json().dump().substr(1), plan));
  CHECK(to_json(plan) == plan_json());
}

TEST_CASE("fields: variants: the kind picks the reader; a kind nobody knows is malformed") {
  const Input input = input::WakeDone{{"s1"}, 2, std::nullopt};
  const Json json = to_json(input);
  CHECK(json["kind"] == "wake_done");
  CHECK(reads<Input>(json));
  CHECK_FALSE(reads<Input>(changed(json, "kind", "power")));
  CHECK_FALSE(reads<Input>(changed(json, "kind", "surprise")));
  CHECK_FALSE(reads<Input>(changed(json, "kind", 3)));
}

TEST_CASE("fields: text: cut short, nested deeply, or no UTF-8: malformed") {
  for (const std::string& text : {std::string{"{\"name\":"}, std::string(100'000, '['),
                                  std::string{"\"\xff\""}, std::string{}}) {
    HostConfig plan;
    CHECK_FALSE(from_json_text(text, plan));
  }
}

TEST_CASE("fields: a snapshot with every value left out in turn: malformed, or a reconciler") {
  std::vector<Json*> all;
  Json whole = real_snapshot();
  list_all(whole, all);
  REQUIRE(runs(real_snapshot()));
  for (std::size_t i = 0; i < all.size(); ++i) {
    Json damaged = real_snapshot();
    std::vector<Json*> nodes;
    list_all(damaged, nodes);
    *nodes[i] = nullptr;
    REQUIRE_FALSE(runs(damaged));
  }
}

TEST_CASE("fields: snapshots damaged at random: malformed, or a reconciler that runs") {
  int taken = 0;
  for (std::uint64_t seed = 0; seed < 2'000; ++seed) {
    CAPTURE(seed);
    Dice dice{seed};
    Json damaged = real_snapshot();
    for (std::int64_t i = dice.roll(3); i >= 0; --i)
      seed % 3 ? mutate_gently(damaged, dice) : mutate(damaged, dice);
    taken += runs(damaged) ? 1 : 0;
  }
  CHECK(taken > 100);
}
