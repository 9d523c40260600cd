#include "actors/controller/tables.h"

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

Inhibitor shifted(Inhibitor inhibitor, Duration by) {
  inhibitor.since += by;
  if (inhibitor.until) *inhibitor.until += by;
  return inhibitor;
}

}  // namespace

input::HostRecords records(const Rows& hosts, Duration ahead) {
  input::HostRecords out;
  for (const auto& [host, text] : hosts)
    if (auto record = SavedHost::read(text, ahead)) clean_texts(out[{host}] = *std::move(record));
  return out;
}

std::vector<SavedMigration> moves(const Rows& migrations) {
  std::vector<SavedMigration> out;
  for (const auto& [vm, text] : migrations)
    if (SavedMigration move; from_json_text(text, move)) out.push_back(std::move(move));
  return out;
}

std::vector<Inhibitor> inhibitors(const Rows& pool, Duration ahead) {
  std::vector<Inhibitor> out;
  for (const auto& [key, text] : pool)
    if (Inhibitor one; key.starts_with(kInhibitorKey) && from_json_text(text, one))
      out.push_back(shifted(std::move(one), -ahead));
  return out;
}

Writes save_inhibitor(const Inhibitors& all, const InhibitorId& id, Duration ahead) {
  Writes out{{Table::pool, kInhibitorKey + json_text(id)}};
  if (const Inhibitor* one = all.find(id)) out[0].text = json_text(shifted(*one, ahead));
  return out;
}

std::optional<SavedRepair> saved_repair(const Rows& pool, Duration ahead) {
  SavedRepair out;
  if (!pool.contains("repair") || !from_json_text(pool.at("repair"), out)) return std::nullopt;
  out.until -= ahead;
  return out;
}

Writes save_repair(const Rows& pool, const std::optional<Repair>& repair, Duration ahead) {
  if (!repair) return pool.contains("repair") ? Writes{{Table::pool, "repair"}} : Writes{};
  SavedRepair saved = repair->saved();
  saved.until += ahead;
  return {{Table::pool, "repair", json_text(saved)}};
}

std::optional<RebootPlan> saved_reboot(const Rows& pool) {
  RebootPlan out;
  if (!pool.contains("reboot") || !from_json_text(pool.at("reboot"), out)) return std::nullopt;
  return out;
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
  SavedMigration saved;
  if (!migrations.contains(vm) || !from_json_text(migrations.at(vm), saved) ||
      (saved.source != move.source && !is_over(move.stage)))
    return Error{Errc::refused, "no definition is saved"};
  saved.stage = move.stage;
  return Writes{{Table::migrations, vm, json_text(saved.source == move.source ? move : saved)}};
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
    if (LoadHistory one; VmId::parse(key) && from_json_text(text, one))
      out.emplace(*VmId::parse(key), std::move(one));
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
