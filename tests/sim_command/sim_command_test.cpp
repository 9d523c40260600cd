// `nemuri sim` as people use it: through the program, its exit codes, its words and its files.
#include <doctest/doctest.h>
#include <sys/wait.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

namespace {

namespace fs = std::filesystem;
using Json = nlohmann::json;

const std::string kScenarios = NEMURI_SOURCE_DIR "/tests/scenarios/";

std::string text_of(const fs::path& file) {
  std::ifstream in{file};
  std::stringstream out;
  out << in.rdbuf();
  return out.str();
}

struct Ended {
  int code = -1;
  std::string out, errors;
};

/// A folder of its own, gone at its end, and the program run in it.
class Workspace {
 public:
  Workspace() {
    std::string name = (fs::temp_directory_path() / "nemuri-sim-XXXXXX").string();
    REQUIRE(::mkdtemp(name.data()) != nullptr);
    path_ = name;
  }
  ~Workspace() { fs::remove_all(path_); }
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  Ended run(const std::string& words, const std::string& environment = "") const {
    const std::string there = "cd " + path_.string() + " && " + environment +
                              " " NEMURI_BINARY " " + words + " >stdout 2>stderr </dev/null";
    const int status = std::system(there.c_str());
    return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, text_of(path_ / "stdout"),
            text_of(path_ / "stderr")};
  }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream{path_ / name} << text;
  }
  std::string read(const std::string& name) const { return text_of(path_ / name); }
  bool has(const std::string& name) const { return fs::exists(path_ / name); }
  Json runs(const std::string& folder) const {
    return Json::parse(read(folder + "/summary.json")).at("runs");
  }

 private:
  fs::path path_;
};

// Short, small, with a distribution and a return in it.
constexpr const char* kSmall = R"(
seed: 5
length: 120s
link: {bandwidth_mb_s: 100, setup: 1s, downtime: 200ms}
hosts:
  - {name: wh, role: warehouse, cores: 1, memory: 8GiB, overhead: 10%}
  - {name: s1, role: server, cores: 1, memory: 8GiB, overhead: 10%, asleep: true, verify: command}
vms:
  - {name: busy, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 80%}, {at: 60s, cpu: 10%}]}
  - {name: calm, on: wh, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}
)";

TEST_CASE("sim: a run leaves a table, a summary, its seconds, a journal and a report") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const Ended ended = workspace.run("sim small.yaml --out result");
  INFO(ended.errors);
  REQUIRE(ended.code == 0);
  CHECK(ended.errors == "");
  for (const char* word : {"no consolidation", "ideal", "postcopy", "energy (Ws)", "saved (%)",
                           "SLATAH (%)", "PDM (%)"})
    CHECK(ended.out.contains(word));
  const Json runs = workspace.runs("result");
  REQUIRE(runs.size() == 1);
  const std::vector<std::string> keys{"seed",
                                      "policy",
                                      "migration",
                                      "energy_j",
                                      "saved_pct",
                                      "eliminated_pct",
                                      "lost_cpu_s",
                                      "migrations",
                                      "postcopies",
                                      "postcopy_s",
                                      "hosts_on_mean",
                                      "downtime_ms_p99",
                                      "slatah_pct",
                                      "pdm_pct",
                                      "wakes",
                                      "useless_wakes",
                                      "max_cycles_per_day",
                                      "vms_killed",
                                      "memory_shortages",
                                      "memory_short_pct",
                                      "worst_stall_pct",
                                      "swap_written_gib"};
  CHECK(runs[0].size() == keys.size());
  for (const std::string& key : keys)
    CHECK(runs[0].contains(key));
  CHECK(runs[0]["seed"] == 5);
  CHECK(runs[0]["policy"] == "paper2011");
  CHECK(runs[0]["migration"] == "postcopy");
  CHECK(runs[0]["migrations"] == 2);
  CHECK(runs[0]["downtime_ms_p99"] == 200);
  CHECK(runs[0]["energy_j"].get<double>() > 0);
  CHECK(runs[0]["slatah_pct"].get<double>() > 0);
  CHECK(runs[0]["pdm_pct"].get<double>() > 0);
  const std::string seconds = workspace.read("result/seconds.csv");
  CHECK(std::ranges::count(seconds, '\n') == 122);
  CHECK(seconds.substr(0, seconds.find('\n')) ==
        "t_s,hosts_on,watts,load_cores,lost_cpu_s,migrations");
  CHECK(workspace.read("result/report.html").contains("</html>"));
}

