// Reads described structs and enums (actors/ports/fields.h) from the JSON that json_text.h writes.
//
// A wrong type, a number out of range, or a missing key that is not optional makes the whole value
// malformed. Unknown keys are ignored, because another version of nemuri may have written them.
// Integers only, no floats.
#pragma once

#include <concepts>
#include <nlohmann/json.hpp>
#include <span>

#include "actors/ports/json_text.h"

namespace actors {

/// Parses JSON. If the text is invalid, `is_discarded()` of the result is true. Use this instead of
/// Json::parse(), which takes seconds to compile in each file.
Json parse_json(std::string_view text);

/// Returns the value as a JSON tree, for callers that read or change it.
template <class T>
Json to_json(const T& value) {
  return parse_json(json_text(value));
}

class Reader {
 public:
  explicit Reader(const Json& in) : in_(in), ok_(in.is_object()) {}
  template <class T>
  Reader& operator()(const char* key, T& value);
  /// True if all requested keys were present and valid.
  bool complete() const { return ok_; }

 private:
  /// Returns null if the key is missing, or if an earlier key was wrong.
  const Json* find(const char* key, bool optional);

  const Json& in_;
  bool ok_;
};

/// Returns false if the JSON is malformed. Then do not use `value`.
template <class T>
bool from_json(const Json& in, T& value);

namespace fields_detail {

// One overload for each kind of value; from_json() calls the right one. Nothing here is inline that
// can be in a .cpp file, because there are hundreds of fields, and each copy takes time to compile.
bool read(const Json& in, std::int64_t& value);
bool read(const Json& in, bool& value);
bool read(const Json& in, std::string& value);
bool read(const Json& in, reactor::Duration& value);
bool read(const Json& in, reactor::Instant& value);
/// Returns the position of the text `in` among `names`.
std::optional<std::size_t> position(const Json& in, std::span<const std::string_view> names);

template <std::integral Number>
bool read(const Json& in, Number& value) {
  std::int64_t number = 0;
  if (!read(in, number) || !std::in_range<Number>(number)) return false;
  value = static_cast<Number>(number);
  return true;
}

template <class Tag>
bool read(const Json& in, Amount<Tag>& value) {
  return read(in, value.count) && value.count >= 0;
}

template <class Tag>
bool read_id(const std::string& text, Id<Tag>& id) {
  id.text = text;
  return true;
}
inline bool read_id(const std::string& text, VmId& id) {
  const auto known = VmId::parse(text);
  id = known.value_or(VmId{});
  return known.has_value();
}

template <class AnyId>
requires requires(AnyId& id) {
  read_id({}, id);
}
bool read(const Json& in, AnyId& value) {
  std::string text;
  return read(in, text) && read_id(text, value);
}

template <Named Enum>
bool read(const Json& in, Enum& value) {
  const auto found = position(in, names(Enum{}));
  if (found) value = static_cast<Enum>(*found);
  return found.has_value();
}

template <Described T>
bool read(const Json& in, T& value) {
  Reader reader{in};
  T::fields(reader, value);
  return reader.complete();
}

template <class T>
bool read(const Json& in, std::optional<T>& value) {
  return from_json(in, value.emplace(T{}));  // clang 14 needs the T{}
}

template <class T>
bool read(const Json& in, std::vector<T>& value) {
  if (!in.is_array()) return false;
  value.clear();
  for (const Json& item : *in.get_ptr<const Json::array_t*>()) {
    T one{};
    if (!from_json(item, one)) return false;
    value.push_back(std::move(one));
  }
  return true;
}

template <class Key, class T>
bool read(const Json& in, std::map<Key, T>& value) {
  if (!in.is_object()) return false;
  value.clear();
  for (const auto& [key, item] : *in.get_ptr<const Json::object_t*>()) {
    Key id{};
    T one{};
    if (!read_id(key, id) || !from_json(item, one)) return false;
    value.emplace(std::move(id), std::move(one));
  }
  return true;
}

template <class... Held>
bool read(const Json& in, std::variant<Held...>& value) {
  std::string kind;
  if (!Reader{in}("kind", kind).complete()) return false;
  return ((kind == Held::kKind && read(in, value.template emplace<Held>(Held{}))) || ...);
}

}  // namespace fields_detail

template <class T>
bool from_json(const Json& in, T& value) {
  return fields_detail::read(in, value);
}

template <class T>
Reader& Reader::operator()(const char* key, T& value) {
  if constexpr (fields_detail::kOptional<T>) value.reset();
  if (const Json* found = find(key, fields_detail::kOptional<T>)) ok_ = from_json(*found, value);
  return *this;
}

/// Parses the output of json_text(). Errors: malformed, naming `what`.
template <class T>
reactor::Result<T> parse(std::string_view text, std::string_view what) {
  const Json in = parse_json(text);
  T value{};
  if (!in.is_discarded() && from_json(in, value)) return value;
  return reactor::Error{reactor::Errc::malformed,
                        std::string{what} + " does not parse: " + std::string{text.substr(0, 200)}};
}

}  // namespace actors
