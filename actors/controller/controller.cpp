#include "actors/controller/controller.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/controller/tables.h"
#include "reactor/overloaded.h"

namespace actors {

using ports::Table;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::size_t kMaxBacklogBytes = 64 << 20;

template <class T>
std::optional<input::Failure> failure_of(const Result<T>& result) {
  if (result.ok()) return std::nullopt;
  return input::Failure{result.error().code, result.error().detail};
}

template <class T>
std::string detail_of(const Result<T>& result) {
  return result.ok() ? std::string{} : result.error().detail;
}

template <class T>
std::optional<T> value_of(const Result<T>& result) {
  return result.ok() ? std::optional{result.value()} : std::nullopt;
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
      reconciler_(setup_.settings, setup_.policies),
      journal_(std::to_string(setup_.wall_clock().count()), setup_.version),
      collector_(ports.hypervisor, ports.wake, [this] {
        return repair::Knowledge{loop_.now(), reconciler_.pool(), definitions()};
      }) {
  if (ports.definitions) cache_.emplace(ports.hypervisor, *ports.definitions);
  keep_state(EntryKind::start);
}

void Controller::set_clock() {
  next_clock_ = loop_.now() + kSlot;
  const Duration local = since_1970() + (setup_.utc_offset ? setup_.utc_offset() : Duration{});
  if (std::chrono::abs(local - reconciler().pool().history.local_time) >= kSlot)
    put(input::ClockSet{local});
}

void Controller::save_histories() {
  const History& history = reconciler().pool().history;
  if (std::exchange(saved_slot_, history.slot) == history.slot) return;
  save(tables::save_histories(history, saved_[Table::histories]));
  save(tables::drop_holds(saved_[Table::holds], loop_.now(), since_1970()));
}

void Controller::save(const ports::Writes& writes) {
  if (!writes.empty()) commit(writes);
}

// Cleans all texts from outside here: those of hosts, guests, libvirt and commands.
void Controller::put(Input input) {
  if (!std::holds_alternative<input::NewSettings>(input) &&
      !std::holds_alternative<input::SettingsChecked>(input))
    std::visit([](auto& known) { clean_texts(known); }, input);
  inbox_.push_back(std::move(input));
}

// This input comes first, because any other one may find a host silent.
void Controller::report_unread_samples() {
  constexpr Duration kMaxGap{1'000};
  const reactor::Instant read_at = ports_.store.samples_read_at();
  if (loop_.now() - std::max(read_at, unread_at_) <= kMaxGap) return;
  unread_at_ = loop_.now();
  inbox_.insert(inbox_.begin(), input::SamplesUnread{loop_.now() - read_at});
}

bool Controller::end_turn() {
  if (inbox_.empty()) return false;
  report_unread_samples();
  std::vector<Input> inputs = std::exchange(inbox_, {});
  inbox_.reserve(inputs.size());
  const reactor::Instant now = loop_.now();
  const Turn turn = reconciler_.turn(now, inputs);
  auto entry = journal_.turn(now, setup_.wall_clock(), std::move(inputs), turn);
  if (!entry) return true;
  for (const Change& change : entry->changes) {
    if (change.kind == ActorKind::migration && change.from != change.to) ++reached_[change.to];
    if (setup_.tail) setup_.tail(tail_line(*entry, change));
    if (setup_.changed) setup_.changed(change);
  }
  if (leading_ && !entry->changes.empty())
    save(tables::save_holds(entry->changes, reconciler_.pool(), saved_[Table::holds], now,
                            since_1970()));
  keep(*std::move(entry));
  if (now >= next_state_) keep_state(EntryKind::snapshot);
  return true;
}

std::size_t Controller::migrations() const {
  const Pool& pool = reconciler().pool();
  std::size_t count = pool.migrations.size() - pool.in_state(VmState::stranded).size();
  for (const auto& [vm, restore] : pool.restores)
    if (restore.failures == 0 && pool.vms.contains(vm) && !pool.migration_of(vm)) ++count;
  return count;
}

// A snapshot follows the entry of a turn, so it lists no idle turns, and a replay does not miss it.
void Controller::keep_state(EntryKind kind) {
  next_state_ = loop_.now() + reconciler().pool().settings.snapshot_every;
  if (!setup_.journaled) return;
  const auto make = [&] {
    return to_fields(journal_.state(kind, loop_.now(), setup_.wall_clock(), reconciler()));
  };
  if (kind != EntryKind::snapshot || !ports_.store.append_in_background(make)) write(make(), {});
}

// Effects with consequences, except an abort, wait until the turn is in the journal. If the journal
// cannot be written, they are not carried out.
void Controller::keep(JournalEntry entry) {
  std::vector<Effect> deferred;
  for (const Effect& effect : entry.effects)
    waits_for_journal(effect) ? deferred.push_back(effect) : carry(effect);
  if (setup_.journaled) return write(to_fields(std::move(entry)), std::move(deferred));
  if (!deferred.empty()) write({}, std::move(deferred));
}

void Controller::write(ports::JournalFields fields, std::vector<Effect> deferred) {
  const auto entry = unconfirmed_.insert(unconfirmed_.end(), std::move(fields));
  auto release = [this, deferred = std::move(deferred)](const Result<StreamId>& result) {
    for (const Effect& effect : deferred)
      result.ok() ? carry(effect) : report(effect, input::Failure{Errc::busy, detail_of(result)});
  };
  auto done = [this, entry, release = std::move(release)](const Result<StreamId>& result) {
    release(result);
    if (!result.ok()) keep_for_later(std::move(*entry));
    unconfirmed_.erase(entry);
  };
  if (leading_) return ports_.store.append(*entry, std::move(done));
  done(Error{Errc::unreachable, "not done: the journal can't be written now"});
}

void Controller::keep_for_later(ports::JournalFields fields) {
  if (!setup_.journaled || lost_entries_) return;
  for (const auto& [name, text] : fields)
    backlog_length_ += name.size() + text.size();
  backlog_.push_back(std::move(fields));
  if (backlog_length_ <= kMaxBacklogBytes) return;
  lost_entries_ = true;
  backlog_length_ = 0;
  backlog_ = {};
}

// Writes the backlog. Entries that fail again return to it. If the backlog was dropped, writes the
// full state instead, so that a replay can start again there.
void Controller::write_backlog() {
  backlog_length_ = 0;
  if (std::exchange(lost_entries_, false)) return keep_state(EntryKind::gap);
  for (ports::JournalFields& fields : std::exchange(backlog_, {}))
    write(std::move(fields), {});
}

// A failed write interrupts the leadership, so leading() then corrects `saved_`.
void Controller::commit(const Result<ports::Writes>& writes, ports::Done<Unit> done) {
  if (!writes.ok()) return done(writes.error());
  for (const auto& [table, key, text, is_durable] : writes.value()) {
    if (table == Table::definitions || table == Table::snapshots) continue;
    saved_[table].erase(key);
    if (text) saved_[table][key] = table == Table::histories ? "" : *text;
  }
  ports_.store.commit(writes.value(), std::move(done));
}

void Controller::settings_changed(Settings settings, std::string difference,
                                  const ports::Rows& records) {
  setup_.settings = std::move(settings);
  put(input::NewSettings{setup_.settings, std::move(difference),
                         tables::records(records, since_1970())});
}

void Controller::commands(std::vector<Input> inputs) {
  for (Input& input : inputs)
    put(std::move(input));
  end_turn();
}

void Controller::refresh(const HostId& host, const VmId& vm, const std::function<void()>& done) {
  ports_.hypervisor.look_up(host, vm, [=, this](const auto& result) {
    if (result.ok()) command(input::StatusRead{host, vm, result.value()});
    cache_->refresh(loop_.now(), reconciler_.pool(), vm, done);
  });
}

// First drops the XML of VMs that no longer wait to be started.
void Controller::keep_definition(const VmId& vm, std::string xml) {
  std::erase_if(definitions_, [this](const auto& kept) {
    return std::ranges::none_of(reconciler().pool().hosts, [&](const auto& host) {
      return host.second.starts.contains(kept.first);
    });
  });
  definitions_[vm] = std::move(xml);
}

// These functions are not in the header, because every use of an Input is slow to compile.
void Controller::tick() {
  if (loop_.now() >= next_clock_) set_clock();
  if (leading_ && inbox_.empty()) save_histories();
  if (cache_ && reconciler_.leads())
    cache_->tick(loop_.now(), setup_.wall_clock(), reconciler_.pool());
  put(input::Ticked{});
}

void Controller::calibrated(const HostId& host, const ports::Watts& watts) {
  put(input::Calibrated{host, watts});
}

void Controller::domain_event(ports::EventReport domain_event) {
  put(input::DomainEvent{std::move(domain_event)});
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

void Controller::connected(const HostId& host, ports::HostDomains status) {
  put(input::Connected{host, std::move(status.domains), std::move(status.machine)});
}

void Controller::disconnected(const HostId& host, std::string why) {
  put(input::Disconnected{host, std::move(why)});
}

// Samples have no texts that need cleaning.
void Controller::stats(ports::StatsBatch&& batch) {
  inbox_.emplace_back(input::Stats{std::move(batch.host), std::move(batch.first),
                                   std::move(batch.last), batch.malformed,
                                   std::move(batch.samples)});
}

void Controller::leading(ports::Leadership lead) {
  leading_ = true;
  saved_ = std::move(lead.tables);
  write_backlog();
  for (const VmId& vm : std::exchange(to_drop_, {}))
    carry_out(effect::DropDefinition{vm});
  input::Leading event{.epoch = lead.epoch, .moves = tables::moves(saved_[Table::migrations])};
  for (const auto& [key, source] : saved_[Table::snapshot_sources])
    if (const auto vm = VmId::parse(key)) event.snapshots.push_back(*vm);
  if (!std::exchange(has_led_, true)) {
    event.records = tables::records(saved_[Table::hosts], since_1970());
    event.inhibitors = tables::inhibitors(saved_[Table::pool], since_1970());
    event.histories = tables::histories(saved_[Table::histories]);
    event.holds = tables::holds(saved_[Table::holds], loop_.now(), since_1970());
    event.repair = tables::saved_repair(saved_[Table::pool], since_1970());
  } else {
    carry_out(effect::SaveRepair{});
    for (const Inhibitor& one : tables::inhibitors(saved_[Table::pool], {}))  // it may have ended
      carry(effect::SaveInhibitor{one.id});
  }
  for (auto& [vm, text] : saved_[Table::histories])
    text = std::string{};  // only the keys are needed from now on
  put(std::move(event));
  if (winding_down_) wind_down();
}

void Controller::wind_down() {
  winding_down_ = true;
  put(input::NotLeading{"told to end"});
}

void Controller::not_leading(std::string why) {
  leading_ = false;
  put(input::NotLeading{std::move(why)});
}

void Controller::carry(const Effect& effect) {
  ports::Hypervisor& hypervisor = ports_.hypervisor;
  const reactor::Overloaded calls{
      [&](const effect::Connect& it) { hypervisor.open(it.host, it.uri); },
      [&](const effect::Disconnect& it) { hypervisor.close(it.host); },
      [&](const effect::Migrate& it) { ports_.migrator().migrate(it.call, reporter(it)); },
      [&](const effect::ResumePostcopy& it) { hypervisor.resume_postcopy(it.call, reporter(it)); },
      [&](const effect::Cordon& it) { ports_.cloud->cordon(it.host, it.on, reporter(it)); },
      [&](const effect::Probe& it) {
        ports_.commands.give(it.host, it.command, [](const auto&) {});
      },
      [&](const effect::WakeHost& it) {
        ports_.wake.wake(it.host, static_cast<int>(it.method), reporter(it));
      },
      [&](const effect::SaveRecord& it) {
        commit(ports::Writes{{Table::hosts, it.host.text, it.record.to_text(since_1970())}});
      },
      [&](const effect::SaveInhibitor& it) {
        commit(tables::save_inhibitor(reconciler_.pool().inhibitors, it.id, since_1970()));
      },
      [&](const effect::UpdateMigration& it) {
        commit(tables::update_migration(saved_[Table::migrations], it.move), reporter(it));
      },
      [this](const auto& it) -> void { this->carry_out(it); }};
  std::visit(calls, effect);
}

void Controller::carry_out(const effect::ReadInfo& effect) {
  const auto done = [this, host = effect.host](const auto& result) {
    put(input::InfoRead{host, value_of(result)});
  };
  ports_.store.read_info(effect.host, done);
}

// Only one poll runs at a time for each VM and host. Requests that arrive meanwhile cause a single
// further poll, so that a flood of events does not cause a flood of polls.
void Controller::carry_out(const effect::ReadStatus& effect) {
  const auto [status, is_first] = status_reads_.try_emplace({effect.host, effect.vm}, false);
  status->second = !is_first;
  if (!is_first) return;
  const auto done = [this, effect](const auto& result) {
    put(input::StatusRead{effect.host, effect.vm, value_of(result)});
    if (status_reads_.extract({effect.host, effect.vm}).mapped()) carry_out(effect);
  };
  ports_.hypervisor.look_up(effect.host, effect.vm, done);
}

void Controller::carry_out(const effect::ReadProgress& effect) {
  const auto done = [this, effect](const auto& result) {
    put(input::ProgressRead{effect.host, effect.vm, value_of(result)});
  };
  ports_.hypervisor.read_progress(effect.host, effect.vm, done);
}

// Asks the hosts in turn. Searches are rare, and a host without a connection answers at once.
void Controller::carry_out(const effect::Search& effect) {
  const auto result = searches_.insert(searches_.end(), {effect.migration, {}});
  for (const HostId& host : effect.hosts)
    result->answers.push_back({host, std::nullopt});
  search(effect.vm, result, 0);
}

void Controller::search(const VmId& vm, std::list<input::Searched>::iterator result,
                        std::size_t next) {
  if (next == result->answers.size()) {
    put(std::move(*result));
    searches_.erase(result);
    return;
  }
  const auto done = [=, this](const auto& answer) {
    result->answers[next].status = value_of(answer);
    search(vm, result, next + 1);
  };
  ports_.hypervisor.look_up(result->answers[next].host, vm, done);
}

void Controller::carry_out(const effect::Inspection& effect) {
  const auto done = [this, host = effect.call.host](const auto& result) {
    put(input::Inspected{host, value_of(result)});
  };
  ports_.hypervisor.inspect(effect.call, done);
}

void Controller::carry_out(const effect::ReadPower& effect) {
  const auto done = [this, host = effect.host](const auto& result) {
    put(input::PowerDone{host, value_of(result), detail_of(result)});
  };
  ports_.wake.read(effect.host, done);
}

void Controller::carry_out(const effect::ReadCloud& /*effect*/) {
  if (!ports_.cloud)
    return put(input::CloudRead{{}, input::Failure{Errc::refused, "it is not simulated"}});
  const auto done = [this](const Result<ports::CloudReading>& result) {
    put(result.ok() ? reconciler().cloud().changes_in(result.value())
                    : input::CloudRead{{}, failure_of(result)});
  };
  std::vector<HostId> names;
  for (const auto& [id, host] : reconciler().pool().hosts)
    names.push_back(id);
  ports_.cloud->read(std::move(names), done);
}

void Controller::carry_out(const effect::Act& effect) {
  if (effect.act == ports::DomainAct::abort)
    return ports_.migrator().abort(effect.host, effect.vm, reporter(effect));
  if (effect.act == ports::DomainAct::switch_over)
    return ports_.migrator().switch_over(effect.host, effect.vm, reporter(effect));
  ports_.hypervisor.act(effect, reporter(effect));
}

// A failure of libvirt is never final: `refused` would mean that the VM has no definition, but
// somebody may just have destroyed the domain. The next poll of the host tells.
void Controller::carry_out(const effect::SaveDefinition& effect) {
  const auto finish = reporter(effect);
  const auto keep = [this, effect, finish](const Result<ports::Description>& read) {
    if (!read.ok()) return finish(reactor::Error{reactor::Errc::busy, read.error().detail});
    const auto kept = [=, this, snapshots = read.value().snapshots](const Result<Unit>& result) {
      if (!result.ok() || snapshots.empty() || !prepares(effect.migration)) return finish(result);
      save_snapshots(effect, snapshots, finish);
    };
    // Save the definition only if the migration is not over. Otherwise it would stay in Redis.
    if (!reconciler().pool().migrations.contains(effect.migration)) return;
    to_drop_.erase(effect.move.vm);
    commit(tables::save_migration(effect.move, read.value().xml), kept);
  };
  ports_.hypervisor.describe(effect.move.source, effect.move.vm, keep);
}

void Controller::carry_out(const effect::DropDefinition& effect) {
  to_drop_.insert(effect.vm);
  commit(tables::drop_migration(effect.vm), [this, effect](const Result<Unit>& result) {
    if (result.ok()) to_drop_.erase(effect.vm);
  });
}

void Controller::carry_out(const effect::RestartVm& effect) {
  const auto start = [this, effect, finish = reporter(effect)](const auto& xml) {
    if (!xml.ok()) return finish(Error{Errc::busy, xml.error().detail});
    if (!xml.value()) return finish(Error{Errc::refused, "no definition is saved"});
    ports_.hypervisor.start(effect.host, *xml.value(), ports::Definition::leave, finish);
  };
  ports_.store.read(Table::definitions, effect.vm.text(), start);
}

void Controller::carry_out(const effect::SendCommand& effect) {
  const auto done = [this, effect](const Result<CommandId>& result) {
    put(input::CommandSent{effect.host, effect.command.kind, value_of(result), detail_of(result),
                           effect.command.vm});
  };
  ports_.commands.give(effect.host, effect.command, done);
}

void Controller::carry_out(const effect::SendAlert& effect) {
  if (!setup_.alert) return;
  const Duration wall = setup_.wall_clock();
  const Duration since = wall - (loop_.now() - effect.alert.since);
  setup_.alert(alert_line(effect.alert, reconciler().pool().settings.pool, since, wall),
               reporter(effect));
}

ports::Done<Unit> Controller::reporter(const Effect& effect) {
  return [this, effect](const Result<Unit>& result) { report(effect, failure_of(result)); };
}

// Tells the reconciler how a call ended, or that it was not made. Of an Act, it hears only the
// result of a start or a destroy, and the failure of a stop. The next poll shows the
// rest.
void Controller::report(const Effect& effect, const std::optional<input::Failure>& failure) {
  if (const auto* keep = std::get_if<effect::SaveDefinition>(&effect)) {
    put(input::DefinitionDone{keep->migration, failure});
  } else if (const auto* mark = std::get_if<effect::UpdateMigration>(&effect)) {
    put(input::DefinitionDone{mark->migration, failure});
  } else if (const auto* restore = std::get_if<effect::RestoreSnapshots>(&effect)) {
    put(input::SnapshotsRestored{restore->host, restore->vm, failure});
  } else if (const auto* migrate = std::get_if<effect::Migrate>(&effect)) {
    put(input::MigrateDone{{migrate->migration, failure},
                           ports_.cloud ? std::optional{migrate->call.vm} : std::nullopt});
  } else if (const auto* resume = std::get_if<effect::ResumePostcopy>(&effect)) {
    put(input::ResumeDone{resume->migration, failure});
  } else if (const auto* act = std::get_if<effect::Act>(&effect)) {
    const bool always =
        act->act == ports::DomainAct::start || act->act == ports::DomainAct::destroy;
    if (always || (failure && stops(act->act)))
      put(input::ActDone{act->host, act->vm, act->act, failure});
  } else if (const auto* anew = std::get_if<effect::RestartVm>(&effect)) {
    if (failure) put(input::ActDone{anew->host, anew->vm, ports::DomainAct::start, failure});
  } else if (const auto* create = std::get_if<effect::Create>(&effect)) {
    put(input::ActDone{create->host, create->vm, ports::DomainAct::start, failure});
  } else if (const auto* wake = std::get_if<effect::WakeHost>(&effect)) {
    put(input::WakeDone{wake->host, wake->attempt, failure});
  } else if (const auto* cordon = std::get_if<effect::Cordon>(&effect)) {
    put(input::CordonDone{cordon->host, failure});
  } else if (std::holds_alternative<effect::CheckRepair>(effect) ||
             std::holds_alternative<effect::RepairCall>(effect)) {
    put(input::RepairCallDone{failure});
  } else if (std::holds_alternative<effect::SendAlert>(effect)) {
    put(input::AlertDone{failure});
  } else if (const auto* command = std::get_if<effect::SendCommand>(&effect); command && failure) {
    put(input::CommandSent{command->host, command->command.kind, std::nullopt, failure->detail,
                           command->command.vm});
  }
}

}  // namespace actors
