#include "drivers/redis/text.h"

#include <algorithm>
#include <string>

#include "actors/base/text.h"
#include "actors/base/units.h"
#include "reactor/resolver.h"

namespace drivers::redis {

namespace {

constexpr std::size_t kMaxWordBytes = 253;

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

bool is_number(std::string_view text) {
  return !text.empty() && text.size() <= 20 && std::all_of(text.begin(), text.end(), is_digit);
}

bool is_control(char c) {
  return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
}

}  // namespace

std::optional<std::int64_t> parse_amount(std::string_view text) {
  return actors::to_number(text, 0, actors::kMaxAmount);
}

bool is_word(std::string_view text) {
  const auto fine = [](char c) { return c > ' ' && c < 0x7f; };
  return !text.empty() && text.size() <= kMaxWordBytes &&
         std::all_of(text.begin(), text.end(), fine);
}

bool is_address(std::string_view text) {
  if (!is_word(text)) return false;
  if (text.contains(':')) return reactor::is_ipv6(text);
  const auto letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || is_digit(c);
  };
  const auto fine = [&](char c) { return letter(c) || c == '.' || c == '-' || c == '_'; };
  return letter(text.front()) && std::ranges::all_of(text, fine);
}

bool is_stream_id(std::string_view text) {
  const std::size_t hyphen = text.find('-');
  return hyphen != std::string_view::npos && is_number(text.substr(0, hyphen)) &&
         is_number(text.substr(hyphen + 1));
}

bool is_text(std::string_view text) {
  while (!text.empty()) {
    const std::size_t length = actors::utf8_length(text);
    if (length == 0 || is_control(text.front())) return false;
    text.remove_prefix(length);
  }
  return true;
}

}  // namespace drivers::redis
