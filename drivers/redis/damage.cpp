#include "drivers/redis/damage.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>

#include "drivers/os/child.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"

namespace drivers::redis {

namespace {

namespace fs = std::filesystem;

constexpr const char* kData = "/redis/appendonlydir";
constexpr const char* kManifest = "appendonly.aof.manifest";
constexpr std::uintmax_t kUnsyncedBytes = 1 << 20;  // what a hundred agents write in ten seconds

/// Runs redis-check-aof and redis-check-rdb, or the programs of Valkey. Only the tools of the
/// server's own release are sure to know the formats that it writes.
class Checker {
 public:
  explicit Checker(const std::string& server)
      : prefix_(server.ends_with("valkey-server") ? "valkey-check-" : "redis-check-") {}

  /// Cuts off what follows the snapshot in a base file: redis-check-rdb ignores that, but the
  /// server refuses it. False: the snapshot itself is damaged.
  bool repair_base(const fs::path& file) const {
    if (const auto verdict = complaint({prefix_ + "rdb", file}))
      return is_of_another_server(file, *verdict);
    return !check_aof(file, 'b', true);
  }
  bool is_damaged_increment(const fs::path& file) const {
    return check_aof(file, 'i', false).has_value();
  }
  /// Cuts the file after its last complete command or transaction.
  void cut_increment(const fs::path& file) const {
    if (const auto failed = check_aof(file, 'i', true))
      log::error("{} cannot be repaired: {}", file.string(), *failed);
  }

 private:
  /// Names the file by a manifest of its own. Given the file itself, the tool of Redis 7.0 takes it
  /// for a manifest if any value begins with "file", as the name of a host may.
  std::optional<std::string> check_aof(const fs::path& file, char type, bool fix) const {
    const fs::path manifest = file.parent_path() / "check.manifest";
    const auto written = os::write_private_file(
        manifest, fmt::format("file {} seq 1 type {}\n", file.filename().string(), type));
    if (!written.ok()) {
      log::warn("cannot check the files of Redis: {}", written.error().detail);
      return std::nullopt;
    }
    auto out = fix ? complaint({prefix_ + "aof", "--fix", manifest}, "y\n")
                   : complaint({prefix_ + "aof", manifest});
    std::remove(manifest.c_str());
    return out;
  }

