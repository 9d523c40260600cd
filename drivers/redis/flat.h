// Writes a struct as the fields of a Redis hash or stream entry, and reads it back. It uses the
// struct's `fields()` (actors/base/json.h). Lists and nested structs become one field with JSON.
//
// A field that is missing, too long or out of range is an error, and the error names the field.
// Agents and controllers of different versions can work together: unknown fields are ignored, and
// so are optional structs that cannot be parsed.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/redis/text.h"
#include "drivers/redis/value.h"
#include "reactor/result.h"

namespace drivers::redis {

inline constexpr std::size_t kMaxFields = 100;
/// Most bytes of one field.
template <class T>
inline constexpr std::size_t kMax = 4'096;
template <class T>
inline constexpr std::size_t kMax<std::vector<T>> = 4 << 20;

class FlatWriter {
 public:
  template <class T>
  FlatWriter& operator()(const char* key, const T& value) {
    if constexpr (actors::fields_detail::kOptional<T>) {
      if (value) (*this)(key, *value);
    } else {
      out_.emplace_back(key, text_of(value));
    }
    return *this;
  }
  Fields take() && { return std::move(out_); }

 private:
  // Ids, texts and enumerators are written as plain text, everything else as JSON.
  template <class Tag>
  static std::string text_of(const actors::Id<Tag>& id) {
    return id.text;
  }
  static std::string text_of(const actors::VmId& id) { return id.text(); }
  static std::string text_of(const std::string& text) { return text; }
  template <actors::fields_detail::Named Enum>
  static std::string text_of(const Enum& value) {
    return std::string{actors::name_of(value)};
  }
  template <class T>
  static std::string text_of(const T& value) {
    return actors::json_text(value);
  }

  Fields out_;
};

class FlatReader {
 public:
  /// `in`: an array of field, text, field, text...
  explicit FlatReader(const Value& in) : in_(in.items) {
    if (in_.size() % 2 != 0 || in_.size() > 2 * kMaxFields)
      fault("number of fields and texts", std::to_string(in_.size()));
  }

  template <class T>
  FlatReader& operator()(const char* key, T& value) {
    const std::string* text = fault_.empty() ? find(key) : nullptr;
    if (text == nullptr) {
      if (!actors::fields_detail::kOptional<T>) fault(key, "missing");
    } else if (text->size() > kMax<T>) {
      fault(key, "too long: " + std::to_string(text->size()) + " bytes");
    } else if (!read(*text, value)) {
      fault(key, "not understood: " + actors::in_quotes(text->substr(0, 100)));
    }
    return *this;
  }

  /// The first error, with the name of its field. Empty: no error.
  std::string complete() { return std::move(fault_); }

 private:
  const std::string* find(std::string_view key) const {
    for (std::size_t i = 0; i + 1 < in_.size(); i += 2)
      if (in_[i].text == key) return &in_[i + 1].text;
    return nullptr;
  }

  void fault(const char* key, const std::string& what) {
    if (fault_.empty()) fault_ = std::string{key} + ": " + what;
  }

  // One function for each kind of value. The last one is for numbers.
  template <class T>
  static bool read(const std::string& text, std::optional<T>& value) {
    const bool good = read(text, value.emplace());
    if (good || !actors::fields_detail::Described<T>) return good;
    value.reset();
    return true;
  }
  template <class Tag>
  static bool read(const std::string& text, actors::Id<Tag>& value) {
    value.text = text;
    return is_word(text);
  }
  static bool read(const std::string& text, actors::VmId& value) {
    return actors::fields_detail::from_text(text, value);
  }
  static bool read(const std::string& text, std::string& value) {
    value = text;
    return is_text(text);
  }
  template <actors::fields_detail::Named Enum>
  static bool read(const std::string& text, Enum& value) {
    return actors::fields_detail::from_text(text, value);
  }
  template <actors::fields_detail::Described T>
  static bool read(const std::string& text, T& value) {
    return read_json(text, value);
  }
  template <class T>
  static bool read(const std::string& text, std::vector<T>& value) {
    return read_json(text, value);
  }
  template <class T>
  static bool read(const std::string& text, T& value) {
    const auto amount = parse_amount(text);
    return amount && actors::fields_detail::from_number(*amount, value);
  }

  template <class T>
  static bool read_json(const std::string& text, T& value) {
    return actors::is_small_json(text) && actors::from_json_text(text, value);
  }

  const std::vector<Value>& in_;
  std::string fault_;
};

template <class T>
Fields flatten(const T& value) {
  FlatWriter writer;
  T::fields(writer, value);
  return std::move(writer).take();
}

/// Reads what flatten() wrote. Errors: malformed, with `what` and the name of the field.
template <class T>
reactor::Result<T> unflatten(const Value& in, std::string_view what) {
  FlatReader reader{in};
  T value{};
  T::fields(reader, value);
  const std::string fault = reader.complete();
  if (fault.empty()) return value;
  return reactor::Error{reactor::Errc::malformed, std::string{what} + ": " + fault};
}

}  // namespace drivers::redis
