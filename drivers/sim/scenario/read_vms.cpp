#include "drivers/sim/scenario/reading.h"

namespace drivers::sim {

using config::Measure;
using config::Number;
using config::Text;

namespace {

constexpr std::int64_t kMaxVms = 1'000'000;

// Paper §IV-B: at an intensity of 0.6 and 100 % CPU, a VM changes 200 MB of memory per second.
std::int64_t dirty_bytes_at(std::int64_t intensity_pct) {
  return intensity_pct * 200 * kMegabyte / 60;
}

/// A VM, or a group of them.
struct VmEntry {
  VmModel model;                   ///< for each VM; its name may be a pattern
  std::vector<actors::HostId> on;  ///< hosts on which the VMs begin, one after the other
  std::int64_t count = 1;
  LoadPlan load;
  bool has_huge_pages = false;
  std::int64_t numa_node = -1;  ///< -1: any
  std::int64_t local_disks_pct = 0;
};

std::optional<actors::ports::Binding> binding_of(const VmEntry& vms, actors::Kib memory) {
  if (!vms.has_huge_pages && vms.numa_node < 0) return std::nullopt;
  actors::ports::BoundMemory all{.size = memory};
  if (vms.has_huge_pages) all.page_size = actors::Kib{};
  if (vms.numa_node >= 0) all.nodes = {vms.numa_node};
  return actors::ports::Binding{.memory = {all}};
}

/// All hosts of a group if the name is a pattern such as srv{n}. Otherwise the one host.
std::vector<actors::HostId> hosts_of(const Reading& in, const std::string& name) {
  std::vector<actors::HostId> out{{numbered(name, 0)}};
  for (std::int64_t n = 1; is_pattern(name) && in.host_at.contains({numbered(name, n)}); ++n)
    out.push_back({numbered(name, n)});
  return out;
}

void read_place(Reading& in, const YAML::Node& node, const std::string& label, VmEntry& vms) {
  if (!node) return;
  const std::vector<YAML::Node> names = node.IsSequence()
                                            ? std::vector<YAML::Node>(node.begin(), node.end())
                                            : std::vector<YAML::Node>{node};
  for (const YAML::Node& name : names) {
    if (!name.IsScalar())
      return in.reader.fault(name.Mark(), label, "must be the name of a host, or a list of names");
    const std::vector<actors::HostId> hosts = hosts_of(in, name.Scalar());
    vms.on.insert(vms.on.end(), hosts.begin(), hosts.end());
    const HostModel* host = known_host(in, name, label, hosts.front());
    if (host && host->asleep)
      in.reader.fault(name.Mark(), label, "'" + name.Scalar() + "' begins asleep");
  }
}

// Takes vCPUs and memory from the row if the VM has none.
void follow(const TraceRow& row, LoadTrace& load, VmModel& vm) {
  if (vm.vcpus == 0) vm.vcpus = std::max(row.vcpus, std::int64_t{1});
  if (load.full == 0) load.full = vm.vcpus * kMcoresPerCore * kUcoresPerMcore;
  if (vm.memory.count == 0) vm.memory = row.memory;
}

void give_load(const LoadPlan& plan, std::size_t n, VmModel& vm) {
  vm.load = plan.load;
  if (!plan.rows.empty())
    follow(*plan.rows[n % plan.rows.size()], std::get<LoadTrace>(vm.load), vm);
  if (vm.vcpus == 0) vm.vcpus = 1;
}

void add_all(Reading& in, const YAML::Node& node, const std::string& label, const VmEntry& vms) {
  if (vms.on.empty()) return;  // already reported as a fault
  if (std::ssize(in.out.vms) + vms.count > kMaxVms)
    return in.reader.fault(node.Mark(), label + "count",
                           "a scenario may have at most 1 000 000 VMs");
  for (std::int64_t n = 0; n < vms.count; ++n) {
    VmModel vm = vms.model;
    vm.name = numbered(vms.model.name, n);
    vm.on = vms.on[static_cast<std::size_t>(n) % vms.on.size()];
    give_load(vms.load, static_cast<std::size_t>(n), vm);
    vm.binding = binding_of(vms, vm.memory);
    vm.pins_memory = vms.has_huge_pages;
    vm.local_disks = vm.memory * vms.local_disks_pct / 100;
    if (const auto& rows = vms.load.rows;
        !rows.empty() && vm.needs.empty() && !in.activity.rows.empty()) {
      const TraceRow& row = *rows[static_cast<std::size_t>(n) % rows.size()];
      vm.needs = needs_of(in, row, vm);
      if (vm.needs.empty())
        return in.reader.fault(node.Mark(), "memory_trace", "has no row '" + row.name + "'");
    }
    if (!in.vm_names.insert(vm.name).second)
      in.reader.fault(node.Mark(), label + "name", "'" + vm.name + "' is given twice");
    if (const auto& rows = vms.load.rows; !rows.empty())
      vms.load.use->vms.emplace_back(in.out.vms.size(),
                                     rows[static_cast<std::size_t>(n) % rows.size()]);
    in.out.vms.push_back(std::move(vm));
  }
}

// With a trace, the entry may omit the number of VMs and their memory.
void check_trace(Reading& in, const YAML::Node& node, const std::string& label, VmEntry& vms) {
  const bool traced = std::holds_alternative<LoadTrace>(vms.load.load);
  const auto& rows = vms.load.rows;
  if (traced && !node["count"] && is_pattern(vms.model.name))
    vms.count = static_cast<std::int64_t>(rows.size());
  if (!traced || node["count"]) check_group(in, node, label, vms.model.name);
  if (!traced || (!rows.empty() && rows.front()->memory.count == 0))
    need(in, node, label, {"memory"});
}

// If the trace has a row with the name of each VM, the VMs get those rows. Otherwise a group gets
// the rows in their order. For a single VM, the first of several rows would only be a guess.
void match_rows_by_name(Reading& in, const YAML::Node& node, const std::string& label,
                        VmEntry& vms) {
  std::vector<const TraceRow*>& rows = vms.load.rows;
  if (rows.size() < 2) return;
  std::map<std::string_view, const TraceRow*> by_name;
  for (const TraceRow* row : rows)
    by_name.emplace(row->name, row);
  std::vector<const TraceRow*> named;
  for (std::int64_t n = 0; n < vms.count; ++n)
    if (const auto found = by_name.find(numbered(vms.model.name, n)); found != by_name.end())
      named.push_back(found->second);
  if (std::ssize(named) == vms.count)
    rows = std::move(named);
  else if (!is_pattern(vms.model.name))
    in.reader.fault(node.Mark(), label + "load",
                    "the trace has no row '" + vms.model.name +
                        "'; name the VM like its row, or choose one with `row: NUMBER`");
}

void read_vm(Reading& in, const YAML::Node& node, const std::string& label) {
  VmEntry vms;
  VmModel& vm = vms.model;
  vm.vcpus = 0;  // not given
  std::int64_t megabytes = 0, intensity = 0, fill_mb_s = 50;
  const config::Table table{
      {"name", Text{&vm.name, bad_pattern}},
      {"count", Number{&vms.count, Measure::count, 1, kMaxOfAGroup}},
      {"labels", config::Names{&vm.labels}},
      {"vcpus", Number{&vm.vcpus, Measure::count, 1, kMaxCores}},
      {"memory", Number{&vm.memory, Measure::kibibytes, 1, kMaxKib}},
      {"resident", Number{&vm.resident_pct, Measure::percent, 1, 100}},
      {"working_set", Number{&vm.working_set_pct, Measure::percent, 1, 100}},
      {"fill_mb_s", Number{&fill_mb_s, Measure::count, 1, kMaxMegabytes}},
      {"churn", Number{&vm.churn_pct, Measure::percent, 0, 1'000}},
      {"local_disks", Number{&vms.local_disks_pct, Measure::percent, 0, 100'000}},
      {"cpu", config::choice_of(vm.cpu)},
      {"huge_pages", config::Flag{&vms.has_huge_pages}},
      {"numa_node", Number{&vms.numa_node, Measure::count, 0, kMaxNumaNodes - 1}},
      {"dirty_mb_s", Number{&megabytes, Measure::count, 0, kMaxMegabytes}},
      {"intensity", Number{&intensity, Measure::percent, 0, 1'000}}};
  in.reader.map(node, {table, label, "", {"on", "load", "need"}});
  need(in, node, label, {"name", "on", "load"});
  if (node["dirty_mb_s"] && node["intensity"])
    in.reader.fault(node["intensity"].Mark(), label + "intensity",
                    "says what dirty_mb_s says; give either");
  vm.fill_bytes_s = fill_mb_s * kMegabyte;
  vm.needs = read_needs(in, node, label);
  vm.dirty_bytes = megabytes * kMegabyte + dirty_bytes_at(intensity);
  if (node["load"]) vms.load = read_load(in, node["load"], label + "load", vm.vcpus);
  check_trace(in, node, label, vms);
  match_rows_by_name(in, node, label, vms);
  read_place(in, node["on"], label + "on", vms);
  add_all(in, node, label, vms);
}

}  // namespace

void read_vms(Reading& in, const YAML::Node& root) {
  each(in, root, "vms",
       [&](const YAML::Node& node, const std::string& label) { read_vm(in, node, label); });
  follow_traces(in);
}

}  // namespace drivers::sim
