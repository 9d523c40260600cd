// Commands change single values of conf.yaml, and leave all other text as it is.
#include "drivers/config/edit.h"

#include <doctest/doctest.h>

namespace {

std::string edited(const std::string& text, const std::string& section,
                   const std::map<std::string, std::string>& values) {
  const auto out = drivers::config::with_values(text, section, values);
  return out.ok() ? out.value() : "refused: " + out.error().detail;
}

std::string in_dry_run(const std::string& text) {
  return edited(text, "", {{"dry_run", "true"}});
}

std::string with_login(const std::string& text) {
  return edited(text, "bmc", {{"user", "ops"}});
}

std::string without_login(const std::string& text) {
  return edited(text, "bmc", {{"user", ""}});
}

}  // namespace

TEST_CASE("edit: a value changes in its place") {
  CHECK(in_dry_run("# why\ndry_run: no  # for now\npool: p\n") ==
        "# why\ndry_run: true  # for now\npool: p\n");
  CHECK(in_dry_run("\xef\xbb\xbf  'dry_run' : \"false\"\r\n") ==
        "\xef\xbb\xbf  'dry_run' : true\r\n");
  CHECK(in_dry_run(R"({"pool":"p","dry_run":false})") == R"({"pool":"p","dry_run":true})");
  CHECK(with_login("bmc: {user: root}\n") == "bmc: {user: \"ops\"}\n");
  CHECK(edited("bmc:\n  user: root\n", "bmc", {{"user", "a #b"}}) == "bmc:\n  user: \"a #b\"\n");
}

TEST_CASE("edit: a new key fits the style of the file") {
  CHECK(in_dry_run("pool: p") == "pool: p\ndry_run: true\n");
  CHECK(in_dry_run("   pool: p\r\n") == "   pool: p\r\n   dry_run: true\r\n");
  CHECK(in_dry_run("---\npool: p\n...\n") == "---\npool: p\ndry_run: true\n...\n");
  CHECK(in_dry_run(R"({"pool": "p"})") == R"({"dry_run": true, "pool": "p"})");
  CHECK(in_dry_run("{\n\t\"pool\": \"p\"\n}\n") ==
        "{\n\t\"dry_run\": true,\n\t\"pool\": \"p\"\n}\n");
}

TEST_CASE("edit: a new key in a section, which may be new or empty") {
  CHECK(with_login("bmc:  # ours\n    a: b\n") == "bmc:  # ours\n    user: ops\n    a: b\n");
  CHECK(with_login("bmc:\n#  a: b\npool: p\n") == "bmc:\n  user: ops\n#  a: b\npool: p\n");
  CHECK(with_login(" pool: p\n") == " pool: p\n bmc:\n   user: ops\n");
  CHECK(with_login("bmc: {}\n") == "bmc: {\"user\": \"ops\"}\n");
  CHECK(with_login(R"({"pool": "p"})") == R"({"bmc": {"user": "ops"}, "pool": "p"})");
}

TEST_CASE("edit: an empty value removes its key") {
  CHECK(without_login("bmc:\n  user: ops\n  a: b\n") == "bmc:\n  a: b\n");
  CHECK(without_login("bmc: {user: ops, a: b}") == "bmc: {a: b}");
  CHECK(without_login(R"({"bmc": {"a": "b", "user": "ops"}})") == R"({"bmc": {"a": "b"}})");
  CHECK(without_login("user: other\n") == "user: other\n");
}

TEST_CASE("edit: a change that would be wrong, or would touch another value, is refused") {
  const std::string cannot = "refused: nemuri cannot edit dry_run";
  CHECK(in_dry_run("a: &no false\ndry_run: *no\n").starts_with(cannot));
  CHECK(in_dry_run("dry_run: &no false\na: *no\n").starts_with(cannot));
  CHECK(in_dry_run("  pool: p\ndry_run: false\n").starts_with("refused: line 2 has a second"));
}
