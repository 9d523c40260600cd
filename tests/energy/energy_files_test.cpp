// The files of minutes.
#include <doctest/doctest.h>

#include <fstream>
#include <limits>

#include "drivers/energy/minute_files.h"
#include "tests/running_loop.h"

using namespace drivers::energy;
using actors::ports::EnergyEntry;
using reactor::Duration;

namespace {

constexpr Duration kMinute{60'000};
constexpr Duration kNewYear{1'767'225'600'000};  // 2026-01-01, UTC

EnergyEntry minute(Duration at, const char* host, std::int64_t idle) {
  EnergyEntry out{.at = at, .name = host, .joules = {}};
  out.joules.used[static_cast<std::size_t>(actors::Cause::idle)] = idle;
  out.joules.all_awake = 2 * idle;
  out.joules.covered_ms = kMinute.count();
  return out;
}

std::int64_t sum_since(const MinuteFiles& files, Duration from) {
  std::int64_t out = 0;
  files.read({from}, MinuteFiles::Detail::minutes,
             [&](const EnergyEntry& one) { out += one.joules.total(); });
  return out;
}

TEST_CASE("energy files: what was written is read again, across days, from any minute on") {
  const TempFolder folder;
  const MinuteFiles files{folder.file("energy")};
  CHECK(sum_since(files, kNewYear) == 0);
  REQUIRE(
      files.append({minute(kNewYear - kMinute, "a", 1), minute(kNewYear - kMinute, "b", 2)}).ok());
  REQUIRE(files.append({minute(kNewYear, "a", 4)}).ok());
  REQUIRE(files.append({minute(kNewYear + kMinute, "a", 8)}).ok());
  CHECK(sum_since(files, kNewYear - kMinute) == 15);
  CHECK(sum_since(files, kNewYear) == 12);
  CHECK(sum_since(files, kNewYear + kMinute) == 8);
  CHECK(std::filesystem::exists(folder.file("energy/2025-12-31.csv")));
}

TEST_CASE("energy files: damaged lines are skipped and counted") {
  const TempFolder folder;
  const MinuteFiles files{folder.file("energy")};
  REQUIRE(files.append({minute(kNewYear, "a", 4)}).ok());
  std::string everything;  // one number for each column after the host
  for (std::size_t i = 0; i < actors::kCauses + 5; ++i)
    everything += ",1";
  std::ofstream{folder.file("energy/2026-01-01.csv"), std::ios::app}
      << "17672256\n1,a,-5,x\n"
      << std::numeric_limits<std::int64_t>::max() << ",a" << everything << '\n';
  REQUIRE(files.append({minute(kNewYear + kMinute, "a", 8)}).ok());
  std::int64_t sum = 0;
  CHECK(files.read({kNewYear}, MinuteFiles::Detail::minutes,
                   [&](const EnergyEntry& one) { sum += one.joules.total(); }) == 3);
  CHECK(sum == 12);
}

TEST_CASE("energy files: a day that nemuri 1.0 began goes on with the writes to swap") {
  const TempFolder folder;
  const MinuteFiles files{folder.file("energy")};
  std::string old_line = "1767225600,a";
  for (std::size_t i = 0; i < actors::kCauses + 6; ++i)
    old_line += ",1";
  std::filesystem::create_directory(folder.file("energy"));
  std::ofstream{folder.file("energy/2026-01-01.csv")} << "unix_time,name,...\n" << old_line << '\n';
  EnergyEntry next = minute(kNewYear + kMinute, "a", 8);
  next.joules.swap_written_kib = 77;
  REQUIRE(files.append({next}).ok());
  std::vector<std::int64_t> written;
  const auto note = [&](const EnergyEntry& one) { written.push_back(one.joules.swap_written_kib); };
  CHECK(files.read({kNewYear}, MinuteFiles::Detail::minutes, note) == 0);
  CHECK(written == std::vector<std::int64_t>{0, 77});
}

}  // namespace
