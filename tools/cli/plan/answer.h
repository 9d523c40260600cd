// The answer of `nemuri plan`. The terminal, --json and the report show the same sentences.
#pragma once

#include "tools/daemon/energy_view.h"
#include "tools/sim/plan/projection.h"
#include "tools/sim/plan/remedies.h"

namespace tools::cli {

using namespace std::string_view_literals;

/// A host now, and with nemuri at the usual load.
struct PlannedHost {
  actors::HostId name{};
  std::int64_t cores = 0;
  actors::Kib memory{};
  std::int64_t idle_mw = 0;
  std::int64_t full_mw = 0;
  bool guesses_watts = false;
  std::int64_t vms_now = 0;
  std::int64_t vms = 0;
  actors::Kib memory_of_vms{};  ///< the sum of their sizes
  bool sleeps = false;
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("cores", self.cores)("memory_kib", self.memory);
    archive("idle_mw", self.idle_mw)("full_mw", self.full_mw)("guesses_watts", self.guesses_watts);
    archive("vms_now", self.vms_now)("vms", self.vms)("memory_of_vms_kib", self.memory_of_vms);
    archive("sleeps", self.sleeps);
  }
};

/// Something that prevents a larger saving.
struct Obstacle {
  std::vector<planning::Remedy> remedies{};  ///< several: they help only together
  std::int64_t more_asleep = 0;              ///< hosts
  std::int64_t saves_j = 0;                  ///< in a year, at the usual load
  std::vector<std::string> subjects{};       ///< the VMs or hosts that a single remedy changes
  std::string text{};                        ///< for people
  static void fields(auto& archive, auto& self) {
    archive("remedies", self.remedies)("more_asleep", self.more_asleep)("saves_j", self.saves_j);
    archive("subjects", self.subjects)("text", self.text);
  }
};

/// The loss of a host, or the end of some hosts, and what it would cause.
struct HostLoss {
  std::vector<actors::HostId> hosts{};
  bool fits = false;                    ///< all VMs find another host, with enough CPU
  std::vector<std::string> stranded{};  ///< the VMs that find no other host
  actors::Mcores lacks_cpu{};           ///< at the highest load
  std::string text{};                   ///< for people
  static void fields(auto& archive, auto& self) {
    archive("hosts", self.hosts)("fits", self.fits)("stranded", self.stranded);
    archive("lacks_mcores", self.lacks_cpu)("text", self.text);
  }
};

/// How many more VMs of one size fit.
struct MoreVms {
  std::int64_t vcpus = 0;
  actors::Kib memory{};
  std::int64_t count = 0;                    ///< the lower of the next two
  std::int64_t by_memory = 0;                ///< at most 10 000
  std::int64_t by_cpu = 0;                   ///< at most 10 000
  std::optional<std::int64_t> with_spare{};  ///< if the pool must still survive the loss of a host
  static void fields(auto& archive, auto& self) {
    archive("vcpus", self.vcpus)("memory_kib", self.memory)("count", self.count);
    archive("by_memory", self.by_memory)("by_cpu", self.by_cpu)("with_spare", self.with_spare);
  }
};

/// The output of `nemuri plan --json`.
struct PlanAnswer {
  static constexpr auto kKind = "plan"sv;
  std::vector<std::string> warnings{};  ///< what is missing, such as a host; for people
  std::vector<std::string> replies{};   ///< to --without, --add-host and --fit; for people
  std::vector<std::string> summary{};   ///< the hosts and the saving; for people
  planning::Projection
      projection{};  ///< with the hosts of --add-host, and without those of --without
  std::optional<planning::Projection>
      unchanged{};                   ///< of the real hosts, if these options change them
  daemon::EnergyCost least_saved{};  ///< in a year
  daemon::EnergyCost most_saved{};
  std::vector<PlannedHost> hosts{};
  std::vector<Obstacle> obstacles{};  ///< the most costly first
  std::string survival{};             ///< whether the pool survives the loss of a host; for people
  std::vector<HostLoss> fatal_losses{};    ///< those that it does not survive
  std::optional<HostLoss> without{};       ///< for --without
  std::optional<MoreVms> fit{};            ///< for --fit
  std::vector<std::string> assumptions{};  ///< for people
  static void fields(auto& archive, auto& self) {
    archive("warnings", self.warnings)("replies", self.replies)("summary", self.summary);
    archive("projection", self.projection)("unchanged", self.unchanged);
    archive("least_saved", self.least_saved)("most_saved", self.most_saved)("hosts", self.hosts);
    archive("obstacles", self.obstacles)("survival", self.survival);
    archive("fatal_losses", self.fatal_losses)("without", self.without)("fit", self.fit);
    archive("assumptions", self.assumptions);
  }
};

std::string terminal_text(const PlanAnswer& answer);

}  // namespace tools::cli
