#include "reactor/cached_map.h"

#include <doctest/doctest.h>

#include "reactor/random.h"

namespace {

enum class Colliding {};
std::uint64_t hash_of(Colliding key) {
  return static_cast<std::uint64_t>(key) / 2;
}

}  // namespace

TEST_CASE("cached map: answers like a std::map, also after it was moved or its tree was changed") {
  reactor::Random random{1};
  reactor::CachedMap<Colliding, int> cached;
  std::map<Colliding, int> plain;
  for (int step = 0; step < 2'000; ++step) {
    const auto key = static_cast<Colliding>(random.between(0, 20));
    if (random.chance(300)) cached[key] = plain[key] = step;
    if (random.chance(300)) {
      plain.erase(key);
      random.chance(900) ? cached.erase(key) : void(cached.tree().erase(key));
    }
    if (random.chance(10)) cached = reactor::CachedMap<Colliding, int>{std::move(cached)};
    REQUIRE(cached.contains(key) == plain.contains(key));
    if (plain.contains(key)) REQUIRE(cached.at(key) == plain.at(key));
  }
}
