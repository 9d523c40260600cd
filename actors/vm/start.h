// The start of one VM on one host. It waits for the host and for room, makes sure that the VM runs
// nowhere else, has the host checked, and calls libvirt. If the host cannot run the VM, the start
// asks once for another host, and goes there with the VM. on() takes an event, and says what to do.
// Source: design.md §6.
#pragma once

#include <variant>

#include "actors/base/reason.h"
#include "actors/ports/binding.h"
#include "actors/settings.h"

namespace actors {

/// The progress of a VM's start.
enum class StartPhase {
  wanted,    ///< its host may still sleep
  leaving,   ///< the VM may get another host
  checked,   ///< its host is awake, and the other hosts were asked once more
  no_room,   ///< other VMs have to leave first
  probing,   ///< the host's agent looks at the VM's disks and networks
  backoff,   ///< one of these or a lock is not there yet, or the call could not be made; the start
             ///< is repeated
  starting,  ///< libvirt starts it
  late,      ///< the connection to libvirt ended before its answer
  started    ///< libvirt says that it runs, but no poll has shown it yet
};
constexpr auto names(StartPhase) {
  return std::array{"wanted"sv,  "leaving"sv,  "checked"sv, "no_room"sv, "probing"sv,
                    "backoff"sv, "starting"sv, "late"sv,    "started"sv};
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
  bool may_leave = false;              ///< the host defines the VM, and nemuri may move that
  bool pool_repairs = false, is_in_repair = false;  ///< only one move or repair runs at a time
  bool awaits_disks = false;  ///< the host has not finished a move of the VM's local disks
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
/// The result of the target check.
struct HostProbed {
  std::string lack{};    ///< what the host lacks, with advice; empty: nothing
  bool forbids = false;  ///< libvirt might start the VM with a wrong disk, so it must not try
  /// The lack may end by itself for this long after `since`. None: since it was first seen.
  Duration may_end_within{};
  std::optional<reactor::Instant> since{};
};
/// The VM has reached its new host, or it stays for this reason.
struct MoveEnded {
  std::string why_not{};
};
using StartEvent = std::variant<StartFacts, SizeRead, HostProbed, MoveEnded, StartAnswered>;

struct StartStep {
  enum class Action {
    wait,
    ask_hosts,  ///< whether the VM runs there
    probe_host,
    find_host,  ///< another one, for a VM that is shut off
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
  /// Forgets what concerns only the old host.
  void follow_vm() { lacks_since_.reset(); }
  /// What people were last told. The caller adds the host as `about`.
  const std::optional<Reason>& waits() const { return waits_; }

  static void fields(auto& archive, auto& self) {
    archive("kind", self.kind_)("name", self.name_)("memory_kib", self.memory_);
    archive("phase", self.phase_)("until", self.until_)("failing_since", self.failing_since_);
    archive("waits", self.waits_)("by_client", self.by_client_)("binding", self.binding_);
    archive("lack", self.lack_)("forbidden", self.is_forbidden_)("lacks_since", self.lacks_since_);
    archive("has_tried_to_leave", self.has_tried_to_leave_)("awaits_plan", self.awaits_plan_);
    archive("why_it_stays", self.why_it_stays_);
  }

 private:
  StartStep take(reactor::Instant now, const StartFacts& facts);
  StartStep take(reactor::Instant now, const SizeRead& size);
  StartStep take(reactor::Instant now, const StartAnswered& answer);
  StartStep take(reactor::Instant now, const HostProbed& probed);
  StartStep take(reactor::Instant now, const MoveEnded& move);
  bool may_leave(const StartFacts& facts) const { return facts.may_leave && !has_tried_to_leave_; }
  StartStep leave(reactor::Instant now, const StartFacts& facts);
  StartStep wait_for_disks(reactor::Instant now);
  StartStep wait_for_move(reactor::Instant now, const StartFacts& facts);
  StartStep conclude_probe(reactor::Instant now, const StartFacts& facts);
  StartStep refuse(const std::string& why) const;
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
  // The last HostProbed.
  std::string lack_;
  bool is_forbidden_ = false;
  std::optional<reactor::Instant> lacks_since_;
  // The search for another host.
  bool has_tried_to_leave_ = false, awaits_plan_ = false;
  std::string why_it_stays_;
};

}  // namespace actors
