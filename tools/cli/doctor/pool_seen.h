// What the doctor saw of a pool at one moment, and which VM can move to which host.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/migration/preflight.h"
#include "actors/settings.h"

namespace doctor {

using actors::HostId;

struct HostSeen {
  HostId host;
  std::string why_unseen;  ///< why its libvirt did not answer; empty: it answered
  actors::ports::Inspection inspection;
  std::vector<actors::ports::DefinedDomain> running;
  std::map<actors::CpuId, actors::ports::CpuVerdict> fits;
  std::optional<actors::ports::HostInfo> info;
  /// A migration port that did not answer. Only the first and the last port are tried.
  std::optional<std::int64_t> silent_port;
  std::optional<reactor::Duration> clock_ahead;                   ///< compared with Redis' clock
  std::map<actors::VmId, actors::ports::ProbeResult> probed_vms;  ///< the VMs that run here
  /// The resources of all VMs. None: the agent has not answered.
  std::optional<actors::ports::ProbeResult> probed;
  std::vector<std::string> unread{};  ///< names of VMs whose definitions libvirt did not give
  std::string sleep{};  ///< how it sleeps, for people; empty: its agent has not reported

  bool seen() const { return why_unseen.empty(); }
};

/// A definition from a file.
struct NewVm {
  actors::ports::VmRequirements requirements;
  std::optional<actors::ports::GuestCpu> cpu;
  std::vector<actors::ports::Resource> resources;
};

struct PoolSeen {
  std::vector<HostSeen> hosts;        ///< in the order of conf.yaml
  std::string why_no_redis;           ///< why Redis did not answer; empty: it answered
  std::vector<std::string> advice{};  ///< about the set-up of the pool
  bool cloud_works = true;            ///< false: `advice` has a fault of the pool's cloud
  std::vector<NewVm> new_vms{};       ///< those of Subjects, with their backing files
  /// CPU models that all hosts may be able to run, the best first. `fits` has their verdicts.
  std::vector<actors::ports::GuestCpu> common_cpus{};
};

/// What to examine. If both lists are empty: all running VMs.
struct Subjects {
  std::vector<std::string> running;  ///< names or UUIDs
  std::vector<NewVm> new_vms;
};

enum class Answer { here, yes, warning, precopy, no, unseen };
constexpr auto names(Answer) {
  using namespace std::string_view_literals;
  return std::array{"here"sv, "yes"sv, "warning"sv, "precopy"sv, "no"sv, "unseen"sv};
}

/// Says whether one VM can move to this host, or already runs there.
struct Cell {
  HostId host;
  Answer answer = Answer::yes;
  std::vector<actors::preflight::Finding> findings;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("answer", self.answer)("findings", self.findings);
  }
};

struct Row {
  std::string name;
  actors::VmId vm;
  HostId on;
  std::vector<Cell> cells;                  ///< one for each host, in the pool's order
  std::optional<std::string> last_error{};  ///< of its last migration, as the controller says
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("vm", self.vm)("on", self.on)("hosts", self.cells);
    archive("last_error", self.last_error);
  }
};

/// Returns a row for each running VM, sorted by host and then by name. Pure.
std::vector<Row> judge(const PoolSeen& pool, const actors::Settings& settings);

/// Judges a VM that does not run yet, as if it ran on the host that has most of its resources.
/// None: no agent has answered. Pure.
std::optional<Row> judge(PoolSeen pool, const actors::Settings& settings, const NewVm& vm);

/// The doctor's output: a table, then each problem and how to fix it.
std::string as_text(const PoolSeen& pool, const std::vector<Row>& rows);

/// Returns the result as one line of JSON.
std::string as_json(const PoolSeen& pool, const std::vector<Row>& rows);

}  // namespace doctor
