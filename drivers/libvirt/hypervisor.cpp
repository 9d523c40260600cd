#include "drivers/libvirt/hypervisor.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "drivers/job_lock.h"
#include "drivers/libvirt/domain_calls.h"
#include "drivers/libvirt/inspection.h"
#include "drivers/libvirt/snapshot_calls.h"
#include "drivers/libvirt/state_calls.h"
#include "drivers/os/addresses.h"
#include "drivers/os/log.h"
#include "drivers/xml/edits.h"

namespace drivers::libvirt {

using actors::HostId;
using actors::VmId;
using actors::ports::Description;
using actors::ports::DomainAct;
using actors::ports::DomainState;
using actors::ports::DomainStatus;
using actors::ports::Done;
using actors::ports::EventReport;
using actors::ports::InspectCall;
using actors::ports::Inspection;
using actors::ports::MigrateCall;
using actors::ports::MigrationMode;
using actors::ports::MigrationProgress;
using actors::ports::MigrationStats;
using actors::ports::ShutoffReason;
using actors::ports::VmSnapshots;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::size_t kMaxMigrationCalls = 20'000;  // the core has the real limit
constexpr int kStartTimeouts = 30;                  // times `libvirt.call_timeout`, so five minutes

constexpr Duration kSwitchRetry{40};
constexpr Duration kMaxSwitchRetry{250};  // for a migration that begins slowly
constexpr int kTriesUntilSlower = 80;
constexpr Duration kRemovalPause{250}, kMaxRemovalPause{16'000};

Duration switch_pause(int tries) {
  return std::min((1 + tries / kTriesUntilSlower) * kSwitchRetry, kMaxSwitchRetry);
}

/// Wraps a function of domain_calls.h for one VM.
template <class T>
std::function<Result<T>(const Conn&)> about(Result<T> (*run)(const Conn&, const VmId&),
                                            const VmId& vm) {
  return [run, vm](const Conn& conn) { return run(conn, vm); };
}

Error not_connected(const std::string& what, const HostId& host) {
  return {Errc::unreachable,
          what + ": no connection to " + host.text + " at present; nothing was asked"};
}

}  // namespace

Hypervisor::Hypervisor(reactor::Loop& loop, const LibvirtSettings& settings,
                       actors::ports::HypervisorListener& listener)
    : settings_(settings),
      listener_(listener),
      events_(loop),
      scope_(loop),
      reach_(loop),
      peers_(loop, scope_, events_, settings_, last_owner_, connection_events()),
      lane_(scope_, settings_, [this](Owner owner) { events_.cut(owner); }),
      migrate_pool_(scope_, kMaxMigrationCalls, 0) {}

Hypervisor::~Hypervisor() {
  while (!events_.cut_all())
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
}

HostConnectionEvents Hypervisor::connection_events() {
  return {
      .connected =
          [this](const HostId& host, actors::ports::HostDomains look) {
            listener_.connected(host, std::move(look));
            on_connected(host);
          },
      .disconnected = [this](const HostId& host,
                             std::string why) { listener_.disconnected(host, std::move(why)); },
      .announced = [this](const HostId& host, const Announcement& said) { announced(host, said); }};
}

void Hypervisor::open(const HostId& host, const std::string& uri) {
  const bool own_pki =
      !settings_.pki_path.empty() && uri.starts_with("qemu+tls:") && !uri.contains('?');
  peers_.open(host, own_pki ? uri + "?pkipath=" + settings_.pki_path : uri);
}
void Hypervisor::close(const HostId& host) {
  peers_.close(host);
}

template <class T>
void Hypervisor::call(const HostId& host, const VmId& vm, const std::string& what,
                      std::optional<Errc> late, std::function<Result<T>(const Conn&)> run,
                      Done<T> done) {
  const auto link = peers_.find(host);
  if (!link) return scope_.post([done, error = not_connected(what, host)] { done(error); });
  // If events arrived before the answer, the listener must get them before `done` runs.
  const Done<T> answered = [this, done = std::move(done)](const Result<T>& result) {
    events_.catch_up();
    scope_.post([done, result] { done(result); });
  };
  auto on_connection = [this, open = *link, run = std::move(run)](Owner owner) -> Result<T> {
    if (owner == open.owner) return run(open.connection->conn());
    const auto spare = connect_spare(open.uri, owner);
    return spare.ok() ? run(spare.value()) : spare.error();
  };
  lane_.run<T>({host, link->owner, vm, ++last_owner_}, what, late, std::move(on_connection),
               answered);
}

// Runs in a thread. The call may have waited already, so connecting gets half of its time limit.
Result<Conn> Hypervisor::connect_spare(const std::string& uri, Owner owner) {
  scope_.post([this, owner] {
    scope_.after(settings_.call_timeout / 2, [this, owner] { events_.cut_if_connecting(owner); });
  });
  return connect(uri, owner);
}

// A start takes minutes with huge pages, or while an NFS server is in its grace time. On its own
// connection it delays no other call, so we can wait for its answer.
void Hypervisor::call_start(const HostId& host, std::function<Result<Unit>(const Conn&)> run,
                            Done<Unit> done) {
  const auto fail = [&](const Error& error) { scope_.post([done, error] { done(error); }); };
  const auto link = peers_.find(host);
  if (!link) return fail(not_connected("starting a VM", host));
  const Owner id = ++last_owner_;
  const bool begun = migrate_pool_.submit(
      [uri = link->uri, id, run = std::move(run)]() -> Result<Unit> {
        const auto conn = connect(uri, id);
        return conn.ok() ? run(conn.value()) : conn.error();
      },
      [this, done](const Result<Unit>& result) {
        events_.catch_up();
        scope_.post([done, result] { done(result); });
      });
  if (!begun) return fail({Errc::unreachable, "starting a VM: too many calls to libvirt hang"});
  scope_.after(settings_.call_timeout, [this, id] { events_.cut_if_connecting(id); });
  scope_.after(kStartTimeouts * settings_.call_timeout, [this, id] { events_.cut(id); });
}

void Hypervisor::ping(const HostId& host, const std::string& uri, Done<bool> done) {
  const auto endpoint = net::endpoint_of(uri);
  if (!endpoint)
    return scope_.post(
        [done] { done(Error{Errc::refused, "its libvirt_uri has no TCP address"}); });
  reach_.ask(host.text, *endpoint, std::chrono::seconds{10}, [done](net::Echo echo) {
    if (echo != net::Echo::unasked) return done(echo == net::Echo::answer);
    done(Error{Errc::unreachable, "this machine finds no way to its address"});
  });
}

// This machine answers itself, even without a cable.
void Hypervisor::ping(const actors::ports::Witness& witness, Done<bool> done) {
  const bool is_own =
      std::ranges::count(os::own_addresses(), witness.address, &os::OwnAddress::address) > 0;
  if (is_own || !reactor::is_ipv4(witness.address) || witness.address.starts_with("127."))
    return scope_.post([done] { done(false); });
  reach_.ask(witness.address, {witness.address, std::to_string(witness.port)},
             actors::ports::kWitnessTimeout,
             [done](net::Echo echo) { done(echo == net::Echo::answer); });
}

void Hypervisor::look_up(const HostId& host, const VmId& vm, Done<DomainStatus> done) {
  call<DomainStatus>(host, vm, "looking at VM " + vm.text(), Errc::unreachable,
                     about(libvirt::look_up, vm),
                     [this, host, vm, done = std::move(done)](const Result<DomainStatus>& look) {
                       if (look.ok() && look.value().shutoff == ShutoffReason::migrated)
                         await_removal(host, vm, kRemovalPause);
                       done(look);
                     });
}

// After a migration, the source shows the VM as shut off for a moment. With `--undefinesource`,
// libvirt then removes the definition without an event. So if we have reported such a definition,
// check it a few more times, and add the missing event when it is gone.
void Hypervisor::await_removal(const HostId& host, const VmId& vm, Duration pause) {
  if (pause > kMaxRemovalPause || !awaited_removals_.emplace(host, vm).second) return;
  const auto checked = [this, host, vm, pause](const Result<DomainStatus>& look) {
    awaited_removals_.erase({host, vm});
    if (!peers_.find(host)) return;  // the next connection lists all domains
    if (!look.ok() || look.value().shutoff == ShutoffReason::migrated)
      await_removal(host, vm, 2 * pause);
    else if (look.value().state == DomainState::absent)
      peers_.add_event(host, {vm, VIR_DOMAIN_EVENT_UNDEFINED});
  };
  scope_.after(pause, [this, host, vm, checked] {
    call<DomainStatus>(host, vm, "looking at VM " + vm.text(), Errc::unreachable,
                       about(libvirt::look_up, vm), checked);
  });
}

void Hypervisor::read_progress(const HostId& source, const VmId& vm, Done<MigrationProgress> done) {
  call<MigrationProgress>(source, vm, "reading the progress of VM " + vm.text(), Errc::unreachable,
                          about(libvirt::read_progress, vm), std::move(done));
}

void Hypervisor::describe(const HostId& host, const VmId& vm, Done<Description> done) {
  call<Description>(host, vm, "reading the definition of VM " + vm.text(), Errc::unreachable,
                    about(libvirt::describe, vm), std::move(done));
}

void Hypervisor::describe_at_rest(const HostId& host, const VmId& vm, Done<Description> done) {
  call<Description>(host, vm, "reading the definition of VM " + vm.text(), Errc::unreachable,
                    about(libvirt::describe_at_rest, vm), std::move(done));
}

void Hypervisor::remove_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                  Done<Unit> done) {
  call<Unit>(
      host, vm, "removing the metadata of snapshots", Errc::outcome_unknown,
      [vm, saved](const Conn& conn) { return libvirt::remove_snapshots(conn, vm, saved); },
      std::move(done));
}

