#include "tools/agent/files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <ctime>
#include <filesystem>

#include "actors/base/text.h"
#include "reactor/fd.h"

namespace tools::agent {

namespace {

constexpr std::string_view kBlank = " \t\n";

reactor::Duration read_clock(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return reactor::Duration{now.tv_sec * 1'000 + now.tv_nsec / 1'000'000};
}

}  // namespace

std::optional<std::string> read_file(const std::string& path) {
  auto text = reactor::read_file(path);
  return text.ok() ? std::optional{std::move(text).value()} : std::nullopt;
}

std::string text_of(const std::string& path) {
  return read_file(path).value_or("");
}

std::optional<std::int64_t> value_of(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    std::string_view line = next_line(text);
    if (next_word(line) == key) return actors::to_number(next_word(line));
  }
  return std::nullopt;
}

// The first line is "some avg10=0.00 avg60=0.00 avg300=0.00 total=0".
std::int64_t stall_us_in(const std::string& path) {
  const std::string pressure = text_of(path);
  const std::string some = pressure.substr(0, pressure.find('\n'));
  return actors::to_number(some.substr(some.rfind('=') + 1)).value_or(0);
}

std::string first_word(const std::string& path) {
  const auto text = read_file(path).value_or("");
  std::string_view rest{text};
  return std::string{next_word(rest)};
}

std::optional<std::int64_t> read_number(const std::string& path) {
  return actors::to_number(first_word(path));
}

std::vector<std::string> names_in(const std::string& folder) {
  std::vector<std::string> out;
  std::error_code error;
  for (std::filesystem::directory_iterator at{folder, error}; at != end(at); at.increment(error))
    out.push_back(at->path().filename());
  std::ranges::sort(out);
  return out;
}

Failure write_file(const std::string& path, std::string_view text) {
  const int file = open(path.c_str(), O_WRONLY | O_TRUNC | O_CLOEXEC);
  if (file < 0) return "opening " + path + ": " + std::strerror(errno);
  const ssize_t written = write(file, text.data(), text.size());
  const int error = errno;
  close(file);
  if (written == static_cast<ssize_t>(text.size())) return std::nullopt;
  std::string failure =
      "writing " + std::string{text} + " into " + path + ": " + std::strerror(error);
  errno = error;
  return failure;
}

std::string_view next_line(std::string_view& text) {
  const auto end = text.find('\n');
  const std::string_view line = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  return line;
}

std::string_view next_word(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(kBlank), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(kBlank));
  text.remove_prefix(word.size());
  return word;
}

reactor::Duration boottime() {
  return read_clock(CLOCK_BOOTTIME);
}

reactor::Duration steady_time() {
  return read_clock(CLOCK_MONOTONIC);
}

std::string path_of(const std::string& path) {
  const char* root = std::getenv("NEMURI_ROOT");
  return root != nullptr ? root + path : path;
}

std::string pki_file(const std::string& name) {
  return path_of("/etc/nemuri/pki/") + name;
}

}  // namespace tools::agent
