#include "drivers/redis/append_only.h"

#include <fcntl.h>
#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>

#include "drivers/redis/text.h"
#include "drivers/redis/value.h"
#include "reactor/fd.h"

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

bool has(const std::string& word, std::string_view part) {
  return word.find(part) != std::string::npos;
}

// All commands for streams begin with an X. The key is the second word, or the third of XGROUP.
bool must_go(const Words& words) {
  if (words.empty()) return false;
  const auto is_key = [](const std::string& word) {
    return has(word, "}:stats:") || has(word, "}:replies:");
  };
  const std::string& name = words[0];
  return name.find('\0') != std::string::npos ||
         ((name[0] == 'X' || name[0] == 'x') && std::ranges::any_of(words, is_key));
}

bool is_hello(const Words& words) {
  return words.size() > 1 && strcasecmp(words[0].c_str(), "HSET\r\n") == 0 &&
         has(words[1], "}:host:");
}

/// Copies the commands that stay, one at a time. Returns true if it has left out any.
bool copy_commands(std::istream& from, std::ostream& to) {
  std::map<std::string, std::string> hellos;  // an agent always writes its whole hello
  bool dropped = false;
  while (true) {
    std::string text;
    const Words words = copy_command(from, text);
    if (!from.good()) break;  // Redis would drop an incomplete last command, too
    if (must_go(words)) {
      dropped = true;
    } else if (is_hello(words)) {
      dropped |= !hellos.insert_or_assign(words[1], text).second;
    } else {
      to << text;
    }
  }
  for (const auto& [key, hello] : hellos)
    to << hello;
  return dropped;
}

reactor::Result<bool> drop_from(const std::string& path) {
  const std::string fresh = path + ".new";
  std::ifstream from{path, std::ios::binary};
  std::ofstream to{fresh, std::ios::binary};
  const bool dropped = copy_commands(from, to);
  to.close();
  const reactor::Fd file{open(fresh.c_str(), O_RDONLY | O_CLOEXEC)};
  const bool good = from.eof() && !from.bad() && to.good() && fsync(file.get()) == 0 &&
                    (!dropped || rename(fresh.c_str(), path.c_str()) == 0);
  const std::string why = std::strerror(errno);
  unlink(fresh.c_str());
  if (good) return dropped;
  return reactor::Error{reactor::Errc::refused, path + ": cannot repair: " + why};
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
