#include "actors/base/reason.h"

#include <doctest/doctest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "actors/base/json.h"
#include "tests/actors/snapshot.h"

using namespace actors;

namespace {

constexpr std::size_t kCodes = static_cast<std::size_t>(ReasonCode::dry_run_only) + 1;

/// The slots of a code's text: "0m", "1n VM", "about", ...
std::vector<std::string> slots(ReasonCode code) {
  std::vector<std::string> out;
  const std::string text{text_of(code).text};
  for (std::size_t open = text.find('{'); open != text.npos; open = text.find('{', open + 1))
    out.push_back(text.substr(open + 1, text.find('}', open) - open - 1));
  return out;
}

bool is_text(const std::string& slot) {
  return slot == "about" || slot == "detail" || slot == "words" || slot == "vm";
}

std::set<int> numbers(ReasonCode code) {
  std::set<int> out;
  for (const std::string& slot : slots(code))
    if (!is_text(slot)) out.insert(slot[0] - '0');
  return out;
}

}  // namespace

TEST_CASE("reason: every code has a name of its own and a text") {
  std::set<std::string_view> seen;
  for (std::size_t i = 0; i < kCodes; ++i) {
    const ReasonText& text = text_of(static_cast<ReasonCode>(i));
    CHECK_FALSE(text.name.empty());
    CHECK_FALSE(text.text.empty());
    CHECK(!text.name.contains(' '));
    CHECK(seen.insert(text.name).second);
  }
}

TEST_CASE("reason: every slot of a text is one that to_text knows, values without a gap") {
  for (std::size_t i = 0; i < kCodes; ++i) {
    const auto code = static_cast<ReasonCode>(i);
    CAPTURE(text_of(code).name);
    for (const std::string& slot : slots(code)) {
      const bool number = slot.size() >= 2 && slot[0] >= '0' && slot[0] <= '9' &&
                          std::string_view{"mkdnpwj"}.contains(slot[1]);
      const bool noun = slot.size() == 2 || slot[2] == ' ';
      CHECK(((number && noun) || is_text(slot)));
    }
    const std::set<int> used = numbers(code);
    CHECK((used.empty() || *used.rbegin() + 1 == static_cast<int>(used.size())));
  }
}

TEST_CASE("reason: text: every value in its unit") {
  const Reason overloaded{
      .code = ReasonCode::host_overloaded, .values = {93, 10'000, 90, 814}, .about = "wh1"};
  CHECK(to_text(overloaded) ==
        "wh1 is overloaded: 93 % for 10.0 s (limit 90 %); this VM uses 0.81 cores and leaves");
  const Reason full{.code = ReasonCode::memory_does_not_fit,
                    .values = {4 * 1024 * 1024, 0, 512, 4 * 1024 * 1024},
                    .about = "wh1"};
  CHECK(to_text(full) ==
        "not enough memory on wh1: 4096 MiB in use or given to its VMs, 0 KiB reserved, 512 KiB "
        "needed, "
        "limit 4096 MiB");
}

TEST_CASE("reason: text: one VM, two VMs") {
  CHECK(to_text({.code = ReasonCode::host_needed, .values = {1}}) == "needed by 1 VM");
  CHECK(to_text({.code = ReasonCode::host_needed, .values = {2}}) == "needed by 2 VMs");
}

TEST_CASE("reason: text: a value that is missing shows, and breaks nothing") {
  CHECK(to_text({.code = ReasonCode::host_needed}) == "needed by ? VM");
}

TEST_CASE("reason: text: without a detail nothing is left of its place at the end") {
  CHECK(to_text({.code = ReasonCode::event_received, .about = "h1"}) == "h1 reports");
  CHECK(to_text({.code = ReasonCode::vm_restarted, .about = "h1"}) ==
        "started again on h1; its memory is lost");
}

TEST_CASE("reason: text: braces of a foreign party stand as they are") {
  const Reason said{.code = ReasonCode::event_received, .about = "h1", .detail = "{0m} {about} {"};
  CHECK(to_text(said) == "h1 reports: {0m} {about} {");
}

TEST_CASE("reason: JSON: what was written is read back, for every code") {
  for (std::size_t i = 0; i < kCodes; ++i) {
    Reason reason{.code = static_cast<ReasonCode>(i), .values = {1, -2}, .about = "wh1"};
    CHECK(restored(reason) == reason);
    reason.clears_at = reactor::Instant{reactor::Duration{99}};
    reason.detail = "said so";
    CHECK(restored(reason) == reason);
  }
}

TEST_CASE("reason: JSON: a code nobody knows is malformed") {
  Json json = to_json(Reason{});
  json["code"] = "because";
  Reason reason;
  CHECK_FALSE(from_json_text(json.dump(), reason));
}
