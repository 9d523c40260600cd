// nemuri status and nemuri explain: what a running controller knows now.
#include <fmt/format.h>

#include "actors/ports/broker.h"
#include "actors/views/status.h"
#include "tools/base/moment.h"
#include "tools/base/text_table.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/commands.h"
#include "tools/cli/json_output.h"
#include "tools/cli/socket_client.h"
#include "tools/cli/vm_past.h"

namespace tools::cli {

using actors::age_text;

namespace {

constexpr int kAlertIsOpen = 3;  // the exit code; `systemctl status` has it for a failed unit
constexpr std::size_t kMaxVmRows = 20;  // of each table in the short status

std::string word_of(auto value) {
  return std::string{actors::name_of(value)};
}

std::string cores(std::optional<actors::Mcores> cpu) {
  return cpu ? fmt::format("{:.2f}", static_cast<double>(cpu->count) / 1000) : "-";
}

std::string percent(std::optional<std::int64_t> pct) {
  return pct ? fmt::format("{}%", *pct) : "-";
}

std::string time_of(std::optional<reactor::Duration> time) {
  return time ? age_text(*time) : "-";
}

std::string progress_of(const api::MigrationStatus& migration) {
  if (migration.disks) return ", " + actors::to_text(*migration.disks);
  return migration.precopy ? ", " + actors::to_text(*migration.precopy) : "";
}

std::string gib_on(const api::HostStatus& host, actors::Kib memory) {
  constexpr std::int64_t kGib = 1 << 20;
  if (host.memory_limit == actors::Kib{}) return "-";
  return fmt::format("{:.{}f}", static_cast<double>(memory.count) / kGib,
                     host.memory_limit.count < 100 * kGib ? 1 : 0);
}

// What the host has given out, and how much it admits: "5.0/15.5".
std::string memory_column(const api::HostStatus& host) {
  return host.memory_limit == actors::Kib{}
             ? "-"
             : gib_on(host, host.memory_given) + '/' + gib_on(host, host.memory_limit);
}

std::string memory_column(const api::VmStatus& vm) {
  const std::string given =
      vm.swapped ? std::to_string((vm.max_memory - *vm.swapped).count / 1024) + '/' : "";
  return fmt::format("{}{} MiB", given, vm.max_memory.count / 1024);
}

// At most four characters: 999, 1.2k, 34M.
std::string short_bytes(std::int64_t count) {
  constexpr std::array kPrefixes{"", "k", "M", "G", "T", "P"};
  auto bytes = static_cast<double>(count);
  std::size_t prefix = 0;
  for (; bytes >= 999.5 && prefix + 1 < kPrefixes.size(); ++prefix)
    bytes /= 1'000;
  return fmt::format("{:.{}f}{}", bytes, prefix > 0 && bytes < 9.95 ? 1 : 0, kPrefixes[prefix]);
}

std::string net_column(const api::Usage& use) {
  return use.io ? short_bytes(use.io->net_in) + '/' + short_bytes(use.io->net_out) : "-";
}

std::string disk_column(const api::Usage& use) {
  return use.io ? short_bytes(use.io->disk_read) + '/' + short_bytes(use.io->disk_write) : "-";
}

std::string wait_text(const api::Wait& wait) {
  return wait.why + (wait.clears_in ? " (" + age_text(*wait.clears_in) + " to go)" : "");
}

std::string waits_column(const api::Usage& use, const std::optional<api::Wait>& wait) {
  std::string out = wait ? wait_text(*wait) : "";
  if (use.cpu_wait < api::kNotableCpuWait) return out;
  return cores(use.cpu_wait) + " more cores" + (out.empty() ? "" : "; " + out);
}

// A host in maintenance that is not awake shows that, and has the maintenance in its last column.
std::string state_column(const api::HostStatus& host) {
  return host.maintenance && host.state == actors::HostState::awake ? "maintenance"
                                                                    : word_of(host.state);
}

std::string sleep_column(const api::HostPower& power) {
  if (!power.may_sleep) return power.duties ? "never sleeps: " + *power.duties : "never sleeps";
  const std::string mode = "sleeps by " + word_of(power.sleep_mode) + ", ";
  if (!power.woke_ago) return mode + "not tested yet";
  const char* alarm = power.alarm_works == false ? ", its clock cannot wake it" : "";
  return mode + "woke " + age_text(*power.woke_ago) + " ago" +
         (power.wake_tested ? alarm : ", needs a new test");
}

std::string vm_counts(const VmList& list) {
  const auto count = [&](actors::ports::Reachability reachability) {
    return std::ranges::count(list.vms, actors::name_of(reachability), &api::VmStatus::state);
  };
  const auto unreachable = count(actors::ports::Reachability::unreachable);
  const auto stopped = count(actors::ports::Reachability::stopped);
  std::string out = fmt::format("VMs: {} running", std::ssize(list.vms) - unreachable - stopped);
  if (unreachable > 0) out += fmt::format(", {} UNREACHABLE", unreachable);
  if (stopped > 0) out += fmt::format(", {} STOPPED with their host", stopped);
  return out + fmt::format(", {} shut off", list.shut_off.size());
}

class StatusPrinter {
 public:
  explicit StatusPrinter(bool wide) : wide_(wide), width_(wide ? kAnyWidth : kTerminalWidth) {}

