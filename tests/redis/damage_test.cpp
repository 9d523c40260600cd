#include "drivers/redis/damage.h"

#include <doctest/doctest.h>

#include <fstream>

#include "tests/temp_folder.h"

TEST_CASE("damage: the manifests of Redis 7 and 8 are whole, and each shorter one is damaged") {
  const auto is_kept = [](const std::string& manifest) {
    const TempFolder state;
    const auto data = state.path / "redis/appendonlydir";
    std::filesystem::create_directories(data);
    std::ofstream{data / "appendonly.aof.manifest"} << manifest;
    return drivers::redis::repair_redis_data(state.path).empty() && exists(data);
  };
  const std::string whole = "file a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i";
  for (const char* end : {"\n", " startoffset 0\n", " startoffset 0 endoffset 912\n"})
    CHECK_MESSAGE(is_kept(whole + end), end);
  for (std::size_t length = 0; length <= whole.size(); ++length)
    CHECK_FALSE(is_kept(whole.substr(0, length)));
}
