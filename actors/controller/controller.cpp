#include "actors/controller/controller.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/controller/tables.h"

namespace actors {

using ports::Table;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::size_t kMaxBacklogBytes = 64 << 20;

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
      collector_(ports.hypervisor, ports.wake, surveyor_, [this] {
        return repair::Knowledge{loop_.now(), reconciler_.pool(), definitions(),
                                 setup_.wall_clock()};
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

// People will ask about this time, so it must not wait for the next regular save.
void Controller::save_history(const VmId& vm) {
  if (leading_) save(tables::save_history(reconciler().pool().history, vm));
}

void Controller::save_all_histories() {
  ports::Writes writes;
  for (const auto& [vm, history] : reconciler().pool().history.vms)
    writes.push_back({Table::histories, vm.text(), json_text(history)});
  if (leading_) save(writes);
}

void Controller::save(const ports::Writes& writes) {
  if (!writes.empty()) commit(writes);
}

std::optional<Inhibitor> Controller::set_unreadable_aside(const ports::Tables& loaded) {
  const tables::Unreadable found = tables::find_unreadable(loaded, loop_.now(), since_1970());
  save(found.writes);
  for (const std::string& text : found.reports)
    if (setup_.damaged) setup_.damaged(text);
  return found.pause;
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
  failed_starts_.insert_range(turn.failed_starts);
  auto entry = journal_.turn(now, setup_.wall_clock(), std::move(inputs), turn);
  if (!entry) return true;
  for (const Change& change : entry->changes) {
    if (change.kind == ActorKind::migration && change.from != change.to) ++reached_[change.to];
    if (setup_.tail) setup_.tail(tail_line(*entry, change));
    if (setup_.changed) setup_.changed(change);
    if (change.reason.code == ReasonCode::lacks_cpu ||
        change.reason.code == ReasonCode::lack_of_cpu_over)
      save_history(VmId::parse(change.id).value());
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
      result.ok() ? carry(effect)
                  : report(effect, input::Failure{Errc::busy, result.error().detail});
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
    if (table == Table::definitions || table == Table::snapshots || table == Table::damaged)
      continue;
    saved_[table].erase(key);
    if (text) saved_[table][key] = table == Table::histories ? "" : *text;
  }
  ports_.store.commit(writes.value(), std::move(done));
}

void Controller::settings_changed(Settings settings, std::string difference,
                                  const ports::Rows& records) {
  setup_.settings = std::move(settings);
  if (leading_) {  // otherwise leading() gets the same records
    const auto pause = set_unreadable_aside({{Table::hosts, records}});
    if (pause) put(input::InhibitAsked{*pause});
  }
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

std::optional<std::string> Controller::take_failed_start(const VmId& vm) {
  const auto failed = failed_starts_.extract(vm);
  return failed ? std::optional{failed.mapped()} : std::nullopt;
}

// First drops the VMs that no longer wait to be started.
void Controller::keep_definition(const ports::DefinitionSummary& vm, std::string xml) {
  std::erase_if(new_vms_, [this](const auto& kept) {
    return !reconciler().pool().host_of_start(kept.first);
  });
  new_vms_[vm.needs.vm] = {.xml = std::move(xml), .summary = vm};
}

// These functions are not in the header, because every use of an Input is slow to compile.
void Controller::tick() {
  if (loop_.now() >= next_clock_) set_clock();
  if (leading_ && inbox_.empty()) save_histories();
  if (cache_ && reconciler_.leads())
    cache_->tick(loop_.now(), setup_.wall_clock(), reconciler_.pool());
  surveyor_.tick();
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
  if (!surveyor_.take(reply)) put(input::AgentReply{std::move(reply)});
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
  if (setup_.samples) setup_.samples(batch);
  inbox_.emplace_back(input::Stats{std::move(batch.host), std::move(batch.first),
                                   std::move(batch.last), batch.malformed,
                                   std::move(batch.samples)});
}

void Controller::leading(ports::Leadership lead) {
  leading_ = true;
  saved_ = std::move(lead.tables);
  // After an interruption, we know more than the other tables do.
  const auto pause = has_led_
                         ? set_unreadable_aside({{Table::migrations, saved_[Table::migrations]}})
                         : set_unreadable_aside(saved_);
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
    event.reboot = tables::saved_reboot(saved_[Table::pool]);
  } else {
    carry_out(effect::SaveRepair{});
    for (const Inhibitor& one : tables::inhibitors(saved_[Table::pool], {}))  // it may have ended
      carry(effect::SaveInhibitor{one.id});
  }
  for (auto& [vm, text] : saved_[Table::histories])
    text = std::string{};  // only the keys are needed from now on
  put(std::move(event));
  if (pause) put(input::InhibitAsked{*pause});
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

}  // namespace actors
