#include <sys/resource.h>

#include <csignal>

#include "actors/base/json_text.h"
#include "actors/controller/journal.h"
#include "drivers/redis/long_entries.h"
#include "tests/redis/store_bench.h"
#include "tests/stopwatch.h"

using namespace redis_tests;

TEST_CASE("store: Redis is there: leading, samples and replies come, journal and commands go") {
  StoreBench bench;
  bench.lead();
  const Reconciler& reconciler = bench.reconciler;
  CHECK(reconciler.epochs == std::vector<std::int64_t>{1});
  bench.say(1);
  Reply reply;
  reply.host = kHost;
  reply.command.text = "5-0";
  REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 100, encode_reply(reply))).ok());
  REQUIRE(bench.until([&] { return reconciler.samples() == 1 && reconciler.replies.size() == 1; }));
  CHECK(reconciler.batches[0].samples[0].seq == 1);
  CHECK(reconciler.batches[0].first == reconciler.batches[0].last);
  CHECK(reconciler.replies[0].command.text == "5-0");

  const StreamId id = bench.append({{"turn", "1"}, {"in", "[]"}}).value();
  const auto journal = bench.ask({"XRANGE", kKeys.journal(), "-", "+"});
  CHECK(parse_entries(journal.value()).value()[0].id == id);

  REQUIRE(bench.identify().ok());
  const auto commands = bench.ask({"XRANGE", kKeys.commands(kHost), "-", "+"});
  const auto given = parse_entries(commands.value()).value();
  REQUIRE(given.size() == 1);
  CHECK(decode_command(as_value(given[0].fields)).value().kind == CommandKind::identify);
}

TEST_CASE("store: snapshots are saved unchanged, up to a limit for each source") {
  using actors::ports::VmSnapshots;
  StoreBench bench;
  VmSnapshots snapshots{{.name = "a", .xml = "<a b=\"ä\">\n\t\\</a>", .current = true}};
  const auto save = [&](const char* source, std::uint64_t vm) {
    const Rows sources = bench.loaded(Table::snapshot_sources);
    return bench.commit(tables::save_snapshots(sources, {source}, {1, vm}, snapshots));
  };
  for (std::uint64_t vm = 1; vm <= 16; ++vm)
    CHECK(save("h1", vm).ok());
  CHECK(save("h1", 16).ok());
  CHECK(save("h1", 17).error().code == Errc::refused);
  CHECK(save("h2", 17).ok());
  CHECK(bench.read(Table::snapshots, {1, 1}) == actors::json_text(snapshots));
  CHECK(bench.commit(tables::drop_snapshots({1, 1})).ok());
  CHECK_FALSE(bench.read(Table::snapshots, {1, 1}));
  CHECK(bench.loaded(Table::snapshot_sources).size() == 16);
  snapshots[0].xml.assign(1 << 20, '\n');  // twice as long in JSON
  CHECK(save("h2", 17).error().code == Errc::refused);
}

TEST_CASE(
    "store: definitions and hellos: kept, dropped, read; a host that never spoke is refused") {
  StoreBench bench;
  RedisStore& stream = bench.lead();
  SavedMigration move;
  move.vm = kVm;
  CHECK(bench.keep(move).ok());
  CHECK(bench.read(Table::definitions, kVm) == "<domain/>");
  CHECK(bench.commit(tables::drop_migration(kVm)).ok());
  CHECK_FALSE(bench.read(Table::definitions, kVm));

  const auto info = [&](const HostId& host) {
    return bench.answer<HostInfo>([&](auto done) { stream.read_info(host, done); });
  };
  CHECK(info(kHost).error().code == Errc::refused);
  HostInfo said;
  said.host = kHost;
  said.boot.text = "b1";
  said.address = "h1.example";
  said.capacity = Mcores{4'000};
  std::vector<std::string> words{"HSET", kKeys.host(kHost)};
  for (const auto& [name, text] : encode_info(said)) {
    words.push_back(name);
    words.push_back(text);
  }
  REQUIRE(bench.ask(words).ok());
  CHECK(info(kHost).value().capacity == Mcores{4'000});
  words[1] = kKeys.host(kOther);
  REQUIRE(bench.ask(words).ok());
  CHECK(info(kOther).error().code == Errc::malformed);
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "state", "odd"}).ok());
  CHECK(info(kHost).error().detail.contains("state"));
}

