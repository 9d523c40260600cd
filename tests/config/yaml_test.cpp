// conf.yaml as people and their tools write it: nemuri reads each line, or says why it cannot.
#include <doctest/doctest.h>
#include <fmt/format.h>

#include <fstream>

#include "drivers/config/config.h"
#include "drivers/config/members.h"
#include "tests/config/example.h"
#include "tests/temp_folder.h"

using namespace drivers::config;

namespace {

std::string faults_of(const std::string& text) {
  const auto result = read(text);
  const auto* faults = std::get_if<Faults>(&result);
  return faults != nullptr ? to_text(*faults, "f") : "";
}

Loaded loaded(const std::string& text) {
  REQUIRE(faults_of(text) == "");
  return std::get<Loaded>(read(text));
}

void check_begins(const std::string& text, const std::string& beginning) {
  CHECK(text.substr(0, beginning.size()) == beginning);
}

std::string with_line_ends(const std::string& text, const std::string& end) {
  std::string out;
  for (const char c : text)
    out += c == '\n' ? end : std::string{c};
  return out;
}

const std::string kOneHost = "hosts: [{name: rack7, may_sleep: false}]\n";

}  // namespace

TEST_CASE("yaml: each way to save the same settings gives the same result") {
  const std::string plain = "# our pool\n" + kOneHost + "dry_run: true\nexclude: [dns]\n";
  const std::string json =
      "{\n\t\"hosts\": [{\"name\": \"rack7\", \"may_sleep\": false}],\n"
      "\t\"dry_run\": true,\n\t\"exclude\": [\"dns\"]\n}";
  for (const std::string& text :
       {"\xef\xbb\xbf" + plain, with_line_ends(plain, "\r\n"), with_line_ends(plain, "\r"),
        with_line_ends(plain, "\n    "), json, "%YAML 1.2\n---\n" + plain + "...\n",
        plain + "---\n# nothing yet\n", "# B\xfcro\n" + plain,
        "# \U0001F469\u200D\U0001F527\n" + plain, plain + "power:\n#  failover_hosts: 2\n",
        plain + "rules:\n# - {vms: [a], at_most: 1}\nmeters:\n"}) {
    CAPTURE(text);
    const Loaded config = loaded(text);
    CHECK(config.settings.dry_run);
    CHECK(config.settings.excluded == std::vector<std::string>{"dns"});
    CHECK(difference(loaded(plain), config).empty());
  }
}

TEST_CASE("yaml: the words for true and false") {
  for (const char* word : {"yes", "on", "True", "TRUE"})
    CHECK(loaded(kOneHost + "dry_run: " + word).settings.dry_run);
  for (const char* word : {"no", "Off", "False"})
    CHECK_FALSE(loaded(kOneHost + "energy: {bmc: " + word + "}").drivers.energy.bmc);
}

TEST_CASE("yaml: text that yaml-cpp alone would drop is a fault with its line") {
  const std::string second = ":1: has a second document";
  check_begins(faults_of("   pool: p\n   " + kOneHost + "dry_run: true\n"), "f:3" + second);
  check_begins(faults_of("{" + kOneHost + "}\ndry_run: true\n"), "f:3" + second);
  check_begins(faults_of(kOneHost + "---\n---\ndry_run: true\n"), "f:2" + second);
  check_begins(faults_of("---\n---\n" + kOneHost), "f:2" + second);
  check_begins(faults_of(kOneHost + "%off\ndry_run: true\n"), "f:3" + second);
  CHECK(faults_of(kOneHost + "exclude:\n  - \"dns\ndry_run: true\n").ends_with("is never closed"));
  check_begins(faults_of(kOneHost + "exclude: [!web dns]\n"), "f:2:11: has a tag");
  check_begins(faults_of(kOneHost + "# lost" + std::string(64, '\0')), "f:2:1: has a zero byte");
}

TEST_CASE("yaml: a stray comma is a fault, and no endless loop") {
  CHECK(faults_of(", " + kOneHost) == "f:1:1: is not valid YAML: remove this comma");
  CHECK(faults_of("{" + kOneHost + "},\n") == "f:2:2: is not valid YAML: remove this comma");
}

TEST_CASE("yaml: what comes along when text is copied from a web page is named") {
  CHECK(faults_of("pool: p\ndry_run:\u00a0true\n\n" + kOneHost)
            .contains("line 2 has a no-break space"));
  CHECK(faults_of("```yaml\n" + kOneHost + "```\n").ends_with("remove this line of Markdown"));
}

