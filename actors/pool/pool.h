// All hosts, VMs and migrations. The director changes them, and a policy reads them.
//
// The pool makes no decisions. Snapshots do not contain the indexes (which VM is where, and in
// which state). They are built again after a restore.
#pragma once

#include <map>
#include <set>

#include "actors/host/admission_desk.h"
#include "actors/host/host_load.h"
#include "actors/host/power_machine.h"
#include "actors/host/rejections.h"
#include "actors/host/sample_guard.h"
#include "actors/messages/host_record.h"
#include "actors/migration/migration.h"
#include "actors/migration/preflight.h"
#include "actors/pool/rule_groups.h"
#include "actors/ports/stream.h"
#include "actors/vm/vm_actor.h"

namespace actors {

/// VMs on a host, or moving to it.
struct Occupancy {
  std::set<VmId> residents;
  std::set<VmId> listening;  ///< VMs whose actors want to know their average load
  std::set<VmId> leaving;    ///< residents that ask for another host, wait for it, or move there
  std::set<VmId> coming;     ///< VMs that move to it or wait for it
  std::int64_t moves = 0;    ///< migrations from or to this host
  Kib memory;                ///< maximum memory of the residents
  std::set<std::pair<std::string, VmId>> names;  ///< names of the residents
};

/// The policy's rules for a host.
struct Terms {
  StayTerms stay;
  DeskLimits desk;
  bool spare = true;  ///< may stay awake while empty, for power.reserve_hosts
  static void fields(auto& archive, auto& self) {
    archive("stay", self.stay)("desk", self.desk)("spare", self.spare);
  }
};

/// The progress of an operator's order to start a VM.
enum class StartStep {
  wanted,   ///< its host may still sleep
  checked,  ///< its host is awake, and the other hosts were asked once more
  no_room,  ///< other VMs have to leave first
  ordered,  ///< libvirt starts it
  late,     ///< libvirt has not answered in time
  started   ///< libvirt says that it runs, but no look has shown it yet
};
constexpr auto names(StartStep) {
  using namespace std::string_view_literals;
  return std::array{"wanted"sv, "checked"sv, "no_room"sv, "ordered"sv, "late"sv, "started"sv};
}

struct Start {
  std::string name;
  Kib memory{};         ///< maximum; 0: not known yet
  bool is_new = false;  ///< no host defines the VM yet
  StartStep step = StartStep::wanted;
  reactor::Instant until{};  ///< time limit of checked, no_room, late and started
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("memory_kib", self.memory)("is_new", self.is_new);
    archive("step", self.step)("until", self.until);
  }
};

/// A domain that nemuri must check again. Usually it is an incomplete copy of a VM, from a
/// migration that nemuri does not follow. Host::passing lists the other cases.
struct Part {
  ports::DomainState state = ports::DomainState::absent;  ///< at the last look
  std::int64_t run = 0;                                   ///< as in ports::DomainLook
  bool migrates = false;                                  ///< a migration job runs on it
  /// This part is from an old migration: the complete VM has since run on another host.
  bool left_over = false;
  std::string name{};  ///< name of the VM; may be empty
  Kib max_memory{};    ///< 0: not known
  /// When this part was first seen without a migration that explains it. None: it is explained.
  std::optional<reactor::Instant> alone_since{};
  std::optional<ReasonCode> said{};  ///< the last reason that the tail showed
  bool maybe_twice = false;  ///< the last looks showed the complete VM here and on another host
  bool told = false;         ///< the tail reported that the VM runs twice
  bool rests() const { return ports::runs_here(state) && !migrates; }
  /// A starting VM looks like an incomplete copy, and may get marked as left over. This removes
  /// the mark once the copy is complete.
  void set_state(ports::DomainState now) {
    state = now;
    if (ports::runs_here(now)) left_over = false;
  }
  static void fields(auto& archive, auto& self) {
    archive("state", self.state)("run", self.run)("migrates", self.migrates);
    archive("left_over", self.left_over)("name", self.name)("max_memory_kib", self.max_memory);
    archive("alone_since", self.alone_since)("said", self.said);
    archive("maybe_twice", self.maybe_twice)("told", self.told);
  }
};

/// Limits a rate. Each action adds its cost to a debt, which shrinks as time passes.
struct Allowance {
  reactor::Instant paid_at{};
  Duration debt(reactor::Instant now) const { return std::max(paid_at, now) - now; }
  void spend(reactor::Instant now, Duration cost) { paid_at = std::max(paid_at, now) + cost; }
  static void fields(auto& archive, auto& self) { archive("paid_at", self.paid_at); }
};

