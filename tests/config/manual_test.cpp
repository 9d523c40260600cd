// The example and the reference.
#include <doctest/doctest.h>

#include "drivers/config/table.h"
#include "reactor/fd.h"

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

}  // namespace

TEST_CASE("conf.yaml: the example is short, and loads") {
  const std::string text = shipped("conf.yaml");
  CHECK(std::ranges::count(text, '\n') <= 100);
  CHECK_FALSE(accepted(text).settings.pool.empty());
}

TEST_CASE("docs/settings.md: it is up to date") {
  const bool current = shipped("docs/settings.md") == reference();
  CHECK_MESSAGE(current, "type: build/nemuri settings >docs/settings.md");
}

TEST_CASE("docs/settings.md: it names every setting that has a help text") {
  Loaded unused;
  const Table table = settings_table(unused);
  const std::string page = reference();
  for (const Setting& setting : table)
    if (!setting.help.empty()) CHECK_MESSAGE(page.contains(setting.key + "`"), setting.key);
}
