// Reads described structs and enums (actors/base/fields.h) from the JSON that json_text.h writes.
//
// A wrong type, a number out of range, or a missing key that is not optional makes the whole value
// malformed. Unknown keys are ignored, because another version of nemuri may have written them.
// Integers only, no floats.
//
// Records that outlive an upgrade are read with from_stored_text(), for which a missing key is no
// fault.
//
// This header does not include the JSON library, which takes seconds to compile. Include
// <nlohmann/json.hpp> only where you work with a tree.
#pragma once

#include <algorithm>
#include <concepts>
#include <set>
#include <span>

#include "actors/base/json_text.h"

namespace actors {

/// Parses JSON. If the text is invalid, `is_discarded()` of the result is true. Use this instead of
/// Json::parse(), which takes seconds to compile in each file.
Json parse_json(std::string_view text);

/// Writes a tree as text. Use this instead of Json::dump(), which is slow to compile and throws on
/// invalid UTF-8. With a negative `indent`, the text is one line.
std::string print_json(const Json& tree, int indent = -1);

/// Returns the value as a JSON tree, for callers that read or change it.
template <class T>
auto to_json(const T& value) {
  return parse_json(json_text(value));
}

/// A value inside a ParsedJson, which must outlive it.
struct JsonValue {
  enum Type : char { other, boolean, integer, string, array, object } type = other;
  std::string_view body;
  bool is_stored = false;  ///< it is part of a stored record; see from_stored_text()
  /// The items of an array. For an object: key, value, key, value, and so on.
  std::vector<JsonValue> children() const;
};

/// Parses in linear time, into one buffer that is not much larger than the text. A Json tree would
/// be too slow and too large for a snapshot. Invalid text gives a value that nothing can read.
class ParsedJson {
 public:
  explicit ParsedJson(std::string_view text);
  JsonValue tree() const;
  /// The same, but its readers accept missing keys; see from_stored_text().
  JsonValue stored_tree() const;

 private:
  std::string buffer_;
};

class Reader {
 public:
  explicit Reader(const JsonValue& in);
  template <class T>
  Reader& operator()(const char* key, T& value);
  /// True if all requested keys were present and valid.
  bool complete() const { return ok_; }
  /// True if at least one requested key was present.
  bool found_any() const { return found_any_; }

 private:
  /// Returns the key's value. Null: the key is missing, or an earlier key was wrong.
  const JsonValue* find(const char* key, bool optional);

  bool ok_, is_stored_, found_any_ = false;
  std::vector<JsonValue> members_;
};

/// Reads `in` into `value`. Returns false if the JSON is malformed. Then do not use `value`.
template <class T>
bool from_json(const JsonValue& in, T& value);

namespace fields_detail {

// One overload for each kind of value; from_json() calls the right one. Keep code in the .cpp file
// where possible, because there are hundreds of fields, and each copy takes time to compile.
bool read(const JsonValue& in, std::int64_t& value);
bool read(const JsonValue& in, bool& value);
bool read(const JsonValue& in, std::string& value);

// Values that are written as a number.
bool from_number(std::int64_t number, reactor::Duration& value);
bool from_number(std::int64_t number, reactor::Instant& value);

template <std::integral Number>
bool from_number(std::int64_t number, Number& value) {
  value = static_cast<Number>(number);
  return std::in_range<Number>(number);
}

template <class Tag>
bool from_number(std::int64_t number, Amount<Tag>& value) {
  value.count = number;
  return number >= 0;
}

template <class T>
  requires requires(T& value) { from_number(0, value); }
bool read(const JsonValue& in, T& value) {
  std::int64_t number = 0;
  return read(in, number) && from_number(number, value);
}

// Values that are written as a text.
template <class Tag>
bool from_text(const std::string& text, Id<Tag>& id) {
  id.text = text;
  return true;
}
inline bool from_text(const std::string& text, VmId& id) {
  const auto known = VmId::parse(text);
  id = known.value_or(VmId{});
  return known.has_value();
}

std::optional<std::size_t> position(std::string_view text, std::span<const std::string_view> names);

template <Named Enum>
bool from_text(const std::string& text, Enum& value) {
  const auto found = position(text, names(Enum{}));
  if (found) value = static_cast<Enum>(*found);
  return found.has_value();
}

template <class T>
  requires requires(T& value) { from_text({}, value); }
bool read(const JsonValue& in, T& value) {
  std::string text;
  return read(in, text) && from_text(text, value);
}

template <Described T>
bool read(const JsonValue& in, T& value) {
  Reader reader{in};
  T::fields(reader, value);
  return reader.complete();
}

template <class T>
bool read(const JsonValue& in, std::optional<T>& value) {
  return from_json(in, value.emplace(T{}));  // clang 14 needs the T{}
}

template <class T>
bool read(const JsonValue& in, std::vector<T>& value) {
  if (in.type != JsonValue::array) return false;
  value.clear();
  for (const JsonValue& item : in.children()) {
    T one{};
    if (!from_json(item, one)) return false;
    value.push_back(std::move(one));
  }
  return true;
}

template <class T>
bool read(const JsonValue& in, std::set<T>& value) {
  std::vector<T> items;
  if (!read(in, items)) return false;
  value = std::set<T>(items.begin(), items.end());
  return value.size() == items.size();
}

template <class T, std::size_t N>
bool read(const JsonValue& in, std::array<T, N>& value) {
  std::vector<T> items;
  if (!read(in, items) || items.size() != N) return false;
  std::move(items.begin(), items.end(), value.begin());
  return true;
}

template <class Key, class T>
bool read(const JsonValue& in, std::map<Key, T>& value) {
  if (in.type != JsonValue::object) return false;
  const auto members = in.children();
  value.clear();
  for (std::size_t i = 0; i < members.size(); i += 2) {
    Key id{};
    T one{};
    if (!read(members[i], id) || !from_json(members[i + 1], one)) return false;
    value.emplace(std::move(id), std::move(one));
  }
  return true;
}

template <class... Held>
bool read(const JsonValue& in, std::variant<Held...>& value) {
  std::string kind;
  if (!Reader{in}("kind", kind).complete()) return false;
  return ((kind == Held::kKind && read(in, value.template emplace<Held>(Held{}))) || ...);
}

}  // namespace fields_detail

template <class T>
bool from_json(const JsonValue& in, T& value) {
  return fields_detail::read(in, value);
}

template <class T>
Reader& Reader::operator()(const char* key, T& value) {
  if constexpr (fields_detail::kOptional<T>) value.reset();
  if (const JsonValue* found = find(key, fields_detail::kOptional<T>))
    ok_ = from_json(*found, value);
  return *this;
}

/// Reads the output of json_text(). Returns false if it is malformed. Then do not use `value`.
template <class T>
bool from_json_text(std::string_view text, T& value) {
  return from_json(ParsedJson{text}.tree(), value);
}

/// Reads a record that any earlier release may have stored. That release did not know the fields
/// that came later, so a field whose key is missing keeps its default, at any depth. Returns false
/// for a wrong value, and for an object that has none of the keys. Then do not use `value`.
///
/// So a stored struct may gain fields, if each default means "as before". It must never rename a
/// key or an enumerator, or change a type. tests/cli/upgrade_test.py guards that.
template <class T>
bool from_stored_text(std::string_view text, T& value) {
  const ParsedJson parsed{text};
  const JsonValue tree = parsed.stored_tree();
  value = T{};
  if constexpr (fields_detail::Described<T>) {
    Reader reader{tree};
    T::fields(reader, value);
    return reader.complete() && reader.found_any();
  } else {
    return from_json(tree, value);
  }
}

}  // namespace actors