/// A migration that is saved in Redis and that nemuri does not follow now. Either an earlier
/// controller started it, or its VM was lost or ended.
struct Kept {
  ports::KeptMove move;
  bool told = false;   ///< this controller reported the loss, or that it cannot follow the move
  bool ended = false;  ///< the VM was gone from its target, which had not rebooted
  static void fields(auto& archive, auto& self) {
    archive("move", self.move)("told", self.told)("ended", self.ended);
  }
};

/// The snapshots of a VM are in Redis, and must go back to libvirt.
struct PendingRestore {
  std::optional<reactor::Instant> due;  ///< none: an attempt is running
  std::int64_t failures = 0;
  static void fields(auto& archive, auto& self) {
    archive("due", self.due)("failures", self.failures);
  }
};

struct Host {
  HostPlan plan;
  PowerMachine actor;
  SampleGuard guard;
  HostLoad load;
  Terms terms;
  AdmissionDesk desk;
  Rejections rejections;
  std::optional<ports::HostHello> hello;
  reactor::Instant own_sample_at{};  ///< when the last sample of record.boot() arrived
  bool reading_hello = false;
  reactor::Instant read_hello_again{};
  std::string link_uri;      ///< URI of the connection to its libvirt; empty: not connected
  std::string accepted_uri;  ///< the last URI that led to the right machine; empty: none yet
  bool linked = false;
  reactor::Instant linked_at{};
  std::optional<Reason> refused;  ///< why nemuri stays away: the name leads to the wrong machine
  std::string machine;            ///< the machine at the other end of the link; empty: not known
  bool known = false;             ///< libvirt has listed its domains on the current link
  bool met = false;  ///< libvirt listed them at least once, or the agent said that the host sleeps
  /// Domains here that need more looks: parts of migrations that nemuri does not follow, remains of
  /// lost VMs, second copies, VMs with a running job, and VMs that may run here (state `absent`).
  std::map<VmId, Part> passing;
  reactor::Instant look_again{};  ///< when to check these parts again
  // These limit the work that a lying host can cause on the other hosts.
  Allowance searches;  ///< see Sightings::seek()
  Allowance new_cpus;  ///< see Surveys::learn_cpus()
  // Last answers of its libvirt for the preflight; still valid while the host sleeps.
  std::optional<ports::HostOffers> offers;
  std::optional<bool> has_huge_pages;  ///< true: some survey has shown free or used huge pages
  std::map<CpuId, ports::CpuVerdict> fits;
  reactor::Instant surveying_until{};            ///< migrations wait for its survey until then
  reactor::Instant survey_again{};               ///< when to check saved or transient domains again
  std::optional<ports::SurveyCall> next_survey;  ///< questions that wait; see Surveys::send()
  reactor::Instant next_survey_at{};
  std::optional<OrderId> suspend_order;
  HostRecord record;
  reactor::Instant keep_record_at{};  ///< `record` is not written before this time
  std::map<VmId, Start> to_start;     ///< VMs that an operator wants to start here
  /// A VM was lost on its way to this host. The host gets no other VMs until this time.
  std::optional<reactor::Instant> shunned_until{};
  /// When a VM that fills its memory last failed to leave. Older samples miss its growth.
  std::optional<reactor::Instant> filled_at{};
  BootId slept_boot;  ///< the boot in which it fell asleep; empty: not known
  reactor::Instant drill_not_before{};
  bool record_changed = false;          ///< the record changed since it was written to Redis
  bool reserve = false;                 ///< stays awake for the next busy VM
  std::optional<Reason> said;           ///< the policy's last message about this host
  std::optional<ReasonCode> said_idle;  ///< the last reason for staying awake while empty

