// Checks of a reconciler from outside: the rules of design.md §8 after a turn, and replays.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <set>
#include <vector>

#include "actors/controller/journal.h"
#include "actors/controller/replay.h"

inline void check_replay(const std::vector<actors::JournalEntry>& entries, std::size_t from) {
  actors::Replay replay;
  for (std::size_t i = from; i < entries.size(); ++i) {
    const auto difference = replay.feed(entries[i]);
    REQUIRE(difference.ok());
    if (!difference.value()) continue;
    CAPTURE(difference.value()->turn);
    CAPTURE(difference.value()->journal);
    CAPTURE(difference.value()->replay);
    FAIL(difference.value()->what);
  }
  CHECK(replay.holes() == 0);
  CHECK((replay.states() > 0 || from + 1 == entries.size()));
}

/// Replays from the start, and from a few later states. The last entry must be a state.
inline void check_replays(const std::vector<actors::JournalEntry>& entries) {
  std::vector<std::size_t> states;
  for (std::size_t i = 0; i < entries.size(); ++i)
    if (entries[i].state) states.push_back(i);
  for (std::size_t i = 0; i < states.size(); i += 1 + states.size() / 4)
    check_replay(entries, states[i]);
}

class TurnRules {
 public:
  explicit TurnRules(const actors::Reconciler& reconciler) : reconciler_(reconciler) {}

  void check(const actors::Turn& turn) const {
    REQUIRE(pool().consistent());
    check_effects(turn);
    check_admissions();
    check_texts(turn);
  }

 private:
  const actors::Pool& pool() const { return reconciler_.pool(); }

  /// Whom a host is needed by, counted here anew.
  std::int64_t needed_by(const actors::HostId& host) const {
    std::int64_t count = 0;
    for (const auto& [id, vm] : pool().vms) {
      const bool comes = vm.actor.state() != actors::VmState::pending && vm.actor.target() == host;
      count += vm.actor.host() == host || comes ? 1 : 0;
    }
    for (const auto& [id, migration] : pool().migrations)
      count += migration.plan().source == host || migration.plan().target == host ? 1 : 0;
    return count;
  }

  void check_effects(const actors::Turn& turn) const {
    for (const actors::Effect& effect : turn.effects) {
      const auto* keep = std::get_if<actors::effect::SaveDefinition>(&effect);
      if (keep && !reconciler_.leads())
        REQUIRE(pool().migrations.at(keep->migration).phase() == actors::Phase::restarting);
      const auto* command = std::get_if<actors::effect::SendCommand>(&effect);
      if (!command || command->command.kind != actors::ports::CommandKind::suspend) continue;
      CAPTURE(command->host.text);
      REQUIRE(reconciler_.leads());
      REQUIRE(needed_by(command->host) == 0);
    }
    std::set<actors::VmId> moving;
    for (const auto& [id, migration] : pool().migrations)
      REQUIRE(moving.insert(migration.plan().vm).second);
  }

  // A VM and its desk agree at the end of each turn, so neither waits for the other for ever.
  void check_admissions() const {
    using actors::RequestState;
    for (const auto& [name, host] : pool().hosts) {
      std::int64_t tickets = 0, waiting = 0;
      for (const auto& [id, vm] : pool().vms) {
        const auto state = host.admission.state_of(id);
        tickets += state == RequestState::granted || state == RequestState::moving ? 1 : 0;
        waiting += state == RequestState::queued ? 1 : 0;
        check_request(id, vm.actor, name, state);
      }
      REQUIRE(tickets == host.admission.tickets_out());
      REQUIRE(waiting == host.admission.waiting());
    }
  }

  void check_request(const actors::VmId& id, const actors::VmActor& vm, const actors::HostId& host,
                     std::optional<actors::RequestState> state) const {
    using actors::RequestState;
    using actors::VmState;
    CAPTURE(id.text());
    CAPTURE(host.text);
    const bool comes = vm.target() == host;
    if (comes && vm.state() == VmState::pending) REQUIRE(state == RequestState::queued);
    if (comes && vm.state() == VmState::waiting) REQUIRE(state == RequestState::granted);
    if (comes && vm.state() == VmState::moving) REQUIRE(state == RequestState::moving);
    if (state == RequestState::queued) REQUIRE(vm.target() == host);
    if (state == RequestState::granted) REQUIRE(vm.target() == host);
    if (state == RequestState::moving) REQUIRE(pool().migration_of(id) != nullptr);
  }

  static void check_texts(const actors::Turn& turn) {
    for (const actors::Change& change : turn.changes) {
      CAPTURE(name_of(change.reason.code));
      REQUIRE(!to_text(change.reason).contains('?'));
    }
  }

  const actors::Reconciler& reconciler_;
};

/// A reconciler that a test feeds by hand. Each turn is checked and journaled.
class Witness {
 public:
  explicit Witness(actors::Settings settings)
      : reconciler_(std::make_unique<actors::Reconciler>(std::move(settings))) {
    keep(journal_.state(actors::EntryKind::start, {}, {}, *reconciler_));
  }

  actors::Turn turn(reactor::Instant now, std::vector<actors::Input> inputs) {
    actors::Turn out = reconciler_->turn(now, inputs);
    TurnRules{*reconciler_}.check(out);
    changes_.insert(changes_.end(), out.changes.begin(), out.changes.end());
    if (auto entry = journal_.turn(now, {}, std::move(inputs), out)) keep(*entry);
    return out;
  }

  const actors::Reconciler& reconciler() const { return *reconciler_; }
  const actors::Pool& pool() const { return reconciler_->pool(); }
  const std::vector<actors::Change>& changes() const { return changes_; }

  void check_replays() {
    keep(journal_.state(actors::EntryKind::snapshot, entries_.back().t, {}, *reconciler_));
    ::check_replays(entries_);
  }

 private:
  /// Keeps the entry as a replay would read it from Redis.
  void keep(const actors::JournalEntry& entry) {
    entries_.push_back(actors::read_entry(actors::to_fields(entry)).value());
  }

  std::unique_ptr<actors::Reconciler> reconciler_;
  actors::Journal journal_{"run1", "0"};
  std::vector<actors::Change> changes_;
  std::vector<actors::JournalEntry> entries_;
};