void Hypervisor::restore_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                   Done<Unit> done) {
  call<Unit>(
      host, vm, "restoring the metadata of snapshots", Errc::outcome_unknown,
      [vm, saved](const Conn& conn) { return libvirt::restore_snapshots(conn, vm, saved); },
      std::move(done));
}

// These two calls name no VM, so that they never overtake each other (control_queue.h). Nobody
// waits for most reads, so their errors go to the log.
void Hypervisor::read_files(const HostId& host, const std::vector<std::string>& paths,
                            Done<actors::ports::StateFiles> done) {
  call<actors::ports::StateFiles>(
      host, {}, "reading UEFI variables or TPM state", Errc::unreachable,
      [paths](const Conn& conn) { return libvirt::read_files(conn, paths); },
      [this, host, done = std::move(done)](const auto& files) {
        const bool is_refused = !files.ok() && files.error().code == Errc::refused;
        if (is_refused && refuse_files_.insert(host).second)
          log::warn("cannot copy a VM's UEFI variables or TPM state from {}: {}", host.text,
                    files.error().detail);
        done(files);
      });
}

void Hypervisor::write_files(const HostId& host, const actors::ports::StateFiles& files,
                             std::optional<reactor::Duration> as_of, Done<Unit> done) {
  call<Unit>(
      host, {}, "writing UEFI variables or TPM state", Errc::outcome_unknown,
      [files, as_of](const Conn& conn) { return libvirt::write_files(conn, files, as_of); },
      std::move(done));
}

