#include <algorithm>

#include "drivers/config/schedule.h"
#include "drivers/config/table.h"

namespace drivers::config {

namespace {

using Changes = std::vector<Change>;

// Everybody may read the tail, and the arguments of a command may contain a password.
bool may_be_secret(const Setting& setting) {
  return std::holds_alternative<Command>(setting.slot) ||
         std::holds_alternative<WakeMethods>(setting.slot);
}

void compare(const Table& before, const Table& after, const std::string& label, Changes& out) {
  for (std::size_t i = 0; i < before.size(); ++i) {
    const std::string old_value = show(before[i]);
    const std::string new_value = show(after[i]);
    if (old_value == new_value) continue;
    std::string text = label;
    text.append(before[i].key).append(": ");
    if (may_be_secret(before[i]))
      text.append("changed");
    else
      text.append(old_value).append(" -> ").append(new_value);
    out.push_back({std::move(text), before[i].takes == Takes::restart});
  }
}

using HostIndex = std::map<actors::HostId, actors::HostConfig*>;

HostIndex index_hosts(Loaded& in) {
  HostIndex out;
  for (actors::HostConfig& host : in.settings.hosts)
    out.emplace(host.name, &host);
  return out;
}

std::string command_of(const Loaded& in, const HostIndex& other) {
  std::string out;
  for (const actors::HostConfig& host : in.settings.hosts)
    if (other.contains(host.name)) out += (out.empty() ? "" : " ") + host.name.text;
  return out;
}

void compare_hosts(Loaded& before, Loaded& after, Changes& out) {
  const HostIndex old_hosts = index_hosts(before), new_hosts = index_hosts(after);
  for (actors::HostConfig& host : before.settings.hosts)
    if (new_hosts.contains(host.name)) {
      actors::HostConfig* same = new_hosts.at(host.name);
      if (host.may_sleep == same->may_sleep && host.sleeps_on_duty != same->sleeps_on_duty)
        out.push_back({"hosts." + host.name.text +
                       ".may_sleep: " + (same->sleeps_on_duty ? "added" : "removed")});
      compare(host_table(host, before.drivers.wake.hosts[host.name]),
              host_table(*same, after.drivers.wake.hosts[host.name]),
              "hosts." + host.name.text + ".", out);
    } else {
      out.push_back({"hosts." + host.name.text + ": removed"});
    }
  for (const actors::HostConfig& host : after.settings.hosts)
    if (!old_hosts.contains(host.name)) out.push_back({"hosts." + host.name.text + ": added"});
  const std::string old_order = command_of(before, new_hosts);
  const std::string new_order = command_of(after, old_hosts);
  if (old_order != new_order) out.push_back({"hosts: order " + old_order + " -> " + new_order});
}

template <class Entry>
void compare_lists(const std::string& key, std::vector<Entry>& before, std::vector<Entry>& after,
                   Table (*table_of)(Entry&), Changes& out) {
  const std::size_t max = std::max(before.size(), after.size());
  before.resize(max);
  after.resize(max);
  for (std::size_t i = 0; i < max; ++i)
    compare(table_of(before[i]), table_of(after[i]), key + "[" + std::to_string(i + 1) + "].", out);
}

}  // namespace

std::vector<Change> difference(Loaded before, Loaded after) {
  Changes out;
  compare(settings_table(before), settings_table(after), "", out);
  compare_lists("rules", before.settings.rules, after.settings.rules, rule_table, out);
  compare_lists("schedule", before.settings.schedule, after.settings.schedule, schedule_table, out);
  if (before.drivers.energy.meters != after.drivers.energy.meters)
    out.push_back({"meters: changed"});  // without details, because a URL may contain a password
  compare_hosts(before, after, out);
  return out;
}

}  // namespace drivers::config
