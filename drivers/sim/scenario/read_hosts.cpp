#include <utility>

#include "drivers/config/text_rules.h"
#include "drivers/sim/scenario/decimals.h"
#include "drivers/sim/scenario/group.h"
#include "drivers/sim/scenario/reading.h"

namespace drivers::sim {

using config::Flag;
using config::Measure;
using config::Number;
using config::Text;

namespace {

void add_host(Reading& in, const YAML::Node& node, const std::string& label, HostModel host) {
  const actors::HostId name = host.plan.name;
  if (!in.host_at.emplace(name, in.out.hosts.size()).second)
    in.reader.fault(node.Mark(), label + "name", "'" + name.text + "' is given twice");
  in.out.settings.hosts.push_back(host.plan);
  in.out.hosts.push_back(std::move(host));
}

void read_host(Reading& in, const YAML::Node& node, const std::string& label) {
  HostModel host;
  host.plan.reads_power = true;
  std::string overhead = "0%", name;
  std::int64_t capacity = 0, count = 1;
  const config::Table table{{"name", Text{&name, bad_pattern}},
                            {"count", Number{&count, Measure::count, 1, kMaxOfAGroup}},
                            {"role", config::choice_of(host.plan.role)},
                            {"may_sleep", Flag{&host.plan.may_sleep}},
                            {"labels", config::Names{&host.plan.labels}},
                            {"verify", config::choice_of(host.plan.verify)},
                            {"cores", Number{&host.cores, Measure::count, 1, kMaxCores}},
                            {"capacity_cores", Number{&capacity, Measure::count, 1, kMaxCores}},
                            {"memory", Number{&host.memory, Measure::kibibytes, 1, kMaxKib}},
                            {"overhead", Text{&overhead, bad_percent}},
                            {"asleep", Flag{&host.asleep}},
                            {"s3", Flag{&host.s3}},
                            {"bmc", Flag{&host.plan.reads_power}},
                            {"alarm", Flag{&host.alarm}},
                            {"suspend_takes", time(host.suspend_takes)},
                            {"resume_takes", time(host.resume_takes)}};
  in.reader.map(node, {table, label, "", {"watts"}});
  need(in, node, label, {"name", "cores", "memory"});
  if (in.reader.places().contains(label + "role")) in.roles = true;
  check_group(in, node, label, name);
  host.capacity.count = (capacity > 0 ? capacity : host.cores) * kMcoresPerCore;
  host.overhead = parse_percent(overhead).value_or(0);
  read_power(in, node["watts"], label + "watts", host.power);
  host.plan.watts = actors::ports::Watts::of(host.power);
  for (std::int64_t n = 0; n < count; ++n) {
    host.plan.name.text = numbered(name, n);
    add_host(in, node, label, host);
  }
}

}  // namespace

void read_hosts(Reading& in, const YAML::Node& root) {
  each(in, root, "hosts",
       [&](const YAML::Node& node, const std::string& label) { read_host(in, node, label); });
}

namespace {

// An invalid text was already reported as a fault, so any number will do.
void take_watts(std::int64_t& milliwatts, const std::string& text) {
  if (!text.empty()) milliwatts = parse_watts(text).value_or(0);
}

void read_points(Reading& in, const YAML::Node& node, const std::string& label, PowerModel& power) {
  if (!node.IsSequence() || node.size() < 2)
    return in.reader.fault(
        node.Mark(), label,
        "is not a list of powers, one for no load first, one for full load last");
  power.awake.clear();
  for (const YAML::Node& point : node) {
    const std::string text = point.IsScalar() ? point.Scalar() : std::string{};
    if (const auto wrong = bad_watts(text)) in.reader.fault(point.Mark(), label, *wrong);
    power.awake.push_back(parse_watts(text).value_or(0));
  }
}

}  // namespace

void read_power(Reading& in, const YAML::Node& node, const std::string& label, PowerModel& power) {
  if (!node) return;
  if (!node.IsMap()) return in.reader.fault(node.Mark(), label, "is not a section");
  std::string idle, full, asleep, off, transition;
  const config::Table table{{"idle", Text{&idle, bad_watts}},
                            {"full", Text{&full, bad_watts}},
                            {"asleep", Text{&asleep, bad_watts}},
                            {"off", Text{&off, bad_watts}},
                            {"transition", Text{&transition, bad_watts}}};
  in.reader.map(node, {table, label + ".", "", {"points"}});
  take_watts(power.awake.front(), idle);
  take_watts(power.awake.back(), full);
  if (node["points"]) read_points(in, node["points"], label + ".points", power);
  if (node["points"] && !(idle.empty() && full.empty()))
    in.reader.fault(node["points"].Mark(), label + ".points",
                    "says what `idle` and `full` say; give either");
  take_watts(power.asleep, asleep);
  take_watts(power.off, off);
  power.transition = power.awake.front();
  take_watts(power.transition, transition);
}

void read_switches(Reading& in, const YAML::Node& root) {
  each(in, root, "switches", [&](const YAML::Node& node, const std::string& label) {
    SwitchModel each;
    std::string watts;
    const config::Table table{{"name", Text{&each.name, config::bad_name}},
                              {"watts", Text{&watts, bad_watts}}};
    in.reader.map(node, {table, label, "", {}});
    need(in, node, label, {"name", "watts"});
    take_watts(each.milliwatts, watts);
    in.out.switches.push_back(std::move(each));
  });
}

}  // namespace drivers::sim
