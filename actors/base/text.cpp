#include "actors/base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>

namespace actors {

namespace {

unsigned byte_of(std::string_view text, std::size_t i) {
  return i < text.size() ? static_cast<unsigned char>(text[i]) : 0U;
}

// Decodes a valid sequence of two to four bytes.
unsigned code_of(std::string_view sequence) {
  unsigned code = byte_of(sequence, 0) & (0x7FU >> sequence.size());
  for (std::size_t i = 1; i < sequence.size(); ++i)
    code = code << 6U | (byte_of(sequence, i) & 0x3FU);
  return code;
}

// True for C1 controls, direction marks, line separators, zero-width characters and invisible tags.
bool is_mark(unsigned code) {
  return (code >= 0x80 && code < 0xA0) || code == 0x061C || (code >= 0x200B && code <= 0x200F) ||
         (code >= 0x2028 && code <= 0x202E) || (code >= 0x2060 && code <= 0x206F) ||
         code == 0xFEFF || (code >= 0xE0000 && code <= 0xE007F);
}

std::string shown(std::string_view sequence) {
  const unsigned first = byte_of(sequence, 0);
  if (first == '\n' || first == '\r' || first == '\t') return " ";
  if (first < ' ' || first == 0x7F) return fmt::format("\\x{:02x}", first);
  if (sequence.size() > 1 && is_mark(code_of(sequence)))
    return fmt::format("\\u{:04x}", code_of(sequence));
  return std::string{sequence};
}

bool is_plain(char c) {
  return c >= ' ' && c < 0x7F;
}

}  // namespace

// Unicode §3.9, table 3-7.
std::size_t utf8_length(std::string_view text) {
  const auto follows = [&](std::size_t i) { return (byte_of(text, i) & 0xC0U) == 0x80U; };
  const unsigned first = byte_of(text, 0), second = byte_of(text, 1);
  if (text.empty()) return 0;
  if (first < 0x80) return 1;
  if (first >= 0xC2 && first <= 0xDF) return follows(1) ? 2 : 0;
  if (!follows(1) || !follows(2)) return 0;
  if (first == 0xE0) return second >= 0xA0 ? 3 : 0;
  if (first == 0xED) return second <= 0x9F ? 3 : 0;
  if (first >= 0xE1 && first <= 0xEF) return 3;
  if (!follows(3)) return 0;
  if (first == 0xF0) return second >= 0x90 ? 4 : 0;
  if (first == 0xF4) return second <= 0x8F ? 4 : 0;
  return first >= 0xF1 && first <= 0xF3 ? 4 : 0;
}

std::string clean(std::string_view text, std::size_t max) {
  if (text.size() <= max && std::ranges::all_of(text, is_plain)) return std::string{text};
  constexpr std::string_view kMore = "...";
  std::string out;
  std::size_t cut = 0;  // where "..." would still fit
  while (!text.empty()) {
    const std::size_t length = utf8_length(text);
    const std::string next =
        length == 0 ? fmt::format("\\x{:02x}", byte_of(text, 0)) : shown(text.substr(0, length));
    if (out.size() + next.size() > max) return out.substr(0, cut).append(kMore);
    out += next;
    if (out.size() + kMore.size() <= max) cut = out.size();
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

std::string in_quotes(std::string_view text) {
  constexpr std::size_t kMax = 700;  // the whole message is cut, too, and must keep both quotes
  std::string out = clean(text, kMax);
  std::ranges::replace(out, '"', '\'');
  return '"' + out + '"';
}

std::string as_name(std::string_view name) {
  const auto in_word = [](char c) {
    return is_plain(c) && c != ' ' && c != '"' && c != '`';
  };  // ASCII only, because Unicode has more kinds of spaces
  const bool one_word = !name.empty() && std::ranges::all_of(name, in_word);
  // Short enough that a message with several names is not cut between two quotes.
  const std::string cut = clean_name(name);
  return one_word ? cut : in_quotes(cut);
}

std::string shell_word(std::string_view text) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/:._+@%=,-";
  if (!text.empty() && text.find_first_not_of(kPlain) == text.npos) return std::string{text};
  std::string out = "'";
  for (const char c : text)
    out += c == '\'' ? std::string{"'\\''"} : std::string{c};
  return out + "'";
}

std::string vm_word(std::string_view name, const VmId& vm) {
  // libvirt also reads a UUID without its dashes.
  const bool like_uuid =
      name.size() >= 32 && name.find_first_not_of("0123456789abcdefABCDEF-") == name.npos;
  // virsh reads a number as the id of a running VM.
  const bool like_id = name.find_first_not_of("+0123456789") == name.npos;
  const bool is_safe = shell_word(name) == name && !name.starts_with('-') && !like_uuid && !like_id;
  return is_safe ? std::string{name} : vm.text();
}

std::string cores_text(Mcores cpu) {
  return fmt::format("{}.{:02}", cpu.count / 1'000, cpu.count % 1'000 / 10);
}

std::optional<std::int64_t> to_number(std::string_view text, std::int64_t min, std::int64_t max) {
  std::int64_t number = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  const bool is_number = error == std::errc{} && stop == end && text.front() != '-';
  return is_number && number >= min && number <= max ? std::optional{number} : std::nullopt;
}

// Counts keys by the colons outside of strings, and values by the commas and opening brackets. A
// backslash always skips the next character, because valid JSON has backslashes only in strings.
// Control characters count as values, too, because the parser formats each one for its error text.
// `copies` assumes the worst case: each new key makes the parser copy the object's earlier values.
bool is_small_json(std::string_view text) {
  constexpr std::size_t kDeepest = 8, kMaxKeys = 100, kMaxValues = 100'000, kMaxCopies = 200'000;
  struct Level {
    std::size_t keys = 0, values_before = 0;
  };
  std::array<Level, kDeepest + 1> levels{};
  std::size_t depth = 0, values = 0, copies = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') in_string = !in_string;
    if (in_string) continue;
    if (c == '{' || c == '[') {
      if (++depth > kDeepest) return false;
      levels[depth] = {.keys = 0, .values_before = ++values};
    }
    if ((c == '}' || c == ']') && depth > 0) --depth;
    if (c == ',' || static_cast<unsigned char>(c) < ' ') ++values;
    if (c == ':') copies += values - levels[depth].values_before;
    if (c == ':' && ++levels[depth].keys > kMaxKeys) return false;
  }
  return values <= kMaxValues && copies <= kMaxCopies;
}

std::string age_text(reactor::Duration age) {
  const std::int64_t ms = age.count();
  if (ms < 60'000) return fmt::format("{}.{}s", ms / 1000, ms % 1000 / 100);
  if (ms < 3'600'000) return fmt::format("{}m {}s", ms / 60'000, ms / 1000 % 60);
  return fmt::format("{}h {}m", ms / 3'600'000, ms / 60'000 % 60);
}

}  // namespace actors
