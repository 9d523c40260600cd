#include "drivers/config/setting.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "drivers/config/wake_methods.h"
#include "reactor/overloaded.h"

namespace drivers::config {

namespace {

std::string listed(const std::vector<std::string>& words) {
  return fmt::format("[{}]", fmt::join(words, ", "));
}

std::string range_of(const Number& to) {
  std::string out = to.or_zero ? show_quantity(0, to.measure) + " or " : std::string{};
  return out + show_quantity(to.min, to.measure) + ".." + show_quantity(to.max, to.measure);
}

void store(const Number& to, std::int64_t number) {
  std::visit(
      reactor::Overloaded{[&](std::int64_t* value) { *value = number; },
                          [&](reactor::Duration* value) { *value = reactor::Duration{number}; },
                          [&](actors::Kib* value) { value->count = number; }},
      to.value);
}

std::int64_t stored(const Number& from) {
  return std::visit(
      reactor::Overloaded{[](const std::int64_t* value) { return *value; },
                          [](const reactor::Duration* value) { return value->count(); },
                          [](const actors::Kib* value) { return value->count; }},
      from.value);
}

std::optional<std::string> put(const Number& to, const std::string& text) {
  const auto parsed = parse_quantity(text, to.measure);
  if (const auto* fault = std::get_if<std::string>(&parsed)) return *fault;
  const std::int64_t number = std::get<std::int64_t>(parsed);
  const bool off = to.or_zero && number == 0;
  if (!off && (number < to.min || number > to.max))
    return text + " is out of range; allowed: " + range_of(to);
  store(to, number);
  return {};
}

std::optional<std::string> put(const TimeOrAuto& to, const std::string& text) {
  reactor::Duration time{};
  if (text == "auto") return to.value->reset(), std::nullopt;
  if (auto fault = put(to.of(time), text)) return *fault + "; or write auto";
  *to.value = time;
  return {};
}

std::optional<std::string> put(const NumberOrAuto& to, const std::string& text) {
  std::int64_t number = 0;
  if (text == "auto") return to.value->reset(), std::nullopt;
  if (auto fault = put(Number{&number, Measure::count, to.min, to.max}, text))
    return *fault + "; or write auto";
  *to.value = number;
  return {};
}

std::optional<std::string> put(const Flag& to, const std::string& text) {
  // YAML also knows yes, no, on and off.
  if (!YAML::convert<bool>::decode(YAML::Node{text}, *to.value))
    return "'" + text + "' is neither true nor false";
  return {};
}

std::optional<std::string> put(const Choice& to, const std::string& text) {
  if (std::ranges::find(to.words, text) == to.words.end())
    return fmt::format("'{}' is not known here; choose one of: {}", text,
                       fmt::join(to.words, ", "));
  to.set(text);
  return {};
}

std::optional<std::string> put(const Text& to, const std::string& text) {
  if (auto fault = to.fault(text)) return fault;
  *to.value = text;
  return {};
}

template <class List>
std::optional<std::string> put(const List&, const std::string&) {
  return "is a list";
}

}  // namespace

std::optional<std::string> assign(const Setting& setting, const std::string& text) {
  return std::visit([&](const auto& slot) { return put(slot, text); }, setting.slot);
}

std::string show(const Setting& setting) {
  return std::visit(
      reactor::Overloaded{
          [](const Number& from) { return show_quantity(stored(from), from.measure); },
          [](const NumberOrAuto& from) {
            return *from.value ? std::to_string(**from.value) : std::string{"auto"};
          },
          [](const TimeOrAuto& from) {
            return *from.value ? show_quantity((*from.value)->count(), Measure::milliseconds)
                               : std::string{"auto"};
          },
          [](const Flag& from) { return std::string{*from.value ? "true" : "false"}; },
          [](const Choice& from) { return from.get(); },
          [](const Text& from) { return from.value->empty() ? "\"\"" : *from.value; },
          [](const Names& from) { return listed(*from.value); },
          [](const Command& from) { return listed(*from.value); },
          [](const WakeMethods& from) {
            std::vector<std::string> methods;
            for (const WakeMethodSettings& method : *from.value)
              methods.push_back(show(method));
            return listed(methods);
          }},
      setting.slot);
}

std::string allowed(const Setting& setting) {
  return std::visit(
      reactor::Overloaded{
          [](const Number& to) { return range_of(to); },
          [](const NumberOrAuto& to) { return fmt::format("auto or {}..{}", to.min, to.max); },
          [](const TimeOrAuto& to) {
            reactor::Duration any{};
            return "auto, " + range_of(to.of(any));
          },
          [](const Choice& to) { return fmt::format("{}", fmt::join(to.words, ", ")); },
          [](const auto&) { return std::string{}; }},
      setting.slot);
}

bool is_list(const Setting& setting) {
  return std::holds_alternative<Names>(setting.slot) ||
         std::holds_alternative<Command>(setting.slot) ||
         std::holds_alternative<WakeMethods>(setting.slot);
}

std::string expected(const Setting& setting) {
  using std::string;
  return std::visit(
      reactor::Overloaded{
          [](const Number& to) { return string{expected(to.measure)}; },
          [](const NumberOrAuto&) { return string{"a number, or auto"}; },
          [](const TimeOrAuto&) { return string{"a time, such as 12h, or auto"}; },
          [](const Flag&) { return string{"true or false"}; },
          [](const Choice& to) { return fmt::format("one of: {}", fmt::join(to.words, ", ")); },
          [](const Text&) { return string{"a text"}; },
          [](const Names&) { return string{"a list of names, such as [db1, db2]"}; },
          [](const Command&) { return string{"an argument list, such as [/bin/x, -v]"}; },
          [](const WakeMethods&) {
            return string{"a list of wake methods, such as - exec: [argument, ...]"};
          }},
      setting.slot);
}

}  // namespace drivers::config
