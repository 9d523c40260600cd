// nemuri status and nemuri explain: what a running controller knows now.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;

namespace {

std::string cores(const Json& in, const char* key) {
  if (!in.contains(key)) return "-";
  return fmt::format("{:.2f}", in[key].get<double>() / 1000);
}

// The memory that counts as used, and how much the host admits: "5.0/15.5".
std::string memory_column(const Json& host) {
  constexpr double kKibPerGib = 1 << 20;
  const double max = host.value("memory_limit_kib", 0.0) / kKibPerGib;
  if (max == 0) return "-";
  const int decimals = max < 100 ? 1 : 0;
  return fmt::format("{:.{}f}/{:.{}f}", host.value("memory_used_kib", 0.0) / kKibPerGib, decimals,
                     max, decimals);
}

// At most four characters: 999, 1.2k, 34M.
std::string short_bytes(double bytes) {
  constexpr std::array kPrefixes{"", "k", "M", "G", "T", "P"};
  std::size_t prefix = 0;
  for (; bytes >= 999.5 && prefix + 1 < kPrefixes.size(); ++prefix)
    bytes /= 1'000;
  return fmt::format("{:.{}f}{}", bytes, prefix > 0 && bytes < 9.95 ? 1 : 0, kPrefixes[prefix]);
}

constexpr auto kIoHeading = "NET IN/OUT  DISK R/W";

std::string io_columns(const Json& in) {
  const auto io = in.find("io_bytes_per_s");
  const auto both = [&](const char* first, const char* second) -> std::string {
    if (io == in.end()) return "-";
    return short_bytes(io->value(first, 0.0)) + '/' + short_bytes(io->value(second, 0.0));
  };
  return fmt::format("{:>10} {:>9}", both("net_in", "net_out"), both("disk_read", "disk_write"));
}

std::string reason_text(const Json& wait) {
  if (wait.is_string()) return wait.get<std::string>();
  std::string out = wait.value("why", "");
  if (wait.contains("clears_in_ms"))
    out += fmt::format(" ({} to go)", age_text(wait["clears_in_ms"].get<std::int64_t>()));
  return out;
}

// Every VM waits a little for a core, even on an idle host. So small figures are not shown.
std::string waits(const Json& in) {
  constexpr std::int64_t kMinMcores = 50;
  std::string out = in.contains("waits") ? reason_text(in["waits"]) : "";
  if (in.value("cpu_wait_mcores", std::int64_t{0}) < kMinMcores) return out;
  return cores(in, "cpu_wait_mcores") + " more cores" + (out.empty() ? "" : "; " + out);
}

void print_hosts(const Json& status) {
  const Json& hosts = status["hosts"];
  const bool roles = std::ranges::any_of(hosts, [](const Json& h) { return h.contains("role"); });
  const int wide = roles ? 11 : 0;
  fmt::print("{:<14}{:<{}}{:<13}{:>8}  {:>11} {:>5} {:>11} {:>4}  {}  {:<20}{}\n", "HOST",
             roles ? "ROLE" : "", wide, "STATE", "SINCE", "CORES", "LOAD", "MEMORY GiB", "VMS",
             kIoHeading, "TICKETS", "WAITS FOR");
  for (const Json& host : hosts) {
    const std::string load =
        host.contains("load_pct") ? fmt::format("{}%", host["load_pct"].get<std::int64_t>()) : "-";
    std::string admission;
    if (host.contains("admission"))
      admission = fmt::format("{}/{} out, {} wait", host["admission"]["tickets_out"].get<int>(),
                              host["admission"]["tickets"].get<int>(),
                              host["admission"]["waiting"].get<int>());
    fmt::print("{:<13} {:<{}}{:<13}{:>8}  {:>5}/{:>5} {:>5} {:>11} {:>4}  {}  {:<20}{}\n",
               host.value("name", ""), host.value("role", ""), wide, host.value("state", ""),
               age_text(host.value("for_ms", std::int64_t{0})), cores(host, "cpu_mcores"),
               cores(host, "capacity_mcores"), load, memory_column(host), host.value("vms", 0),
               io_columns(host), admission, waits(host));
  }
}

std::string time_of(const Json& in, const char* key) {
  return in.contains(key) ? age_text(in[key].get<std::int64_t>()) : "-";
}

std::string proof_of(const Json& power) {
  if (!power.value("may_sleep", false))
    return power.contains("duties") ? "never sleeps: " + power["duties"].get<std::string>()
                                    : "never sleeps";
  const std::string ago =
      power.contains("woke_ms_ago") ? time_of(power, "woke_ms_ago") + " ago" : "";
  const std::string mode = "sleeps by " + power.value("sleep_mode", "suspend") + ", ";
  const char* alarm = power.value("alarm_works", true) ? "" : ", its clock cannot wake it";
  if (power.value("wake_tested", false)) return mode + "woke " + ago + alarm;
  return mode + (ago.empty() ? "not tested yet" : "woke " + ago + ", needs a new test");
}

void print_wakes(const std::string& name, const Json& in, const std::string& more) {
  const std::string share =
      in.contains("reliability_pct") ? fmt::format("{}%", in["reliability_pct"].get<int>()) : "-";
  fmt::print("{:<18}{:>6}/{:<6}{:>6}{:>10}{:>10}  {}\n", name, in.value("woke", 0),
             in.value("tried", 0), share, time_of(in, "p50_ms"), time_of(in, "p95_ms"), more);
}

// Prints a line for each host, and one for each of its wake methods that was tried.
void print_power(const Json& status) {
  fmt::print("{:<18}{:>6}/{:<6}{:>6}{:>10}{:>10}  {}\n", "HOST, METHOD", "WOKE", "TRIED", "LAST 32",
             "P50", "P95", "STATE, WAKE TEST");
  for (const Json& host : status["hosts"]) {
    const Json& power = host["power"];
    print_wakes(host.value("name", ""), power,
                host.value("state", "") + ", " + proof_of(power) +
                    (power.value("reserve", false) ? ", in the reserve" : ""));
    for (const Json& method : power["wake_methods"])
      print_wakes("  " + method.value("name", ""), method, "");
  }
}

/// The width of a column: the longest name plus two spaces, but at least `min`.
std::size_t column(const Json& list, std::size_t min) {
  for (const Json& one : list)
    min = std::max(min, shown_name(one).size() + 2);
  return min;
}

void print_vms(const Json& status) {
  const std::size_t wide = column(status["vms"], 20);
  fmt::print("{:<{}}{:<14}{:<11}{:>8}  {:>6} {:>8}  {}  {:<14}{}\n", "VM", wide, "HOST", "STATE",
             "SINCE", "CORES", "MEMORY", kIoHeading, "GOES TO", "WAITS FOR");
  for (const Json& vm : status["vms"]) {
    const std::string memory =
        fmt::format("{} MiB", vm.value("max_memory_kib", std::int64_t{0}) / 1024);
    fmt::print("{:<{}}{:<13} {:<11}{:>8}  {:>6} {:>8}  {}  {:<13} {}\n", shown_name(vm), wide,
               vm.value("host", ""), vm.value("state", ""),
               age_text(vm.value("for_ms", std::int64_t{0})), cores(vm, "cpu_mcores"), memory,
               io_columns(vm), vm.value("target", ""), waits(vm));
  }
}

void print_shut_off(const Json& status) {
  const Json vms = status.value("shut_off", Json::array());
  if (vms.empty()) return;
  const bool in_cloud = !status["hosts"].empty() && status["hosts"].front().contains("cloud");
  fmt::print("\n{:<20}{:<14}TO START IT{}\n", "SHUT OFF", "HOST",
             in_cloud ? "" : " (if you saved it to a file: virsh restore FILE)");
  for (const Json& vm : vms)
    fmt::print("{:<19} {:<13} {}\n", shown_name(vm), vm.value("host", ""),
               vm.contains("waits")     ? reason_text(vm["waits"])
               : vm.contains("why_not") ? "not now: " + vm.value("why_not", "")
                                        : vm.value("start", ""));
}

void print_migrations(const Json& status) {
  for (const Json& m : status["migrations"])
    fmt::print("\nmigration {} of {}: {} -> {} (mode {}), {}{}: {}\n", m.value("id", ""),
               actors::as_name(m.value("vm", "")), m.value("source", ""), m.value("target", ""),
               m.value("mode", ""), m.value("phase", ""),
               m.contains("for_ms") ? ", began " + age_text(m["for_ms"]) + " ago" : "",
               m.value("last", ""));
}

void print_alerts(const Json& status) {
  for (const Json& alert : status.value("alerts", Json::array()))
    fmt::print("\nALERT for {}: {} is {}: {}\n", age_text(alert.value("for_ms", std::int64_t{0})),
               shown_name(alert), alert.value("alert", ""), alert.value("text", ""));
}

void print_meters(const Json& status) {
  const Json& meters = status["meters"];
  if (meters.empty())
    return fmt::print("There are no watt meters, so nemuri estimates all power.\n");
  const std::size_t wide = column(meters, 14);
  fmt::print("{:<{}}{:<11}{:>8}  {}\n", "METER OF", wide, "SOURCE", "AGE", "READING");
  for (const Json& meter : meters) {
    const std::string refused = meter.value("refused", "");
    const std::string power = fmt::format("{:.1f} W +-{} %", meter.value("milliwatts", 0.0) / 1'000,
                                          meter.value("accuracy_pct", 0));
    fmt::print("{:<{}}{:<11}{:>8}  {}\n", shown_name(meter), wide, meter.value("source", ""),
               age_text(meter.value("age_ms", std::int64_t{0})),
               refused.empty() ? power : "none: " + refused);
  }
}

// A pool with a single controller and its own Redis has nothing to say here.
void print_controllers(const Json& status) {
  if (status.contains("redis")) {
    const int replicas = status["redis"].value("replicas", 0);
    fmt::print("redis   {} with {}\n", status["redis"].value("master", ""),
               replicas > 1 ? std::to_string(replicas) + " replicas"
                            : "ONLY 1 REPLICA; check the unit redis-server@nemuri on each machine");
  }
  const Json all = status.value("controllers", Json::array());
  if (all.size() < 2) return;
  for (const Json& one : all) {
    const std::string name = one.value("name", ""), why = one.value("why", "");
    fmt::print("{:<8}{}{}{}{}\n", one.value("role", ""), name.empty() ? "" : name + " ",
               one.value("address", ""), one.value("this", false) ? " (this machine)" : "",
               !why.empty()                         ? ", NOT READY: " + why
               : one.value("role", "") == "standby" ? ", ready"
                                                    : "");
  }
}

void print(const Json& status) {
  fmt::print("pool {}: {}{}{}\n", status.value("pool", ""), status.value("state", ""),
             status.contains("why") ? ": " + reason_text(status) : "",
             status.value("dry_run", false) ? " (dry run)" : "");
  print_controllers(status);
  if (!status.contains("hosts")) return;
  fmt::print("\n");
  print_hosts(status);
  fmt::print("\n");
  print_vms(status);
  print_shut_off(status);
  print_migrations(status);
  print_alerts(status);
}

/// Asks for the status, and keeps only these lists of it.
reactor::Result<Json> ask_lists(const std::string& socket,
                                std::initializer_list<const char*> lists) {
  const auto status = ask(socket, {{"op", "status"}});
  if (!status.ok()) return status.error();
  Json out = Json::object();
  for (const char* list : lists)
    out[list] = status.value().value(list, Json::array());
  return out;
}

int print_as_json(const Json& answer) {
  return std::puts(actors::print_json(answer).c_str()) < 0 ? kFailed : 0;
}

}  // namespace

