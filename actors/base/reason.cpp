#include "actors/base/reason.h"

#include <fmt/format.h>

#include <algorithm>

#include "actors/base/text.h"
#include "reactor/invariant.h"

namespace actors {

namespace {

constexpr auto kRows = std::to_array<ReasonText>({
#define ROW(code, text) (ReasonText{#code, text})
#include "actors/base/reasons.inc"
#undef ROW
});

std::string duration_text(std::int64_t ms) {
  if (ms < 1'000) return fmt::format("{} ms", ms);
  if (ms < 60'000) return fmt::format("{}.{} s", ms / 1'000, ms % 1'000 / 100);
  if (ms < 3'600'000) return fmt::format("{} min {} s", ms / 60'000, ms / 1'000 % 60);
  return fmt::format("{} h {} min", ms / 3'600'000, ms / 60'000 % 60);
}

std::string value_text(std::int64_t value, char unit) {
  switch (unit) {
    case 'm': return cores_text({value}) + " cores";
    case 'k':
      return value < 1024 ? fmt::format("{} KiB", value) : fmt::format("{} MiB", value / 1024);
    case 'd': return duration_text(value);
    case 'w': return fmt::format("{} W", value / 1000);
    case 'j': return fmt::format("{} kJ", value / 1'000'000);
    case 'p': return fmt::format("{} %", value);
    default: return fmt::format("{}", value);
  }
}

/// The value of one `{...}` of a text. `{0n VM}` becomes "1 VM" or "2 VMs".
std::string filled(const Reason& reason, std::string_view slot) {
  if (slot == "about") return reason.about;
  if (slot == "detail") return reason.detail;
  if (slot == "vm") return reason.vm.value_or("VM");
  if (slot == "words") return reason.detail.empty() ? "" : in_quotes(reason.detail);
  const auto index = static_cast<std::size_t>(slot[0] - '0');
  const std::string_view noun = slot.substr(2);
  if (index >= reason.values.size()) return fmt::format("?{}", noun);
  const std::int64_t value = reason.values[index];
  const bool plural = !noun.empty() && value != 1;
  return fmt::format("{}{}{}", value_text(value, slot[1]), noun, plural ? "s" : "");
}

/// Replaces each `{...}` of the text.
std::string with_values(const Reason& reason, std::string_view text) {
  std::string out;
  for (std::size_t open = text.find('{'); open != text.npos; open = text.find('{')) {
    const std::size_t close = text.find('}', open);
    out += text.substr(0, open);
    out += filled(reason, text.substr(open + 1, close - open - 1));
    text.remove_prefix(close + 1);
  }
  return out.append(text);
}

bool has_all_values(const Reason& reason, std::string_view clause) {
  for (std::size_t open = clause.find('{'); open != clause.npos;
       open = clause.find('{', open + 1)) {
    const char index = clause[open + 1];
    if (index >= '0' && index <= '9' && index - '0' >= std::ssize(reason.values)) return false;
  }
  return true;
}

}  // namespace

const ReasonText& text_of(ReasonCode code) {
  return kRows[static_cast<std::size_t>(code)];
}

std::span<const std::string_view> names(ReasonCode) {
  static constexpr auto kNames = [] {
    std::array<std::string_view, kRows.size()> out;
    std::ranges::transform(kRows, out.begin(), &ReasonText::name);
    return out;
  }();
  return kNames;
}

Reason for_vm(Reason reason, std::string_view name, const VmId& vm) {
  if (text_of(reason.code).text.contains("{vm}")) reason.vm = vm_word(name, vm);
  return reason;
}

std::string to_text(const Reason& reason) {
  std::string out;
  std::string_view rest = text_of(reason.code).text;
  for (std::size_t open = rest.find('['); open != rest.npos; open = rest.find('[')) {
    const std::size_t close = rest.find(']', open);
    const std::string_view clause = rest.substr(open + 1, close - open - 1);
    out += with_values(reason, rest.substr(0, open));
    if (has_all_values(reason, clause)) out += with_values(reason, clause);
    rest.remove_prefix(close + 1);
  }
  out += with_values(reason, rest);
  const bool cut_short = out.ends_with("; ") || out.ends_with(": ");  // there was no detail
  return cut_short ? out.substr(0, out.size() - 2) : out;
}

std::string text_after(const HostId& host, const Reason& reason) {
  const std::string text = to_text(reason), name = host.text + " ";
  return text.starts_with(name) ? text.substr(name.size()) : text;
}

}  // namespace actors