TEST_CASE("store: moves: kept with their definitions, marked, read by the next one, dropped") {
  StoreBench bench;
  using Moves = std::vector<SavedMigration>;
  const auto read = [&] { return tables::moves(bench.loaded(Table::migrations)); };
  const auto mark = [&](const SavedMigration& move) {
    return bench.commit(tables::update_migration(bench.loaded(Table::migrations), move));
  };
  CHECK(read().empty());
  SavedMigration move{.vm = kVm,
                      .name = "it \"is\"",
                      .vcpus = 2,
                      .max_memory = {1 << 20},
                      .source = kHost,
                      .target = kOther};
  CHECK(mark(move).error().code == Errc::refused);
  CHECK(read().empty());
  CHECK(bench.keep(move).ok());
  CHECK(read() == Moves{move});
  SavedMigration claimed = move;
  std::swap(claimed.source, claimed.target);
  CHECK(mark(claimed).error().code == Errc::refused);
  CHECK(read() == Moves{move});
  move.stage = claimed.stage = SavedStage::lost;
  CHECK(mark(claimed).ok());
  CHECK(read() == Moves{move});
  move.stage = SavedStage::vanished;
  CHECK(mark(move).ok());
  REQUIRE(bench.ask({"HSET", kKeys.moves(), "x", "{}", "y", "no JSON"}).ok());
  CHECK(read() == Moves{move});
  CHECK(bench.ask({"GET", kKeys.definition(kVm.text())}).value().text == "<domain/>");
  CHECK(bench.commit(tables::drop_migration(kVm)).ok());
  CHECK(read().empty());
  CHECK(bench.ask({"EXISTS", kKeys.definition(kVm.text())}).value().integer == 0);
  move.stage = SavedStage::lost;
  CHECK(mark(move).error().code == Errc::refused);

  bench.server.kill();
  CHECK_FALSE(bench.keep(move).ok());
}