int status(const StatusOptions& options) {
  auto status = ask(options.socket, {{"op", options.meters ? "meters" : "status"}});
  if (!status.ok() && !options.meters && !options.power)
    if (auto standby = ask(options.socket, {{"op", "controllers"}}); standby.ok()) status = standby;
  if (!status.ok()) return fail("status", status.error().detail);
  if (options.json) return print_as_json(status.value());
  (options.meters ? print_meters : options.power ? print_power : print)(status.value());
  return 0;
}

int list_hosts(const StatusOptions& options) {
  const auto lists = ask_lists(options.socket, {"hosts"});
  if (!lists.ok()) return fail("host list", lists.error().detail);
  if (options.json) return print_as_json(lists.value());
  print_hosts(lists.value());
  return 0;
}

int list_vms(const StatusOptions& options) {
  const auto lists = ask_lists(options.socket, {"vms", "shut_off"});
  if (!lists.ok()) return fail("vm list", lists.error().detail);
  if (options.json) return print_as_json(lists.value());
  print_vms(lists.value());
  print_shut_off(lists.value());
  return 0;
}

int explain(const StatusOptions& options) {
  const auto answer = ask(options.socket, {{"op", "explain"}, {"name", options.name}});
  if (!answer.ok()) return fail("explain", answer.error().detail);
  const Json& all = answer.value();
  if (options.json) return print_as_json(all);
  fmt::print("{}: {}{}\n", shown_name(all), all.value("state", ""),
             all.contains("for_ms") ? " for " + time_of(all, "for_ms") : "");
  std::size_t wide = 0;
  for (const Json& line : all["lines"])
    wide = std::max(wide, actors::as_name(line.value("about", "")).size() + 2);
  for (const Json& line : all["lines"])
    fmt::print("  {:<{}}{}\n", actors::as_name(line.value("about", "")), wide, reason_text(line));
  return 0;
}

}  // namespace tools::cli