  // The fields below are derived from other data.
  Occupancy use;
  std::optional<std::size_t> order;  ///< position in conf.yaml; none: it was removed
  reactor::Instant look_at = reactor::Instant::max();  ///< used by Agenda
  /// The boot that its agent has reported; empty: none yet.
  BootId boot() const { return hello ? hello->boot : BootId{}; }
  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan)("actor", self.actor)("guard", self.guard)("load", self.load);
    archive("terms", self.terms)("desk", self.desk);
    Rejections::fields(archive, self.rejections);
    archive("hello", self.hello)("reading_hello", self.reading_hello);
    archive("read_hello_again", self.read_hello_again)("own_sample_at", self.own_sample_at);
    archive("link_uri", self.link_uri)("linked", self.linked)("known", self.known);
    archive("linked_at", self.linked_at);
    archive("accepted_uri", self.accepted_uri);
    archive("refused", self.refused)("machine", self.machine)("met", self.met);
    archive("passing", self.passing)("look_again", self.look_again);
    archive("searches", self.searches)("new_cpus", self.new_cpus);
    archive("offers", self.offers)("fits", self.fits)("surveying_until", self.surveying_until);
    archive("has_huge_pages", self.has_huge_pages)("filled_at", self.filled_at);
    archive("survey_again", self.survey_again)("next_survey", self.next_survey);
    archive("next_survey_at", self.next_survey_at);
    archive("suspend_order", self.suspend_order)("record", self.record);
    archive("record_changed", self.record_changed)("keep_record_at", self.keep_record_at);
    archive("to_start", self.to_start);
    archive("shunned_until", self.shunned_until)("slept_boot", self.slept_boot);
    archive("drill_not_before", self.drill_not_before);
    archive("reserve", self.reserve)("said", self.said);
    archive("said_idle", self.said_idle);
  }
};

/// Services on the host that other machines need: "ceph-osd, corosync". If none runs now, returns
/// the saved ones. Empty: none runs, and none is saved.
std::string duties_of(const Host& host);

/// Converts a finding of the preflight into the reason why a VM cannot move to `target`.
Reason cannot_take(const HostId& target, const preflight::Finding& no);

/// A VM's entry in the indexes.
struct Place {
  VmState state = VmState::gone;
  HostId host, target;
  std::string name;
  Kib memory;
  bool listens = false, flaps = false;
  std::optional<reactor::Instant> asks_at;
  friend bool operator==(const Place&, const Place&) = default;
};

struct Vm {
  VmActor actor;
  std::string name;
  std::int64_t vcpus = 1;
  Kib max_memory;
  std::int64_t run = 0;                   ///< libvirt's domain id; the source's while it migrates
  std::optional<std::string> unmovable;   ///< why it cannot move, as its host's agent reports
  ports::Attachments attachments;         ///< as its host's agent reports
  std::optional<std::string> last_error;  ///< why its last migration failed; none: it did not fail
  bool listed = false;                    ///< an agent has listed it, so `unmovable` is known
  /// What a person or a tool is doing with the VM. nemuri does not move the VM meanwhile.
  std::optional<ReasonCode> in_hands;
  std::optional<ports::VmNeeds> needs;  ///< what its definition needs from a host
  bool migrated_away = false;           ///< its host last reported that it migrated away
  std::int64_t unnamed = 0;             ///< number of samples in a row without this VM
  Mcores usual;                         ///< its usual CPU load, when its last migration began
  Place place;                          ///< derived
  static void fields(auto& archive, auto& self) {
    archive("actor", self.actor)("name", self.name)("vcpus", self.vcpus);
    archive("max_memory_kib", self.max_memory)("unmovable", self.unmovable)("listed", self.listed);
    archive("attachments", self.attachments)("last_error", self.last_error);
    archive("in_hands", self.in_hands)("needs", self.needs)("unnamed", self.unnamed);
    archive("usual_mcores", self.usual)("migrated_away", self.migrated_away)("run", self.run);
  }
};

/// True if a pattern matches the VM's name, its UUID, or a label in its definition.
bool is_named(const std::vector<std::string>& patterns, const VmId& id, const Vm& vm);
bool has_label(const Vm& vm, std::string_view label);
/// True if a start or a migration allocates all memory of the VM.
bool fills_memory(const Vm& vm);

struct Pool {
  Pool() = default;
  Pool(Pool&&) = default;
  Pool& operator=(Pool&&) = default;
  Pool(const Pool&) = delete;  // the indexes point into the pool
  Pool& operator=(const Pool&) = delete;
  ~Pool() = default;

  Settings settings;
  std::map<HostId, Host> hosts;
  std::map<VmId, Vm> vms;
  std::map<CpuId, ports::GuestCpu> cpus;        ///< CPU models of the VMs
  std::map<MigrationId, Migration> migrations;  ///< not ended yet; change with add() and end()
  std::map<VmId, PendingRestore> restores;
  /// Saved migrations of an earlier controller, and of lost VMs.
  std::map<VmId, Kept> kept;
  RuleGroups rules;  ///< see use() and regroup()

  static void fields(auto& archive, auto& self) {
    archive("settings", self.settings)("hosts", self.hosts)("vms", self.vms);
    archive("cpus", self.cpus)("migrations", self.migrations)("kept", self.kept);
    archive("restores", self.restores);
    archive("rules", self.rules);
  }