  void print(api::Status status) const {
    paragraph(fmt::format("pool {}: {}{}{}", status.pool, name_of(status.state),
                          status.why ? ": " + wait_text({*status.why, {}, status.clears_in}) : "",
                          status.dry_run ? " (dry run)" : ""));
    control_plane(status);
    std::puts("");
    hosts(status.hosts, false);
    std::puts("");
    VmList vms{std::move(status.vms), std::move(status.shut_off)};
    wide_ ? print(vms) : notable_vms(std::move(vms));
    inhibitors(std::move(status.inhibitors));
    old_copies(status.old_copies);
    for (const api::MigrationStatus& one : status.migrations)
      paragraph(fmt::format("\nmigration {} of {}: {} -> {} (mode {}), {}{}{}: {}", one.id,
                            actors::as_name(one.vm), one.source.text, one.target.text, one.mode,
                            one.phase, one.age ? ", began " + age_text(*one.age) + " ago" : "",
                            progress_of(one), one.last));
    if (status.repair)
      paragraph("\nA recovery, or the move of a VM that is shut off, is at work: " +
                *status.repair);
    if (status.reboot) paragraph("\nreboot: " + *status.reboot);
    for (const std::string& one : status.warnings)
      paragraph("\nwarning: " + one);
    for (const api::AlertStatus& one : status.alerts)
      paragraph(fmt::format("\nALERT {} for {}: {}: {}", name_of(one.alert), age_text(one.age),
                            actors::as_name(one.name), one.text));
  }

  void print(const api::Controllers& answer) const {
    paragraph(fmt::format("pool {}: {}: {}", answer.pool, word_of(answer.state), answer.why));
    control_plane(answer);
  }

  void print(const HostList& list) const { hosts(list.hosts, true); }

  void hosts(const std::vector<api::HostStatus>& all, bool with_versions) const {
    const bool roles = !all.empty() && all.front().role;
    const auto if_versions = [&](const char* heading) { return with_versions ? heading : ""; };
    TextTable rows{{"HOST", roles ? "ROLE" : "", "STATE", ">SINCE", ">CORES", ">LOAD",
                    ">MEMORY GiB", ">NEEDED", ">VMS", if_wide(">NET IN/OUT"), if_wide(">DISK R/W"),
                    if_wide("TICKETS"), if_versions("AGENT"), if_versions("LIBVIRT"),
                    if_versions("QEMU"), "WAITS FOR"}};
    for (const api::HostStatus& host : all) {
      const api::HostAdmission& tickets = host.admission;
      rows.push_back(
          {host.name.text, host.role ? word_of(*host.role) : "", state_column(host),
           age_text(host.age), cores(host.cpu) + '/' + cores(host.capacity), percent(host.load_pct),
           memory_column(host), gib_on(host, host.memory_needed), std::to_string(host.vms),
           net_column(host), disk_column(host),
           fmt::format("{}/{} out, {} wait", tickets.tickets_out, tickets.tickets, tickets.waiting),
           actors::as_name(host.agent_version.value_or("-")), host.libvirt_version.value_or("-"),
           host.qemu_version.value_or("-"), waits_column(host, host.waits)});
    }
    table(rows);
  }

