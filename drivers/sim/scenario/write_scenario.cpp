#include "drivers/sim/scenario/write_scenario.h"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <ranges>
#include <set>

#include "drivers/config/schedule.h"
#include "drivers/config/table.h"
#include "drivers/config/text_rules.h"

namespace drivers::sim {

namespace {

using config::Measure;
using config::show_quantity;

std::string time_text(Duration time) {
  return show_quantity(time.count(), Measure::milliseconds);
}
std::string size_text(actors::Kib size) {
  return show_quantity(size.count, Measure::kibibytes);
}
std::string watts_text(std::int64_t milliwatts) {
  return show_quantity(milliwatts, Measure::milliwatts);
}
std::string share_text(Ucores cpu) {
  return show_quantity(cpu, Measure::microcores);
}

YAML::Node in_one_line(YAML::Node node) {
  node.SetStyle(YAML::EmitterStyle::Flow);
  return node;
}

// The settings that differ from those of `defaults`, which is a table of the same kind.
YAML::Node changed_settings(const config::Table& table, const config::Table& defaults) {
  YAML::Node out{YAML::NodeType::Map};
  for (const auto& [setting, usual] : std::views::zip(table, defaults)) {
    if (show(setting) == show(usual)) continue;
    YAML::Node node = out;
    for (const auto part : std::views::split(setting.key, '.'))
      node.reset(node[std::string{std::string_view{part}}]);
    const auto* names = std::get_if<config::Names>(&setting.slot);
    node = names ? in_one_line(YAML::Node{*names->value}) : YAML::Node{show(setting)};
  }
  return out;
}

// A scenario counts each VM's QEMU only if it names `memory.reclaim`.
YAML::Node conf_node(actors::Settings& settings) {
  config::Loaded given{settings, {}}, usual{default_settings(), {}};
  YAML::Node out = changed_settings(settings_table(given), settings_table(usual));
  if (settings.vm_overhead > actors::Kib{}) out["memory"]["reclaim"] = settings.reclaim;
  actors::VmRule no_rule;
  for (actors::VmRule& rule : settings.rules)
    out["rules"].push_back(
        in_one_line(changed_settings(config::rule_table(rule), config::rule_table(no_rule))));
  actors::ScheduleEntry no_entry;
  for (actors::ScheduleEntry& entry : settings.schedule)
    out["schedule"].push_back(in_one_line(
        changed_settings(config::schedule_table(entry), config::schedule_table(no_entry))));
  return out;
}

YAML::Node host_node(const HostModel& host) {
  YAML::Node out;
  out["name"] = host.plan.name.text;
  out["cores"] = host.cores;
  out["memory"] = size_text(host.memory);
  if (!host.plan.may_sleep) out["may_sleep"] = false;
  if (!host.plan.labels.empty()) out["labels"] = host.plan.labels;
  if (host.swap > actors::Kib{}) out["swap"] = size_text(host.swap);
  if (host.huge_pages() > actors::Kib{}) out["huge_pages"] = size_text(host.huge_pages());
  if (host.overhead > 0) out["overhead"] = share_text(host.overhead);
  if (host.asleep) out["asleep"] = true;
  out["s3"] = host.s3;
  out["suspend_takes"] = time_text(host.suspend_takes);
  out["resume_takes"] = time_text(host.resume_takes);
  out["watts"]["idle"] = watts_text(host.power.awake.front());
  out["watts"]["full"] = watts_text(host.power.awake.back());
  out["watts"][host.s3 ? "asleep" : "off"] = watts_text(power_asleep(host));
  return in_one_line(out);
}

YAML::Node load_node(const LoadModel& load) {
  YAML::Node out;
  if (std::holds_alternative<LoadTrace>(load)) {
    out["unit"] = "percent";
    return out;
  }
  for (const LoadStep& step : std::get<std::vector<LoadStep>>(load)) {
    YAML::Node item;
    item["at"] = time_text(step.at);
    item["cpu"] = share_text(step.cpu);
    out.push_back(item);
  }
  return out;
}

YAML::Node vm_node(const VmModel& vm) {
  constexpr std::int64_t kBytesOfMegabyte = 1'000'000;
  YAML::Node out;
  out["name"] = vm.name;
  out["on"] = vm.on.text;
  out["vcpus"] = vm.vcpus;
  out["memory"] = size_text(vm.memory);
  if (!vm.labels.empty()) out["labels"] = vm.labels;
  if (vm.binding && vm.binding->huge_pages() > actors::Kib{}) out["huge_pages"] = true;
  if (vm.dirty_bytes >= kBytesOfMegabyte) out["dirty_mb_s"] = vm.dirty_bytes / kBytesOfMegabyte;
  if (vm.local_disks > actors::Kib{})
    out["local_disks"] = fmt::format(
        "{}%", std::clamp<std::int64_t>(vm.local_disks.count * 100 / vm.memory.count, 1, 100'000));
  for (const NeedStep& step : vm.needs) {
    YAML::Node item;
    item["at"] = time_text(step.at);
    item["memory"] = size_text(step.need);
    out["need"].push_back(item);
  }
  out["load"] = load_node(vm.load);
  return in_one_line(out);
}

std::string loads_text(const std::vector<VmModel>& vms) {
  std::vector<const LoadTrace*> traces;
  std::string out = "second";
  for (const VmModel& vm : vms)
    if (const auto* trace = std::get_if<LoadTrace>(&vm.load)) {
      traces.push_back(trace);
      out += ',' + vm.name;
    }
  if (traces.empty()) return {};
  for (std::size_t step = 0; step < traces.front()->per_mille.size(); ++step) {
    out += fmt::format("\n{}",
                       traces.front()->every.count() * static_cast<std::int64_t>(step) / 1'000);
    for (const LoadTrace* trace : traces)
      out += fmt::format(",{}.{}", trace->per_mille[step] / 10, trace->per_mille[step] % 10);
  }
  return out + '\n';
}

}  // namespace

ScenarioFiles write_scenario(Scenario scenario, const std::string& comment) {
  std::set<std::string> names;
  for (VmModel& vm : scenario.vms)
    vm.name = config::unique_name(vm.name, names);
  ScenarioFiles out{.loads = loads_text(scenario.vms)};
  YAML::Node root;
  root["length"] = time_text(scenario.length);
  if (!out.loads.empty()) root["trace"] = ScenarioFiles::kLoadsName;
  root["conf"] = conf_node(scenario.settings);
  root["link"]["bandwidth_mb_s"] = std::max<std::int64_t>(scenario.link.bytes_s / 1'000'000, 1);
  root["link"]["encrypted"] = scenario.link.encrypted;
  for (const HostModel& host : scenario.hosts)
    root["hosts"].push_back(host_node(host));
  for (const VmModel& vm : scenario.vms)
    root["vms"].push_back(vm_node(vm));
  out.yaml = "# " + comment + '\n' + YAML::Dump(root) + '\n';
  return out;
}

}  // namespace drivers::sim