// Leaves out the VMs whose definitions cannot be read now, so that they do not delay the others.
void Hypervisor::inspect(const InspectCall& call, Done<Inspection> done) {
  const auto run = [this, call](const Conn& conn) {
    InspectCall readable = call;
    for (const VmId& vm : unreadable_among(conn, call.vms)) {
      std::erase(readable.vms, vm);
      scope_.post([this, host = call.host, vm] { announce_change_later(host, vm); });
    }
    return libvirt::inspect(conn, readable);
  };
  this->call<Inspection>(call.host, {}, "probing the host", Errc::unreachable, run,
                         std::move(done));
}

// The listener asks for a definition only when it has changed. If the answer lacked the VM, the
// listener would keep the old definition. This event makes it ask again.
void Hypervisor::announce_change_later(const HostId& host, const VmId& vm) {
  if (!unannounced_changes_.emplace(host, vm).second) return;
  scope_.after(settings_.call_timeout, [this, host, vm] {
    unannounced_changes_.erase({host, vm});
    peers_.add_event(host, {vm, VIR_DOMAIN_EVENT_DEFINED, VIR_DOMAIN_EVENT_DEFINED_UPDATED});
  });
}

// start_postcopy() does not switch a paused VM. So after a failed switch, ask whether somebody
// paused the VM, perhaps while no controller ran.
void Hypervisor::act(const actors::ports::ActCall& wanted, Done<Unit> done) {
  const auto& [host, vm, act, name, downtime] = wanted;
  if (act == DomainAct::start)
    return call_start(
        host, [wanted](const Conn& conn) { return libvirt::act(conn, wanted, nullptr); },
        std::move(done));
  const auto job = jobs_.contains(vm) ? jobs_.at(vm) : nullptr;
  // A QEMU that waits for pages ignores SIGTERM, so libvirt needs over 10 s to destroy it. No later
  // poll can show who destroyed it, so wait for the answer.
  const bool destroys =
      act == DomainAct::destroy || act == DomainAct::discard || act == DomainAct::kill;
  const auto late = destroys ? std::nullopt : std::optional{Errc::outcome_unknown};
  call<Unit>(
      host, vm, std::string{doing(act)} + " VM " + vm.text(), late,
      [wanted, job](const Conn& conn) { return libvirt::act(conn, wanted, job.get()); },
      [wanted, this, done = std::move(done)](const Result<Unit>& result) {
        if (wanted.act == DomainAct::switch_over && !result.ok())
          ask_who_paused(wanted.host, wanted.vm);
        done(result);
      });
}

