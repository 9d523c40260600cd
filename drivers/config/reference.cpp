// Writes docs/settings.md from the tables of settings.
#include <fmt/ranges.h>

#include "drivers/config/hosts.h"
#include "drivers/config/schedule.h"
#include "drivers/config/table.h"
#include "drivers/config/wake_methods.h"

namespace drivers::config {

namespace {

constexpr std::string_view kPage = R"(# Which settings are there?

`nemuri settings` prints this page. [conf.yaml](../conf.yaml) is an example to begin with.

Write only the settings that you change. A dot means nesting: `hold.default` is
`default:` below `hold:`. Values are whole numbers with a unit, such as 500ms, 10s, 5m, 1h, 1d, 90%,
64MiB, 100MiB/s or 90W. The brackets give the default and the allowed values.

The file is one YAML or JSON document in UTF-8, of at most 4 MiB. For true and false you may also
write yes and no, or on and off. Anchors, aliases and merge keys (`<<`) work, and may repeat up to
4 MiB. Tags such as `!include` do not work.

After a change, type `nemuri run --check` and `systemctl reload nemuri`, or restart nemuri if the
setting needs that. `nemuri run --check` exits with 2 if it finds any of these:

| what is wrong | what the controller does |
|---|---|
| a line that nemuri cannot read, an unknown or repeated key, or settings that contradict each other | It uses nothing of the file, and goes on with the last settings that had no faults. If there are none, it does not start. |
| a password file of a host's wake method that it cannot use | It runs, and keeps that host awake. |
| another password file or a program that it cannot use | It runs, and reports the error when it needs them. |
| an idle power above the full power, an unclear price, a pattern of `exclude` that looks like several lines, or a damaged file of a host that has joined | It runs, and logs a warning. |

Commands such as `nemuri pool dry-run on` change only their own values in the file. Then they restart
the controller, and check that it uses the new file. If systemd does not run the controller, restart
it yourself.

{}
## hosts
Hosts that joined by `nemuri host add` need no entry. An entry overrides what the host reported. nemuri prefers the first hosts.

{}
## Wake methods
nemuri tries the entries of a host's `wake` in order. [power.md](power.md) has examples.

A *secret* is a file with one line and mode 0600 or 0400, owned by the user that runs nemuri. A name
without a slash means a systemd credential. nemuri reads a file for each request, but a new
credential needs a restart.

### exec
Program and arguments, run without a shell. Exit status 0 means that the request was sent. Write no
passwords here. The program must never cut the power or reset the host, because nemuri may run it
while the host runs VMs.
{}
## rules
A list of rules for VMs. If a rule is broken, nemuri moves a VM, or says why it cannot. A VM can
also bring its own rules as [labels](operation.md#rules-and-labels).

{}
## schedule
A list of what nemuri must respect at certain times of the week, or always. It may have up to 100
entries. [operation.md](operation.md#office-hours-and-minimums) has examples.

{}
## meters
A list of watt meters: smart plugs, PDUs, UPSs. Meters with the same URL or program share one
request. [energy.md](energy.md) has examples.

{})";

std::string describe(const Setting& setting) {
  std::vector<std::string> facts;
  if (const std::string value = show(setting); !is_list(setting) && value != "\"\"")
    facts.push_back(fmt::format("`{}`", value));
  if (const std::string values = allowed(setting); !values.empty()) facts.push_back(values);
  if (setting.takes == Takes::restart) facts.emplace_back("needs a restart");
  return fmt::format("- **`{}`**{}: {}\n", setting.key,
                     facts.empty() ? "" : fmt::format(" ({})", fmt::join(facts, "; ")),
                     setting.help);
}

std::string describe(const Table& table) {
  std::string out;
  for (const Setting& setting : table)
    out += describe(setting);
  return out;
}

std::string describe_sections() {
  Loaded defaults;
  std::string out, section;
  for (const Setting& setting : settings_table(defaults)) {
    if (setting.help.empty()) continue;
    const std::size_t dot = setting.key.find('.');
    if (dot != std::string::npos && setting.key.substr(0, dot) != section) {
      section = setting.key.substr(0, dot);
      out += fmt::format("\n## {}\n", section);
    }
    out += describe(setting);
  }
  return out;
}

std::string describe_wake_methods() {
  std::string out;
  for (WakeMethodSettings method : wake_methods())
    if (const Table table = wake_method_table(method); !table.empty())
      out += fmt::format("\n### {}\nRequired: `{}`.\n\n{}", kind_of(method),
                         fmt::join(required_keys(method), "`, `"), describe(table));
  return out;
}

}  // namespace

std::string reference() {
  actors::HostConfig host;
  HostPower host_power;
  actors::VmRule rule;
  actors::ScheduleEntry entry;
  MeterSettings meter;
  return fmt::format(kPage, describe_sections(), describe(host_table(host, host_power)),
                     describe_wake_methods(), describe(rule_table(rule)),
                     describe(schedule_table(entry)), describe(meter_table(meter)));
}

}  // namespace drivers::config
