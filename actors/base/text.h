// Cleans texts from outside: from hosts, guests, libvirt, QEMU and BMCs. They end up on terminals
// and in JSON. So nemuri cleans them when they come in, and quotes them when it repeats them.
#pragma once

#include <concepts>
#include <cstddef>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "actors/base/ids.h"
#include "actors/base/json_text.h"
#include "actors/base/units.h"

namespace actors {

/// The length of the UTF-8 sequence at the start of `text`; 0: there is no valid sequence.
std::size_t utf8_length(std::string_view text);

/// Makes a text safe to show. Control characters, escape sequences, direction marks and invalid
/// UTF-8 are escaped ("\x1b", "\u202e"). Line ends become spaces. The result is cut after `max`
/// bytes. Cleaning a clean text changes nothing.
std::string clean(std::string_view text, std::size_t max = 1'000);

/// Cleans a VM's name and cuts it after 255 bytes, because each tail line repeats it. A real name
/// is also a file name, so it always fits.
inline std::string clean_name(std::string_view name) {
  return clean(name, 255);
}

/// Quotes a text from outside for use in a message. The text cannot close the quotes.
std::string in_quotes(std::string_view text);

/// Formats a name for a message: in quotes unless it is one word of ASCII. Not for commands.
std::string as_name(std::string_view name);
/// The same for a VM. If its name looks like a UUID, returns its own UUID, because a command would
/// take that name for another VM.
inline std::string shown_name(std::string_view name, const VmId& vm) {
  return VmId::parse(name) ? vm.text() : as_name(name);
}

/// Quotes a word of a command if the shell needs it. Use it for every command that nemuri prints,
/// because people paste them into a shell.
std::string shell_word(std::string_view text);

/// Names a VM in a command. Uses the UUID unless the name is a plain word, because a host could
/// choose a name that reads like advice from nemuri, or like an option.
std::string vm_word(std::string_view name, const VmId& vm);

/// Formats a time in few characters: "1m 5s", "20.1s".
std::string age_text(reactor::Duration age);

/// Formats CPU as cores, without the unit: "0.65".
std::string cores_text(Mcores cpu);

/// Parses a decimal number without a sign. None: the text contains anything else, or the number is
/// not between `min` and `max`.
std::optional<std::int64_t> to_number(std::string_view text, std::int64_t min = 0,
                                      std::int64_t max = std::numeric_limits<std::int64_t>::max());

/// True if the JSON has few keys in each object, is not deep, and has not too many values. Check
/// this before you parse. For each new key of an object, the parser compares all earlier keys, and
/// may deep-copy their values.
bool is_small_json(std::string_view text);

/// Cleans all texts in a described struct (fields.h), including its lists and nested structs.
template <class T>
void clean_texts(T& value);

/// Cleans each text field of a struct, except XML: libvirt must get that back unchanged.
struct TextCleaner {
  template <class T>
  TextCleaner& operator()(std::string_view key, T& value) {
    if (key != "xml") clean_texts(value);
    if constexpr (std::same_as<T, std::string>)
      if (key == "name") value = clean_name(value);
    return *this;
  }
};

template <class T>
void clean_texts(T& value) {
  if constexpr (std::same_as<T, std::string>) {
    value = clean(value);
  } else if constexpr (fields_detail::kOptional<T>) {
    if (value) clean_texts(*value);
  } else if constexpr (fields_detail::Described<T>) {
    TextCleaner cleaner;
    T::fields(cleaner, value);
  } else if constexpr (requires { value.push_back(value.front()); }) {
    for (auto& one : value)
      clean_texts(one);
  }
}

}  // namespace actors
