// The start of one VM on one host. It waits for the host and for room, makes sure that the VM runs
// nowhere else, and calls libvirt. on() takes an event, and says what to do. Source: design.md §6.
#pragma once

#include <variant>

#include "actors/base/reason.h"
#include "actors/ports/binding.h"
#include "actors/settings.h"

namespace actors {

/// The progress of a VM's start.
enum class StartPhase {
  wanted,    ///< its host may still sleep
  checked,   ///< its host is awake, and the other hosts were asked once more
  no_room,   ///< other VMs have to leave first
  backoff,   ///< a disk is locked, or the call could not be made; the start is repeated
  starting,  ///< libvirt starts it
  late,      ///< the connection to libvirt ended before its answer
  started    ///< libvirt says that it runs, but no poll has shown it yet
};
constexpr auto names(StartPhase) {
  return std::array{"wanted"sv,   "checked"sv, "no_room"sv, "backoff"sv,
                    "starting"sv, "late"sv,    "started"sv};
}

enum class StartKind {
  start,     ///< `nemuri start`
  create,    ///< no host defines the VM yet
  autostart  ///< its host has booted
};
constexpr auto names(StartKind) {
  return std::array{"start"sv, "create"sv, "autostart"sv};
}

/// What the pool knows now. A start gets this in each turn that concerns its host.
struct StartFacts {
  struct OtherHost {
    HostId host;
    bool connected = false;
    std::string why_not;  ///< why that forbids the start; empty: the host will soon answer
  };

  enum class Host {
    ready,
    wakes,  ///< it sleeps, falls asleep or wakes
    busy,   ///< libvirt is starting a VM there
    silent,
    in_maintenance
  };

  Host host = Host::ready;
  bool runs = false, may_run = false;  ///< the VM, on this host
  // The rest is needed only if the host is ready.
  std::optional<OtherHost> may_run_on{};
  std::string why_not_boot{};  ///< about old definitions and saved memory
  bool has_room = false, fits_alone = false;
  std::string full_budget{};  ///< why its huge pages or NUMA nodes have no room; empty: they have
  bool room_comes = false;    ///< VMs are on their way to other hosts, or guests give memory up
  Duration hold{};            ///< of the VMs on the host
};
struct SizeRead {  ///< only libvirt knows the size of a VM that is shut off
  Kib memory;
  std::optional<ports::Binding> binding{};
};
struct StartAnswered {
  std::optional<reactor::Error> error;
};
using StartEvent = std::variant<StartFacts, SizeRead, StartAnswered>;

struct StartStep {
  enum class Action {
    wait,
    ask_hosts,  ///< whether the VM runs there
    call_libvirt,
    expect_vm,  ///< poll the host until it shows the VM
    // The rest ends the start.
    done,
    refused,
    lacks_room,
    libvirt_refused,
    ended_at_once
  };
  Action action = Action::wait;
  std::string why{};                           ///< why the start has failed
  std::optional<Reason> line{};                ///< a new wait, for the tail
  std::optional<reactor::Instant> deadline{};  ///< the start needs new facts then
};

class Start {
 public:
  Start() = default;
  /// `memory`: the VM's maximum; 0: not known yet.
  Start(StartKind kind, std::string name, Kib memory = {}, bool by_client = false,
        const std::optional<ports::Binding>& binding = {})
      : kind_(kind),
        name_(std::move(name)),
        memory_(memory),
        by_client_(by_client),
        binding_(binding) {}

  StartStep on(reactor::Instant now, const StartEvent& event);

  StartKind kind() const { return kind_; }
  const std::string& name() const { return name_; }
  /// Without huge pages.
  Kib memory() const { return ordinary_part(memory_, binding_); }
  const std::optional<ports::Binding>& binding() const { return binding_; }
  /// A client of the libvirt socket makes the call, with its own flags, in the phase `starting`.
  bool by_client() const { return by_client_; }
  StartPhase phase() const { return phase_; }
  /// True if libvirt has the command, so that the start can no longer be cancelled.
  bool is_committed() const { return phase_ >= StartPhase::starting; }
  /// What people were last told. The caller adds the host as `about`.
  const std::optional<Reason>& waits() const { return waits_; }

  static void fields(auto& archive, auto& self) {
    archive("kind", self.kind_)("name", self.name_)("memory_kib", self.memory_);
    archive("phase", self.phase_)("until", self.until_)("failing_since", self.failing_since_);
    archive("waits", self.waits_)("by_client", self.by_client_)("binding", self.binding_);
  }

 private:
  StartStep take(reactor::Instant now, const StartFacts& facts);
  StartStep take(reactor::Instant now, const SizeRead& size);
  StartStep take(reactor::Instant now, const StartAnswered& answer);
  StartStep prepare(reactor::Instant now, const StartFacts& facts);
  StartStep wait_for_answer(reactor::Instant now, const StartFacts::OtherHost& other);
  StartStep wait_for_room(reactor::Instant now, const StartFacts& facts);
  StartStep back_off(reactor::Instant now, const reactor::Error& error);
  StartStep wait_for_vm(reactor::Instant now, const StartFacts& facts);
  StartStep wait(const Reason& why);
  void enter(StartPhase phase, reactor::Instant until) {
    phase_ = phase;
    until_ = until;
  }

  StartKind kind_ = StartKind::start;
  std::string name_;
  Kib memory_;
  bool by_client_ = false;
  std::optional<ports::Binding> binding_;
  StartPhase phase_ = StartPhase::wanted;
  reactor::Instant until_{};  ///< time limit of the phase
  std::optional<reactor::Instant> failing_since_;
  std::optional<Reason> waits_;
};

}  // namespace actors
