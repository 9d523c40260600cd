#include <utility>

#include "drivers/config/text_rules.h"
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

// The memory and the huge pages are spread evenly over the nodes.
actors::ports::MemoryLayout even_layout(actors::Kib memory, actors::Kib huge_pages,
                                        std::int64_t nodes) {
  actors::ports::MemoryLayout out{.default_page_size = {2'048}};
  for (std::int64_t node = 0; node < nodes; ++node) {
    out.pools.push_back({node, {}, (memory - huge_pages) / nodes});
    if (huge_pages.count > 0)
      out.pools.push_back({node, out.default_page_size, huge_pages / nodes});
  }
  return out;
}

void read_host(Reading& in, const YAML::Node& node, const std::string& label) {
  HostModel host;
  host.plan.reads_power = true;
  std::string name;
  std::int64_t capacity = 0, count = 1, nodes = 1;
  actors::Kib huge_pages;
  const config::Table table{{"name", Text{&name, bad_pattern}},
                            {"count", Number{&count, Measure::count, 1, kMaxOfAGroup}},
                            {"role", config::choice_of(host.plan.role)},
                            {"may_sleep", Flag{&host.plan.may_sleep}},
                            {"labels", config::Names{&host.plan.labels}},
                            {"verify", config::choice_of(host.plan.verify)},
                            {"cores", Number{&host.cores, Measure::count, 1, kMaxCores}},
                            {"capacity_cores", Number{&capacity, Measure::count, 1, kMaxCores}},
                            {"memory", Number{&host.memory, Measure::kibibytes, 1, kMaxKib}},
                            {"swap", Number{&host.swap, Measure::kibibytes, 0, kMaxKib}},
                            {"huge_pages", Number{&huge_pages, Measure::kibibytes, 0, kMaxKib}},
                            {"numa_nodes", Number{&nodes, Measure::count, 1, kMaxNumaNodes}},
                            {"cpu_generation", Number{&host.cpu_generation, Measure::count, 1, 99}},
                            {"overhead", share(host.overhead)},
                            {"asleep", Flag{&host.asleep}},
                            {"s3", Flag{&host.s3}},
                            {"bmc", Flag{&host.plan.reads_power}},
                            {"bmc_uuid", Flag{&host.bmc_uuid}},
                            {"alarm", Flag{&host.alarm}},
                            {"suspend_takes", time(host.suspend_takes)},
                            {"resume_takes", time(host.resume_takes)}};
  in.reader.map(node, {table, label, "", {"watts"}});
  need(in, node, label, {"name", "cores", "memory"});
  if (in.reader.places().contains(label + "role")) in.roles = true;
  check_group(in, node, label, name);
  if (huge_pages.count > 0 && huge_pages >= host.memory)
    in.reader.fault(node.Mark(), label + "huge_pages", "must be less than its memory");
  else if (huge_pages.count > 0 || nodes > 1)
    host.layout = even_layout(host.memory, huge_pages, nodes);
  host.capacity.count = (capacity > 0 ? capacity : host.cores) * kMcoresPerCore;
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

void read_points(Reading& in, const YAML::Node& node, const std::string& label, PowerModel& power) {
  if (!node.IsSequence() || node.size() < 2)
    return in.reader.fault(
        node.Mark(), label,
        "is not a list of powers, one for no load first, one for full load last");
  power.awake.clear();
  for (const YAML::Node& point : node) {
    const std::string text = point.IsScalar() ? point.Scalar() : std::string{};
    if (const auto wrong = config::assign({label, watts(power.awake.emplace_back())}, text))
      in.reader.fault(point.Mark(), label, *wrong);
  }
}

}  // namespace

void read_power(Reading& in, const YAML::Node& node, const std::string& label, PowerModel& power) {
  if (!node) return;
  if (!node.IsMap()) return in.reader.fault(node.Mark(), label, "is not a section");
  const config::Table table{{"idle", watts(power.awake.front())},
                            {"full", watts(power.awake.back())},
                            {"asleep", watts(power.asleep)},
                            {"off", watts(power.off)},
                            {"transition", watts(power.transition)}};
  in.reader.map(node, {table, label + ".", "", {"points"}});
  if (node["points"]) read_points(in, node["points"], label + ".points", power);
  if (node["points"] && (node["idle"] || node["full"]))
    in.reader.fault(node["points"].Mark(), label + ".points",
                    "says what `idle` and `full` say; give either");
  if (!node["points"] && power.awake.front() > power.awake.back())
    in.reader.fault(node.Mark(), label,
                    "has an idle power above its full power; write both `idle` and `full`");
  if (!node["transition"]) power.transition = power.awake.front();
}

void read_switches(Reading& in, const YAML::Node& root) {
  each(in, root, "switches", [&](const YAML::Node& node, const std::string& label) {
    SwitchModel each;
    const config::Table table{{"name", Text{&each.name, config::bad_name}},
                              {"watts", watts(each.milliwatts)}};
    in.reader.map(node, {table, label, "", {}});
    need(in, node, label, {"name", "watts"});
    in.out.switches.push_back(std::move(each));
  });
}

}  // namespace drivers::sim
