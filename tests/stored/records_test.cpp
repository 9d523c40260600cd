// Records and journals that another release has stored. tests/cli/upgrade_test.py has real ones.
#include <doctest/doctest.h>

#include "actors/base/json.h"
#include "actors/controller/replay.h"
#include "actors/controller/tables.h"

using namespace actors;
using ports::Table;

namespace {

/// T as a later release might define it: with one more field, which is not optional.
template <class T>
struct Later {
  T known;
  std::int64_t added = 7;
  static void fields(auto& archive, auto& self) {
    T::fields(archive, self.known);
    archive("added", self.added);
  }
};

constexpr const char* kVm = "00000000-0000-4000-8000-000000000001";

Inhibitor backup() {
  return {.id = {.host = {"h1"}, .name = "backup"}, .why = "the weekly backup"};
}

SavedHost in_maintenance() {
  SavedHost out;
  out.record.maintain(true, std::nullopt);
  return out;
}

/// Removes the first member with this key. Its value must be a number, and another must follow.
std::string without(std::string json, const std::string& key) {
  const std::size_t at = json.find('"' + key + "\":");
  REQUIRE(at != std::string::npos);
  return json.erase(at, json.find(',', at) + 1 - at);
}

}  // namespace

TEST_CASE("stored: a new field keeps its default, and the record keeps all else") {
  Later<SavedHost> host;
  REQUIRE(from_stored_text(in_maintenance().to_text({}), host));
  CHECK(host.known.record.in_maintenance());
  CHECK(host.added == 7);

  std::vector<Later<Inhibitor>> nested;
  REQUIRE(from_stored_text(json_text(std::vector{backup()}), nested));
  CHECK(nested.at(0).known.why == backup().why);
  CHECK(nested.at(0).added == 7);
}

TEST_CASE("stored: the loaders keep a maintenance and an inhibitor that lack a field") {
  const ports::Tables saved{
      {Table::hosts, {{"h1", without(in_maintenance().to_text({}), "sleeps")}}},
      {Table::pool, {{"inhibitor 1", without(json_text(backup()), "since_ms")}}}};
  CHECK(tables::find_unreadable(saved, {}, {}).reports.empty());
  CHECK(tables::records(saved.at(Table::hosts), {}).at({"h1"}).record.in_maintenance());
  CHECK(tables::inhibitors(saved.at(Table::pool), {}).at(0).id == backup().id);
}

// The state folder of 1.0.0 has no such record, because a simulated VM has no snapshots.
TEST_CASE("stored: the snapshots of a migrating VM are read in the format of 1.0.0") {
  ports::VmSnapshots snapshots;
  REQUIRE(from_stored_text(
      R"([{"kind":"snapshot","name":"before","xml":"<domainsnapshot/>","current":true},)"
      R"({"kind":"checkpoint","name":"backup","xml":"<domaincheckpoint/>","current":false},)"
      R"({"kind":"autostart","name":"flag","xml":"","current":false}])",
      snapshots));
  CHECK(snapshots.at(0).name == "before");
  CHECK(snapshots.at(0).xml == "<domainsnapshot/>");
  CHECK(snapshots.at(1).kind == ports::SnapshotKind::checkpoint);
  CHECK(snapshots.at(2).kind == ports::SnapshotKind::autostart);
}

TEST_CASE("stored: each row that cannot be read is reported, and moves to a copy") {
  struct Row {
    Table table;
    std::string key;
    bool pauses;
  };
  const std::vector<Row> rows{
      {Table::hosts, "h1", true},      {Table::pool, "inhibitor 1", true},
      {Table::pool, "repair", false},  {Table::pool, "reboot", false},
      {Table::migrations, kVm, false}, {Table::histories, kVm, false},
      {Table::holds, kVm, false},      {Table::snapshot_sources, "x", false}};
  for (const Row& row : rows)
    for (const std::string text : {"", "{", "{}", "[]", R"({"other":1})"}) {
      INFO(row.key, " ", text);
      const auto found = tables::find_unreadable({{row.table, {{row.key, text}}}}, {}, {});
      REQUIRE(found.reports.size() == 1);
      CHECK(found.reports[0].contains("damaged:" + found.writes.at(0).key));
      CHECK(found.writes.at(0).table == Table::damaged);
      CHECK(found.writes.at(0).text == text);
      CHECK(found.writes.at(1).key == row.key);
      CHECK_FALSE(found.writes.at(1).text);
      CHECK(found.pause.has_value() == row.pauses);
    }
}

TEST_CASE("stored: a row of a kind that only a later release knows stays where it is") {
  CHECK(tables::find_unreadable({{Table::pool, {{"later", "x"}}}}, {}, {}).writes.empty());
}

TEST_CASE("stored: a replay goes on from states that lack a field, but finds a wrong value") {
  const Reconciler reconciler{Settings{}, make_policy};
  Journal journal{"1", "1.0.0"};
  const auto state = [&](EntryKind kind) { return journal.state(kind, {}, {}, reconciler); };
  Replay replay;
  for (JournalEntry earlier : {state(EntryKind::start), state(EntryKind::snapshot)}) {
    earlier.state = without(earlier.state.value_or(""), "window_ms");
    CHECK_FALSE(replay.feed(earlier).value());
  }
  CHECK(replay.states() == 0);
  JournalEntry wrong = state(EntryKind::snapshot);
  const std::string key = "\"window_ms\":";
  std::string text = wrong.state.value_or("");
  wrong.state = text.insert(text.find(key) + key.size(), "1");
  CHECK(replay.feed(wrong).value());
}
