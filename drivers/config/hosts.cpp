#include "drivers/config/hosts.h"

#include <algorithm>

#include "drivers/config/table.h"

namespace drivers::config {

namespace {

constexpr const char* kHosts = "hosts";

struct Host {
  actors::HostConfig plan;
  HostPower power;
};

bool is_name(const YAML::Node& key) {
  return key.IsScalar() && key.Scalar() == "name";
}

// Returns the prefix for the keys of a host: "hosts.h1.", or "hosts[3]." if it has no name.
std::string label_of_host(const YAML::Node& node, std::size_t place) {
  for (const auto& pair : node)
    if (is_name(pair.first) && pair.second.IsScalar() && !pair.second.Scalar().empty())
      return "hosts." + pair.second.Scalar() + ".";
  return "hosts[" + std::to_string(place) + "].";
}

// If `suspend.verify` cannot read the power state, sleep is never confirmed.
void check_proof(Reader& reader, const std::string& label, const YAML::Mark& mark,
                 const Host& host) {
  const auto fault = [&](const char* why) {
    reader.fault(reader.place(label + "suspend.verify", mark), label + "suspend.verify", why);
  };
  const bool has_command =
      !host.power.power_command.empty() || reader.faulty(label + "power_command");
  if (has_command) return;
  if (host.plan.verify == actors::SuspendCheck::command)
    fault("'command' needs a power_command for this host; add one, or write `verify: none`");
  if (host.plan.verify == actors::SuspendCheck::s3 && !reader.faulty(label + "wake") &&
      std::ranges::none_of(host.power.wake, reads))
    fault(
        "'s3' needs a way to read the host's power state; add the wake method ipmi, redfish or "
        "amt, or a power_command, or write `verify: none`");
}

// A host that may sleep needs a wake method. Otherwise somebody must switch it on by hand.
void check(Reader& reader, const std::string& label, const YAML::Mark& mark, const Host& host) {
  if (!reader.places().contains(label + "name"))
    reader.fault(mark, label + "name", "is missing; every host needs a name");
  if (host.plan.may_sleep && host.power.wake.empty() && !reader.faulty(label + "wake") &&
      !reader.faulty(label + "may_sleep"))
    reader.fault(reader.place(label + "may_sleep", mark), label + "may_sleep",
                 "the host may sleep, but nothing can wake it; add `wake:`, or write may_sleep: "
                 "false. A host that joins by `nemuri host add` needs no entry before that");
  check_proof(reader, label, mark, host);
}

// Reports a fault and returns true if an earlier host has the same name. The caller then skips
// this entry, because its keys would be confused with those of the earlier host.
bool given_before(Reader& reader, const YAML::Node& node, const std::string& label) {
  const auto first = reader.places().find(label + "name");
  if (first == reader.places().end()) return false;
  const std::string line = std::to_string(first->second.line + 1);
  for (const auto& pair : node)
    if (is_name(pair.first))
      reader.fault(pair.second.Mark(), kHosts,
                   "host '" + pair.second.Scalar() + "' is given twice, first in line " + line +
                       "; keep one");
  return true;
}

// Names each method by its kind, and numbers repeats: "exec", "exec 2".
std::vector<std::string> names_of(const std::vector<WakeMethodSettings>& methods) {
  std::map<std::string, int> seen;
  std::vector<std::string> out;
  for (const WakeMethodSettings& method : methods) {
    const std::string kind{kind_of(method)};
    const int times = ++seen[kind];
    out.push_back(times == 1 ? kind : kind + " " + std::to_string(times));
  }
  return out;
}

actors::ports::Watts watts_of(const HostPower& host, actors::ports::Watts pool) {
  if (host.idle_mw > 0) {
    pool.full = pool.idle > 0 ? pool.full * host.idle_mw / pool.idle : host.idle_mw;
    pool.idle = host.idle_mw;
  }
  if (host.full_mw > 0) pool.full = host.full_mw;
  return pool;
}

// The BMC comes first, because it also says whether the host is on.
std::vector<WakeMethodSettings> wake_methods_of(const Member& member, IpmiSettings bmc) {
  std::vector<WakeMethodSettings> out;
  bmc.address = member.bmc;
  if (!bmc.address.empty() && !bmc.user.empty()) out.emplace_back(bmc);
  if (!member.mac.empty())
    out.emplace_back(
        WolSettings{.mac = member.mac, .broadcast = member.broadcast, .secure_on_file = {}});
  return out;
}

// conf.yaml wins over what the host has reported.
void add_report(const Reader& reader, const std::string& label, const Member& member, Host& host,
                const DriverSettings& drivers) {
  if (!reader.places().contains(label + "wake"))
    host.power.wake = wake_methods_of(member, drivers.wake.bmc);
  if (!reader.places().contains(label + "may_sleep"))
    host.plan.may_sleep = !host.power.wake.empty();
}

void read_host(Reader& reader, const YAML::Node& node, std::size_t place, const Members& members,
               Loaded& into) {
  const std::string label = node.IsMap() ? label_of_host(node, place) : std::string{};
  if (!node.IsMap()) {
    reader.fault(node.Mark(), kHosts,
                 "has an entry that is not a host; expected `name:`, `wake:`, ...");
    return;
  }
  if (given_before(reader, node, label)) return;
  Host host;
  const Table table = host_table(host.plan, host.power);
  reader.map(node, {table, label, "", {}});
  const auto member = members.find(host.plan.name.text);
  if (member != members.end()) add_report(reader, label, member->second, host, into.drivers);
  check(reader, label, node.Mark(), host);
  host.plan.sleeps_on_duty =
      host.plan.may_sleep && reader.places().contains(label + "may_sleep");  // set explicitly
  host.plan.wake_methods = names_of(host.power.wake);
  host.plan.reads_power =
      !host.power.power_command.empty() || std::ranges::any_of(host.power.wake, reads);
  host.plan.watts = watts_of(host.power, into.drivers.energy.watts);
  into.drivers.wake.hosts.emplace(host.plan.name, std::move(host.power));
  into.settings.hosts.push_back(std::move(host.plan));
}

}  // namespace

void read_hosts(Reader& reader, const YAML::Node& node, const Members& members, Loaded& into) {
  const bool listed = reader.places().contains(kHosts);
  if (listed && !node.IsSequence() && !node.IsNull()) {
    reader.fault(node.Mark(), kHosts, "is not a list; expected `- name: ...` for each host");
    return;
  }
  std::size_t place = 0;
  for (std::size_t i = 0; listed && i < node.size(); ++i)
    read_host(reader, node[i], ++place, members, into);
  for (const auto& [name, member] : members) {
    YAML::Node entry;
    entry["name"] = name;
    if (!into.drivers.wake.hosts.contains({name})) read_host(reader, entry, ++place, members, into);
  }
}

}  // namespace drivers::config