TEST_CASE("sim: `nemuri replay` agrees with the journal") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out result").code == 0);
  const Ended replay = workspace.run("replay --file result/journal.ndjson");
  INFO(replay.errors << replay.out);
  CHECK(replay.code == 0);
  CHECK(replay.out.contains("identical"));
  CHECK(!replay.out.contains("skipped"));
}

struct WhatIf {
  int migrations = -1;
  double hosts_on = 0, watt_hours = 0, off_pct = 100;
};

/// Reads the first table of `replay --what-if`.
WhatIf simulated_again(const Workspace& workspace) {
  const Ended ended = workspace.run("replay --file result/journal.ndjson --what-if");
  REQUIRE_MESSAGE(ended.code == 0, ended.errors);
  const std::string name = "simulated with the recorded settings";
  std::istringstream row{ended.out.substr(ended.out.find(name) + name.size())};
  WhatIf out;
  row >> out.watt_hours >> out.hosts_on >> out.migrations;
  const std::string is = "the simulation is ";
  if (const auto at = ended.out.find(is); at != std::string::npos)
    out.off_pct = std::stod(ended.out.substr(at + is.size()));
  return out;
}

TEST_CASE("sim: the simulation of a recorded run is close to that run") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out result").code == 0);
  const auto then = workspace.runs("result")[0];
  const WhatIf now = simulated_again(workspace);
  CHECK(then["migrations"] == now.migrations);
  CHECK(now.off_pct <= 3);
  CHECK(std::abs(now.hosts_on / then["hosts_on_mean"].get<double>() - 1) < 0.1);
}

TEST_CASE("sim: a recorded run with other settings") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out result").code == 0);
  const std::string what_if = "replay --file result/journal.ndjson --what-if";
  const Ended ended = workspace.run(what_if + " --set window=5s --set migration.mode=precopy");
  INFO(ended.out << ended.errors);
  CHECK(ended.code == 0);
  CHECK(ended.out.contains("simulated with yours"));
  const Ended never = workspace.run(what_if + " --set 'exclude=[busy, calm]'");
  INFO(never.out << never.errors);
  CHECK(never.out.contains("Moves that your settings would not make: 2"));
  CHECK(never.out.contains("busy  wh -> "));
  const Ended wrong = workspace.run(what_if + " --set windw=5s");
  CHECK(wrong.code == 2);
  CHECK(wrong.out.empty());
}

TEST_CASE("sim: a what-if of memory.reclaim assumes the swap that the hosts do not have yet") {
  const Workspace workspace;
  workspace.write("full.yaml", R"(
length: 30m
link: {bandwidth_mb_s: 1250}
hosts:
  - {name: a, cores: 8, memory: 64GiB, may_sleep: false}
  - {name: b, cores: 8, memory: 64GiB}
vms:
  - {name: "vm{n}", count: 5, on: [a, b], memory: 14GiB, load: [{at: 0s, cpu: 2%}]}
)");
  REQUIRE(workspace.run("sim full.yaml --no-baselines --out result").code == 0);
  const Ended ended = workspace.run(
      "replay --file result/journal.ndjson --what-if --set memory.reclaim=true "
      "--set memory.cold_after=5m");
  INFO(ended.out << ended.errors);
  CHECK(ended.out.contains("Moves that only your settings would make: 2"));
  CHECK(ended.out.contains("% less energy"));
}

TEST_CASE("sim: VMs that get their tickets in one turn migrate in the order of these tickets") {
  const Workspace workspace;
  workspace.write("two.yaml", R"(
length: 2m
link: {bandwidth_mb_s: 600}
hosts:
  - {name: a, cores: 8, memory: 64GiB, verify: command, may_sleep: false}
  - {name: b, cores: 8, memory: 64GiB, verify: command}
vms:
  - {name: base, on: a, memory: 1GiB, load: [{at: 0s, cpu: 2%}]}
  - {name: small, on: b, memory: 1GiB, load: [{at: 0s, cpu: 30%}]}
  - {name: big, on: b, memory: 4GiB, load: [{at: 0s, cpu: 2%}]}
)");
  REQUIRE(workspace.run("sim two.yaml --no-baselines --out result").code == 0);
  std::istringstream tail{workspace.run("replay --file result/journal.ndjson --tail").out};
  std::string tickets, moves;
  for (std::string line; std::getline(tail, line);) {
    const char* vm = line.contains(" big ") ? "big " : "small ";
    if (line.contains("pending -> waiting")) tickets += vm;
    if (line.contains("waiting -> moving")) moves += vm;
  }
  CHECK(tickets == "big small ");
  CHECK(moves == tickets);
}