TEST_CASE("store: a controller restarts: it has the window of samples at once") {
  StoreBench bench;
  bench.say_at((std::time(nullptr) - 60) * 1'000, 1);
  for (std::int64_t seq = 2; seq < 252; ++seq)
    bench.say(seq);
  bench.start();
  REQUIRE(bench.has_samples(250));
  const Reconciler& reconciler = bench.reconciler;
  CHECK(reconciler.batches.front().samples.front().seq == 2);
  CHECK(reconciler.batches.back().samples.back().seq == 251);
  CHECK(reconciler.batches.size() >= 16);  // at most 16 at a time
  CHECK(reconciler.batches.size() < 125);  // fewer than 16 at a time only if Redis is slow
  CHECK(reconciler.out_of_turn == 0);
}

TEST_CASE("store: a new entry with an old id is read, so a host cannot hide it") {
  StoreBench bench;
  bench.lead();
  bench.say(1, kOther);
  REQUIRE(bench.has_samples(1));
  bench.say_at(1'000, 1);
  CHECK(bench.has_samples(2));
}

TEST_CASE("store: Redis absent at start, killed, back: not leading with the reason, then goes on") {
  StoreBench bench{{"--appendonly", "yes", "--appendfsync", "always"}};
  bench.server.kill();
  bench.start();
  const Reconciler& reconciler = bench.reconciler;
  REQUIRE(bench.until([&] { return !reconciler.blinds.empty(); }));
  CHECK(reconciler.was_blind_for("refused"));
  CHECK(bench.append({{"a", "b"}}).error().code == Errc::unreachable);
  bench.server.start();
  bench.lead();
  bench.say(1);
  REQUIRE(bench.has_samples(1));

  bench.server.kill();
  REQUIRE(bench.until([&] { return !reconciler.sees; }));
  bench.server.start();
  bench.say(2);
  bench.lead();
  REQUIRE(bench.has_samples(2));
  CHECK(reconciler.batches.back().samples.back().seq == 2);
  CHECK(reconciler.epochs.size() == 2);
  CHECK(reconciler.out_of_turn == 0);
}

TEST_CASE("store: Redis comes back empty: new entries are read although their ids may be lower") {
  StoreBench bench;
  bench.say_at((std::time(nullptr) + 3'600) * 1'000, 1);  // its clock was wrong
  bench.start();
  REQUIRE(bench.has_samples(1));
  REQUIRE(bench.ask({"FLUSHALL"}).ok());
  REQUIRE(bench.until([&] { return bench.reconciler.epochs.size() == 2; }));
  CHECK(bench.until([&, seq = 1]() mutable {
    bench.say(++seq);  // what comes before the new end is known is not read
    return bench.reconciler.samples() > 1;
  }));
}

TEST_CASE("store: hosts: batches in the order of names; only what is said of itself") {
  StoreBench bench;
  bench.say(1, kOther);
  bench.say(1);
  bench.say(2, kOther);
  REQUIRE(bench.ask(xadd(kKeys.stats(kOther), 1'000, encode_stats(sample(3)))).ok());
  Reply reply;
  reply.host = kHost;
  reply.command = {"5-0"};
  REQUIRE(bench.ask(xadd(kKeys.replies(kOther), 100, encode_reply(reply))).ok());
  bench.start();
  const Reconciler& reconciler = bench.reconciler;
  REQUIRE(bench.until([&] { return reconciler.samples() == 3 && reconciler.malformed() == 1; }));
  CHECK(reconciler.batches[0].host == kHost);
  CHECK(reconciler.batches[0].samples.size() == 1);
  CHECK(reconciler.batches[0].malformed == 0);
  for (std::size_t i = 1; i < reconciler.batches.size(); ++i)  // several only if Redis is slow
    CHECK(reconciler.batches[i].host == kOther);
  run_for(bench.loop, Duration{200});
  CHECK(reconciler.replies.empty());
}

// What a host can do with XADD alone: an id that none can follow, and MAXLEN 0.
TEST_CASE("store: a host breaks its stream: others are heard; it is named, and begun anew") {
  StoreBench bench;
  bench.lead();
  bench.say(1);
  const std::string max = "18446744073709551615";
  for (const std::string& key : {kKeys.stats(kHost), kKeys.replies(kHost)})
    REQUIRE(bench.ask({"XADD", key, "MAXLEN", "0", max + "-" + max, "a", "b"}).ok());
  CHECK_FALSE(bench.ask(xadd(kKeys.stats(kHost), 100, encode_stats(sample(2)))).ok());
  bench.say(1, kOther);
  const Reconciler& reconciler = bench.reconciler;
  const auto heard = [&](const HostId& host) {
    return bench.until([&] {
      return !reconciler.batches.empty() && reconciler.batches.back().host == host &&
             !reconciler.batches.back().samples.empty();
    });
  };
  CHECK(heard(kOther));
  REQUIRE(bench.until([&] { return !reconciler.deletions.empty(); }));
  CHECK(reconciler.deletions[0].first == kHost);
  CHECK(reconciler.deletions[0].second.contains("id of the far future"));
  bench.say(3);
  CHECK(heard(kHost));
  CHECK(reconciler.blinds.size() <= 1);  // at the start
}

TEST_CASE("store: a host writes far too much: others are heard meanwhile, and it is deleted") {
  StoreBench bench;
  StoreSettings settings = bench.settings();
  settings.redis.keep_bytes = 1 << 20;
  bench.stream.emplace(bench.loop, settings, bench.reconciler);
  bench.lead();
  const Fields noise{{"x", std::string(100'000, 'x')}}, at_once{{"x", std::string(kTooMuch, 'x')}};
  REQUIRE(sizes_are_known(bench.loop, bench.connection));
  const auto words = xadd(kKeys.stats(kHost), 1'000, noise);
  for (int i = 0; i < 100; ++i)
    bench.connection.command(words, [](const auto&) {});
  bench.say(1, kOther);
  const Stopwatch watch;
  CHECK(bench.has_samples(1));
  CHECK(watch.had() < Duration{1'000});
  const Reconciler& reconciler = bench.reconciler;
  REQUIRE(is_noticed(bench.loop, bench.connection, reconciler,
                     xadd(kKeys.stats(kHost), 1'000, at_once)));
  CHECK(reconciler.deletions[0].first == kHost);
  CHECK(reconciler.deletions[0].second.contains("MiB"));
  // Also what it wrote meanwhile.
  CHECK(
      bench.until([&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  CHECK(bench.ask({"EXISTS", kKeys.stats(kOther)}).value().integer == 1);
}

TEST_CASE("store: entries that are far too long are deleted, also if no answer could hold them") {
  for (const Fields& entry :
       {Fields(20'000, {"a", "a"}), Fields{{"a", std::string(3 << 20, 'a')}}}) {
    StoreBench bench;
    REQUIRE(bench.ask({"CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0"}).ok());
    bench.lead();
    REQUIRE(bench.ask({"MULTI"}).ok());
    for (int i = 0; i < (entry.size() > 1 ? 16 : 1); ++i)
      REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 1'000, entry)).ok());
    REQUIRE(bench.ask({"EXEC"}).ok());
    REQUIRE(bench.until([&] { return !bench.reconciler.deletions.empty(); }));
    CHECK(bench.reconciler.deletions[0].first == kHost);
    CHECK(bench.reconciler.deletions[0].second.contains("far too long"));
    CHECK(bench.until(
        [&] { return bench.ask({"EXISTS", kKeys.replies(kHost)}).value().integer == 0; }));
  }
}

TEST_CASE("store: Redis is full: hosts can't write, but journal, commands and the lease go on") {
  StoreBench bench;
  REQUIRE(bench.ask({"CONFIG", "SET", "maxmemory", "1"}).ok());
  CHECK_FALSE(bench.ask(xadd(kKeys.stats(kHost), 100, encode_stats(sample(1)))).ok());
  bench.lead();
  CHECK(bench.append({{"a", "b"}}).ok());
  CHECK(bench.identify().ok());
  SavedMigration move;
  move.vm = kVm;
  CHECK(bench.keep(move).ok());
  CHECK(bench.commit(Writes{{Table::hosts, "h1", "{}"}}).ok());
  CHECK(bench.renews());
  CHECK(bench.reconciler.sees);
}

TEST_CASE("store: a host's hash of 9 MB: not read, and the controller goes on") {
  StoreBench bench;
  RedisStore& stream = bench.lead();
  const std::vector<std::string> words{"HSET", kKeys.host(kHost), "vms",
                                       std::string(kTooMuch, 'x')};
  REQUIRE(sizes_are_known(bench.loop, bench.connection));
  static_cast<void>(bench.ask(words));
  const auto info = bench.answer<HostInfo>([&](auto done) { stream.read_info(kHost, done); });
  CHECK_FALSE(info.ok());  // malformed, or deleted already
  CHECK(is_noticed(bench.loop, bench.connection, bench.reconciler, words));
  bench.lead();
}

TEST_CASE("store: a long hash is not read again at once, also if it is malformed") {
  StoreBench bench;
  RedisStore& stream = bench.lead();
  const auto error_of = [&](const HostId& host) {
    return bench.answer<HostInfo>([&](auto done) { stream.read_info(host, done); }).error().code;
  };
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "unknown", std::string(3'000'000, 'x')}).ok());
  REQUIRE(bench.ask({"HSET", kKeys.host(kOther), "unknown", "x"}).ok());
  CHECK(error_of(kHost) == Errc::malformed);
  CHECK(error_of(kHost) == Errc::busy);
  CHECK(error_of(kOther) == Errc::malformed);
  CHECK(error_of(kOther) == Errc::malformed);
}

// A limit for the size of its files fails Redis' writes as a full disk does.
TEST_CASE("store: a write that Redis answers, but cannot put into its file, is not confirmed") {
  std::signal(SIGXFSZ, SIG_IGN);  // Redis inherits this
  StoreBench bench{{"--appendonly", "yes"}};
  bench.lead();
  const Writes write{{Table::pool, "row", "text"}};
  REQUIRE(bench.commit(write).ok());
  rlimit size{.rlim_cur = 1, .rlim_max = RLIM_INFINITY};
  REQUIRE(prlimit(bench.server.pid(), RLIMIT_FSIZE, &size, nullptr) == 0);
  const auto lost = bench.commit(write);
  REQUIRE_FALSE(lost.ok());
  CHECK(lost.error().detail.contains("check that its disk has room"));
  CHECK_FALSE(bench.reconciler.sees);

  size.rlim_cur = RLIM_INFINITY;
  REQUIRE(prlimit(bench.server.pid(), RLIMIT_FSIZE, &size, nullptr) == 0);
  bench.lead();
  CHECK(bench.commit(write).ok());
}

TEST_CASE("store: Redis becomes a replica: not leading with its words") {
  StoreBench bench;
  bench.lead();
  REQUIRE(bench.ask({"REPLICAOF", "127.0.0.1", "1"}).ok());
  CHECK(bench.until([&] { return bench.reconciler.was_blind_for("READONLY"); }));
  CHECK_FALSE(bench.reconciler.sees);
}

TEST_CASE("store: garbage entries: counted as malformed, the good ones come") {
  StoreBench bench;
  bench.lead();
  Fields old = encode_stats(sample(1)), twice = encode_stats(sample(1)), huge = twice;
  old[0].second = "0";
  twice.push_back(twice.back());
  huge[9].second = "99999999999999999";
  const Fields noise{{"x", std::string(100'000, '\xff')}};
  for (const Fields& bad : {old, twice, huge, noise})
    REQUIRE(bench.ask(xadd(kKeys.stats(kHost), 1'000, bad)).ok());
  REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 100, noise)).ok());
  bench.say(7);
  REQUIRE(bench.has_samples(1));
  CHECK(bench.reconciler.malformed() == 4);
  CHECK(bench.reconciler.replies.empty());
  CHECK(bench.reconciler.sees);
}

TEST_CASE("store: a host's stream is no stream: it is deleted, and the host is heard again") {
  StoreBench bench;
  REQUIRE(bench.ask({"SET", kKeys.stats(kHost), "junk"}).ok());
  bench.start();
  REQUIRE(
      bench.until([&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  bench.say(1);
  CHECK(bench.has_samples(1));
}

TEST_CASE("store: a host's data is deleted during a read: its next entry is read") {
  StoreBench bench;
  const std::string key = kKeys.stats(kHost);
  Connection& connection = bench.connection;
  StreamReader reader{bench.loop, connection, kKeys, Duration{10'000}, bench.reconciler, {}, {}};
  bench.reconciler.leading({1});
  bench.say(1);
  reader.set_hosts({kHost});
  reader.start();
  REQUIRE(bench.has_samples(1));
  connection.command({"XADD", key, "99999999999999-0", "a", "b"});
  // The reader's next XREAD waits behind this command.
  connection.command({"BLPOP", "nothing", "0.3"}, [&](const auto&) {
    reader.begin_anew(kHost);
    connection.command({"DEL", key});
    connection.command(xadd(key, 1'000, encode_stats(sample(2))));
  });
  CHECK(bench.has_samples(2));
}

TEST_CASE("store: a host's data is deleted again and again: that is reported once") {
  StoreBench bench;
  bench.lead();
  for (int i = 0; i < 3; ++i) {
    REQUIRE(bench.ask({"XADD", kKeys.stats(kHost), "99999999999999-0", "a", "b"}).ok());
    REQUIRE(bench.until(
        [&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  }
  CHECK(bench.reconciler.deletions.size() == 1);
}

TEST_CASE("store: it leads only when the tables are loaded; new hosts wait for their records") {
  StoreBench bench;
  REQUIRE(bench
              .ask({"MSET", kKeys.moves(), "no hash", kKeys.wakes({"h3"}), "three",
                    kKeys.wakes({"h4"}), "four"})
              .ok());
  StoreSettings settings = bench.settings();
  settings.redis.lease = Duration{600};
  bench.stream.emplace(bench.loop, settings, bench.reconciler);
  REQUIRE(bench.until([&] { return bench.reconciler.was_blind_for("cannot load"); }));
  CHECK_FALSE(bench.commit(Writes{{Table::hosts, "h3", "empty"}}).ok());
  Rows records;
  const auto keep = [&](const Rows& rows) { records = rows; };
  bench.stream->set_hosts({HostId{"h3"}}, keep);
  REQUIRE(bench.ask({"DEL", kKeys.moves()}).ok());
  bench.lead();
  CHECK(records["h3"] == "three");
  bench.stream->set_hosts({HostId{"h4"}}, keep);
  CHECK(bench.until([&] { return records["h4"] == "four"; }));
}

TEST_CASE("store: a state that is longer than a command of Redis is written, and read again") {
  StoreBench bench{{"--proto-max-bulk-len", "1mb"}};
  bench.lead();
  std::string state;
  for (int vm = 0; vm < 50'000; ++vm)
    state += R"({"state":"running","name":"vm)" + std::to_string(vm) + R"("},)";
  REQUIRE(bench.append({{"state", state}}).ok());
  const auto entries = parse_entries(bench.ask({"XRANGE", kKeys.journal(), "-", "+"}).value());
  const std::string& saved = entries.value().at(0).fields.at(0).second;
  CHECK((expand_state(saved).value() == state));
  CHECK_FALSE(expand_state(saved.substr(0, saved.size() / 2)).ok());
}

TEST_CASE("store: an entry that is too long even then becomes a gap") {
  const Fields fields = actors::to_fields({.run = "1", .turn = 7, .state = std::string(200, 'x')});
  const actors::JournalEntry gap = actors::read_entry(fit_entry(fields, 100)).value();
  CHECK(gap.kind == actors::EntryKind::gap);
  CHECK(gap.turn == 7);
  CHECK_FALSE(gap.state);
}
