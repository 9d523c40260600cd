#include "actors/controller/controller.h"

#include <algorithm>
#include <utility>

#include "actors/ports/text.h"

namespace actors {

using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::size_t kLongestBacklog = 64 << 20;

template <class T>
std::optional<input::Failure> failure_of(const Result<T>& result) {
  if (result.ok()) return std::nullopt;
  return input::Failure{result.error().code, result.error().detail};
}

template <class T>
std::string detail_of(const Result<T>& result) {
  return result.ok() ? std::string{} : result.error().detail;
}

// An abort leaves the VM where it is, and must not wait for Redis. If the migration went on,
// libvirt would resume a VM that its owner has paused.
bool waits_for_journal(const Effect& effect) {
  const auto* act = std::get_if<effect::Act>(&effect);
  if (act && act->act == ports::DomainAct::abort) return false;
  return std::visit([](const auto& known) { return known.kConsequences; }, effect);
}

}  // namespace

Controller::Controller(reactor::Scheduler& loop, Ports ports, ControllerSetup setup)
    : loop_(loop),
      ports_(ports),
      setup_(std::move(setup)),
      director_(setup_.settings),
      journal_(std::to_string(setup_.wall_clock().count()), setup_.version) {
  keep_state(EntryKind::start);
  next_state_ = loop_.now() + director_.pool().settings.snapshot_every;
}

// Cleans all texts from outside here: those of hosts, guests, libvirt and commands.
void Controller::put(Input input) {
  if (!std::holds_alternative<input::NewSettings>(input))
    std::visit([](auto& known) { clean_texts(known); }, input);
  inbox_.push_back(std::move(input));
}

bool Controller::end_turn() {
  if (inbox_.empty()) return false;
  std::vector<Input> inputs = std::exchange(inbox_, {});
  const reactor::Instant now = loop_.now();
  const Turn turn = director_.turn(now, inputs);
  auto entry = journal_.turn(now, setup_.wall_clock(), std::move(inputs), turn);
  if (!entry) return true;
  for (const Change& change : entry->changes) {
    if (change.kind == ActorKind::migration && change.from != change.to) ++reached_[change.to];
    if (setup_.tail) setup_.tail(tail_line(*entry, change));
    if (setup_.changed) setup_.changed(change);
  }
  keep(*entry);
  keep_state_when_due(now);
  return true;
}

std::size_t Controller::migrations() const {
  const Pool& pool = director_.pool();
  std::size_t count = pool.migrations.size() - pool.in_state(VmState::stranded).size();
  for (const auto& [vm, restore] : pool.restores)
    if (restore.failures == 0 && pool.vms.contains(vm) && !pool.migration_of(vm)) ++count;
  return count;
}

void Controller::keep_state_when_due(reactor::Instant now) {
  if (now < next_state_) return;
  next_state_ = now + director_.pool().settings.snapshot_every;
  keep_state(EntryKind::snapshot);
}

void Controller::keep_state(EntryKind kind) {
  if (setup_.journaled) keep(journal_.state(kind, loop_.now(), setup_.wall_clock(), director_));
}

// Effects with consequences, except an abort, wait until the turn is in the journal. If the journal
// cannot be written, they are not carried out.
void Controller::keep(const JournalEntry& entry) {
  std::vector<Effect> gated;
  for (const Effect& effect : entry.effects) {
    if (waits_for_journal(effect)) {
      gated.push_back(effect);
    } else {
      carry(effect);
    }
  }
  if (setup_.journaled) return write(to_writable_fields(entry), gated);
  if (!gated.empty()) write({}, gated);
}

void Controller::write(const ports::JournalFields& fields, const std::vector<Effect>& gated) {
  if (!leading_) {
    for (const Effect& effect : gated)
      refuse(effect, {Errc::unreachable, "not done: the journal can't be written now"});
    return keep_for_later(fields);
  }
  ports_.stream.append(fields, [this, fields, gated](const Result<StreamId>& result) {
    for (const Effect& effect : gated)
      result.ok() ? carry(effect) : refuse(effect, result.error());
    if (!result.ok()) keep_for_later(fields);
  });
}

void Controller::keep_for_later(ports::JournalFields fields) {
  if (!setup_.journaled || lost_entries_) return;
  backlog_length_ += length_of(fields);
  backlog_.push_back(std::move(fields));
  if (backlog_length_ <= kLongestBacklog) return;
  lost_entries_ = true;
  backlog_length_ = 0;
  backlog_ = {};
}