void Hypervisor::start(const HostId& host, const std::string& xml,
                       actors::ports::Definition definition, Done<Unit> done) {
  call_start(
      host,
      [xml, definition](const Conn& conn) -> reactor::Result<Unit> {
        using actors::ports::Definition;
        if (const std::string why = why_not_ours(xml); !why.empty())
          return reactor::Error{Errc::refused, why};
        const std::string readable = xml::for_libvirt(job_lock::libvirt_version(conn.get()), xml);
        if (definition == Definition::only) return libvirt::define(conn, readable);
        return definition == Definition::add ? libvirt::create(conn, readable)
                                             : libvirt::start(conn, readable);
      },
      std::move(done));
}

void Hypervisor::migrate(const MigrateCall& call, Done<Unit> done) {
  const auto id = begin(call, MigrateKind::whole, std::move(done));
  if (id && call.method.mode == MigrationMode::postcopy)
    scope_.after(kSwitchRetry, [this, id = *id] { try_switch(id); });
}

// A resumed postcopy has already switched, so set `asked` to prevent another switch.
void Hypervisor::resume_postcopy(const MigrateCall& call, Done<Unit> done) {
  if (const auto id = begin(call, MigrateKind::resume, std::move(done)))
    migrations_.at(*id).asked = true;
}

// A host can keep its calls from ending, even after their migrations. Working hosts never reach
// this limit, because a target has only 64 ports for migrations.
bool Hypervisor::has_room_for(const MigrateCall& call) const {
  constexpr std::int64_t kMaxOfPair = 64;
  return std::ranges::count_if(migrations_, [&](const auto& known) {
           return known.second.call.source == call.source &&
                  known.second.call.target == call.target;
         }) < kMaxOfPair;
}

std::optional<Owner> Hypervisor::begin(const MigrateCall& call, MigrateKind kind, Done<Unit> done) {
  const auto fail = [&](Error error) {
    scope_.post([done = std::move(done), error = std::move(error)] { done(error); });
    return std::optional<Owner>{};
  };
  const auto link = peers_.find(call.source);
  const std::string what = std::string{verb_of(kind)} + " VM " + call.vm.text();
  if (!link) return fail(not_connected(what, call.source));
  if (kind != MigrateKind::resume && !has_room_for(call))
    return fail(
        {Errc::busy, what + ": too many calls between these hosts hang; restart libvirt there"});
  const Owner id = ++last_owner_;
  const auto job = std::make_shared<OwnJob>();
  const bool begun = migrate_pool_.submit(
      [this, uri = link->uri, id, call, kind, job] {
        scope_.post([this, id] {
          scope_.after(settings_.call_timeout, [this, id] { events_.cut_if_connecting(id); });
        });
        return libvirt::migrate(uri, id, call, kind, *job);
      },
      [this, id](const MigrateEnd& end) { migrated(id, end); });
  if (!begun) return fail({Errc::busy, what + ": the pool of migrations is full"});
  migrations_[id] = {.call = call, .done = std::move(done), .job = job, .link = link->owner};
  jobs_[call.vm] = job;
  return id;
}

void Hypervisor::migrated(Owner id, const MigrateEnd& end) {
  events_.catch_up();  // handles the last events of the migration before its result
  scope_.post([this, id, end] {
    const auto migration = migrations_.extract(id);
    scope_.after(settings_.call_timeout, [this, job = migration.mapped().job] {
      std::erase_if(jobs_, [&](const auto& known) { return known.second == job; });
    });
    migration.mapped().done(judge(migration.mapped(), end));
  });
}

