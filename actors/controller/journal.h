// The journal: every turn's inputs, changes and effects, so that a run can be read, and run again.
//
// This file makes entries and reads them back; a Store saves them. A turn with only a tick and no
// result gets no entry of its own: the next entry lists its time. Turns are numbered, so the
// entries of a run can be sorted. Source: design.md §5.
#pragma once

#include "actors/api/progress.h"
#include "actors/reconciler/reconciler.h"

namespace actors {

/// The layout of an entry, as nemuri 1.0.0 wrote it. New fields, inputs, effects and reasons need
/// no new number, because entries are read with from_stored_text(). Journals of this format must
/// stay readable, so no input, effect or reason may lose its name.
inline constexpr std::int64_t kJournalFormat = 6;

enum class EntryKind {
  start,     ///< a reconciler started; has the version and its full state
  turn,      ///< inputs, changes, effects
  snapshot,  ///< every `snapshot_every`; a replay may begin here
  gap        ///< entries were lost; a replay continues at the first full state from here on
};
constexpr auto names(EntryKind) {
  return std::array{"start"sv, "turn"sv, "snapshot"sv, "gap"sv};
}

struct JournalEntry {
  EntryKind kind = EntryKind::turn;
  std::string run;        ///< identifies the reconciler's start: its wall time in ms
  std::int64_t turn = 0;  ///< the last turn that this entry covers
  reactor::Instant t{};   ///< time of that turn
  Duration wall{};
  std::vector<reactor::Instant> idle{};  ///< earlier turns with a tick and no result
  std::vector<Input> inputs{};
  std::vector<Change> changes{};
  std::vector<Effect> effects{};
  std::string version{};               ///< only in entries with a `state`
  std::optional<std::string> state{};  ///< in start, snapshot, gap: the state after `turn`
};

ports::JournalFields to_fields(JournalEntry entry);
/// Does not parse the state. Errors: malformed, naming the field; refused (another
/// format).
reactor::Result<JournalEntry> read_entry(const ports::JournalFields& fields);

/// Counts turns and decides what gets an entry.
class Journal {
 public:
  Journal(std::string run, std::string version)
      : run_(std::move(run)), version_(std::move(version)) {}

  /// Returns an entry with the reconciler's full state. Before the first turn, use kind
  /// `start`.
  JournalEntry state(EntryKind kind, reactor::Instant now, Duration wall,
                     const Reconciler& reconciler);

  /// Returns the entry of a turn. None: the turn had only a tick and no result, so the next entry
  /// lists it.
  std::optional<JournalEntry> turn(reactor::Instant now, Duration wall, std::vector<Input> inputs,
                                   const Turn& turn);

 private:
  JournalEntry blank(EntryKind kind, reactor::Instant now, Duration wall);

  std::string run_, version_;
  std::int64_t turn_ = 0;
  std::vector<reactor::Instant> idle_;
};

api::TailLine tail_line(const JournalEntry& entry, const Change& change);

}  // namespace actors