// Writes the backlog. Entries that fail again return to it. If the backlog was dropped, writes the
// full state instead, so that a replay can start again there.
void Controller::write_backlog() {
  const std::vector<ports::JournalFields> backlog = std::exchange(backlog_, {});
  backlog_length_ = 0;
  if (std::exchange(lost_entries_, false)) return keep_state(EntryKind::gap);
  for (const ports::JournalFields& fields : backlog)
    write(fields, {});
}

void Controller::settings_changed(Settings settings, std::string difference) {
  put(input::NewSettings{std::move(settings), std::move(difference)});
}

void Controller::commands(std::vector<Input> inputs) {
  for (Input& input : inputs)
    put(std::move(input));
  end_turn();
}

// Keeps the XML of the new VM. First drops the XML of VMs that no longer wait to be started.
void Controller::create(input::CreateAsked vm, std::string xml) {
  std::erase_if(definitions_, [this](const auto& kept) {
    return std::ranges::none_of(director_.pool().hosts, [&](const auto& host) {
      return host.second.to_start.contains(kept.first);
    });
  });
  definitions_[vm.vm] = std::move(xml);
  command(std::move(vm));
}

// These functions are not in the header, because every use of an Input is slow to compile.
void Controller::tick() {
  put(input::Ticked{});
}

void Controller::news(ports::DomainNews news) {
  put(input::News{std::move(news)});
}

void Controller::stats(ports::MigrationStats stats) {
  put(input::Counted{std::move(stats)});
}

void Controller::reply(ports::Reply reply) {
  put(input::AgentReply{std::move(reply)});
}

void Controller::deleted(HostId host, std::string why) {
  put(input::Deleted{std::move(host), std::move(why)});
}

void Controller::linked(const HostId& host, ports::HostLook look) {
  put(input::Linked{host, std::move(look.domains), std::move(look.machine)});
}

void Controller::unlinked(const HostId& host, std::string why) {
  put(input::Unlinked{host, std::move(why)});
}

void Controller::stats(ports::StatsBatch batch) {
  put(input::Stats{std::move(batch.host), std::move(batch.first), std::move(batch.last),
                   batch.malformed, std::move(batch.samples)});
}

void Controller::leading(std::int64_t epoch) {
  leading_ = true;
  write_backlog();
  put(input::Leading{epoch});
  if (winding_down_) wind_down();
}

void Controller::wind_down() {
  winding_down_ = true;
  put(input::Blind{"told to end"});
}

void Controller::blind(std::string why) {
  leading_ = false;
  put(input::Blind{std::move(why)});
}

void Controller::carry(const Effect& effect) {
  std::visit([this](const auto& known) { carry_out(known); }, effect);
}

void Controller::carry_out(const effect::ReadHello& effect) {
  ports_.stream.read_hello(effect.host, [this, host = effect.host](const auto& result) {
    put(input::Hello{host, result.ok() ? std::optional{result.value()} : std::nullopt});
  });
}

void Controller::carry_out(const effect::OpenLink& effect) {
  ports_.hypervisor.open(effect.host, effect.uri);
}

void Controller::carry_out(const effect::CloseLink& effect) {
  ports_.hypervisor.close(effect.host);
}

// Only one look runs at a time for each VM and host. Requests that arrive meanwhile cause a single
// further look, so that a flood of events does not cause a flood of looks.
void Controller::carry_out(const effect::LookAt& effect) {
  const auto [look, is_first] = looks_.try_emplace({effect.host, effect.vm}, false);
  look->second = !is_first;
  if (!is_first) return;
  ports_.hypervisor.look_up(effect.host, effect.vm, [this, effect](const auto& result) {
    put(input::LookDone{effect.host, effect.vm,
                        result.ok() ? std::optional{result.value()} : std::nullopt});
    if (looks_.extract({effect.host, effect.vm}).mapped()) carry_out(effect);
  });
}

void Controller::carry_out(const effect::Search& effect) {
  search(effect, {effect.migration, {}});
}

// Asks one host after the other. Searches are rare, and a host without a link answers at once.
void Controller::search(const effect::Search& effect, input::Searched so_far) {
  if (so_far.answers.size() == effect.hosts.size()) return put(std::move(so_far));
  const HostId& host = effect.hosts[so_far.answers.size()];
  ports_.hypervisor.look_up(host, effect.vm, [this, effect, host, so_far](const auto& result) {
    input::Searched next = so_far;
    next.answers.push_back({host, result.ok() ? std::optional{result.value()} : std::nullopt});
    search(effect, std::move(next));
  });
}

