// The example, the reference, and the names of earlier versions.
#include <doctest/doctest.h>

#include "drivers/config/old_names.h"
#include "drivers/config/table.h"
#include "reactor/fd.h"
#include "tests/config/example.h"

using namespace drivers::config;

namespace {

std::string shipped(const std::string& path) {
  const auto text = reactor::read_file(NEMURI_SOURCE_DIR "/" + path, 1 << 20);
  REQUIRE(text.ok());
  return text.value();
}

Loaded accepted(const std::string& text) {
  const auto result = read(text);
  if (const auto* faults = std::get_if<Faults>(&result)) FAIL(to_text(*faults, "conf.yaml"));
  return std::get<Loaded>(result);
}

std::string changed_by(const std::string& text) {
  std::string out;
  for (const Change& change : difference(accepted(kHosts), accepted(text + "\n" + kHosts)))
    out += change.text + ";";
  return out;
}

std::string warnings_of(const std::string& text) {
  return to_text(accepted(text + "\n" + kHosts).warnings, "f");
}

}  // namespace

TEST_CASE("conf.yaml: the example is short, and loads without warnings") {
  const std::string text = shipped("conf.yaml");
  CHECK(std::ranges::count(text, '\n') <= 100);
  CHECK(accepted(text).warnings.empty());
}

TEST_CASE("docs/settings.md: it is up to date") {
  const bool current = shipped("docs/settings.md") == reference();
  CHECK_MESSAGE(current, "type: build/nemuri settings >docs/settings.md");
}

TEST_CASE("docs/settings.md: it names every setting, and old names lead to settings that exist") {
  Loaded unused;
  const Table table = settings_table(unused);
  const std::string page = reference();
  for (const Setting& setting : table)
    CHECK_MESSAGE(page.find(setting.key + "`") != page.npos, setting.key);
  for (const OldName& old : old_names())
    for (const std::string& key : old.now)
      CHECK_MESSAGE(std::ranges::count(table, key, &Setting::key) == 1, key);
}

TEST_CASE("old names: a split setting sets both new ones, and the warning names them") {
  const std::string old = "power: {after_hand: 1m}";
  CHECK(changed_by(old) == "hold.manual: 10m -> 1m;power.manual_grace: 10m -> 1m;");
  CHECK(warnings_of(old) ==
        "f:1:9: power.after_hand: is an old name; write power.manual_grace and hold.manual");
}

TEST_CASE("old names: the new name wins, before or after the old one") {
  CHECK(changed_by("hold: {server: 1m, default: 2m}") == "hold.default: 20s -> 2m;");
  CHECK(changed_by("hold: {default: 2m, server: 1m}") == "hold.default: 20s -> 2m;");
}

TEST_CASE("old names: threshold and margin admit the same load as before") {
  const std::string margin = "warehouse: {admission_margin: 20%}\n";
  CHECK(changed_by("distribution: {threshold: 70%}") ==
        "paper2011.overload_threshold: 90% -> 70%;admission.max_cpu: 85% -> 65%;");
  CHECK(changed_by(margin) == "admission.max_cpu: 85% -> 70%;");
  CHECK(changed_by(margin + "admission: {max_cpu: 60%}") == "admission.max_cpu: 85% -> 60%;");
  CHECK(warnings_of(margin + "distribution: {threshold: 70%}").ends_with("max_cpu to 50%"));
}

TEST_CASE("old names: an internal setting is accepted with a warning") {
  CHECK(warnings_of("window_cover: 60%") ==
        "f:1:1: window_cover: is no longer supported; remove it");
}

TEST_CASE("old names: `limit` of a wake method is its timeout") {
  const std::string host =
      kHosts + "  - {name: h, role: server, wake: [{amt: {url: 'http://b', password_file: x, ";
  const Loaded old = accepted(host + "limit: 7s}}]}");
  CHECK(difference(old, accepted(host + "timeout: 7s}}]}")).empty());
  CHECK(old.warnings.size() == 1);
}
