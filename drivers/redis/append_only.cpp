#include "drivers/redis/append_only.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <optional>

#include "drivers/redis/private_files.h"
#include "drivers/redis/text.h"
#include "drivers/redis/value.h"

namespace drivers::redis {

namespace {

/// Appends a line such as "*3" or "$5" to `text`, and returns its number.
std::optional<std::int64_t> copy_length(std::istream& file, std::string& text) {
  std::string line;
  std::getline(file, line);
  text.append(line).append(file.eof() ? "" : "\n");
  return line.size() < 3 ? std::nullopt : parse_amount(line.substr(1, line.size() - 2));
}

/// Appends one command to `text`. Returns its first three words, or none if a length is invalid.
Words copy_command(std::istream& file, std::string& text) {
  constexpr std::int64_t kLongestWord = 512 << 20;
  Words words;
  for (std::int64_t left = copy_length(file, text).value_or(0); left > 0; --left) {
    const auto length = copy_length(file, text);
    if (!length || *length > kLongestWord) return {};
    std::string word(static_cast<std::size_t>(*length) + 2, '\0');  // with its CR LF
    file.read(word.data(), std::ssize(word));
    text.append(word, 0, static_cast<std::size_t>(file.gcount()));
    if (words.size() < 3) words.push_back(std::move(word));
  }
  return words;
}

// All commands for streams begin with an X. The key is the second word, or the third of XGROUP.
bool must_go(const Words& words) {
  if (words.empty()) return false;
  const auto is_key = [](const std::string& word) {
    return word.find("}:stats:") != std::string::npos ||
           word.find("}:replies:") != std::string::npos;
  };
  const std::string& name = words[0];
  return name.find('\0') != std::string::npos ||
         ((name[0] == 'X' || name[0] == 'x') && std::ranges::any_of(words, is_key));
}

reactor::Result<bool> drop_from(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string text;
  bool dropped = false;
  while (file.good()) {
    const std::size_t before = text.size();
    if (!must_go(copy_command(file, text))) continue;
    text.resize(before);
    dropped = true;
  }
  if (file.bad() || !file.eof())
    return reactor::Error{reactor::Errc::refused, path + ": cannot read"};
  if (!dropped) return false;
  const auto written = write_private_file(path, text);
  if (!written.ok()) return written.error();
  return true;
}

}  // namespace

reactor::Result<bool> drop_commands_of_hosts(const std::string& folder) {
  bool any = false;
  std::error_code none;
  for (const auto& file : std::filesystem::directory_iterator{folder + "/appendonlydir", none}) {
    if (!file.path().string().ends_with(".incr.aof")) continue;
    auto dropped = drop_from(file.path());
    if (!dropped.ok()) return dropped;
    any = any || dropped.value();
  }
  return any;
}

}  // namespace drivers::redis