// Only `loose` can move; `manage` names it by its UUID. `ghost` never reports.
constexpr const char* kWithRules = R"(
length: 70s
conf:
  manage: ["db?", "f*", "00000000-*3"]
  exclude: [fixed]
  rules: [{vms: [tier=db], at_most: 1, hosts: [fast, ghost]}]
link: {bandwidth_mb_s: 1000}
hosts:
  - {name: "h{n}", count: 2, labels: [fast], cores: 4, memory: 16GiB, verify: command}
  - {name: "k{n}", count: 3, cores: 4, memory: 16GiB, verify: command}
  - {name: ghost, cores: 4, memory: 16GiB}
vms:
  - {name: "db{n}", count: 2, on: "h{n}", labels: [tier=db], memory: 1GiB, load: &idle [{at: 0s, cpu: 5%}]}
  - {name: loose, on: k0, memory: 1GiB, load: *idle}
  - {name: fixed, on: k1, memory: 1GiB, load: *idle}
  - {name: other, on: k2, memory: 1GiB, load: *idle}
faults:
  - {kind: host_crash, host: ghost, at: 0s, until: 1h}
  - {kind: controller_killed, at: 0s, until: 5s}
  - {kind: redis_emptied, at: 0s, until: 2s}
)";

TEST_CASE("replay: the simulation of a recorded run keeps its rules, `manage` and `exclude`") {
  const Workspace workspace;
  workspace.write("rules.yaml", kWithRules);
  REQUIRE(workspace.run("sim rules.yaml --no-baselines --out result").code == 0);
  CHECK(workspace.runs("result")[0]["migrations"] == 1);
  CHECK(simulated_again(workspace).migrations == 1);
}

TEST_CASE("replay: a difference is shown with its surroundings, and without control characters") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --set length=6m --out result").code == 0);
  std::string journal = workspace.read("result/journal.ndjson");
  journal.insert(journal.find("calm", journal.find(R"("kind":"snapshot")")), "\u009b2J");
  workspace.write("changed.ndjson", journal);
  const Ended ended = workspace.run("replay --file changed.ndjson");
  CHECK(ended.code == 1);
  CHECK(ended.out.contains("state differs"));
  CHECK(ended.out.contains("2Jcalm"));
  CHECK(!ended.out.contains("\u009b"));
}

TEST_CASE("replay: --tail --vm UUID does not show a VM that has this UUID as its name") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out result").code == 0);
  const std::string uuid = "6695eb01-f6a4-8304-79aa-97f2502e193f";
  std::string journal = workspace.read("result/journal.ndjson");
  for (auto at = journal.find("calm"); at != std::string::npos; at = journal.find("calm", at))
    journal.replace(at, 4, uuid);
  workspace.write("changed.ndjson", journal);
  const std::string tail = "replay --file changed.ndjson --tail --vm ";
  CHECK(workspace.run(tail + "busy").out.contains("found on wh"));
  CHECK(workspace.run(tail + uuid).out.empty());
}

TEST_CASE("replay: a VM without CPUs can be simulated") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --set length=30s --out result").code == 0);
  std::string journal = workspace.read("result/journal.ndjson");
  const std::string one = R"(vcpus\":1)";
  REQUIRE(journal.contains(one));
  for (auto at = journal.find(one); at != std::string::npos; at = journal.find(one, at))
    journal[at + one.size() - 1] = '0';
  workspace.write("changed.ndjson", journal);
  CHECK(workspace.run("replay --file changed.ndjson --what-if").code == 0);
}

TEST_CASE("sim: a recorded dry run is simulated with its moves") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --set conf.dry_run=true --out result").code == 0);
  CHECK(simulated_again(workspace).migrations > 0);
}

TEST_CASE("sim: a folder that cannot be made is named in the error") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  CHECK(workspace.run("sim small.yaml --out small.yaml/x")
            .errors.contains("small.yaml/x: can't be made"));
}

