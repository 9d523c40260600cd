// One setting: its key, where its value is stored, and which values are allowed.
//
// A Setting points into the struct that it fills. So each struct needs its own table (table.h),
// which must not outlive it.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/base/fields.h"
#include "drivers/config/quantity.h"
#include "drivers/settings.h"

namespace drivers::config {

/// A number from `min` to `max`. Both limits are in the unit of `measure`.
struct Number {
  std::variant<std::int64_t*, reactor::Duration*, actors::Kib*> value;
  Measure measure = Measure::count;
  std::int64_t min = 0, max = 0;
  bool or_zero = false;  ///< 0 is also allowed, and means off
};

/// A number within min..max, or `auto` (none).
struct NumberOrAuto {
  std::optional<std::int64_t>* value;
  std::int64_t min = 0, max = 0;
};

/// A time within the limits (in ms), 0s, or `auto` (none).
struct TimeOrAuto {
  std::optional<reactor::Duration>* value;
  std::int64_t min = 0, max = 0;
  Number of(reactor::Duration& time) const {
    return {&time, Measure::milliseconds, min, max, true};
  }
};

struct Flag {
  bool* value;
};

/// One word of several.
struct Choice {
  std::vector<std::string> words;
  std::function<std::string()> get;
  std::function<void(const std::string&)> set;
};

/// Text; `fault` returns what is wrong with it, or nothing.
struct Text {
  std::string* value;
  std::optional<std::string> (*fault)(const std::string&);
};

/// A list of unique, non-empty texts.
struct Names {
  std::vector<std::string>* value;
  std::optional<std::string> (*fault)(const std::string&) = nullptr;  ///< of one text
};

/// An argument list that is run without a shell.
struct Command {
  std::vector<std::string>* value;
};

/// Wake methods. Each is a map with one key, which names its kind.
struct WakeMethods {
  std::vector<WakeMethodSettings>* value;
};

enum class Takes { effect_at_once, restart };

struct Setting {
  std::string key;
  std::variant<Number, NumberOrAuto, TimeOrAuto, Flag, Choice, Text, Names, Command, WakeMethods>
      slot;
  std::string_view help{};  ///< its text in docs/settings.md; empty: it is not listed there
  Takes takes = Takes::effect_at_once;
};
using Table = std::vector<Setting>;

template <class Enum>
Choice choice_of(Enum& value) {
  Choice out;
  for (const std::string_view name : names(Enum{}))
    out.words.emplace_back(name);
  out.get = [&value] { return std::string{actors::name_of(value)}; };
  out.set = [&value](const std::string& word) {
    const auto all = names(Enum{});
    value = static_cast<Enum>(std::ranges::find(all, word) - all.begin());
  };
  return out;
}

/// Sets the value from text. Returns what is wrong with it, if anything.
std::optional<std::string> assign(const Setting& setting, const std::string& text);

/// The value as text for conf.yaml.
std::string show(const Setting& setting);

/// The range or the choices, such as "2s..10m". Empty for other kinds of settings.
std::string allowed(const Setting& setting);

/// True if the value is a list.
bool is_list(const Setting& setting);

/// Describes the allowed values: "a time such as 500ms, 10s, 5m or 1h".
std::string expected(const Setting& setting);

}  // namespace drivers::config
