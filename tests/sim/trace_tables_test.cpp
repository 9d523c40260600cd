// Traces as Prometheus, Grafana and spreadsheets write them.
#include <doctest/doctest.h>
#include <fmt/ranges.h>

#include "drivers/sim/scenario/trace.h"

namespace {

using namespace drivers::sim;

/// "300 s: web 10 20; db 50 60", or the error.
std::string table(const std::string& text) {
  const auto read = read_trace(text, TraceFormat::planetlab, "f");
  if (!read.ok()) return read.error().detail;
  std::vector<std::string> rows;
  for (const TraceRow& row : read.value().rows)
    rows.push_back(fmt::format("{} {}", row.name, fmt::join(row.values, " ")));
  const auto& every = read.value().every;
  return fmt::format("{} s: {}", every ? every->count() / 1'000 : 0, fmt::join(rows, "; "));
}

TEST_CASE("table: all forms of the same loads give the same trace") {
  for (const char* text : {
           // A line for each time.
           "Time,web,db\n2027-01-04 08:00:00,10,50\n2027-01-04 08:05:00,20.5,60\n",
           "sep=,\r\n\"Time\",\"web\",\"db\"\r\n1799049600000,10%,50%\r\n1799049900000,20.5%,60%",
           "\xef\xbb\xbfZeit;web;db\r04.01.2027 08:00;10;50\r04.01.2027 08:05;20,5 %;60\r;;\r",
           "\tweb\tdb\n1/4/2027 11:55 AM\t10\t50\n1/4/2027 12:00 PM\t20.5\t60\n",
           "time,web,db,\n23:55,10,50,\n00:00,20.5,60,\n",
           "CPU in March,,\n,,\nTime,web,db\n8:00,10,50\n8:05,20.5,60\n",
           "# Exported by Ann, at 9\nTime;web;db\n8:00;10;50\n8:05;20,5;60\n",
           "minute,web,db\n0,10,50\n5,20.5,60\n",
           "Time,web,db\n2027-01-04T09:05:00.000+01:00,20.5,60\n2027-01-04T08:00:00Z,10,50\n",
           ("Time,\"cpu{job=\"\"kvm\"\", "
            "domain=\"\"web\"\"}\",{domain=\"db\"}\n8:00,10,50\n8:05,20.5,60\n"),
           // A line for each VM.
           "VM,2027-01-04 08:00,2027-01-04 08:05\nweb,10,20.5\ndb,50,60\n",
           "Maschine;08:00;08:05;\nweb;10;20,5;\ndb;50;60;\n",
           // A line for each value.
           "time,vm,value\n08:00,web,10\n08:00,db,50\n08:05,web,20.5\n08:05,db,60\n",
           ("\"web\",1799049600,\"10\"\n\"web\",1799049900,\"20.5\"\n\"db\",1799049603.5,\"50\"\n"
            "\"db\",1799049903.5,\"60\"\n"),
           ("instance,domain,timestamp,value\nsrv1,web,1799049600,10\nsrv2,web,1799049900,20.5\n"
            "srv1,db,1799049600,50\nsrv1,db,1799049900,60\n"),
       }) {
    CAPTURE(std::string{text});
    CHECK(table(text) == "300 s: web 10 20.5; db 50 60");
  }
}

TEST_CASE("table: the line of a fault counts the titles, too") {
  CHECK(table("CPU\n\nTime,web\n8:00,10\n8:05,x\n").starts_with("f:5: column 2 is 'x'"));
}

TEST_CASE("table: a header or a time does not become a VM, and a VM does not become a time") {
  CHECK(table("Name,1,2\nmail,7,9\n") == "0 s: mail 7 9");
  CHECK(table("Server,Mon,Tue\nmail,7,9\n") == "0 s: mail 7 9");
  CHECK(table("3/9/2026 7:15,7,9\n3/9/2026 7:16,8,10\n") == "60 s: 1 7 8; 2 9 10");
  CHECK(table("1770000000,7\n1770000060,8\n1770000120,9\n") == "60 s: 1 7 8 9");
  CHECK(table("10.0.0.1,7\n146-179_surfsnel,8\n1-2-3,9\n") ==
        "0 s: 10.0.0.1 7; 146-179_surfsnel 8; 1-2-3 9");
  CHECK(table("1770000000,7\n1770000001,8\n1770000002,9\n").starts_with("0 s: 1770000000 7;"));
  CHECK(table("time,vm,value\n08:00,101,7\n08:01,101,8\n") == "60 s: 101 7 8");
  CHECK(table("time,cpu,web\n08:00,1,7\n08:01,2,8\n") == "60 s: cpu 1 2; web 7 8");
}

TEST_CASE("table: the dates show whether the day or the month comes first") {
  CHECK(table("date,a\n3/1/2027,1\n4/1/2027,2\n") == "86400 s: a 1 2");
  CHECK(table("date,a\n1/3/2027,1\n1/4/2027,2\n") == "86400 s: a 1 2");
}

TEST_CASE("table: a missed measurement continues the load, and a longer gap is a VM that is off") {
  CHECK(table("minute,a,b\n0,,1\n1,5,1\n2,NaN,1\n3,null,1\n4,,1\n5,6,1\n") ==
        "60 s: a 0 5 5 5 0 6; b 1 1 1 1 1 1");
  CHECK(table("minute,a\n0,\n1,5\n2,6\n3,7\n8,8\n9,\n") == "60 s: a 5 6 7 7 7 7 7 8");
}

TEST_CASE("table: the series of a VM that has migrated are one") {
  CHECK(table("minute,\"{domain=\"\"a\"\",instance=\"\"h1\"\"}\",\"{domain=\"\"a\"\",instance="
              "\"\"h2\"\"}\"\n"
              "0,5,\n1,3,4\n2,,8\n") == "60 s: a 5 7 8");
}

TEST_CASE("table: what is unclear names its line and the cause") {
  CHECK(
      table("time,a\n02:30,1\n02:45,1\n02:30,2\n").starts_with("f:4: repeats a time of line 2; "));
  CHECK(table("minute,a\n0,1\n1,1\n2,1\n200,2\n").starts_with("f:5: comes 3h 18m after line 4"));
  CHECK(table("time,a\n08:00,1\nnoon,2\n") ==
        "f:3: column 1 is 'noon'; expected a time like the first one");
  CHECK(table("time,a\nJan 4,1\n").starts_with("f:2: 'Jan 4' is no time; "));
  CHECK(table("time,a,b\n\n08:00,1,2\n08:05,1\n") ==
        "f:4: has 2 columns; expected 3 as in the first line");
  CHECK(table("time,a\n08:00,1\n08:05,1.2 K\n")
            .starts_with("f:3: column 2 is '1.2 K'; expected a load"));
  CHECK(table("time,a\n08:00,\"1\n08:05,1\n") == "f:2: has a quote that is never closed");
  CHECK(table("time,vm,user,system\n08:00,web,1,2\n")
            .starts_with("f:2: has several columns that may be the load"));
  CHECK(table("time,a\n") == "f:1: is a header, and no line follows it");
  CHECK(table(std::string{"\xff\xfet\0i\0", 6}).contains("is not text in UTF-8"));
}

TEST_CASE("table: few lines cannot ask for much memory") {
  std::string text = "second,vm,value\n0,a,1\n1,a,1\n2,a,1\n";
  for (int vm = 0; vm < 200; ++vm)
    text += fmt::format("{},vm{},1\n", 3'600 * (vm + 1), vm);
  CHECK(table(text).starts_with("f: has more than 64 000 000 values"));
}

}  // namespace
