// What the live page shows of the whole pool. It is the part of `nemuri status` that the page
// needs, because each viewer asks for it every second or two. drivers/web/live/answers.ts has the
// same types.
#pragma once

#include "actors/api/status.h"
#include "actors/controller/controller.h"
#include "actors/energy/accounts.h"

namespace actors {

struct LiveVm {
  VmId id{};
  std::string name{};
  HostId host{};
  std::string state{};  ///< as in the status, or `paused`, `shut_off` or `incomplete`
  std::optional<HostId> target{};
  std::optional<Mcores> cpu{}, cpu_wait{};  ///< a wait is given only if it is notable
  std::optional<std::int64_t> vcpus{};
  Kib memory{};
  std::optional<std::string> note{};  ///< what it waits for, or how far its copy is
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("name", self.name)("host", self.host)("state", self.state);
    archive("target", self.target)("cpu", self.cpu)("wait", self.cpu_wait)("vcpus", self.vcpus);
    archive("kib", self.memory)("note", self.note);
  }
};

struct LiveHost {
  HostId name{};
  HostState state{};
  Duration age{};
  bool powers_off = false;  ///< it sleeps by shutting down
  bool maintenance = false;
  std::optional<Mcores> cpu{};
  Mcores capacity{};
  Kib memory_given{}, memory_needed{}, memory_limit{};
  std::optional<std::int64_t> milliwatts{};
  bool metered = false;
  std::optional<std::string> note{};
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("state", self.state)("for_ms", self.age);
    archive("powers_off", self.powers_off)("maintenance", self.maintenance)("cpu", self.cpu);
    archive("capacity", self.capacity)("given_kib", self.memory_given);
    archive("needed_kib", self.memory_needed)("limit_kib", self.memory_limit);
    archive("mw", self.milliwatts)("metered", self.metered)("note", self.note);
  }
};

struct LiveAlert {
  ActorKind actor{};
  std::string id{}, name{};
  Duration age{};
  std::string text{};
  std::string command{};  ///< the one that says more, for a text that names no command
  static void fields(auto& archive, auto& self) {
    archive("actor", self.actor)("id", self.id)("name", self.name)("for_ms", self.age);
    archive("text", self.text)("command", self.command);
  }
};

struct LiveView {
  std::string pool{};
  PoolState state{};
  std::optional<std::string> why{};  ///< why the state is not `leading`
  bool dry_run = false;
  std::int64_t used_mw = 0, all_awake_mw = 0;
  std::vector<LiveAlert> alerts{};
  std::vector<std::string> notes{};  ///< a repair, a reboot, and the warnings of the status
  std::vector<LiveHost> hosts{};
  std::vector<LiveVm> vms{};
  static void fields(auto& archive, auto& self) {
    archive("pool", self.pool)("state", self.state)("why", self.why)("dry_run", self.dry_run);
    archive("used_mw", self.used_mw)("all_awake_mw", self.all_awake_mw)("alerts", self.alerts);
    archive("notes", self.notes)("hosts", self.hosts)("vms", self.vms);
  }
};

LiveView live_view(reactor::Instant now, const Controller& controller,
                   const EnergyAccounts& accounts);

}  // namespace actors
