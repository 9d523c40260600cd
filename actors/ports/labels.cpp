#include "actors/ports/labels.h"

#include <algorithm>
#include <array>

#include "actors/base/text.h"
#include "actors/ports/memory.h"

namespace actors::ports {

namespace {

using namespace std::string_view_literals;

enum class LabelValue { yes_or_no, name, memory };

struct LabelKey {
  std::string_view key;
  LabelValue value;
  std::string_view form;  ///< the correct label, for people
};

constexpr auto kLabelKeys = std::to_array<LabelKey>({
    {"manage", LabelValue::yes_or_no, "manage=no"},
    {"postcopy", LabelValue::yes_or_no, "postcopy=no"},
    {"reclaim", LabelValue::yes_or_no, "reclaim=no"},
    {"apart", LabelValue::name, "apart=NAME"},
    {"together", LabelValue::name, "together=NAME"},
    {"hosts", LabelValue::name, "hosts=NAME"},
    {"min_memory", LabelValue::memory, "min_memory=6GiB or min_memory=75%"},
});

constexpr auto kWordCharacters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"sv;

std::optional<Kib> to_memory(std::string_view value, Kib size) {
  const auto number_before = [&](std::string_view unit, std::int64_t max) {
    return value.ends_with(unit) ? to_number(value.substr(0, value.size() - unit.size()), 1, max)
                                 : std::nullopt;
  };
  if (const auto pct = number_before("%", 100)) return size * *pct / 100;
  if (const auto mib = number_before("MiB", INT32_MAX)) return kMib * *mib;
  if (const auto gib = number_before("GiB", INT16_MAX)) return kMib * (*gib << 10);
  return std::nullopt;
}

/// Keeps only letters and digits, in lower case: "Post-copy" gives "postcopy".
std::string letters_of(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (c >= 'A' && c <= 'Z') out += static_cast<char>(c - 'A' + 'a');
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) out += c;
  }
  return out;
}

/// True if one insertion, deletion, replacement or swap of neighbours makes the words equal.
bool is_one_typo_apart(std::string_view one, std::string_view other) {
  const auto same =
      static_cast<std::size_t>(std::ranges::mismatch(one, other).in1 - std::ranges::begin(one));
  one.remove_prefix(same);
  other.remove_prefix(same);
  if (one.empty() || other.empty()) return one.size() + other.size() <= 1;
  const bool swapped = one.size() > 1 && other.size() > 1 && one[0] == other[1] &&
                       one[1] == other[0] && one.substr(2) == other.substr(2);
  return swapped || one.substr(1) == other || one == other.substr(1) ||
         one.substr(1) == other.substr(1);
}

/// A label as its writer probably meant it: `nemuri.Post-copy:"off"` has "postcopy" and "off".
struct LooseLabel {
  explicit LooseLabel(std::string_view label) {
    const std::size_t separator = label.find(label.contains('=') ? '=' : ':');
    const std::string_view before = label.substr(0, separator);
    key = letters_of(before.substr(before.find_last_not_of(kWordCharacters) + 1));
    if (separator != label.npos) value = letters_of(label.substr(separator + 1));
  }

  std::string key;
  std::optional<std::string> value;
};

// A similar word may also be the owner's own label. So `manager=anna` and `costs=12` do not count.
bool is_misspelling(const LooseLabel& label, const LabelKey& known) {
  constexpr std::size_t kStem = 5;  // "manag" also finds `management=off`
  constexpr std::array kNo{"no"sv, "false"sv, "off"sv, "0"sv, "never"sv};
  const std::string key = letters_of(known.key);
  if (label.key == key) return true;
  const bool has_stem = label.key.starts_with(key.substr(0, kStem));
  const bool is_typo = label.key.starts_with(key.front()) && is_one_typo_apart(label.key, key);
  switch (known.value) {
    case LabelValue::name: return label.value && is_typo;
    case LabelValue::memory: return has_stem || is_typo;
    case LabelValue::yes_or_no: break;
  }
  const bool is_negated = label.key.starts_with("un" + key) || label.key.starts_with("no" + key);
  const bool says_no = std::ranges::count(kNo, label.value.value_or("")) > 0;
  return is_negated || (says_no && (has_stem || is_typo));
}

bool has_key(std::string_view label, const LabelKey& known) {
  return label.starts_with(known.key) && label.substr(known.key.size()).starts_with('=');
}

/// The key that the label has, or that its writer meant. Null: it is the owner's own label.
const LabelKey* key_of(std::string_view label) {
  for (const LabelKey& known : kLabelKeys)
    if (has_key(label, known)) return &known;
  const LooseLabel loose{label};
  for (const LabelKey& known : kLabelKeys)
    if (is_misspelling(loose, known)) return &known;
  return nullptr;
}

bool is_correct(std::string_view label, const LabelKey& known) {
  constexpr std::size_t kMaxBytes = 80;
  if (!has_key(label, known)) return false;
  const std::string_view value = label.substr(known.key.size() + 1);
  const auto is_in_name = [](char c) {
    return c == '.' || c == '=' || kWordCharacters.contains(c);
  };
  switch (known.value) {
    case LabelValue::yes_or_no: return value == "no" || value == "yes";
    case LabelValue::memory: return to_memory(value, {}).has_value();
    case LabelValue::name: break;
  }
  return !value.empty() && label.size() <= kMaxBytes && std::ranges::all_of(value, is_in_name);
}

}  // namespace

bool is_for_nemuri(std::string_view label) {
  return key_of(label) != nullptr;
}

bool takes_a_name(std::string_view label) {
  return std::ranges::any_of(kLabelKeys, [&](const LabelKey& known) {
    return known.value == LabelValue::name && has_key(label, known);
  });
}

bool is_faulty_label(std::string_view label) {
  const LabelKey* known = key_of(label);
  return known != nullptr && !is_correct(label, *known);
}

std::optional<std::string> fault_of_labels(const std::vector<std::string>& labels) {
  const auto label = std::ranges::find_if(labels, is_faulty_label);
  if (label == labels.end()) return std::nullopt;
  std::string out = "the label " + in_quotes(clean_name(*label)) +
                    ", which nemuri does not understand; write " +
                    std::string{key_of(*label)->form};
  if (takes_a_name(*label))
    out += ", with one short name of letters, digits and `.-_`, and a space before the next label";
  return out;
}

Kib minimum_by_labels(const std::vector<std::string>& labels, Kib size) {
  constexpr auto kKey = "min_memory="sv;
  std::optional<Kib> out;
  for (const std::string_view label : labels) {
    if (label == "reclaim=no" || is_faulty_label(label)) return size;
    if (label.starts_with(kKey)) out = std::max(out, to_memory(label.substr(kKey.size()), size));
  }
  return std::min(out.value_or(size / 2), size);
}

}  // namespace actors::ports