// The result is `refused` if libvirt said so. It is also `refused` if nothing has moved: the VM is
// on the source without a job, we have all events, and no pass over its memory has begun.
Result<Unit> Hypervisor::judge(const Migration& migration, const MigrateEnd& end) const {
  const auto link = peers_.find(migration.call.source);
  const bool heard_all = link && link->owner == migration.link;
  if (end.if_no_pass && heard_all && migration.passes == 0) return *end.if_no_pass;
  return end.result;
}

void Hypervisor::announced(const HostId& host, const Announcement& announcement) {
  if (const auto* event = std::get_if<LifecycleEvent>(&announcement)) {
    const auto domain_event = readers_[host].read(event->vm, event->event, event->detail);
    if (domain_event) listener_.domain_event(EventReport{host, event->vm, *domain_event});
    if (domain_event == actors::ports::DomainEvent::suspended_migrating &&
        copied_first(host, event->vm))
      ask_who_paused(host, event->vm);
  } else if (const auto* pass = std::get_if<PassBegun>(&announcement)) {
    on_pass(host, *pass);
  } else if (const auto* stats = std::get_if<MigrationStats>(&announcement)) {
    MigrationStats named = *stats;
    named.source = host;
    listener_.stats(std::move(named));
  }
}

// True if we migrate the VM in a mode that begins with a precopy. In mode `postcopy`,
// switch_tried() finds out whether somebody paused the VM.
bool Hypervisor::copied_first(const HostId& source, const VmId& vm) const {
  return std::ranges::any_of(migrations_, [&](const auto& entry) {
    const MigrateCall& call = entry.second.call;
    return call.source == source && call.vm == vm && call.method.mode != MigrationMode::postcopy;
  });
}

void Hypervisor::ask_who_paused(const HostId& source, const VmId& vm) {
  call<bool>(source, vm, "asking who paused VM " + vm.text(), Errc::unreachable,
             about(paused_by_somebody, vm), [this, source, vm](const Result<bool>& paused) {
               if (paused.ok() && paused.value())
                 listener_.domain_event({source, vm, actors::ports::DomainEvent::suspended});
             });
}

void Hypervisor::on_pass(const HostId& source, const PassBegun& pass) {
  for (auto& [id, migration] : migrations_) {
    if (migration.call.source != source || migration.call.vm != pass.vm) continue;
    migration.passes = std::max(migration.passes, pass.pass);
    if (migration.call.method.mode == MigrationMode::postcopy) try_switch(id);
  }
}

// While the connection was down, we may have missed the event of a pass. So this switches now.
void Hypervisor::on_connected(const HostId& host) {
  for (const auto& [id, migration] : migrations_)
    if (migration.call.source == host && migration.call.method.mode == MigrationMode::postcopy)
      try_switch(id);
}

// Tries the switch until libvirt accepts it or the migration has ended. Usually the attempt at the
// event of a pass succeeds. The timed retries help if this event is late or lost.
void Hypervisor::try_switch(Owner id) {
  const auto found = migrations_.find(id);
  if (found == migrations_.end() || found->second.asked) return;
  Migration& migration = found->second;
  migration.asked = true;
  const MigrateCall& of = migration.call;
  call<Switch>(
      of.source, of.vm, "switching VM " + of.vm.text() + " to postcopy", Errc::outcome_unknown,
      [vm = of.vm, job = migration.job](const Conn& conn) {
        return start_postcopy(conn, vm, job.get());
      },
      [this, id, tries = ++migration.tries](const Result<Switch>& result) {
        switch_tried(id, tries, result);
      });
}

// In mode `postcopy`, a paused VM means that someone else paused it, so we report that.
void Hypervisor::switch_tried(Owner id, int tries, const Result<Switch>& result) {
  const auto asked = migrations_.find(id);
  if (asked == migrations_.end()) return;
  const MigrateCall& call = asked->second.call;
  const bool paused = result.ok() && result.value() == Switch::paused_by_somebody;
  if (paused) listener_.domain_event({call.source, call.vm, actors::ports::DomainEvent::suspended});
  if (result.ok()) return;
  asked->second.asked = false;
  scope_.after(switch_pause(tries), [this, id] { try_switch(id); });
}

}  // namespace drivers::libvirt