  void print(const VmList& list) const {
    running_vms(list.vms);
    inactive_vms(list.shut_off);
  }

  void print(const api::Meters& answer) const {
    if (answer.meters.empty())
      return paragraph("There are no watt meters, so nemuri estimates all power.");
    TextTable rows{{"METER OF", "SOURCE", ">AGE", "READING"}};
    for (const api::MeterStatus& meter : answer.meters) {
      const std::string power = fmt::format(
          "{:.1f} W +-{} %", static_cast<double>(meter.milliwatts) / 1'000, meter.accuracy_pct);
      rows.push_back({actors::as_name(meter.name), meter.source, age_text(meter.age),
                      meter.refused.empty() ? power : "none: " + meter.refused});
    }
    table(rows);
  }

  void print(const api::Explanation& answer) const {
    fmt::print("{}: {}{}\n", actors::as_name(answer.name), answer.state,
               answer.age ? " for " + age_text(*answer.age) : "");
    explanation_lines(answer.lines);
    if (!answer.rules) return;
    std::puts("");
    explanation_lines(*answer.rules);
  }

  // Prints a line for each host, and one for each of its wake methods that was tried.
  void wakes(const api::Status& status) const {
    TextTable rows{{"HOST, METHOD", ">WOKE/TRIED", ">LAST 32", ">P50", ">P95", "STATE, WAKE TEST"}};
    const auto add = [&](const std::string& name, const api::WakeCounts& counts,
                         const std::string& more) {
      rows.push_back({name, fmt::format("{}/{}", counts.woke, counts.tried),
                      percent(counts.reliability_pct), time_of(counts.p50), time_of(counts.p95),
                      more});
    };
    for (const api::HostStatus& host : status.hosts) {
      add(host.name.text, host.power,
          word_of(host.state) + ", " + sleep_column(host.power) +
              (host.power.reserve ? ", in the reserve" : ""));
      for (const api::WakeMethod& method : host.power.wake_methods)
        add("  " + method.name, method, "");
    }
    table(rows);
  }

 private:
  const char* if_wide(const char* heading) const { return wide_ ? heading : ""; }
  void table(const TextTable& rows) const { std::fputs(to_text(rows, width_).c_str(), stdout); }
  void paragraph(const std::string& text) const {
    std::fputs(wrapped("", text, 4, width_).c_str(), stdout);
  }

  void explanation_lines(const std::vector<api::ExplanationLine>& lines) const {
    std::size_t wide = 0;
    for (const api::ExplanationLine& line : lines)
      wide = std::max(wide, actors::as_name(line.about).size() + 2);
    for (const api::ExplanationLine& line : lines)
      paragraph(fmt::format("  {:<{}}{}", actors::as_name(line.about), wide, wait_text(line)));
  }

  // A pool with a single controller and its own Redis has nothing to say here.
  void control_plane(const api::ControlPlane& plane) const {
    if (plane.redis)
      paragraph(fmt::format("redis   {} with {}", plane.redis->master,
                            plane.redis->replicas > 1
                                ? std::to_string(plane.redis->replicas) + " replicas"
                                : "ONLY 1 REPLICA; check the unit nemuri-redis on each machine"));
    if (plane.controllers.size() < 2) return;
    for (const api::ControllerStatus& one : plane.controllers) {
      const char* ready = one.role == api::ControllerRole::standby ? ", ready" : "";
      paragraph(fmt::format(
          "{:<8}{}{}{}{}", word_of(one.role), one.name.empty() ? "" : one.name + " ", one.address,
          one.answers ? " (this machine)" : "", one.ready ? ready : ", NOT READY: " + one.why));
    }
  }

  // The strongest come first, because the table may be cut.
  void old_copies(const std::vector<api::OldCopyStatus>& all) const {
    constexpr double kKibOfGib = 1 << 20;
    if (all.empty()) return;
    const std::size_t shown = wide_ ? all.size() : std::min(all.size(), kMaxVmRows);
    TextTable rows{{"OLD COPY OF", "HOST", ">DISKS GiB", "AGE"}};
    for (const api::OldCopyStatus& one : std::span{all}.first(shown))
      rows.push_back({actors::as_name(one.name), one.host.text,
                      fmt::format("{:.1f}", static_cast<double>(one.size.count) / kKibOfGib),
                      age_text(one.age)});
    std::puts("");
    table(rows);
    if (shown < all.size()) fmt::print("and {} more; --wide shows all\n", all.size() - shown);
  }

  void inhibitors(std::vector<api::InhibitorStatus> all) const {
    if (all.empty()) return;
    std::ranges::stable_sort(all, std::ranges::greater{}, &api::InhibitorStatus::what);
    const std::size_t shown = wide_ ? all.size() : std::min(all.size(), kMaxVmRows);
    TextTable rows{{"INHIBITOR", "OF", "WHAT", ">SINCE", "ENDS", "WHY"}};
    for (const api::InhibitorStatus& one : std::span{all}.first(shown)) {
      const char* other_end = one.holder == actors::Holder::person ? "by hand" : "by itself";
      rows.push_back({actors::as_name(one.name), actors::as_name(one.subject), word_of(one.what),
                      age_text(one.age),
                      one.clears_in ? "in " + age_text(*one.clears_in) : other_end, one.why});
    }
    std::puts("");
    table(rows);
    if (shown < all.size()) fmt::print("and {} more; --wide shows all\n", all.size() - shown);
  }

  // VMs that move or are broken come first, because the table may be cut.
  void notable_vms(VmList list) const {
    const std::string all = vm_counts(list);
    std::erase_if(list.vms, [](const auto& vm) { return !vm.notable; });
    std::erase_if(list.shut_off, [](const auto& vm) { return !vm.waits && !vm.why_not; });
    std::ranges::stable_partition(list.vms, [](const auto& vm) { return vm.target || vm.also_on; });
    const std::size_t notable = list.vms.size() + list.shut_off.size();
    list.vms.resize(std::min(list.vms.size(), kMaxVmRows));
    list.shut_off.resize(std::min(list.shut_off.size(), kMaxVmRows));
    paragraph(fmt::format("{}; moving or waiting: {}. `nemuri vm list` shows all.", all, notable));
    if (!list.vms.empty()) running_vms(list.vms);
    inactive_vms(list.shut_off);
    if (const std::size_t more = notable - list.vms.size() - list.shut_off.size(); more > 0)
      fmt::print("and {} more\n", more);
  }

  void running_vms(const std::vector<api::VmStatus>& vms) const {
    TextTable rows{{"VM", "HOST", "STATE", ">SINCE", ">CORES", ">MEMORY", if_wide(">NET IN/OUT"),
                    if_wide(">DISK R/W"), "GOES TO", "WAITS FOR"}};
    for (const api::VmStatus& vm : vms)
      rows.push_back({shown_name(vm.name, vm.id), vm.host.text, vm.state, age_text(vm.age),
                      cores(vm.cpu), memory_column(vm), net_column(vm), disk_column(vm),
                      vm.target ? vm.target->text : "", waits_column(vm, vm.waits)});
    table(rows);
  }

  void inactive_vms(const std::vector<api::InactiveVmStatus>& vms) const {
    if (vms.empty()) return;
    const bool any_starts =
        std::ranges::any_of(vms, [](const auto& vm) { return vm.start.has_value(); });
    TextTable rows{{"SHUT OFF", "HOST",
                    any_starts ? "TO START IT (if you saved it to a file: virsh restore FILE)"
                               : "TO START IT"}};
    for (const api::InactiveVmStatus& vm : vms)
      rows.push_back({shown_name(vm.name, vm.id), vm.host.text,
                      vm.waits     ? wait_text(*vm.waits)
                      : vm.why_not ? "not now: " + *vm.why_not
                                   : vm.start.value_or("")});
    std::puts("");
    table(rows);
  }

  bool wide_;
  std::size_t width_;
};

template <class Answer>
int show(const char* command, const reactor::Result<Answer>& answer, bool json, bool wide) {
  if (!answer.ok()) return fail(command, answer.error().detail);
  if (json) return print_answer(answer.value());
  StatusPrinter{wide}.print(answer.value());
  return 0;
}

}  // namespace

int status(const StatusOptions& options) {
  if (options.meters)
    return show("status", ask(options.socket, api::GetMeters{}), options.json, true);
  const auto answer = ask(options.socket, api::GetStatus{});
  if (!answer.ok() && !options.power)
    if (const auto standby = ask(options.socket, api::GetControllers{});
        standby.ok() && standby.value().state != api::ControllerRole::leader)
      return show("status", standby, options.json, options.wide);
  if (!answer.ok() || options.json) return show("status", answer, options.json, options.wide);
  if (options.power) {
    StatusPrinter{true}.wakes(answer.value());
    return 0;
  }
  StatusPrinter{options.wide}.print(answer.value());
  return answer.value().alerts.empty() ? 0 : kAlertIsOpen;
}

int list_hosts(const StatusOptions& options) {
  const auto all = ask(options.socket, api::GetStatus{});
  if (!all.ok()) return fail("host list", all.error().detail);
  return show<HostList>("host list", HostList{all.value().hosts}, options.json, options.wide);
}

int list_vms(const StatusOptions& options) {
  const auto all = ask(options.socket, api::GetStatus{});
  if (!all.ok()) return fail("vm list", all.error().detail);
  return show<VmList>("vm list", VmList{all.value().vms, all.value().shut_off}, options.json,
                      options.wide);
}

// The shell would expand other names, so it gets only plain words. A frozen controller must not
// freeze the shell.
int print_names(const StatusOptions& options) {
  const auto all = ask(options.socket, api::GetStatus{}, std::chrono::seconds{2});
  if (!all.ok()) return fail("names", all.error().detail);
  if (options.name != "vms")
    for (const api::HostStatus& host : all.value().hosts)
      std::puts(host.name.text.c_str());
  if (options.name == "hosts") return 0;
  for (const api::VmStatus& vm : all.value().vms)
    std::puts(actors::vm_word(vm.name, vm.id).c_str());
  for (const api::InactiveVmStatus& vm : all.value().shut_off)
    std::puts(actors::vm_word(vm.name, vm.id).c_str());
  return 0;
}

int explain(const StatusOptions& options) {
  const reactor::Duration now = wall_clock();
  const auto since = moment_of(options.since, now);
  const reactor::Duration back =
      since ? std::max(now - *since, reactor::Duration{1}) : reactor::Duration{};
  const auto answer = ask(options.socket, api::Explain{options.name, back});
  if (!answer.ok() || !answer.value().past) return show("explain", answer, options.json, true);
  const api::VmPast& past = *answer.value().past;
  const auto lines = ask_for_lines(options.socket, past.id, back);
  if (!lines.ok()) return fail("explain", lines.error().detail);
  if (options.json) return print_answer(ExplainedPast{answer.value(), lines.value()});
  StatusPrinter{true}.print(answer.value());
  fmt::print("{}", past_text(past, lines.value(), now - back, now));
  const auto history = ask(options.socket, api::GetTailHistory{});
  const reactor::Duration loads_reach =
      past.loads.empty() ? reactor::Duration{} : past.loads.front().ago;
  if (history.ok() && history.value().reaches + kMinute < std::min(back, loads_reach))
    fmt::print("The tail begins only at {}, so earlier hosts and moves are not known.\n",
               local_text(now - history.value().reaches));
  return 0;
}

}  // namespace tools::cli
