// Chooses lines of the tail for a reader.
#include <algorithm>

#include "actors/api/progress.h"

namespace actors::api {

namespace {

/// A quick check before a line is parsed. True if one of the keys has this text as its value, or if
/// the text is empty.
class Mention {
 public:
  Mention(std::initializer_list<const char*> keys, const std::string& text) {
    if (text.empty()) return;
    for (const char* key : keys)
      append_quoted(patterns_.emplace_back('"' + std::string{key} + "\":"), text);
  }
  bool is_in(std::string_view json) const {
    const auto occurs = [&](const std::string& one) { return json.contains(one); };
    return patterns_.empty() || std::ranges::any_of(patterns_, occurs);
  }

 private:
  std::vector<std::string> patterns_;
};

}  // namespace

bool is_about(const TailLine& line, const std::string& vm, const std::string& host) {
  const bool may_be_of_vm = line.kind == ActorKind::vm || line.kind == ActorKind::migration;
  const bool has_vm_name = may_be_of_vm && line.name == vm && !VmId::parse(vm);
  const bool of_vm = vm.empty() || line.vm == vm || (may_be_of_vm && line.id == vm) || has_vm_name;
  const bool of_host = host.empty() || line.host == host || line.reason.about == host ||
                       (line.kind == ActorKind::host && line.id == host);
  return of_vm && of_host;
}

bool is_routine(const TailLine& line) {
  using enum ReasonCode;
  constexpr std::array kSteps{"preparing"sv, "copying"sv, "handing_over"sv, "switched"sv,
                              "resumed"sv};
  constexpr std::array kReasons{migration_started, definition_saved, event_received,
                                call_ended,        status_checked,   disks_handed_over};
  return line.kind == ActorKind::migration && std::ranges::count(kSteps, line.from) > 0 &&
         std::ranges::count(kSteps, line.to) > 0 &&
         std::ranges::count(kReasons, line.reason.code) > 0;
}

std::string lines_for(const Tail& request, std::string_view lines) {
  const Mention vm{{"name", "id", "vm"}, request.vm}, host{{"host", "id", "about"}, request.host};
  std::string out;
  while (!lines.empty()) {
    const std::string_view text = lines.substr(0, std::min(lines.find('\n'), lines.size() - 1) + 1);
    lines.remove_prefix(text.size());
    if (!vm.is_in(text) || !host.is_in(text)) continue;
    if (TailLine line; from_stored_text(text, line) && is_about(line, request.vm, request.host))
      out += text;
  }
  return out;
}

}  // namespace actors::api
