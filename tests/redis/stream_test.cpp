#include "actors/controller/journal.h"
#include "actors/ports/json_text.h"
#include "drivers/redis/long_entries.h"
#include "tests/redis/stream_bench.h"
#include "tests/stopwatch.h"

using namespace redis_tests;

TEST_CASE("stream: Redis is there: leading, samples and replies come, journal and orders go") {
  StreamBench bench;
  bench.lead();
  const Director& director = bench.director;
  CHECK(director.epochs == std::vector<std::int64_t>{1});
  bench.say(1);
  Reply reply;
  reply.host = kHost;
  reply.order.text = "5-0";
  REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 100, encode_reply(reply))).ok());
  REQUIRE(bench.until([&] { return director.samples() == 1 && director.replies.size() == 1; }));
  CHECK(director.batches[0].samples[0].seq == 1);
  CHECK(director.batches[0].first == director.batches[0].last);
  CHECK(director.replies[0].order.text == "5-0");

  const StreamId id = bench.append({{"turn", "1"}, {"in", "[]"}}).value();
  const auto journal = bench.ask({"XRANGE", kKeys.journal(), "-", "+"});
  CHECK(parse_entries(journal.value()).value()[0].id == id);

  REQUIRE(bench.identify().ok());
  const auto orders = bench.ask({"XRANGE", kKeys.orders(kHost), "-", "+"});
  const auto given = parse_entries(orders.value()).value();
  REQUIRE(given.size() == 1);
  CHECK(decode_order(as_value(given[0].fields)).value().kind == OrderKind::identify);
}

TEST_CASE("stream: snapshots are saved unchanged, up to a limit for each source") {
  using actors::ports::VmSnapshots;
  StreamBench bench;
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
    "stream: definitions and hellos: kept, dropped, read; a host that never spoke is refused") {
  StreamBench bench;
  RedisStream& stream = bench.lead();
  KeptMove move;
  move.vm = kVm;
  CHECK(bench.keep(move).ok());
  CHECK(bench.read(Table::definitions, kVm) == "<domain/>");
  CHECK(bench.commit(tables::drop_migration(kVm)).ok());
  CHECK_FALSE(bench.read(Table::definitions, kVm));

  const auto hello = [&](const HostId& host) {
    return bench.answer<HostHello>([&](auto done) { stream.read_hello(host, done); });
  };
  CHECK(hello(kHost).error().code == Errc::refused);
  HostHello said;
  said.host = kHost;
  said.boot.text = "b1";
  said.address = "h1.example";
  said.capacity = Mcores{4'000};
  std::vector<std::string> words{"HSET", kKeys.host(kHost)};
  for (const auto& [name, text] : encode_hello(said)) {
    words.push_back(name);
    words.push_back(text);
  }
  REQUIRE(bench.ask(words).ok());
  CHECK(hello(kHost).value().capacity == Mcores{4'000});
  words[1] = kKeys.host(kOther);
  REQUIRE(bench.ask(words).ok());
  CHECK(hello(kOther).error().code == Errc::malformed);
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "state", "odd"}).ok());
  CHECK(hello(kHost).error().detail.find("state") != std::string::npos);
}

TEST_CASE("stream: moves: kept with their definitions, marked, read by the next one, dropped") {
  StreamBench bench;
  using Moves = std::vector<KeptMove>;
  const auto read = [&] { return tables::moves(bench.loaded(Table::migrations)); };
  const auto mark = [&](const KeptMove& move) {
    return bench.commit(tables::update_migration(bench.loaded(Table::migrations), move));
  };
  CHECK(read().empty());
  KeptMove move{.vm = kVm,
                .name = "it \"is\"",
                .vcpus = 2,
                .max_memory = {1 << 20},
                .source = kHost,
                .target = kOther};
  CHECK(mark(move).error().code == Errc::refused);
  CHECK(read().empty());
  CHECK(bench.keep(move).ok());
  CHECK(read() == Moves{move});
  KeptMove claimed = move;
  std::swap(claimed.source, claimed.target);
  CHECK(mark(claimed).error().code == Errc::refused);
  CHECK(read() == Moves{move});
  move.stage = claimed.stage = KeptStage::lost;
  CHECK(mark(claimed).ok());
  CHECK(read() == Moves{move});
  move.stage = KeptStage::vanished;
  CHECK(mark(move).ok());
  REQUIRE(bench.ask({"HSET", kKeys.moves(), "x", "{}", "y", "no JSON"}).ok());
  CHECK(read() == Moves{move});
  CHECK(bench.ask({"GET", kKeys.definition(kVm.text())}).value().text == "<domain/>");
  CHECK(bench.commit(tables::drop_migration(kVm)).ok());
  CHECK(read().empty());
  CHECK(bench.ask({"EXISTS", kKeys.definition(kVm.text())}).value().integer == 0);
  move.stage = KeptStage::lost;
  CHECK(mark(move).error().code == Errc::refused);

  bench.server.kill();
  CHECK_FALSE(bench.keep(move).ok());
}

