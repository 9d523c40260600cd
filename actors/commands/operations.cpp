#include "actors/commands/operations.h"

#include <fmt/format.h>

namespace actors::commands {

// With the epoch, the id of an earlier controller names no other operation.
std::string Operations::add(const Context& context, const Accepted& command) {
  if (all_.size() >= kMaxOperations) all_.pop_front();
  all_.push_back({fmt::format("{}-{}", context.reconciler.epoch(), ++added_), command.subjects,
                  command.watch});
  return all_.back().id;
}

// An operation with many unread lines has lost its client.
void Operations::note(const api::TailLine& line) {
  for (Operation& one : all_)
    if (one.subjects.contains(line.id) || one.subjects.contains(line.vm)) one.lines.push_back(line);
  all_.remove_if(
      [](const Operation& one) { return one.lines.size() > kMaxLines + one.subjects.size(); });
}

reactor::Result<api::Progress> Operations::progress(const Context& context, const std::string& id) {
  const auto found = std::ranges::find(all_, id, &Operation::id);
  if (found == all_.end())
    return refusal("the controller no longer follows this command; see nemuri status");
  all_.splice(all_.end(), all_, found);
  api::Progress out{.changes = std::exchange(found->lines, {})};
  const auto done = found->watch(context, out);
  if (!done.ok()) out.error = done.error().detail;
  if (done.ok() && !done.value()) {
    out.operation = id;
  } else {
    out.waits_for.clear();
    all_.erase(found);
  }
  return out;
}

}  // namespace actors::commands
