// Writes described structs and enums (actors/base/fields.h) as JSON text, without building a tree.
//
// Keys appear in the order of `fields()`. Invalid UTF-8 in texts from outside becomes U+FFFD, both
// live and in a replay. Integers only, no floats. json.h reads the text back.
#pragma once

#include <concepts>
#include <map>
#include <string>

#include "actors/base/fields.h"

namespace actors {

namespace fields_detail {

struct AnyArchive {
  template <class T>
  AnyArchive& operator()(const char*, T&) {
    return *this;
  }
};

template <class T>
concept Described = requires(AnyArchive& archive, T& value) { T::fields(archive, value); };

template <class T>
inline constexpr bool kOptional = false;
template <class T>
inline constexpr bool kOptional<std::optional<T>> = true;

template <class Tag>
const std::string& id_text(const Id<Tag>& id) {
  return id.text;
}
inline std::string_view id_text(const std::same_as<std::string> auto& key) {
  return key;
}
inline std::string id_text(const VmId& id) {
  return id.text();
}

}  // namespace fields_detail

/// Appends the text as a JSON string, with quotes and escapes.
void append_quoted(std::string& out, std::string_view text);

template <class T>
void append_json(std::string& out, const T& value);

template <class T>
std::string json_text(const T& value) {
  std::string out;
  append_json(out, value);
  return out;
}

/// Writes an object key by key; it may be given several structs, one after the other.
class Writer {
 public:
  explicit Writer(std::string& out);

  template <class T>
  Writer& operator()(std::string_view key, const T& value) {
    if constexpr (fields_detail::kOptional<T>) {
      if (value) (*this)(key, *value);
    } else {
      begin(key);
      append_json(out_, value);
    }
    return *this;
  }
  void end();

 private:
  void begin(std::string_view key);

  std::string& out_;
};

namespace fields_detail {

// One overload for each kind of value; append_json() calls the right one. No floats.
void append(std::string& out, std::int64_t value);

template <std::integral Number>
void append(std::string& out, Number value) {
  static_assert(sizeof value <= sizeof(std::int64_t));
  append(out, static_cast<std::int64_t>(value));
}

inline void append(std::string& out, bool value) {
  out += value ? "true" : "false";
}

template <std::convertible_to<std::string_view> Text>
void append(std::string& out, const Text& value) {
  append_quoted(out, value);
}

template <class AnyId>
  requires(!std::same_as<AnyId, std::string> && requires(const AnyId& id) { id_text(id); })
void append(std::string& out, const AnyId& value) {
  append_quoted(out, id_text(value));
}

template <class Tag>
void append(std::string& out, const Amount<Tag>& value) {
  append(out, value.count);
}

inline void append(std::string& out, reactor::Duration value) {
  append(out, value.count());
}

inline void append(std::string& out, reactor::Instant value) {
  append(out, value.time_since_epoch());
}

template <Named Enum>
void append(std::string& out, Enum value) {
  append_quoted(out, name_of(value));
}

template <Described T>
void append(std::string& out, const T& value) {
  Writer writer{out};
  T::fields(writer, value);
  writer.end();
}

template <class List>  // a vector, a set or an array
  requires(!std::convertible_to<List, std::string_view> && !Described<List> &&
           requires(List list) { list.begin(); })
void append(std::string& out, const List& list) {
  out += '[';
  for (const auto& item : list) {
    if (out.back() != '[') out += ',';
    append_json(out, item);
  }
  out += ']';
}

template <class Key, class T>
void append(std::string& out, const std::map<Key, T>& map) {
  Writer writer{out};
  for (const auto& [key, item] : map)
    writer(id_text(key), item);
  writer.end();
}

template <class... Kinds>
void append(std::string& out, const std::variant<Kinds...>& value) {
  Writer writer{out};
  std::visit(
      [&]<class Held>(const Held& held) {
        writer("kind", Held::kKind);
        Held::fields(writer, held);
      },
      value);
  writer.end();
}

}  // namespace fields_detail

template <class T>
void append_json(std::string& out, const T& value) {
  fields_detail::append(out, value);
}

}  // namespace actors
