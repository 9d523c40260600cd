#include "actors/base/json_text.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"

namespace actors {

namespace {

bool plain(char c) {
  return c >= ' ' && c < 0x7F && c != '"' && c != '\\';
}

// In the buffer of a ParsedJson, each value is its type, the length of its body, and the body.
using BodyLength = std::uint32_t;
constexpr std::size_t kValueHeader = 1 + sizeof(BodyLength);

JsonValue first_value(std::string_view buffer) {
  BodyLength length = 0;
  std::memcpy(&length, &buffer[1], sizeof length);
  return {static_cast<JsonValue::Type>(buffer[0]), buffer.substr(kValueHeader, length)};
}

/// Fills that buffer from the events of the library's SAX parser.
struct SaxHandler {
  std::string& out;
  std::vector<std::size_t> bodies{};  ///< where the bodies of the unfinished values begin

  bool begin(JsonValue::Type type, std::string_view body = {}) {
    bodies.push_back(out.append(kValueHeader, type).size());
    out += body;
    return out.size() <= UINT32_MAX;
  }
  bool end() {
    const auto length = static_cast<BodyLength>(out.size() - bodies.back());
    std::memcpy(&out[bodies.back() - sizeof length], &length, sizeof length);
    bodies.pop_back();
    return true;
  }

  bool null() { return begin(JsonValue::other) && end(); }
  bool boolean(bool value) { return begin(JsonValue::boolean, value ? "1" : "") && end(); }
  bool number_integer(auto n) { return begin(JsonValue::integer, std::to_string(n)) && end(); }
  bool number_unsigned(std::uint64_t n) { return number_integer(n); }
  bool number_float(const auto&...) { return null(); }
  bool binary(const auto&) { return null(); }
  bool string(const std::string& text) { return begin(JsonValue::string, text) && end(); }
  bool key(const std::string& text) { return string(text); }
  bool start_object(std::size_t) { return begin(JsonValue::object); }
  bool end_object() { return end(); }
  bool start_array(std::size_t) { return begin(JsonValue::array); }
  bool end_array() { return end(); }
  static bool parse_error(const auto&...) { return false; }
};

}  // namespace

Json parse_json(std::string_view text) {
  return Json::parse(text, nullptr, false);
}

std::string print_json(const Json& tree, int indent) {
  return tree.dump(indent, ' ', false, Json::error_handler_t::replace);
}

ParsedJson::ParsedJson(std::string_view text) {
  buffer_.reserve(2 * text.size());  // growing would copy it; unused pages cost nothing
  SaxHandler handler{buffer_};
  if (!Json::sax_parse(text, &handler)) buffer_.assign(kValueHeader, JsonValue::other);
}

JsonValue ParsedJson::tree() const {
  return first_value(buffer_);
}

JsonValue ParsedJson::stored_tree() const {
  JsonValue out = tree();
  out.is_stored = true;
  return out;
}

std::vector<JsonValue> JsonValue::children() const {
  std::vector<JsonValue> out;
  if (type != array && type != object) return out;
  for (std::size_t at = 0; at < body.size(); at += kValueHeader + out.back().body.size()) {
    out.push_back(first_value(body.substr(at)));
    out.back().is_stored = is_stored;
  }
  return out;
}

// Nearly all text needs no escapes. The JSON library escapes the rest.
void append_quoted(std::string& out, std::string_view text) {
  if (!std::ranges::all_of(text, plain)) {
    out += print_json(Json(text));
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

Reader::Reader(const JsonValue& in)
    : ok_(in.type == JsonValue::object), is_stored_(in.is_stored), members_(in.children()) {}

const JsonValue* Reader::find(const char* key, bool optional) {
  if (!ok_) return nullptr;
  const std::string_view wanted{key};
  for (std::size_t end = members_.size(); end > 0; end -= 2) {  // the last of equal keys counts
    if (members_[end - 2].body != wanted) continue;
    found_any_ = true;
    return &members_[end - 1];
  }
  ok_ = optional || is_stored_;
  return nullptr;
}

namespace fields_detail {

void append(std::string& out, std::int64_t value) {
  std::array<char, 24> digits{};
  out.append(digits.begin(), std::to_chars(digits.begin(), digits.end(), value).ptr);
}

bool read(const JsonValue& in, std::int64_t& value) {
  if (in.type != JsonValue::integer) return false;
  const auto parsed = std::from_chars(in.body.data(), in.body.data() + in.body.size(), value);
  return parsed.ec == std::errc{} && -kMaxAmount <= value && value <= kMaxAmount;
}

bool read(const JsonValue& in, bool& value) {
  value = !in.body.empty();
  return in.type == JsonValue::boolean;
}

bool read(const JsonValue& in, std::string& value) {
  if (in.type == JsonValue::string) value = in.body;
  return in.type == JsonValue::string;
}

bool from_number(std::int64_t number, reactor::Duration& value) {
  value = reactor::Duration{number};
  return true;
}

bool from_number(std::int64_t number, reactor::Instant& value) {
  value = reactor::Instant{reactor::Duration{number}};
  return true;
}

std::optional<std::size_t> position(std::string_view text,
                                    std::span<const std::string_view> names) {
  const auto found = std::ranges::find(names, text);
  if (found == names.end()) return std::nullopt;
  return found - names.begin();
}

}  // namespace fields_detail

}  // namespace actors
