#include "actors/controller/tables.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/json.h"
#include "actors/base/text.h"

namespace actors::tables {

using namespace ports;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

constexpr auto kInhibitorKey = "inhibitor ";

namespace {

reactor::Instant saved_time(const std::string& text, Duration ahead) {
  return reactor::Instant{Duration{to_number(text).value_or(0)} - ahead};
}

std::string key_of(const InhibitorId& id) {
  return kInhibitorKey + json_text(id);
}

Inhibitor shifted(Inhibitor inhibitor, Duration by) {
  inhibitor.since += by;
  if (inhibitor.until) *inhibitor.until += by;
  return inhibitor;
}

// These functions read one row. None: the row is damaged. A stored record may lack any key, so they
// check that it says what it is about.

std::optional<SavedMigration> migration_in(const std::string& key, const std::string& text) {
  SavedMigration out;
  if (!from_stored_text(text, out) || out.vm.text() != key) return std::nullopt;
  if (out.source.text.empty() || out.target.text.empty()) return std::nullopt;
  return out;
}

std::optional<Inhibitor> inhibitor_in(const std::string& text) {
  Inhibitor out;
  if (!from_stored_text(text, out) || out.id == InhibitorId{}) return std::nullopt;
  return out;
}

std::optional<SavedRepair> repair_in(const std::string& text) {
  SavedRepair out;
  if (!from_stored_text(text, out) || !Repair{out}.consistent()) return std::nullopt;
  return out;
}

std::optional<RebootPlan> reboot_in(const std::string& text) {
  RebootPlan out;
  if (!from_stored_text(text, out) || !RollingReboot{{}, out}.consistent()) return std::nullopt;
  return out;
}

std::optional<LoadHistory> history_in(const std::string& key, const std::string& text) {
  LoadHistory out;
  if (!VmId::parse(key) || !from_stored_text(text, out) || !out.is_valid()) return std::nullopt;
  return out;
}

/// What the loss of a row means.
struct Loss {
  const char* table;    ///< the name of its key in Redis
  const char* meaning;  ///< for people
  bool pauses = false;  ///< the row may have forbidden nemuri to act
};

/// None: the row can be read, or it is of a kind that only a later release knows.
std::optional<Loss> loss_of(Table table, const std::string& key, const std::string& text) {
  switch (table) {
    case Table::hosts:
      if (SavedHost::read(text, {})) break;
      return Loss{"wakes",
                  "nemuri has forgotten whether the host is in maintenance, and which VMs are shut "
                  "off there",
                  true};
    case Table::pool:
      if (key.starts_with(kInhibitorKey) && !inhibitor_in(text))
        return Loss{"pool", "the inhibitor is lost", true};
      if (key == "repair" && !repair_in(text))
        return Loss{"pool", "the repair has ended; repeat `nemuri recover`"};
      if (key == "reboot" && !reboot_in(text))
        return Loss{"pool", "the reboot has ended; check its hosts with `nemuri status`"};
      break;
    case Table::migrations:
      if (migration_in(key, text)) break;
      return Loss{"moves",
                  "nemuri only watches the VM's migration; if that breaks, type `nemuri recover`"};
    case Table::snapshot_sources:
      if (VmId::parse(key)) break;
      return Loss{"snapshots", "the snapshots of a VM may not be restored after its migration"};
    case Table::histories:
      if (history_in(key, text)) break;
      return Loss{"histories", "nemuri learns the VM's load again"};
    case Table::holds:
      if (VmId::parse(key) && to_number(text)) break;
      return Loss{"holds", "the VM may move before its hold is over"};
    case Table::definitions:
    case Table::snapshots:
    case Table::damaged: break;  // a controller does not load these
  }
  return std::nullopt;
}

/// Describes all rows with one kind of loss. `copy`: the key of the first one's copy.
std::string describe(const Loss& loss, const std::vector<std::string>& keys,
                     const std::string& copy) {
  const std::string others = keys.size() > 1 ? fmt::format(" (and {} more)", keys.size() - 1) : "";
  const char* advice = loss.pauses ? "; the pool is paused, so repeat your maintenances and "
                                     "inhibitors, and type `nemuri pool resume`"
                                   : "";
  return fmt::format(
      "the record {} of `{}` in Redis{} is damaged, or from a later release, so {}{}; Redis has a "
      "copy in the key damaged:{}",
      in_quotes(keys.front()), loss.table, others, loss.meaning, advice, clean(copy));
}

}  // namespace

Unreadable find_unreadable(const Tables& tables, reactor::Instant now, Duration ahead) {
  struct Group {
    Loss loss;
    std::string first_copy;
    std::vector<std::string> keys{};
  };
  const std::int64_t wall_ms = (now.time_since_epoch() + ahead).count();
  Unreadable out;
  std::map<std::string, Group> groups;  // by meaning, so that a thousand rows are one report
  for (const auto& [table, rows] : tables)
    for (const auto& [key, text] : rows) {
      const auto loss = loss_of(table, key, text);
      if (!loss) continue;
      const std::string copy = fmt::format("{}:{}:{}", wall_ms, loss->table, key);
      out.writes.push_back({Table::damaged, copy, text});
      out.writes.push_back({table, key});
      groups.try_emplace(loss->meaning, Group{*loss, copy}).first->second.keys.push_back(key);
    }
  for (const auto& [meaning, group] : groups) {
    out.reports.push_back(describe(group.loss, group.keys, group.first_copy));
    if (group.loss.pauses)
      out.pause = {.id = {.name = kPauseName},
                   .what = Inhibit::pause,
                   .why = "a saved record could not be read",
                   .since = now};
  }
  if (out.pause)
    out.writes.push_back(
        {Table::pool, key_of(out.pause->id), json_text(shifted(*out.pause, ahead))});
  return out;
}

input::HostRecords records(const Rows& hosts, Duration ahead) {
  input::HostRecords out;
  for (const auto& [host, text] : hosts)
    if (auto record = SavedHost::read(text, ahead)) clean_texts(out[{host}] = *std::move(record));
  return out;
}

std::vector<SavedMigration> moves(const Rows& migrations) {
  std::vector<SavedMigration> out;
  for (const auto& [vm, text] : migrations)
    if (auto move = migration_in(vm, text)) out.push_back(*std::move(move));
  return out;
}

std::vector<Inhibitor> inhibitors(const Rows& pool, Duration ahead) {
  std::vector<Inhibitor> out;
  for (const auto& [key, text] : pool) {
    if (!key.starts_with(kInhibitorKey)) continue;
    if (auto one = inhibitor_in(text)) out.push_back(shifted(*std::move(one), -ahead));
  }
  return out;
}

Writes save_inhibitor(const Inhibitors& all, const InhibitorId& id, Duration ahead) {
  Writes out{{Table::pool, key_of(id)}};
  if (const Inhibitor* one = all.find(id)) out[0].text = json_text(shifted(*one, ahead));
  return out;
}

std::optional<SavedRepair> saved_repair(const Rows& pool, Duration ahead) {
  if (!pool.contains("repair")) return std::nullopt;
  auto out = repair_in(pool.at("repair"));
  if (out) out->until -= ahead;
  return out;
}

Writes save_repair(const Rows& pool, const std::optional<Repair>& repair, Duration ahead) {
  if (!repair && !pool.contains("repair")) return {};
  if (!repair) return {{Table::pool, "repair"}};
  SavedRepair saved = repair->saved();
  saved.until += ahead;
  return {{Table::pool, "repair", json_text(saved)}};
}

std::optional<RebootPlan> saved_reboot(const Rows& pool) {
  return pool.contains("reboot") ? reboot_in(pool.at("reboot")) : std::nullopt;
}

Writes save_reboot(const RebootPlan& plan) {
  return {{Table::pool, "reboot", json_text(plan)}};
}

Writes save_migration(const SavedMigration& move, const std::string& xml) {
  const std::string vm = move.vm.text();
  return {{Table::definitions, vm, xml}, {Table::migrations, vm, json_text(move)}};
}

Result<Writes> update_migration(const Rows& migrations, const SavedMigration& move) {
  const std::string vm = move.vm.text();
  auto saved = migrations.contains(vm) ? migration_in(vm, migrations.at(vm)) : std::nullopt;
  if (!saved || (saved->source != move.source && !is_over(move.stage)))
    return Error{Errc::refused, "no definition is saved"};
  saved->stage = move.stage;
  return Writes{{Table::migrations, vm, json_text(saved->source == move.source ? move : *saved)}};
}

Writes drop_migration(const VmId& vm) {
  return {{Table::definitions, vm.text()}, {Table::migrations, vm.text()}};
}

// A host can end any number of VMs while they migrate, so each source has a limit.
Result<Writes> save_snapshots(const Rows& sources, const HostId& source, const VmId& vm,
                              const VmSnapshots& snapshots) {
  const bool only_flag =
      snapshots.size() == 1 && snapshots[0].kind == ports::SnapshotKind::autostart;
  const int max = only_flag ? 256 : 16;
  const std::string key = vm.text(), text = json_text(snapshots);
  if (text.size() > kMaxSnapshotBytes) return Error{Errc::refused, kTooManySnapshots};
  const auto other = [&](const auto& row) { return row.first != key && row.second == source.text; };
  if (std::ranges::count_if(sources, other) < max)
    return Writes{{Table::snapshots, key, text}, {Table::snapshot_sources, key, source.text}};
  return Error{Errc::refused, "Redis still holds the snapshots of " + std::to_string(max) +
                                  " other VMs of this host; see docs/failures.md"};
}

Writes drop_snapshots(const VmId& vm) {
  return {{Table::snapshots, vm.text()}, {Table::snapshot_sources, vm.text()}};
}

LoadHistories histories(const Rows& rows) {
  LoadHistories out;
  for (const auto& [key, text] : rows)
    if (auto one = history_in(key, text)) out.emplace(*VmId::parse(key), *std::move(one));
  return out;
}

input::Holds holds(const Rows& rows, reactor::Instant now, Duration ahead) {
  input::Holds out;
  for (const auto& [key, text] : rows)
    if (VmId::parse(key) && saved_time(text, ahead) > now)
      out.emplace(*VmId::parse(key), saved_time(text, ahead));
  return out;
}

// The usual hold of a VM that was just seen needs no row, because each controller gives it anew.
Writes save_holds(const std::vector<Change>& changes, const Pool& pool, const Rows& saved,
                  reactor::Instant now, Duration ahead) {
  constexpr Duration kJitter{1'000};  // of `ahead`
  Writes out;
  for (const Change& change : changes) {
    const auto id = change.kind == ActorKind::vm ? VmId::parse(change.id) : std::nullopt;
    if (!id || !pool.vms.contains(*id) || change.from == name_of(VmState::unknown)) continue;
    const reactor::Instant until = pool.vms.at(*id).actor.free_at();
    const auto row = saved.find(change.id);
    if (until > now && (row == saved.end() || until > saved_time(row->second, ahead) + kJitter))
      out.push_back(
          {Table::holds, change.id, std::to_string((until.time_since_epoch() + ahead).count())});
  }
  return out;
}

Writes drop_holds(const Rows& saved, reactor::Instant now, Duration ahead) {
  Writes out;
  for (const auto& [key, text] : saved)
    if (saved_time(text, ahead) <= now) out.push_back({Table::holds, key});
  return out;
}

// Each history is saved every ten minutes, and reaches the disk every three hours.
Writes save_history(const History& history, const VmId& vm) {
  const LoadHistory* one = history.find(vm);
  if (!one) return {};
  return {{Table::histories, vm.text(), json_text(*one), false}};
}

Writes save_histories(const History& history, const Rows& saved) {
  constexpr std::int64_t kParts = 20, kDurableEvery = 18;
  const bool is_durable = history.slot / kParts % kDurableEvery == 0;
  Writes out;
  std::int64_t part = history.slot;
  for (const auto& [vm, one] : history.vms)
    if (++part % kParts == 0 && one.length() >= kParts && history.slot - one.last_slot() < kParts)
      out.push_back({Table::histories, vm.text(), json_text(one), is_durable});
  if (history.slot % kParts != 0) return out;
  for (const auto& [key, text] : saved)
    if (const auto vm = VmId::parse(key); !vm || !history.find(*vm))
      out.push_back({Table::histories, key});
  return out;
}

}  // namespace actors::tables
