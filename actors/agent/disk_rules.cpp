#include "actors/agent/disk_rules.h"

#include <algorithm>

namespace actors::agent {

namespace {

using ports::DiskRecord;
using ports::DiskState;
using ports::DiskStep;

DiskVerdict follow_if(bool condition) {
  return condition ? DiskVerdict::follow : DiskVerdict::refuse;
}

DiskVerdict judge_new_move(const DiskRecord& record, DiskStep step) {
  if (step == DiskStep::withdraw || step == DiskStep::thaw)
    return forbids_start(record.state) ? DiskVerdict::refuse : DiskVerdict::fence;
  const bool begins =
      step == DiskStep::list || step == DiskStep::receive || step == DiskStep::freeze;
  return follow_if(begins && !forbids_start(record.state));
}

DiskVerdict judge_same_move(const DiskRecord& record, DiskStep step) {
  using enum DiskState;
  const auto goes = [&](std::initializer_list<DiskState> from, bool has_arrived = false) {
    return has_arrived ? DiskVerdict::nothing_to_do
                       : follow_if(std::ranges::contains(from, record.state));
  };
  const bool has_accepted = record.accepted == record.move;
  switch (step) {
    case DiskStep::list: return goes({frozen, released});
    case DiskStep::receive: return goes({receiving, received});
    case DiskStep::freeze:
      return goes({freezing}, record.state == frozen || record.state == released);
    case DiskStep::send: return goes({frozen});
    case DiskStep::release: return goes({frozen, released});
    case DiskStep::publish: return goes({received, incoming});
    case DiskStep::accept: return goes({incoming}, has_accepted);
    case DiskStep::retire: return goes({released, retiring}, record.state == copy);
    case DiskStep::withdraw:
      return goes({receiving, received, incoming}, is_settled(record.state) && !has_accepted);
    case DiskStep::thaw: return goes({freezing, frozen, released, thawing}, record.state == owned);
    case DiskStep::remove: return goes({copy}, record.state == owned);
  }
  return DiskVerdict::refuse;
}

}  // namespace

// A host that knows a later move has settled the earlier ones, so it refuses their orders.
DiskVerdict judge(const DiskRecord& record, const ports::DiskOrder& order) {
  if (order.move <= 0 || order.move < record.move) return DiskVerdict::refuse;
  return order.move > record.move ? judge_new_move(record, order.step)
                                  : judge_same_move(record, order.step);
}

// A target accepts only a VM that has left its source.
bool may_thaw(const DiskRecord& record, const ports::DiskOrder& order, bool guest_rests) {
  return record.state != DiskState::released || order.is_target_out || guest_rests;
}

}  // namespace actors::agent