void Controller::carry_out(const effect::Survey& effect) {
  ports_.hypervisor.survey(effect.call, [this, host = effect.call.host](const auto& result) {
    put(input::Surveyed{host, result.ok() ? std::optional{result.value()} : std::nullopt});
  });
}

void Controller::carry_out(const effect::ReadPower& effect) {
  ports_.wake.read(effect.host, [this, host = effect.host](const auto& result) {
    put(input::PowerDone{host, result.ok() ? std::optional{result.value()} : std::nullopt,
                         detail_of(result)});
  });
}

// Saved times count from 1970, because the next controller has another clock.
void Controller::carry_out(const effect::KeepRecord& effect) {
  ports_.stream.keep_record(effect.host, effect.record.kept(since_1970()),
                            [](const Result<Unit>&) {});
}

void Controller::carry_out(const effect::ReadRecord& effect) {
  ports_.stream.read_record(effect.host, [this, host = effect.host](const auto& result) {
    const bool none = !result.ok() && result.error().code == Errc::refused;
    // A record that does not parse counts as missing, so the host is tested again.
    put(input::RecordRead{
        host, result.ok() ? SavedHost::read(result.value(), since_1970()) : std::nullopt,
        none ? std::nullopt : failure_of(result)});
  });
}

Duration Controller::since_1970() const {
  return setup_.wall_clock() - loop_.now().time_since_epoch();
}

// A failure of libvirt is never final: `refused` would mean that the VM has no definition, but
// somebody may just have destroyed the domain. The next look at the host tells.
void Controller::carry_out(const effect::KeepDefinition& effect) {
  const auto finish = [this, id = effect.migration](const Result<Unit>& result) {
    put(input::DefinitionDone{id, failure_of(result)});
  };
  const auto keep = [this, effect, finish](const Result<ports::Description>& read) {
    if (!read.ok()) return finish(reactor::Error{reactor::Errc::busy, read.error().detail});
    const auto kept = [=, this, snapshots = read.value().snapshots](const Result<Unit>& result) {
      if (!result.ok() || snapshots.empty() || !prepares(effect.migration)) return finish(result);
      save_snapshots(effect, snapshots, finish);
    };
    // Save the definition only if the migration is not over. Otherwise it would stay in Redis.
    if (director_.pool().migrations.contains(effect.migration))
      ports_.stream.keep_definition(effect.move, read.value().xml, kept);
  };
  ports_.hypervisor.describe(effect.move.source, effect.move.vm, keep);
}

void Controller::carry_out(const effect::MarkDefinition& effect) {
  ports_.stream.mark_definition(effect.move,
                                [this, id = effect.migration](const Result<Unit>& result) {
                                  put(input::DefinitionDone{id, failure_of(result)});
                                });
}

void Controller::carry_out(const effect::ReadMoves&) {
  ports_.stream.read_moves([this](const Result<std::vector<ports::KeptMove>>& result) {
    put(input::MovesRead{result.ok() ? result.value() : std::vector<ports::KeptMove>{},
                         failure_of(result)});
  });
  ports_.stream.list_snapshots([this](const Result<std::vector<VmId>>& vms) {
    if (!vms.ok()) return put(input::MovesRead{{}, failure_of(vms)});  // the director asks again
    for (const VmId& vm : vms.value())
      put(input::SnapshotsSaved{vm});
  });
}

void Controller::carry_out(const effect::RestoreSnapshots& effect) {
  restore_snapshots(effect, [this, effect](const Result<Unit>& result) {
    put(input::SnapshotsRestored{effect.host, effect.vm, failure_of(result)});
  });
}

void Controller::carry_out(const effect::DropDefinition& effect) {
  ports_.stream.drop_definition(effect.vm);
}

void Controller::carry_out(const effect::Migrate& effect) {
  ports_.hypervisor.migrate(effect.call, [this, id = effect.migration](const auto& result) {
    put(input::MigrateDone{id, failure_of(result)});
  });
}

void Controller::carry_out(const effect::ResumePostcopy& effect) {
  ports_.hypervisor.resume_postcopy(effect.call, [this, id = effect.migration](const auto& result) {
    put(input::ResumeDone{id, failure_of(result)});
  });
}