TEST_CASE("stream: a controller restarts: it has the window of samples at once") {
  StreamBench bench;
  bench.say_at((std::time(nullptr) - 60) * 1'000, 1);
  for (std::int64_t seq = 2; seq < 252; ++seq)
    bench.say(seq);
  bench.start();
  REQUIRE(bench.has_samples(250));
  const Director& director = bench.director;
  CHECK(director.batches.front().samples.front().seq == 2);
  CHECK(director.batches.back().samples.back().seq == 251);
  CHECK(director.batches.size() >= 16);  // at most 16 at a time
  CHECK(director.batches.size() < 125);  // fewer than 16 at a time only if Redis is slow
  CHECK(director.out_of_turn == 0);
}

TEST_CASE("stream: a new entry with an old id is read, so a host cannot hide it") {
  StreamBench bench;
  bench.lead();
  bench.say(1, kOther);
  REQUIRE(bench.has_samples(1));
  bench.say_at(1'000, 1);
  CHECK(bench.has_samples(2));
}

TEST_CASE("stream: Redis absent at start, killed, back: blind with the reason, then goes on") {
  StreamBench bench{{"--appendonly", "yes", "--appendfsync", "always"}};
  bench.server.kill();
  bench.start();
  const Director& director = bench.director;
  REQUIRE(bench.until([&] { return !director.blinds.empty(); }));
  CHECK(director.was_blind_for("refused"));
  CHECK(bench.append({{"a", "b"}}).error().code == Errc::unreachable);
  bench.server.start();
  bench.lead();
  bench.say(1);
  REQUIRE(bench.has_samples(1));

  bench.server.kill();
  REQUIRE(bench.until([&] { return !director.sees; }));
  bench.server.start();
  bench.say(2);
  bench.lead();
  REQUIRE(bench.has_samples(2));
  CHECK(director.batches.back().samples.back().seq == 2);
  CHECK(director.epochs.size() == 2);
  CHECK_FALSE(director.last.other_led);
  CHECK(director.out_of_turn == 0);
}

TEST_CASE("stream: Redis comes back empty: new entries are read although their ids may be lower") {
  StreamBench bench;
  bench.say_at((std::time(nullptr) + 3'600) * 1'000, 1);  // its clock was wrong
  bench.start();
  REQUIRE(bench.has_samples(1));
  REQUIRE(bench.ask({"FLUSHALL"}).ok());
  REQUIRE(bench.until([&] { return bench.director.epochs.size() == 2; }));
  CHECK(bench.until([&, seq = 1]() mutable {
    bench.say(++seq);  // what comes before the new end is known is not read
    return bench.director.samples() > 1;
  }));
}

TEST_CASE("stream: hosts: batches in the order of names; only what is said of itself") {
  StreamBench bench;
  bench.say(1, kOther);
  bench.say(1);
  bench.say(2, kOther);
  REQUIRE(bench.ask(xadd(kKeys.stats(kOther), 1'000, encode_stats(sample(3)))).ok());
  Reply reply;
  reply.host = kHost;
  reply.order = {"5-0"};
  REQUIRE(bench.ask(xadd(kKeys.replies(kOther), 100, encode_reply(reply))).ok());
  bench.start();
  const Director& director = bench.director;
  REQUIRE(bench.until([&] { return director.samples() == 3 && director.malformed() == 1; }));
  CHECK(director.batches[0].host == kHost);
  CHECK(director.batches[0].samples.size() == 1);
  CHECK(director.batches[0].malformed == 0);
  for (std::size_t i = 1; i < director.batches.size(); ++i)  // several only if Redis is slow
    CHECK(director.batches[i].host == kOther);
  run_for(bench.loop, Duration{200});
  CHECK(director.replies.empty());
}

// What a host can do with XADD alone: an id that none can follow, and MAXLEN 0.
TEST_CASE("stream: a host breaks its stream: others are heard; it is named, and begun anew") {
  StreamBench bench;
  bench.lead();
  bench.say(1);
  const std::string most = "18446744073709551615";
  for (const std::string& key : {kKeys.stats(kHost), kKeys.replies(kHost)})
    REQUIRE(bench.ask({"XADD", key, "MAXLEN", "0", most + "-" + most, "a", "b"}).ok());
  CHECK_FALSE(bench.ask(xadd(kKeys.stats(kHost), 100, encode_stats(sample(2)))).ok());
  bench.say(1, kOther);
  const Director& director = bench.director;
  const auto heard = [&](const HostId& host) {
    return bench.until([&] {
      return !director.batches.empty() && director.batches.back().host == host &&
             !director.batches.back().samples.empty();
    });
  };
  CHECK(heard(kOther));
  REQUIRE(bench.until([&] { return !director.deletions.empty(); }));
  CHECK(director.deletions[0].first == kHost);
  CHECK(director.deletions[0].second.find("id of the far future") != std::string::npos);
  bench.say(3);
  CHECK(heard(kHost));
  CHECK(director.blinds.size() <= 1);  // at the start
}

TEST_CASE("stream: a host writes far too much: others are heard meanwhile, and it is deleted") {
  StreamBench bench;
  StreamSettings settings = bench.settings();
  settings.redis.keep_bytes = 1 << 20;
  bench.stream.emplace(bench.loop, settings, bench.director);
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
  const Director& director = bench.director;
  REQUIRE(
      is_noticed(bench.loop, bench.connection, director, xadd(kKeys.stats(kHost), 1'000, at_once)));
  CHECK(director.deletions[0].first == kHost);
  CHECK(director.deletions[0].second.find("MiB") != std::string::npos);
  // Also what it wrote meanwhile.
  CHECK(
      bench.until([&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  CHECK(bench.ask({"EXISTS", kKeys.stats(kOther)}).value().integer == 1);
}

TEST_CASE("stream: entries that are far too long are deleted, also if no answer could hold them") {
  for (const Fields& entry :
       {Fields(20'000, {"a", "a"}), Fields{{"a", std::string(3 << 20, 'a')}}}) {
    StreamBench bench;
    REQUIRE(bench.ask({"CONFIG", "SET", "client-output-buffer-limit", "normal 4mb 0 0"}).ok());
    bench.lead();
    REQUIRE(bench.ask({"MULTI"}).ok());
    for (int i = 0; i < (entry.size() > 1 ? 16 : 1); ++i)
      REQUIRE(bench.ask(xadd(kKeys.replies(kHost), 1'000, entry)).ok());
    REQUIRE(bench.ask({"EXEC"}).ok());
    REQUIRE(bench.until([&] { return !bench.director.deletions.empty(); }));
    CHECK(bench.director.deletions[0].first == kHost);
    CHECK(bench.director.deletions[0].second.find("far too long") != std::string::npos);
    CHECK(bench.until(
        [&] { return bench.ask({"EXISTS", kKeys.replies(kHost)}).value().integer == 0; }));
  }
}

TEST_CASE("stream: Redis is full: hosts can't write, but journal, orders and the lease go on") {
  StreamBench bench;
  REQUIRE(bench.ask({"CONFIG", "SET", "maxmemory", "1"}).ok());
  CHECK_FALSE(bench.ask(xadd(kKeys.stats(kHost), 100, encode_stats(sample(1)))).ok());
  bench.lead();
  CHECK(bench.append({{"a", "b"}}).ok());
  CHECK(bench.identify().ok());
  KeptMove move;
  move.vm = kVm;
  CHECK(bench.keep(move).ok());
  CHECK(bench.commit(Writes{{Table::hosts, "h1", "{}"}}).ok());
  CHECK(bench.renews());
  CHECK(bench.director.sees);
}

TEST_CASE("stream: a host's hash of 9 MB: not read, and the controller goes on") {
  StreamBench bench;
  RedisStream& stream = bench.lead();
  const std::vector<std::string> words{"HSET", kKeys.host(kHost), "vms",
                                       std::string(kTooMuch, 'x')};
  REQUIRE(sizes_are_known(bench.loop, bench.connection));
  static_cast<void>(bench.ask(words));
  const auto hello = bench.answer<HostHello>([&](auto done) { stream.read_hello(kHost, done); });
  CHECK_FALSE(hello.ok());  // malformed, or deleted already
  CHECK(is_noticed(bench.loop, bench.connection, bench.director, words));
  bench.lead();
}

TEST_CASE("stream: a long hash is not read again at once, also if it is malformed") {
  StreamBench bench;
  RedisStream& stream = bench.lead();
  const auto error_of = [&](const HostId& host) {
    return bench.answer<HostHello>([&](auto done) { stream.read_hello(host, done); }).error().code;
  };
  REQUIRE(bench.ask({"HSET", kKeys.host(kHost), "unknown", std::string(3'000'000, 'x')}).ok());
  REQUIRE(bench.ask({"HSET", kKeys.host(kOther), "unknown", "x"}).ok());
  CHECK(error_of(kHost) == Errc::malformed);
  CHECK(error_of(kHost) == Errc::busy);
  CHECK(error_of(kOther) == Errc::malformed);
  CHECK(error_of(kOther) == Errc::malformed);
}

TEST_CASE("stream: Redis becomes a replica: blind with its words") {
  StreamBench bench;
  bench.lead();
  REQUIRE(bench.ask({"REPLICAOF", "127.0.0.1", "1"}).ok());
  CHECK(bench.until([&] { return bench.director.was_blind_for("READONLY"); }));
  CHECK_FALSE(bench.director.sees);
}

TEST_CASE("stream: garbage entries: counted as malformed, the good ones come") {
  StreamBench bench;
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
  CHECK(bench.director.malformed() == 4);
  CHECK(bench.director.replies.empty());
  CHECK(bench.director.sees);
}

TEST_CASE("stream: a host's stream is no stream: it is deleted, and the host is heard again") {
  StreamBench bench;
  REQUIRE(bench.ask({"SET", kKeys.stats(kHost), "junk"}).ok());
  bench.start();
  REQUIRE(
      bench.until([&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  bench.say(1);
  CHECK(bench.has_samples(1));
}

TEST_CASE("stream: a host's data is deleted during a read: its next entry is read") {
  StreamBench bench;
  const std::string key = kKeys.stats(kHost);
  Connection& connection = bench.connection;
  StreamReader reader{bench.loop, connection, kKeys, Duration{10'000}, bench.director, {}, {}};
  bench.director.leading({1});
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

TEST_CASE("stream: a host's data is deleted again and again: that is reported once") {
  StreamBench bench;
  bench.lead();
  for (int i = 0; i < 3; ++i) {
    REQUIRE(bench.ask({"XADD", kKeys.stats(kHost), "99999999999999-0", "a", "b"}).ok());
    REQUIRE(bench.until(
        [&] { return bench.ask({"EXISTS", kKeys.stats(kHost)}).value().integer == 0; }));
  }
  CHECK(bench.director.deletions.size() == 1);
}

TEST_CASE("stream: it leads only when the tables are loaded; new hosts wait for their records") {
  StreamBench bench;
  REQUIRE(bench
              .ask({"MSET", kKeys.moves(), "no hash", kKeys.wakes({"h3"}), "three",
                    kKeys.wakes({"h4"}), "four"})
              .ok());
  StreamSettings settings = bench.settings();
  settings.redis.lease = Duration{600};
  bench.stream.emplace(bench.loop, settings, bench.director);
  REQUIRE(bench.until([&] { return bench.director.was_blind_for("cannot load"); }));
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

TEST_CASE("stream: a state that is longer than a command of Redis is written, and read again") {
  StreamBench bench{{"--proto-max-bulk-len", "1mb"}};
  bench.lead();
  std::string state;
  for (int vm = 0; vm < 50'000; ++vm)
    state += R"({"state":"resting","name":"vm)" + std::to_string(vm) + R"("},)";
  REQUIRE(bench.append({{"state", state}}).ok());
  const auto entries = parse_entries(bench.ask({"XRANGE", kKeys.journal(), "-", "+"}).value());
  const std::string& saved = entries.value().at(0).fields.at(0).second;
  CHECK((expand_state(saved).value() == state));
  CHECK_FALSE(expand_state(saved.substr(0, saved.size() / 2)).ok());
}

TEST_CASE("stream: an entry that is too long even then becomes a gap") {
  const Fields fields = actors::to_fields({.run = "1", .turn = 7, .state = std::string(200, 'x')});
  const actors::JournalEntry gap = actors::read_entry(fit_entry(fields, 100)).value();
  CHECK(gap.kind == actors::EntryKind::gap);
  CHECK(gap.turn == 7);
  CHECK_FALSE(gap.state);
}