TEST_CASE("yaml: merge keys: the map's own keys win, and then the first source") {
  const auto hosts = loaded(
                         "hosts:\n"
                         "  - &old {name: r1, may_sleep: false, labels: [gen8]}\n"
                         "  - &new {labels: [gen10], <<: *old, name: r2}\n"
                         "  - {name: r3, <<: [*new, *old]}\n")
                         .settings.hosts;
  REQUIRE(hosts.size() == 3);
  CHECK(hosts[0].labels == std::vector<std::string>{"gen8"});
  CHECK(hosts[2].name.text == "r3");
  CHECK(hosts[2].labels == std::vector<std::string>{"gen10"});
  CHECK_FALSE(hosts[2].may_sleep);
  check_begins(faults_of(kOneHost + "power: {<<: 3}"), "f:2:9: has a merge key << that names no");
  check_begins(faults_of(kOneHost + "power: {<<: {}, <<: {}}"),
               "f:2:9: has the merge key << twice");
  check_begins(faults_of(kOneHost + "<<: {pool: a, pool: b}"), "f:2:15: pool: is given twice");
}

TEST_CASE("yaml: aliases that would need much time or stack are refused") {
  std::string wide = "k0: &k0 [x]\n", deep = wide;
  for (int i = 1; i < 200; ++i) {
    wide += fmt::format("k{0}: &k{0} [*k{1}, *k{1}, *k{1}]\n", i, i - 1);
    deep += fmt::format("k{0}: &k{0} [*k{1}]\n", i, i - 1);
  }
  CHECK(faults_of(wide).contains("aliases that repeat more than 4 MiB"));
  CHECK(faults_of(deep).contains("more than 100 levels"));
  check_begins(faults_of("power: &p {<<: *p}"), "f:1:16: has an alias inside of the part");
}

TEST_CASE("yaml: a contradiction is found among thousands of rules") {
  std::string text = kHosts + "rules:\n";
  for (int i = 0; i < 3'000; ++i)
    text += fmt::format("  - {{vms: [a{0}, b{0}], at_most: 1}}\n", i);
  check_begins(faults_of(text + "  - {vms: [a4, b4], together: true}\n"),
               "f:3005:21: rules[3001].together: contradicts at_most in rules[5]");
}

TEST_CASE("yaml: the controller of a file with a second document can still be found") {
  const TempFolder folder;
  std::ofstream{folder.file("conf.yaml")} << "  state_dir: /srv/pool\ndry_run: true\n";
  CHECK(load_leniently(folder.file("conf.yaml"))->drivers.state_dir == "/srv/pool");
}

TEST_CASE("warnings: a harmless mistake is named, and the settings count") {
  const auto warnings = [](const std::string& text) { return to_text(loaded(text).warnings, "f"); };
  CHECK(warnings(kOneHost + "energy: {idle: 280W, full: 510W, price: 1450 IDR}") == "");
  CHECK(warnings(kOneHost + "exclude: [Windows 11]") == "");
  CHECK(warnings(kOneHost + "exclude:\n  - router\n   - db1\n")
            .contains("'router - db1' counts as one"));
  CHECK(warnings(kOneHost + "energy: {idle: 280W}") ==
        "f:2:10: energy.idle: the idle power of 280W is above the full power of 250W, so the "
        "estimates of energy are wrong; write both `idle` and `full`");
  check_begins(warnings("hosts: [{name: r, may_sleep: false, energy: {full: 60W}}]"),
               "f:1:46: hosts.r.energy.full: the idle power of 100W is above");
  const std::string price = kOneHost + "energy: {price: 2 450 COP}";
  check_begins(warnings(price), "f:2:10: energy.price: '2 450 COP' is not a price");
  CHECK(loaded(price).drivers.energy.price.empty());
}

TEST_CASE("warnings: a damaged file of a host that has joined is named") {
  const TempFolder folder;
  std::filesystem::create_directory(folder.file("hosts"));
  const std::string file = member_file(folder.path, "rack9");
  std::ofstream{file} << R"({"address": "10.4)";
  const auto result = load_text(kOneHost + "state_dir: " + folder.path.string());
  check_begins(to_text(std::get<Loaded>(result).warnings, "f"),
               "f: hosts: " + file + " is ignored: the file is damaged");
}