// The director hears only the result of a start or a destroy, and the failure of a stop. The next
// look at the domain shows all other results.
void Controller::carry_out(const effect::Act& effect) {
  ports_.hypervisor.act(
      effect, [this, effect](const Result<Unit>& result) { done(effect, failure_of(result)); });
}

void Controller::done(const effect::Act& effect, std::optional<input::Failure> failure) {
  const bool always =
      effect.act == ports::DomainAct::start || effect.act == ports::DomainAct::destroy;
  if (always || (failure && stops(effect.act)))
    put(input::ActDone{effect.host, effect.vm, effect.act, std::move(failure)});
}

void Controller::carry_out(const effect::StartAnew& effect) {
  const auto finish = [this, effect](const Result<Unit>& result) {
    if (const auto failure = failure_of(result))
      put(input::ActDone{effect.host, effect.vm, ports::DomainAct::start, failure});
  };
  ports_.stream.read_definition(effect.vm, [this, effect, finish](const Result<std::string>& xml) {
    if (xml.ok())
      return ports_.hypervisor.start(effect.host, xml.value(), ports::Definition::leave, finish);
    const bool none = xml.error().code == Errc::refused;
    finish(Error{none ? Errc::refused : Errc::busy, xml.error().detail});
  });
}

void Controller::carry_out(const effect::Create& effect) {
  ports_.hypervisor.start(effect.host, definitions_[effect.vm], ports::Definition::add,
                          [this, effect](const Result<Unit>& result) {
                            done({{effect.host, effect.vm, ports::DomainAct::start}},
                                 failure_of(result));
                          });
}

void Controller::carry_out(const effect::GiveOrder& effect) {
  ports_.orders.give(effect.host, effect.order, [this, effect](const Result<OrderId>& result) {
    put(input::OrderDone{effect.host, effect.order.kind,
                         result.ok() ? std::optional{result.value()} : std::nullopt,
                         detail_of(result), effect.order.vm});
  });
}

void Controller::carry_out(const effect::Probe& effect) {
  ports_.orders.give(effect.host, effect.order, [](const Result<OrderId>&) {});
}

void Controller::carry_out(const effect::WakeHost& effect) {
  ports_.wake.wake(effect.host, static_cast<int>(effect.way),
                   [this, effect](const Result<Unit>& result) {
                     put(input::WakeDone{effect.host, effect.attempt, failure_of(result)});
                   });
}

void Controller::carry_out(const effect::SendAlert& effect) {
  if (!setup_.alert) return;
  const Duration wall = setup_.wall_clock();
  const Duration since = wall - (loop_.now() - effect.alert.since);
  setup_.alert(alert_line(effect.alert, director_.pool().settings.pool, since, wall),
               [this](const Result<Unit>& result) { put(input::AlertDone{failure_of(result)}); });
}

// Answers a call that was not made, so that the actor can continue. The answer is an input of the
// next turn.
void Controller::refuse(const Effect& effect, const Error& why) {
  const input::Failure not_tried{Errc::busy, why.detail};
  if (const auto* keep = std::get_if<effect::KeepDefinition>(&effect)) {
    put(input::DefinitionDone{keep->migration, not_tried});
  } else if (const auto* mark = std::get_if<effect::MarkDefinition>(&effect)) {
    put(input::DefinitionDone{mark->migration, not_tried});
  } else if (const auto* restore = std::get_if<effect::RestoreSnapshots>(&effect)) {
    put(input::SnapshotsRestored{restore->host, restore->vm, not_tried});
  } else if (const auto* migrate = std::get_if<effect::Migrate>(&effect)) {
    put(input::MigrateDone{migrate->migration, not_tried});
  } else if (const auto* resume = std::get_if<effect::ResumePostcopy>(&effect)) {
    put(input::ResumeDone{resume->migration, not_tried});
  } else if (const auto* act = std::get_if<effect::Act>(&effect)) {
    done(*act, not_tried);
  } else if (const auto* anew = std::get_if<effect::StartAnew>(&effect)) {
    put(input::ActDone{anew->host, anew->vm, ports::DomainAct::start, not_tried});
  } else if (const auto* create = std::get_if<effect::Create>(&effect)) {
    put(input::ActDone{create->host, create->vm, ports::DomainAct::start, not_tried});
  } else if (const auto* order = std::get_if<effect::GiveOrder>(&effect)) {
    put(input::OrderDone{order->host, order->order.kind, std::nullopt, why.detail,
                         order->order.vm});
  }
}

}  // namespace actors
