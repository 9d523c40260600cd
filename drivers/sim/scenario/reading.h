// Holds the parts of a scenario file that are parsed so far, and the errors that were found. Each
// part of the file has its own function. Parsing continues after an error.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "drivers/config/reader.h"
#include "drivers/sim/scenario.h"
#include "drivers/sim/scenario/trace.h"

namespace drivers::sim {

/// The VMs that follow rows of one trace. They get their loads at the end, because only all of them
/// together show the unit of the trace.
struct TraceUse {
  YAML::Mark mark{};  ///< of the first entry with this trace
  std::string label{};
  std::vector<std::pair<std::size_t, const TraceRow*>> vms{};  ///< by their place in the scenario
};

struct Reading {
  config::Reader reader;
  Scenario out;
  std::map<actors::HostId, std::size_t> host_at;
  std::set<std::string> vm_names;
  bool roles = false;            ///< at least one host has a role
  std::filesystem::path folder;  ///< relative paths of traces start there
  std::string trace;             ///< default trace file for loads; empty: not given
  std::map<std::pair<std::string, TraceFormat>, Trace> traces;  ///< cache of parsed files
  std::map<std::pair<const Trace*, LoadUnit>, TraceUse> trace_uses;
  Trace activity;  ///< of the memory of the VMs with a trace; may be empty
  std::int64_t base_need_pct = 25;
  std::int64_t base_need_to_pct = 0;  ///< if above that, each VM draws its own base between them
};

inline constexpr std::int64_t kMegabyte = 1'000'000;
inline constexpr std::int64_t kMaxMegabytes = 1'000'000;
inline constexpr std::int64_t kMaxKib = std::int64_t{1} << 40;
inline constexpr std::int64_t kMaxCores = 10'000, kMaxNumaNodes = 32;
inline constexpr std::int64_t kMcoresPerCore = 1'000;

/// `label` is the beginning of the key's name in faults, for example "hosts[2].".
using Entry = std::function<void(const YAML::Node&, const std::string& label)>;

/// How the VMs of an entry get their loads.
struct LoadPlan {
  LoadModel load;                       ///< the same for each VM; a LoadTrace is still empty
  std::vector<const TraceRow*> rows{};  ///< the trace rows for the VMs; empty: no trace
  TraceUse* use = nullptr;              ///< of their trace
};

// The parts of the file. They must be read in this order.
void read_hosts(Reading& in, const YAML::Node& root);
void read_switches(Reading& in, const YAML::Node& root);
void read_vms(Reading& in, const YAML::Node& root);
void read_faults(Reading& in, const YAML::Node& root);
void read_deeds(Reading& in, const YAML::Node& root);
void read_paper(Reading& in, const YAML::Node& node);
/// Reads the power model of one host.
void read_power(Reading& in, const YAML::Node& node, const std::string& label, PowerModel& power);
/// Reads the load of a VM or of a group of VMs. `vcpus`: 0 if the scenario does not give it.
LoadPlan read_load(Reading& in, const YAML::Node& node, const std::string& label,
                   std::int64_t vcpus);
LoadPlan read_trace_load(Reading& in, const YAML::Node& node, const std::string& label,
                         std::int64_t vcpus);
/// Gives the VMs the values of their rows. Call this after the last VM.
void follow_traces(Reading& in);
/// Reads the steps of a guest's need.
std::vector<NeedStep> read_needs(Reading& in, const YAML::Node& node, const std::string& label);
void read_activity(Reading& in, const YAML::Node& node, TraceFormat format);
/// The needs of the VM with this row of a CPU trace. Empty: `in.activity` has no row of that name.
std::vector<NeedStep> needs_of(const Reading& in, const TraceRow& cpu, const VmModel& vm);
/// The path of a trace. A relative path in the file starts at the file's folder. A path that was
/// set by an override is used unchanged.
std::string trace_path(Reading& in, const YAML::Node& node);

/// Describes a key whose value is a time from 0 to 1 000 hours.
config::Number time(Duration& value);
/// The same for up to 1 000 cores, in per cent of one core, and for up to 1 MW.
config::Number share(Ucores& value);
config::Number watts(std::int64_t& milliwatts);
/// Calls `entry` for each entry of the list under `key`. An empty list, or an entry that is no map,
/// is a fault.
void each(Reading& in, const YAML::Node& root, const std::string& key, const Entry& entry);
void need(Reading& in, const YAML::Node& node, const std::string& label,
          std::initializer_list<const char*> keys);
/// Returns null and reports a fault if no host has that name.
const HostModel* known_host(Reading& in, const YAML::Node& node, const std::string& key,
                            const actors::HostId& host);

// Groups of equal hosts or VMs: `name: vm{n}, count: 100` stands for vm0 to vm99.
inline constexpr std::int64_t kMaxOfAGroup = 1'000'000;

/// Returns an error message, or none if the name is valid. The name may contain `{n}`.
std::optional<std::string> bad_pattern(const std::string& text);

bool is_pattern(const std::string& name);

/// Replaces `{n}` in the name by `n`.
std::string numbered(const std::string& pattern, std::int64_t n);

/// Reports a fault if the entry has a `count` but no `{n}` in its name, or `{n}` but no `count`.
void check_group(Reading& in, const YAML::Node& node, const std::string& label,
                 const std::string& name);

}  // namespace drivers::sim
