#include "drivers/redis/damage.h"

#include <doctest/doctest.h>

#include <fstream>

#include "drivers/redis/server.h"
#include "reactor/fd.h"
#include "tests/temp_folder.h"

TEST_CASE("damage: the manifests of Redis 7 and 8 are whole, and each shorter one is damaged") {
  const auto is_kept = [](const std::string& manifest) {
    const TempFolder state;
    const auto data = state.path / "redis/appendonlydir";
    std::filesystem::create_directories(data);
    std::ofstream{data / "appendonly.aof.manifest"} << manifest;
    return drivers::redis::repair_redis_data(state.path, drivers::redis::server_program())
               .empty() &&
           exists(data);
  };
  const std::string whole = "file a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i";
  for (const char* end : {"\n", " startoffset 0\n", " startoffset 0 endoffset 912\n"})
    CHECK_MESSAGE(is_kept(whole + end), end);
  for (std::size_t length = 0; length <= whole.size(); ++length)
    CHECK_FALSE(is_kept(whole.substr(0, length)));
}

TEST_CASE("damage: Redis' own tool cuts an increment after its last complete transaction") {
  // Without a manifest, redis-check-aof 7.0 refuses a file with a value that begins with "file".
  const std::string whole = "*3\r\n$3\r\nSET\r\n$4\r\nhost\r\n$10\r\nfileserver\r\n";
  const std::string open_transaction = "*1\r\n$5\r\nMULTI\r\n" + whole;
  for (const std::string& end :
       {std::string{}, std::string(300, '\0'), whole.substr(0, 20), open_transaction}) {
    const TempFolder state;
    const auto data = state.path / "redis/appendonlydir";
    std::filesystem::create_directories(data);
    std::ofstream{data / "appendonly.aof.manifest"}
        << "file a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i\n"
           "file a.2.incr.aof seq 2 type i\n";
    std::ofstream{data / "a.1.incr.aof"} << whole << end;
    const std::string later = end == open_transaction ? whole : "";
    std::ofstream{data / "a.2.incr.aof"} << later;

    const auto damage =
        drivers::redis::repair_redis_data(state.path, drivers::redis::server_program());
    CHECK(reactor::read_file(data / "a.1.incr.aof").value() == whole);
    CHECK(file_size(data / "a.2.incr.aof") == 0);  // nothing may follow a gap
    CHECK(damage.empty() == end.empty());
    CHECK(exists(state.path / "damaged") == !end.empty());
    if (end.empty()) continue;
    const std::string lost = "the last " + std::to_string(end.size()) + " bytes";
    CHECK(damage.at(0).text.contains(lost));
  }
}

TEST_CASE("damage: zeros behind a whole snapshot are cut off, and nothing is lost") {
  const TempFolder state;
  std::filesystem::copy(NEMURI_SOURCE_DIR "/tests/cli/state_1.0.0/state", state.path,
                        std::filesystem::copy_options::recursive);
  const auto base = state.path / "redis/appendonlydir/appendonly.aof.2.base.rdb";
  const auto size = file_size(base);
  resize_file(base, size + 700);
  CHECK(drivers::redis::repair_redis_data(state.path, drivers::redis::server_program()).empty());
  CHECK(file_size(base) == size);
}
