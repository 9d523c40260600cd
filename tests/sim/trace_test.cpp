// Traces of real VMs as loads: the formats, and what is wrong with a file. The files are made here;
// the last case reads real ones where NEMURI_TRACES names their folder.
#include "drivers/sim/scenario/trace.h"

#include <doctest/doctest.h>

#include <cstdio>
#include <cstdlib>

#include "drivers/sim/world.h"
#include "reactor/virtual_loop.h"
#include "tests/sim/scenario_faults.h"
#include "tests/sim/trace_folder.h"

using namespace drivers::sim;
namespace {

namespace fs = std::filesystem;
using tests::TraceFolder;

std::string planetlab(const std::string& text) {
  const auto read = read_trace(text, TraceFormat::planetlab, "f");
  return read.ok() ? "" : read.error().detail;
}

std::string bitbrains(const std::string& text) {
  const auto read = read_trace(text, TraceFormat::bitbrains, "f");
  return read.ok() ? "" : read.error().detail;
}

std::vector<std::int16_t> per_mille(const TraceRow& row) {
  return per_mille_of(row, LoadUnit::percent, 1);
}

std::string scenario_with(const std::string& vms) {
  return "length: 60s\nlink: {bandwidth_mb_s: 100}\nhosts:\n"
         "  - {name: wh, role: warehouse, cores: 8, memory: 64GiB}\nvms:\n  - " +
         vms + "\n";
}

std::string faults_of(const std::string& vms) {
  return tests::faults_of(scenario_with(vms));
}

TEST_CASE("trace: PlanetLab: a name, then percent") {
  const auto read = read_trace("node a,24,0\r\nb,100,7\n", TraceFormat::planetlab, "f");
  REQUIRE(read.ok());
  REQUIRE(read.value().rows.size() == 2);
  CHECK(read.value().rows[0].name == "node a");
  CHECK(per_mille(read.value().rows[0]) == std::vector<std::int16_t>{240, 0});
  CHECK(per_mille(read.value().rows[1]) == std::vector<std::int16_t>{1'000, 70});
  CHECK(read.value().rows[1].vcpus == 0);
}

TEST_CASE("trace: Bitbrains: cores and RAM of the VM, then tenths of a percent") {
  const auto read = read_trace("2,4,2926,3976,0,1054\n", TraceFormat::bitbrains, "f");
  REQUIRE(read.ok());
  CHECK(read.value().rows[0].vcpus == 4);
  CHECK(read.value().rows[0].memory.count == 3'976 * 1'024);
  CHECK(per_mille(read.value().rows[0]) == std::vector<std::int16_t>{0, 1'054});
}

TEST_CASE("trace: what is wrong: file, line, column and what was expected") {
  CHECK(planetlab("a,1,2\nb,1\n") == "f:2: has 1 values; expected 2 as in line 1");
  CHECK(planetlab("a,1\nb,1,2\n") == "f:2: has 2 values; expected 1 as in line 1");
  const std::string percent = "; expected a number of percent, 0 to 100";
  CHECK(planetlab("a,1,NaN\n") == "f:1: column 3 is 'NaN'" + percent);
  CHECK(planetlab("a,-1\n") == "f:1: column 2 is '-1'" + percent);
  CHECK(planetlab("a,101\n") == "f:1: column 2 is '101'" + percent);
  CHECK(planetlab("a,1.5.2\n") == "f:1: column 2 is '1.5.2'" + percent);
  CHECK(planetlab("a,99999999999999999999\n") ==
        "f:1: column 2 is '99999999999999999999'" + percent);
  CHECK(planetlab("a,1\nb,\n") == "f:2: column 2 is ''" + percent);
  const std::string values = " and then values, with commas between them";
  CHECK(planetlab("a,1\n\nb;1\n") == "f:3: has 1 columns; expected name" + values);
  CHECK(planetlab("a\n") == "f:1: has 1 columns; expected name" + values);
  CHECK(planetlab("\n") == "f: has no line");
  CHECK(planetlab("") == "f: has no line");
  CHECK(bitbrains("2,4,2926\n") == "f:1: has 3 columns; expected name,cores,MHz,RAM_MB" + values);
  CHECK(bitbrains("2,0,2926,1,5\n") == "f:1: column 2 is '0'; expected a number of cores");
  CHECK(bitbrains("2,1,2926,0,5\n") == "f:1: column 4 is '0'; expected RAM in MB");
  CHECK(bitbrains("2,1,2926,1,10001\n").contains("column 5 is '10001'"));
}

TEST_CASE("trace: as a spreadsheet saves it") {
  const auto read =
      read_trace("\xef\xbb\xbf\"mail\", 7.54,\"33\"\r\n,,\r\n\r\n", TraceFormat::planetlab, "f");
  REQUIRE(read.ok());
  REQUIRE(read.value().rows.size() == 1);
  CHECK(read.value().rows[0].name == "mail");
  CHECK(per_mille(read.value().rows[0]) == std::vector<std::int16_t>{75, 330});
}

TEST_CASE("scenario: a trace with times gives the step, and all its VMs together show the unit") {
  const TraceFolder folder;
  const std::string path = folder.plain("time,mail,dns\n08:00,1,40\n08:01,2,50\n");
  const auto entry = [&](const std::string& name, const std::string& more = "") {
    return "{name: " + name + ", on: wh, vcpus: 2, memory: 1GiB, load: {trace: " + path + more +
           "}}";
  };
  const auto load_of = [&](const std::string& entries) {
    return std::get<LoadTrace>(
        std::get<Scenario>(read_scenario(scenario_with(entries))).vms[0].load);
  };
  const LoadTrace both = load_of(entry("mail") + "\n  - " + entry("dns"));
  CHECK(both.every == Duration{60'000});
  CHECK(both.per_mille == std::vector<std::int16_t>{10, 20});
  CHECK(faults_of(entry("mail")).contains("may be percent or cores; give `unit`"));
  CHECK(load_of(entry("mail", ", unit: cores")).per_mille == std::vector<std::int16_t>{500, 1'000});
  CHECK(faults_of(entry("dns", ", unit: cores"))
            .contains(":3: the load 50 of 'dns' is more than its 2 vCPUs"));
  CHECK(faults_of(entry("dns", ", every: 5m")).contains("the times in the trace are 1m apart"));
}

TEST_CASE("scenario: a trace: a VM gets the row with its name") {
  const TraceFolder folder;
  const std::string rest =
      ", on: wh, memory: 1GiB, load: {trace: " + folder.packed("n1,11\nmail,22\nn0,33\n");
  const auto load_of = [&](const std::string& entry) {
    const auto scenario = std::get<Scenario>(read_scenario(scenario_with(entry)));
    return std::get<LoadTrace>(scenario.vms[0].load).per_mille[0];
  };
  CHECK(load_of("{name: mail" + rest + "}}") == 220);
  CHECK(load_of("{name: \"n{n}\", count: 2" + rest + "}}") == 330);
  CHECK(load_of("{name: dns" + rest + ", row: 2}}") == 220);
  CHECK(faults_of("{name: dns" + rest + "}}").contains("has no row 'dns'"));
  CHECK(faults_of("{name: mail" + rest + ", every: 45s}}").contains("ends after 45s"));
}

TEST_CASE("scenario: what would be dropped, wrong or too large is a fault") {
  const std::string vm = "{name: vm, on: wh, memory: 1GiB, load: []}";
  REQUIRE(faults_of(vm + "\nconf:\n# dry_run: true") == "");
  CHECK(faults_of(vm + "\n---\nseed: 5").starts_with("s:7:1: has a second document"));
  CHECK(tests::faults_of(scenario_with(vm), {{"hosts.wh.watts.full", "40W"}})
            .contains("idle power above its full power"));
  CHECK(faults_of(vm + "\n  - {name: \"x{n}\", count: 1000000, on: wh, memory: 1GiB, load: []}")
            .contains("at most 1 000 000 VMs"));
}

TEST_CASE("packed file: what is plain, is cut off, or is not there") {
  const TraceFolder folder;
  const auto fault = [](const std::string& path) {
    const auto read = load_trace(path, TraceFormat::planetlab);
    return read.ok() ? "" : read.error().detail;
  };
  const std::string path = folder.packed("a,1\n");
  CHECK(load_trace(path, TraceFormat::planetlab).value().rows.at(0).name == "a");
  CHECK(fault(path + "x").find(path + "x: cannot be opened: No such file") == 0);
  folder.plain("a,1\n");
  CHECK(load_trace(path, TraceFormat::planetlab).value().rows.at(0).name == "a");
  folder.plain("");
  CHECK(fault(path) == path + ": is empty");
  folder.packed("");
  CHECK(fault(path) == path + ": is empty");
  folder.packed(std::string(100'000, 'a') + "bcdefg");
  fs::resize_file(path, fs::file_size(path) - 12);
  CHECK(fault(path) == path + ": is a gzip file that is cut off");
  folder.packed("a,1\na,2\na,3\n");
  std::fstream{path}.seekp(12).write("\xff\xff\xff\xff", 4);
  CHECK(fault(path) == path + ": is a damaged gzip file");
}

TEST_CASE("scenario: a trace: a VM a row, in parts; the first value until the second's time") {
  const TraceFolder folder;
  const std::string path = folder.packed("a,10\nb,20\nc,30\n");
  const auto read = [&](const std::string& load) {
    return std::get<Scenario>(read_scenario(scenario_with(
        "{name: \"vm{n}\", on: wh, memory: 1GiB, load: {trace: " + path + load + "}}")));
  };
  CHECK(read("").vms.size() == 3);
  CHECK(read(", part: 1/2").vms.size() == 2);
  CHECK(read(", part: 2/2").vms.size() == 1);
  const Scenario scenario = read(", full: 50%");
  reactor::VirtualLoop loop;
  World world{loop, scenario};
  CHECK(world.vms()[2].wants == 150'000);
}

TEST_CASE("scenario: a trace: changes come at their times") {
  const TraceFolder folder;
  const std::string path = folder.packed("2,2,2926,2048,500,500,1054,0,0,0\n");
  const auto scenario = std::get<Scenario>(read_scenario(scenario_with(
      "{name: vm, on: wh, load: {trace: " + path + ", format: bitbrains, every: 10s}}")));
  CHECK(scenario.vms[0].vcpus == 2);
  CHECK(scenario.vms[0].memory.count == 2'048 * 1'024);
  reactor::VirtualLoop loop;
  World world{loop, scenario};
  std::vector<Ucores> wants;
  for (int i = 0; i < 5; ++i, loop.advance(Duration{10'000}))
    wants.push_back(world.vms()[0].wants);
  CHECK(wants == std::vector<Ucores>{1'000'000, 1'000'000, 2'000'000, 0, 0});
}

TEST_CASE("scenario: a trace: faults name the trace's line too") {
  const TraceFolder folder;
  const std::string path = folder.packed("a,10\nb,x\n");
  CHECK(faults_of("{name: \"vm{n}\", on: wh, memory: 1GiB, load: {trace: " + path + "}}") ==
        "s:6:49: vms[1].load: " + path +
            ":2: column 2 is 'x'; expected a number of percent, 0 to 100\n");
  CHECK(faults_of("{name: vm, on: wh, memory: 1GiB, load: {part: 1/4}}").contains("names no file"));
  CHECK(faults_of("{name: vm, on: wh, memory: 1GiB, load: {part: 5/4}}")
            .contains("'5/4' is not a part"));
  folder.packed("a,10\n");
  const std::string begin = "{name: vm, on: wh, memory: 1GiB, load: {trace: " + path;
  CHECK(faults_of(begin + "}}") == "");
  CHECK(faults_of(begin + ", row: 2}}").contains("not there: the trace has 1"));
  CHECK(
      faults_of("{name: vm, on: wh, load: {trace: " + path + "}}").contains("memory: is missing"));
}

TEST_CASE("scenario: a trace set from outside is the one that loads follow") {
  const TraceFolder folder;
  const std::string path = folder.packed("a,10\nb,20\n");
  const auto read =
      read_scenario(scenario_with("{name: \"vm{n}\", on: wh, memory: 1GiB, load: {part: 1/1}}"),
                    {{"trace", path}});
  CHECK(std::get<Scenario>(read).vms.size() == 2);
}

const char* traces() {
  return std::getenv("NEMURI_TRACES");
}

TEST_CASE("trace: real ones, where NEMURI_TRACES is their folder") {
  if (!traces()) {
    std::puts("skipped: trace: real ones (NEMURI_TRACES names no folder)");
    return;
  }
  const auto rows = [](const std::string& name, TraceFormat format) {
    const auto trace = load_trace(fs::path{traces()} / name, format);
    REQUIRE(trace.ok());
    return std::pair{trace.value().rows.size(), trace.value().length()};
  };
  CHECK(rows("20110303.csv.gz", TraceFormat::planetlab) == std::pair{1'052ul, 288ul});
  CHECK(rows("20110306.csv.gz", TraceFormat::planetlab) == std::pair{898ul, 288ul});
  CHECK(rows("20110309.csv.gz", TraceFormat::planetlab) == std::pair{1'061ul, 288ul});
  CHECK(rows("rnd-2013-08-week1-100vm-cpu.csv.gz", TraceFormat::bitbrains) ==
        std::pair{100ul, 2'016ul});
}

}  // namespace