  /// Returns the host with this name, or null if the pool does not have it.
  Host* find(const HostId& host);
  /// Hosts in the order of conf.yaml.
  const std::vector<const Host*>& in_order() const { return in_order_; }
  const std::set<VmId>& residents(const HostId& host) const;
  const std::set<VmId>& in_state(VmState state) const { return by_state_[slot(state)]; }
  /// VMs whose migration was decided but waits until both hosts are ready.
  const std::set<VmId>& waiting() const { return in_state(VmState::waiting); }
  /// VMs that move back and forth too often.
  const std::set<VmId>& flapping() const { return flapping_; }
  /// Number of VMs that wait in the queue of a desk.
  std::size_t at_desks() const { return in_state(VmState::asking).size() - asking_.size(); }
  /// VMs that ask for another host now.
  std::set<VmId> asking(reactor::Instant now) const;
  /// Above 0 if a VM runs there, is coming, will start there, or still has memory there.
  static std::int64_t needed_by(const Host& host);
  std::int64_t needed_by(const HostId& host) const;
  const Migration* migration_of(const VmId& vm) const;

  /// Memory that a host must have for the VM: its maximum, or with memory.overcommit what it uses.
  Kib memory_of(const VmId& id) const;
  /// Like memory_of(), for a VM of this size that uses no memory yet.
  Kib least_memory(Kib maximum) const;
  /// The memory of all VMs that run or start on the host. With overcommit, or if other programs use
  /// more than the reserve, the measured memory counts if it is higher.
  Kib memory_of(const Host& host) const;
  /// How much more than `memory_reserve` the host's other programs use.
  Kib beyond_reserve(const Host& host) const;
  /// True if the host's VMs use more memory than expected, so the host may soon have to swap.
  bool short_of_memory(const Host& host) const;
  /// The CPU and memory that the VM needs on a host.
  Load need_of(const VmId& id) const;
  /// The migration mode for this VM.
  ports::MigrationMode mode_of(const VmId& id) const;
  Mcores capacity(const Host& host) const;
  std::string libvirt_uri(const Host& host) const;
  /// Average load in per cent of the capacity; none: too few samples, or capacity unknown.
  std::optional<std::int64_t> load_pct(const Host& host) const;
  bool overloaded(const Host& host) const;
  std::optional<Mcores> average(const VmId& vm) const;
  /// The VM's name, also if it is shut off. Returns its UUID if no host knows the name.
  std::string name_of_vm(const VmId& vm) const;

  /// The facts for the preflight. They point into the pool. None: the VM's definition is unread.
  std::optional<preflight::Move> move_to(const Host& target, const VmId& id) const;
  /// Why the VM cannot run on that host (actors/migration/preflight.h). None: no reason is known.
  std::optional<preflight::Finding> obstacle(const Host& target, const VmId& id) const;
  /// Why no other host can run the VM, and how to repair this. None: some host probably can.
  std::optional<std::string> why_nowhere(const VmId& id) const;

  /// Updates the indexes. Call it after an event to a VM's actor, or when its name or memory
  /// changed. False: nothing changed.
  bool index(const VmId& id);
  /// Call this when the labels of the VM changed.
  void regroup(const VmId& id);
  /// Replaces `settings`.
  void use(Settings next);
  void forget(const VmId& id);
  void add(Migration migration);
  void end(const MigrationId& id);
  /// Call this after `settings.hosts` or `hosts` changed.
  void order_hosts();
  /// Applies conf.yaml to the host. The host may not sleep if it is in power.never_sleep or serves
  /// other machines.
  void plan(Host& host) const;
  void rebuild_index();
  /// Checks a restored snapshot: all hosts and VMs that it refers to exist, and every migrating VM
  /// has a migration. The actors check their own data.
  bool consistent() const;

 private:
  bool consistent(const VmId& id, const Vm& vm) const;
  bool consistent(const MigrationId& id, const Migration& migration) const;

  void enter(const VmId& id, const Place& place);
  void leave(const VmId& id, const Place& place);
  void count_moves(const MigrationPlan& plan, std::int64_t by);

  static std::size_t slot(VmState state) { return static_cast<std::size_t>(state); }

  std::array<std::set<VmId>, names(VmState{}).size()> by_state_;
  std::set<VmId> flapping_;
  std::set<std::pair<reactor::Instant, VmId>> asking_;  ///< sorted by when each VM asks again
  std::vector<const Host*> in_order_;
};

}  // namespace actors