TEST_CASE("sim: many seeds: rows in their order, the same whatever --jobs") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const std::string words = "sim small.yaml --seeds 1..4 --migration all";
  const Ended alone = workspace.run(words + " --jobs 1 --out alone");
  const Ended together = workspace.run(words + " --jobs 4 --out together");
  INFO(alone.errors << together.errors);
  REQUIRE(alone.code == 0);
  REQUIRE(together.code == 0);
  CHECK(alone.out == together.out);
  CHECK(workspace.read("alone/summary.json") == workspace.read("together/summary.json"));
  const Json runs = workspace.runs("alone");
  REQUIRE(runs.size() == 16);
  CHECK(runs[0]["migration"] == "none");
  CHECK(runs[0]["saved_pct"].is_null());
  CHECK(runs[0]["policy"].is_null());
  CHECK(runs[1]["migration"] == "ideal");
  CHECK(runs[1]["eliminated_pct"] == 100);
  CHECK(runs[3]["migration"] == "postcopy");
  CHECK(runs[4]["seed"] == 2);
  CHECK(workspace.has("alone/runs/4-postcopy/journal.ndjson"));
  CHECK(workspace.has("alone/runs/4-none/seconds.csv"));
  CHECK(alone.out.contains("10-90 %"));
}

TEST_CASE("sim: --policy all: one table, a summary and a chart of all policies") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const Ended ended = workspace.run("sim small.yaml --policy all --out result");
  REQUIRE(ended.code == 0);
  CHECK(ended.errors == "");
  const Json runs = workspace.runs("result");
  CHECK(runs.size() == 9);
  for (const Json& run : runs) {
    const std::string policy = run["policy"];
    CAPTURE(policy);
    CHECK(ended.out.contains("\n" + policy + " "));
    CHECK(workspace.read("result/comparison.svg").contains(">" + policy + ","));
    REQUIRE(workspace.run("sim small.yaml --force --out one --policy " + policy).code == 0);
    CHECK(workspace.runs("one")[0] == run);
    CHECK(workspace.has("one/journal.ndjson") == (policy == "pack" || policy == "paper2011"));
  }
  const Ended no_roles = workspace.run("sim small.yaml --policy all --set hosts.wh.role=server");
  CHECK(no_roles.code == 0);
  CHECK(!no_roles.out.contains("paper2011"));
}

TEST_CASE("sim: without its solver, entropy is refused or left out; a broken solver is an error") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const Ended alone = workspace.run("sim small.yaml --policy entropy", "PATH=$PWD");
  CHECK(alone.code == 2);
  CHECK(alone.errors.contains("apt install coinor-cbc"));
  const Ended all = workspace.run("sim small.yaml --policy all --out result", "PATH=$PWD");
  CHECK(all.code == 0);
  CHECK(all.out.contains("entropy is left out"));
  CHECK(workspace.runs("result").size() == 8);
  const Ended broken =
      workspace.run("sim small.yaml --policy entropy", "ln -s /bin/true cbc && PATH=$PWD");
  CHECK(broken.code == 1);
  CHECK(broken.errors.contains("gave no answer"));
}

TEST_CASE("sim: --no-journal changes nothing but the journal") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out with").code == 0);
  REQUIRE(workspace.run("sim small.yaml --no-journal --out without").code == 0);
  CHECK(!workspace.has("without/journal.ndjson"));
  CHECK(workspace.runs("with") == workspace.runs("without"));
  CHECK(workspace.read("with/seconds.csv") == workspace.read("without/seconds.csv"));
}

TEST_CASE("sim: a result is replaced with --force only") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --out result").code == 0);
  const std::string before = workspace.read("result/summary.json");
  const Ended refused = workspace.run("sim small.yaml --seed 9 --out result");
  CHECK(refused.code == 2);
  CHECK(refused.errors.contains("--force"));
  CHECK(workspace.read("result/summary.json") == before);
  REQUIRE(workspace.run("sim small.yaml --seed 9 --out result --force").code == 0);
  CHECK(workspace.runs("result")[0]["seed"] == 9);
}

TEST_CASE("sim: --force removes the earlier runs, but no other files") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(workspace.run("sim small.yaml --seeds 1..2 --out result").code == 0);
  workspace.write("result/runs/notes.txt", "mine");
  workspace.write("result/runs/1-postcopy/notes.txt", "mine");
  REQUIRE(workspace.has("result/runs/2-postcopy/seconds.csv"));
  CHECK(workspace.run("sim small.yaml --out result --force").code == 0);
  CHECK(workspace.read("result/runs/notes.txt") == "mine");
  CHECK(workspace.read("result/runs/1-postcopy/notes.txt") == "mine");
  CHECK_FALSE(workspace.has("result/runs/1-postcopy/seconds.csv"));
  CHECK_FALSE(workspace.has("result/runs/2-postcopy"));
}

