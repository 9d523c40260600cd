#include "drivers/redis/damage.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <map>
#include <optional>
#include <sstream>

#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/text.h"

namespace drivers::redis {

namespace {

namespace fs = std::filesystem;

constexpr const char* kData = "/redis/appendonlydir";
constexpr const char* kManifest = "appendonly.aof.manifest";
constexpr std::uintmax_t kUnsyncedBytes = 1 << 20;  // what a hundred agents write in ten seconds

/// Reads a line such as "*3" or "$5", and returns its number.
std::optional<std::int64_t> read_count(std::istream& in, char mark) {
  std::array<char, 24> buffer{};
  if (!in.getline(buffer.data(), buffer.size()) || in.eof()) return std::nullopt;
  const std::string_view line = buffer.data();
  if (!line.starts_with(mark) || !line.ends_with('\r')) return std::nullopt;
  return parse_amount(line.substr(1, line.size() - 2));
}

/// Reads a command, and returns the beginning of its name. None: the command is not complete.
std::optional<std::string> read_command(std::istream& in) {
  const auto words = read_count(in, '*');
  std::string name;
  for (std::int64_t word = 0; word < words.value_or(0); ++word) {
    const auto length = read_count(in, '$');
    if (!length) return std::nullopt;
    if (word == 0) name.resize(static_cast<std::size_t>(std::min<std::int64_t>(*length, 8)));
    const std::int64_t kept = word == 0 ? std::ssize(name) : 0;
    in.read(name.data(), kept).ignore(*length - kept);
    if (in.get() != '\r' || in.get() != '\n') return std::nullopt;
  }
  return words > 0 ? std::optional{name} : std::nullopt;
}

// Redis writes what a script does between MULTI and EXEC, and needs all of it or none.
std::uintmax_t length_of_whole_commands(const fs::path& file) {
  std::ifstream in{file, std::ios::binary};
  std::uintmax_t whole = 0;
  bool in_transaction = false;
  while (const auto name = read_command(in)) {
    if (strcasecmp(name->c_str(), "multi") == 0) in_transaction = true;
    if (strcasecmp(name->c_str(), "exec") == 0) in_transaction = false;
    if (!in_transaction) whole = static_cast<std::uintmax_t>(in.tellg());
  }
  return whole;
}

// An RDB file ends with the byte 0xFF and its CRC-64 (Jones), lowest byte first. So the CRC of the
// complete file is 0.
bool is_whole_rdb(const fs::path& file) {
  constexpr std::uint64_t kPolynomial = 0x95ac9329ac4bc9b5;
  std::array<std::uint64_t, 256> table{};
  for (std::uint64_t byte = 0; byte < table.size(); ++byte) {
    table[byte] = byte;
    for (int bit = 0; bit < 8; ++bit)
      table[byte] = table[byte] >> 1U ^ (table[byte] % 2 == 1 ? kPolynomial : 0);
  }
  std::ifstream in{file, std::ios::binary};
  std::vector<char> block(1 << 20);
  std::uint64_t crc = 0;
  while (in.read(block.data(), std::ssize(block)).gcount() > 0)
    for (const char byte : std::string_view{block.data(), static_cast<std::size_t>(in.gcount())})
      crc = table[(crc ^ static_cast<unsigned char>(byte)) & 0xFFU] ^ crc >> 8U;
  in.clear();
  return crc == 0 && in.seekg(-9, std::ios::end).get() == 0xFF;
}

struct Manifest {
  fs::path base;
  std::vector<fs::path> increments;  ///< oldest first
};

// Each line has pairs of a key and a value: "file NAME seq NUMBER type b|h|i". Newer versions of
// Redis add keys, so only what a power cut does counts as damage. The newest increment is last.
std::optional<Manifest> parse_manifest(const fs::path& folder, const std::string& text) {
  if (!text.ends_with('\n') || text.find('\0') != text.npos) return std::nullopt;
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
  return access(file.c_str(), R_OK) != 0 && errno != ENOENT;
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

// What follows a gap must go, too: Redis would apply it to a state that never was.
std::vector<Damage> cut_increments(const std::string& state_dir, const Manifest& manifest) {
  std::vector<Damage> out;
  for (const fs::path& file : manifest.increments) {
    std::error_code error;
    const std::uintmax_t size = fs::file_size(file, error);
    if (error) std::ofstream{file, std::ios::app}.close();
    const std::uintmax_t whole = out.empty() ? length_of_whole_commands(file) : 0;
    if (error || whole == size) continue;
    const bool grave = size - whole > kUnsyncedBytes;
    const std::string lost =
        fmt::format("the last {} bytes that Redis wrote are lost{}", size - whole,
                    grave ? "; repeat your last pause and maintenances" : "");
    out.push_back({keep_copy(state_dir, file, lost), grave});
    fs::resize_file(file, whole, error);
  }
  return out;
}

}  // namespace

std::string keep_copy(const std::string& state_dir, const fs::path& file, const std::string& lost) {
  std::string name = file.lexically_relative(state_dir);
  std::ranges::replace(name, '/', '-');
  if (name.ends_with(".aof")) name = "appendonly.aof";  // each has a new number, and may be large
  const std::string copy = state_dir + kDamaged + "/" + name;
  std::error_code error;
  static_cast<void>(os::make_private_folder(state_dir + kDamaged));
  fs::copy_file(file, copy, fs::copy_options::overwrite_existing, error);
  if (error) std::remove(copy.c_str());
  log::warn("{} is damaged", file.string());  // the tail says more, if the start gets that far
  return fmt::format("{} was damaged, so {}; {}", file.string(), lost,
                     error ? "no copy was made: " + error.message() : "a copy is " + copy);
}

std::vector<Damage> repair_redis_data(const std::string& state_dir) {
  const fs::path folder = state_dir + kData;
  const auto text = reactor::read_file(folder / kManifest);
  if (!text.ok()) return {};
  const auto manifest = parse_manifest(folder, text.value());
  if (manifest &&
      (is_forbidden(manifest->base) || std::ranges::any_of(manifest->increments, is_forbidden)))
    return {};
  const bool has_rdb = manifest && manifest->base.extension() == ".rdb";
  if (!manifest || (has_rdb && !is_whole_rdb(manifest->base))) return {set_data_aside(state_dir)};
  return cut_increments(state_dir, *manifest);
}

}  // namespace drivers::redis
