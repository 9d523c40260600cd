#include "actors/ports/json_text.h"

#include <algorithm>
#include <charconv>

#include "actors/ports/json.h"

namespace actors {

namespace {

bool plain(char c) {
  return c >= ' ' && c < 0x7F && c != '"' && c != '\\';
}

}  // namespace

Json parse_json(std::string_view text) {
  return Json::parse(text, nullptr, false);
}

// Nearly all text needs no escapes. The JSON library escapes the rest.
void append_quoted(std::string& out, std::string_view text) {
  if (!std::ranges::all_of(text, plain)) {
    out += Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
    return;
  }
  out += '"';
  out += text;
  out += '"';
}

Writer::Writer(std::string& out) : out_(out) {
  out_ += '{';
}

void Writer::begin(std::string_view key) {
  if (out_.back() != '{') out_ += ',';
  append_quoted(out_, key);
  out_ += ':';
}

void Writer::end() {
  out_ += '}';
}

const Json* Reader::find(const char* key, bool optional) {
  if (!ok_) return nullptr;
  const auto found = in_.find(key);
  if (found != in_.end()) return &*found;
  ok_ = optional;
  return nullptr;
}

namespace fields_detail {

void append(std::string& out, std::int64_t value) {
  std::array<char, 24> digits{};
  out.append(digits.begin(), std::to_chars(digits.begin(), digits.end(), value).ptr);
}

bool read(const Json& in, std::int64_t& value) {
  if (!in.is_number_integer()) return false;
  if (in.is_number_unsigned() && in.get<std::uint64_t>() > INT64_MAX) return false;
  value = in.get<std::int64_t>();
  return -kMostAmount <= value && value <= kMostAmount;
}

bool read(const Json& in, bool& value) {
  if (in.is_boolean()) value = in.get<bool>();
  return in.is_boolean();
}

bool read(const Json& in, std::string& value) {
  if (in.is_string()) value = in.get<std::string>();
  return in.is_string();
}

bool read(const Json& in, reactor::Duration& value) {
  std::int64_t number = 0;
  const bool good = read(in, number);
  value = reactor::Duration{number};
  return good;
}

bool read(const Json& in, reactor::Instant& value) {
  reactor::Duration since_start{};
  const bool good = read(in, since_start);
  value = reactor::Instant{since_start};
  return good;
}

std::optional<std::size_t> position(const Json& in, std::span<const std::string_view> names) {
  if (!in.is_string()) return std::nullopt;
  const auto found = std::ranges::find(names, in.get_ref<const std::string&>());
  if (found == names.end()) return std::nullopt;
  return found - names.begin();
}

}  // namespace fields_detail

}  // namespace actors
