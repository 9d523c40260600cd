
#include "actors/ports/memory.h"
#include "drivers/config/rules.h"
#include "drivers/config/schedule.h"
#include "drivers/config/table.h"
#include "drivers/sim/scenario/overrides.h"
#include "drivers/sim/scenario/reading.h"
#include "drivers/yaml/document.h"
#include "reactor/fd.h"

namespace drivers::sim {

using config::Measure;
using config::Number;
using config::Table;

actors::Settings default_settings() {
  actors::Settings out;
  out.power.wake_test = actors::WakeTestMode::off;
  return out;
}

namespace {

// `prefix` stands before each key in the texts of faults.
void read_conf(Reading& in, const YAML::Node& node, const char* prefix = "conf.") {
  if (!node || node.IsNull()) return;
  if (!node.IsMap())
    return in.reader.fault(node.Mark(), "conf", "is not a section; expected settings of conf.yaml");
  config::Loaded conf{in.out.settings, {}};
  in.reader.map(node, {config::settings_table(conf), prefix, "", {"rules", "schedule"}});
  in.out.settings = conf.settings;
  if (const std::string key = prefix + std::string{"schedule"}; in.reader.places().contains(key)) {
    in.out.settings.schedule.clear();
    config::read_schedule(in.reader, node["schedule"], key, in.out.settings);
  }
  // Scenarios from papers count a VM with its size only. `memory.reclaim` must also count each
  // QEMU.
  if (conf.settings.reclaim) in.out.settings.vm_overhead = actors::ports::kQemuOverhead;
}

void read_link(Reading& in, const YAML::Node& node) {
  if (!node) return;
  if (!node.IsMap()) return in.reader.fault(node.Mark(), "link", "is not a section");
  LinkModel& link = in.out.link;
  std::int64_t megabytes = 0;
  bool encrypted = false;
  const Table table{{"bandwidth_mb_s", Number{&megabytes, Measure::count, 1, kMaxMegabytes}},
                    {"usable", Number{&link.usable_pct, Measure::percent, 1, 100}},
                    {"encrypted", config::Flag{&encrypted}},
                    {"page_faults", Number{&link.page_faults_pct, Measure::percent, 0, 100}},
                    {"cpu_per_100mb_s", share(link.cpu_per_100mb_s)},
                    {"setup", time(link.setup)},
                    {"downtime", time(link.downtime)}};
  in.reader.map(node, {table, "link.", "", {}});
  need(in, node, "link.", {"bandwidth_mb_s"});
  link.bytes_s = megabytes * kMegabyte;
  if (encrypted) link.encrypt();
}

void read_top(Reading& in, const YAML::Node& root) {
  TraceFormat format = TraceFormat::memory_pct;
  in.out.oom_killer = true;
  const Table table{{"seed", Number{&in.out.seed, Measure::count, 0, 1'000'000'000'000}},
                    {"length", time(in.out.length)},
                    {"memory_format", config::choice_of(format)},
                    {"base_need", Number{&in.base_need_pct, Measure::percent, 1, 100}},
                    {"base_need_to", Number{&in.base_need_to_pct, Measure::percent, 1, 100}},
                    {"baseline", config::choice_of(in.out.baseline)}};
  in.reader.map(root, {table,
                       "",
                       "",
                       {"conf", "link", "hosts", "switches", "vms", "faults", "deeds", "trace",
                        "memory_trace", "paper"}});
  if (root["trace"]) in.trace = trace_path(in, root["trace"]);
  if (root["memory_trace"]) read_activity(in, root["memory_trace"], format);
  need(in, root, "", {"length", "link", "hosts", "vms"});
}

std::variant<Scenario, config::Faults> read_tree(const YAML::Node& root,
                                                 const std::string& folder) {
  Reading in;
  in.folder = folder;
  read_top(in, root);
  read_conf(in, root["conf"]);
  // `false` counts each QEMU, too, so that runs with and without reclaim have the same VMs.
  if (in.reader.places().contains("conf.memory.reclaim"))
    in.out.settings.vm_overhead = actors::ports::kQemuOverhead;
  read_link(in, root["link"]);
  read_hosts(in, root);
  if (in.reader.places().contains("conf.rules"))
    config::read_rules(in.reader, root["conf"]["rules"], "conf.rules", in.out.settings);
  if (in.roles && !in.reader.places().contains("conf.policy")) in.out.settings.policy = "paper2011";
  read_switches(in, root);
  read_vms(in, root);
  read_faults(in, root);
  read_deeds(in, root);
  read_paper(in, root["paper"]);
  if (in.reader.any_fault()) return std::move(in.reader).take_faults();
  return std::move(in.out);
}

config::Faults whole_file(std::string message) {
  return {{1, 1, "", std::move(message)}};
}

}  // namespace

std::variant<Scenario, config::Faults> read_scenario(std::string_view text,
                                                     const std::vector<Override>& overrides,
                                                     const std::string& folder) {
  auto [root, problem] = yaml::parse(text);
  if (problem)
    return config::Faults{{problem->mark.line + 1, problem->mark.column + 1, "", problem->message}};
  try {
    if (!root.IsMap()) return whole_file("is not a list of `key: value` lines");
    if (auto faults = apply(overrides, root); !faults.empty()) return faults;
    auto read = read_tree(root, folder);
    if (auto* faults = std::get_if<config::Faults>(&read)) name_overrides(overrides, *faults);
    return read;
  } catch (const YAML::Exception& bad) {
    return config::Faults{
        {bad.mark.line + 1, bad.mark.column + 1, "", "is not valid YAML: " + bad.msg}};
  }
}

std::variant<Scenario, config::Faults> with_settings(Scenario scenario,
                                                     const std::vector<Override>& settings) {
  YAML::Node conf{YAML::NodeType::Map};
  if (auto faults = apply(settings, conf); !faults.empty()) return faults;
  Reading in;
  in.out = std::move(scenario);
  read_conf(in, conf, "");
  if (in.reader.places().contains("rules"))
    config::read_rules(in.reader, conf["rules"], "rules", in.out.settings);
  if (in.reader.any_fault()) return std::move(in.reader).take_faults();
  return std::move(in.out);
}

std::variant<Scenario, config::Faults> load_scenario(const std::string& path,
                                                     const std::vector<Override>& overrides) {
  const auto text = reactor::read_file(path, 1 << 30);
  if (!text.ok()) return whole_file(text.error().detail);
  return read_scenario(text.value(), overrides, std::filesystem::path{path}.parent_path());
}

namespace {

constexpr std::int64_t kMaxJoules = 1'000'000'000'000;

}  // namespace

// `paper: {none: 390175, postcopy: 344204}`: the energy of each kind of run, in joules.
void read_paper(Reading& in, const YAML::Node& node) {
  if (!node) return;
  if (!node.IsMap()) return in.reader.fault(node.Mark(), "paper", "is not a section");
  const auto kinds = names(RunKind{});
  std::vector<std::int64_t> joules(kinds.size(), 0);
  config::Table table;
  for (std::size_t i = 0; i < kinds.size(); ++i)
    table.push_back({std::string{kinds[i]}, Number{&joules[i], Measure::count, 1, kMaxJoules}});
  in.reader.map(node, {table, "paper.", "", {}});
  for (std::size_t i = 0; i < kinds.size(); ++i)
    if (joules[i] > 0) in.out.paper.push_back({static_cast<RunKind>(i), joules[i]});
}

}  // namespace drivers::sim