TEST_CASE("sim: wrong options: said with what would be right, and nothing is run or written") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  workspace.write("bad.yaml", "length: 10s\nlenght: 20s\n");
  const auto refused = [&](const std::string& words, const std::string& said) {
    const Ended ended = workspace.run("sim " + words + " --out result");
    INFO(words << ": " << ended.errors);
    CHECK(ended.code == 2);
    CHECK((ended.errors + ended.out).contains(said));
    CHECK(!workspace.has("result"));
  };
  refused("missing.yaml", "cannot be read");
  refused("bad.yaml", "bad.yaml:2");
  refused("small.yaml --migration warp", "postcopy, auto");
  refused("small.yaml --policy none_such", "paper2011");
  refused("small.yaml --policy all --migration all", "needs one mode");
  for (const char* seeds : {"7", "5..1", "a..b", "1..", "-1..3", "1..99999999"})
    refused("small.yaml --seeds " + std::string{seeds}, "expected A..B");
  refused("small.yaml --seed 1 --seeds 1..2", "--seed");
  refused("small.yaml --jobs 0", "--jobs");
  refused("", "scenario");
}

TEST_CASE("sim: --set changes a value of the scenario; a wrong one is a fault") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  REQUIRE(
      workspace.run("sim small.yaml --set link.downtime=150ms --set length=100s --out r").code ==
      0);
  CHECK(workspace.runs("r")[0]["downtime_ms_p99"] == 150);
  CHECK(workspace.run("sim small.yaml --set link.downtime").errors.contains("KEY=VALUE"));
  const Ended unknown = workspace.run("sim small.yaml --set link.colour=red");
  CHECK(unknown.code == 2);
  CHECK(unknown.errors.contains("link.colour"));
}

TEST_CASE("sim: --chaos needs no scenario, and repeats itself") {
  const Workspace workspace;
  const Ended once = workspace.run("sim --chaos 0 --seeds 1..3 --jobs 3");
  INFO(once.errors);
  CHECK(once.code == 0);
  CHECK(once.out == workspace.run("sim --chaos 0 --seeds 1..3 --jobs 1").out);
  const Ended refused = workspace.run("sim --chaos 0 --set length=10s");
  CHECK(refused.code == 2);
  CHECK(refused.errors.contains("--set is for scenarios"));
}

TEST_CASE("sim: --chaos on a scenario: its pool and load, faults by seed, and calm after them") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const std::string words = "sim small.yaml --chaos 30 --set length=90s --seeds 1..2 ";
  const Ended ended = workspace.run(words + "--out once");
  INFO(ended.errors);
  CHECK(ended.code == 0);
  CHECK(ended.out.find("small, 30 faults a minute, ") == 0);
  workspace.run(words + "--jobs 1 --out again");
  CHECK(workspace.read("once/summary.json") == workspace.read("again/summary.json"));
  const Json runs = workspace.runs("once");
  REQUIRE(runs.size() == 2);
  CHECK(workspace.read("once/runs/1-postcopy/journal.ndjson") !=
        workspace.read("once/runs/2-postcopy/journal.ndjson"));
  const std::string seconds = workspace.read("once/runs/1-postcopy/seconds.csv");
  CHECK(std::ranges::count(seconds, '\n') > 90 + 1'800);  // the longest back-off has time to end
  REQUIRE(workspace.run("sim small.yaml --set length=90s --out without").code == 0);
  const std::string calm = workspace.read("without/seconds.csv");
  CHECK(seconds.substr(0, calm.size()) != calm);
}

// At the end s1 is still on its way to sleep.
TEST_CASE("sim: --chaos: what does not settle is said, with the command that repeats it") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  const Ended ended = workspace.run("sim small.yaml --chaos 0 --set hosts.s1.suspend_takes=3h");
  CHECK(ended.code == 1);
  CHECK(ended.errors.contains("again: nemuri sim small.yaml --chaos 0 --seed 5"));
}

TEST_CASE("sim: --out that can't be a folder is refused before anything runs") {
  const Workspace workspace;
  workspace.write("small.yaml", kSmall);
  workspace.write("file", "");
  const Ended ended = workspace.run("sim small.yaml --out file");
  CHECK(ended.code == 2);
  CHECK(ended.errors.contains("is not a folder"));
}

TEST_CASE("sim: a folder stands for the scenario.yaml in it") {
  const Workspace workspace;
  const Ended ended = workspace.run("sim " + kScenarios + "paper_simple --no-journal");
  INFO(ended.errors);
  CHECK(ended.code == 0);
  CHECK(ended.out.find("paper_simple, 300 s, seed 1") == 0);
}

}  // namespace
