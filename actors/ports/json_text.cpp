#include "actors/ports/json_text.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>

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

std::string print_json(const Json& tree, int indent) {
  return tree.dump(indent, ' ', false, Json::error_handler_t::replace);
}

ParsedJson::ParsedJson(std::string_view text) : tree_(std::make_unique<Json>(parse_json(text))) {}

ParsedJson::~ParsedJson() = default;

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

Reader::Reader(const Json& in) : in_(in), ok_(in.is_object()) {}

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

std::optional<std::vector<const Json*>> items_of(const Json& in) {
  if (!in.is_array()) return std::nullopt;
  std::vector<const Json*> out;
  for (const Json& item : *in.get_ptr<const Json::array_t*>())
    out.push_back(&item);
  return out;
}

std::optional<std::vector<std::pair<std::string, const Json*>>> members_of(const Json& in) {
  if (!in.is_object()) return std::nullopt;
  std::vector<std::pair<std::string, const Json*>> out;
  for (const auto& [key, item] : *in.get_ptr<const Json::object_t*>())
    out.emplace_back(key, &item);
  return out;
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
