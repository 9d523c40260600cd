// A master with a replica, and the files that controllers share.
#include <fstream>

#include "drivers/redis/mirror.h"
#include "tests/redis/store_bench.h"

using namespace redis_tests;

namespace {

struct Copies {
  RedisServer server;
  Loop loop;
  Connection connection{loop, server.unix_endpoint(), {}, 1};
  TempFolder first, second;
  drivers::os::DiskQueue disk{loop};
  Mirror leader{loop, connection, disk, kKeys, first.path, "a 1"};
  Mirror standby{loop, connection, disk, kKeys, second.path, "b 2"};

  Copies() { REQUIRE(ask(loop, connection, {"SET", kKeys.lease(), "a 1"}).ok()); }
  std::string version() { return ask(loop, connection, {"GET", kKeys.files()}).value().text; }
  static void write(const TempFolder& folder, const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path{folder.file(path)}.parent_path());
    REQUIRE(drivers::os::write_private_file(folder.file(path), text).ok());
  }
  bool arrives(const std::string& path, const std::string& text) {
    return run_until(loop, [&] {
      leader.push(version());
      standby.pull(version());
      return drivers::os::read_small_file(second.file(path)).value() == text &&
             standby.has(version());
    });
  }
};

}  // namespace

TEST_CASE("replication: a write that no replica has is not confirmed") {
  const RedisServer master{true, {"--repl-diskless-sync-delay", "0"}};
  const RedisServer replica{true, {"--replicaof", "127.0.0.1", std::to_string(master.port())}};
  Loop loop;
  Endpoint endpoint = replica.tcp_endpoint();
  endpoint.servers.push_back(master.tcp_endpoint().servers[0]);
  endpoint.probe_key = kKeys.test();
  Connection connection{loop, endpoint, {}, 1};  // it must skip the replica
  REQUIRE(run_until(loop, [&] {
    return ask(loop, connection, {"INFO", "replication"}).value().text.contains("state=online");
  }));
  Replication replication{loop, connection};
  const auto write = [&] {
    std::optional<Result<Value>> out;
    REQUIRE(run_until(loop, [&] { return connection.up(); }));
    replication.write({"INCR", "a"}, [&](Result<Value> reply) { out = std::move(reply); });
    REQUIRE(run_until(loop, [&] { return out.has_value(); }));
    return *out;
  };
  REQUIRE(run_until(loop, [&] { return write().ok(); }));  // a new replica begins a second late
  replica.signal(SIGSTOP);
  CHECK(write().error().code == Errc::outcome_unknown);
}

TEST_CASE_FIXTURE(Copies, "mirror: new, changed and deleted files arrive, and no others") {
  write(first, "secrets/controller", "ours");
  write(second, "secrets/controller", "theirs");
  write(second, "hosts/removed.json", "old");
  for (int i = 0; i < 120; ++i)
    std::ofstream{first.file("secrets/agent-h" + std::to_string(i))} << i;
  write(first, "definitions/vm", "one");
  REQUIRE(arrives("definitions/vm", "one"));
  CHECK(drivers::os::read_small_file(second.file("secrets/agent-h99")).value() == "99");
  CHECK(drivers::os::read_small_file(second.file("secrets/controller")).value() == "theirs");
  CHECK_FALSE(std::filesystem::exists(second.file("hosts/removed.json")));
  CHECK(standby.take_changed_hosts());
  write(first, "definitions/vm", "two");
  CHECK(arrives("definitions/vm", "two"));
  std::remove(first.file("definitions/vm").c_str());
  CHECK(arrives("definitions/vm", ""));
}

TEST_CASE_FIXTURE(
    Copies, "mirror: an empty Redis deletes nothing, and is filled again by the leader only") {
  write(first, "hosts/h1.json", "one");
  REQUIRE(arrives("hosts/h1.json", "one"));
  REQUIRE(ask(loop, connection, {"FLUSHALL"}).ok());
  for (int i = 0; i < 5; ++i) {
    leader.push(version());
    standby.pull(version());
  }
  CHECK(version().empty());
  CHECK(drivers::os::read_small_file(second.file("hosts/h1.json")).value() == "one");
  REQUIRE(ask(loop, connection, {"SET", kKeys.lease(), "a 1"}).ok());
  write(first, "hosts/h2.json", "two");
  CHECK(arrives("hosts/h2.json", "two"));
  CHECK(drivers::os::read_small_file(second.file("hosts/h1.json")).value() == "one");
}

TEST_CASE_FIXTURE(Copies, "mirror: no path in Redis leads out of the shared folders") {
  write(first, "hosts/h1.json", "one");
  for (const char* path : {"hosts/../lock", "pki/cakey.pem", "/lock"})
    for (const char* hash : {":digests", ":texts"})
      REQUIRE(ask(loop, connection, {"HSET", kKeys.files() + hash, path, "x"}).ok());
  REQUIRE(arrives("hosts/h1.json", "one"));
  CHECK_FALSE(std::filesystem::exists(second.file("lock")));
  CHECK_FALSE(std::filesystem::exists(second.file("pki")));
}