  /// Returns the tool's output if it has found a fault. A tool that cannot run proves nothing, so
  /// the file then stays as it is, and Redis tries to load it.
  static std::optional<std::string> complaint(const std::vector<std::string>& argv,
                                              const std::string& input = {}) {
    constexpr reactor::Duration kLimit{60'000};
    const os::ChildResult result = os::run_and_wait({argv, kLimit, input});
    if (result.exit_code == 1) return result.out;
    if (!result.good()) log::warn("cannot check the files of Redis: {}", describe(argv, result));
    return std::nullopt;
  }

  /// True if a newer Redis or a Valkey has written the file. That server can still load it. The
  /// tool has the same words for a header that a power cut has filled with zeros.
  static bool is_of_another_server(const fs::path& file, const std::string& verdict) {
    std::array<char, 9> header{};  // "REDIS0012" or "VALKEY080"
    std::ifstream{file, std::ios::binary}.read(header.data(), header.size());
    const bool is_unknown =
        verdict.contains("RDB format version") || verdict.contains("Wrong signature");
    return is_unknown && std::ranges::count(header, '\0') == 0;
  }

  std::string prefix_;
};

struct Manifest {
  fs::path base;
  std::vector<fs::path> increments;  ///< oldest first
};

// redis-check-aof could check all files of the manifest. But it accepts an empty base, and it
// repairs only the newest increment. So nemuri reads the manifest, and has each file checked by
// itself. Each line has pairs of a key and a value: "file NAME seq NUMBER type b|h|i". Newer
// versions of Redis add keys, so only what a power cut does counts as damage. The newest increment
// is last.
std::optional<Manifest> parse_manifest(const fs::path& folder, const std::string& text) {
  if (!text.ends_with('\n') || text.contains('\0')) return std::nullopt;
  Manifest out;
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    std::map<std::string, std::string> values;
    std::istringstream words{line};
    for (std::string key; words >> key;)
      words >> values[key];
    const fs::path file = folder / fs::path{values["file"]}.filename();
    if (values["type"] == "b") out.base = file;
    if (values["type"] == "i") out.increments.push_back(file);
  }
  return out.increments.empty() ? std::nullopt : std::optional{out};
}

// Redis is about to report that itself, with the right advice.
bool is_forbidden(const fs::path& file) {
  return access(file.c_str(), R_OK | W_OK) != 0 && errno != ENOENT;
}

Damage set_data_aside(const std::string& state_dir) {
  const std::string data = state_dir + kData, copy = state_dir + kDamaged + "/appendonlydir";
  std::error_code error;
  static_cast<void>(os::make_private_folder(state_dir + kDamaged));
  fs::remove_all(copy, error);
  fs::rename(data, copy, error);
  log::warn("{} is damaged, and moves to {}", data, copy);
  return {fmt::format("{} was damaged, so the journal, pauses and maintenances are lost; repeat "
                      "them, and check where a shut-off VM ran last before you start it; the data "
                      "is now in {}",
                      data, copy),
          true};
}

/// Copies the file to kDamaged, and says for people where it is.
std::string copy_aside(const std::string& state_dir, const fs::path& file) {
  std::string name = file.lexically_relative(state_dir);
  std::ranges::replace(name, '/', '-');
  if (name.ends_with(".aof")) name = "appendonly.aof";  // each has a new number, and may be large
  const std::string copy = state_dir + kDamaged + "/" + name;
  std::error_code error;
  static_cast<void>(os::make_private_folder(state_dir + kDamaged));
  fs::copy_file(file, copy, fs::copy_options::overwrite_existing, error);
  if (error) std::remove(copy.c_str());
  log::warn("{} is damaged", file.string());  // the tail says more, if the start gets that far
  return error ? "no copy was made: " + error.message() : "a copy is " + copy;
}

std::string damage_text(const fs::path& file, const std::string& lost, const std::string& copy) {
  return fmt::format("{} was damaged, so {}; {}", file.string(), lost, copy);
}

// What follows a gap must go, too: Redis would apply it to a state that never was.
std::vector<Damage> cut_increments(const std::string& state_dir, const Manifest& manifest,
                                   const Checker& checker) {
  std::vector<Damage> out;
  for (const fs::path& file : manifest.increments) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(file, error);
    if (error) std::ofstream{file, std::ios::app}.close();
    if (error || size == 0) continue;
    const bool follows_gap = !out.empty();
    if (!follows_gap && !checker.is_damaged_increment(file)) continue;
    const std::string copy = copy_aside(state_dir, file);
    if (follows_gap)
      fs::resize_file(file, 0, error);
    else
      checker.cut_increment(file);
    const std::uintmax_t lost_bytes = size - fs::file_size(file, error);
    if (error || lost_bytes == 0) break;  // Redis will say why it cannot load the file
    const bool grave = lost_bytes > kUnsyncedBytes;
    const std::string lost =
        fmt::format("the last {} bytes that Redis wrote are lost{}", lost_bytes,
                    grave ? "; repeat your last pause and maintenances" : "");
    out.push_back({damage_text(file, lost, copy), grave});
  }
  return out;
}

}  // namespace

std::string keep_copy(const std::string& state_dir, const fs::path& file, const std::string& lost) {
  return damage_text(file, lost, copy_aside(state_dir, file));
}

std::vector<Damage> repair_redis_data(const std::string& state_dir, const std::string& server) {
  const fs::path folder = state_dir + kData;
  const auto text = reactor::read_file(folder / kManifest);
  if (!text.ok()) return {};
  const auto manifest = parse_manifest(folder, text.value());
  if (!manifest) return {set_data_aside(state_dir)};
  if (is_forbidden(manifest->base) || std::ranges::any_of(manifest->increments, is_forbidden))
    return {};
  const Checker checker{server};
  if (manifest->base.extension() == ".rdb" && !checker.repair_base(manifest->base))
    return {set_data_aside(state_dir)};
  return cut_increments(state_dir, *manifest, checker);
}

}  // namespace drivers::redis
