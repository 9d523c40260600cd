#include "actors/messages/inhibitors.h"

#include <algorithm>

#include "actors/base/text.h"

namespace actors {

Reason Inhibitor::reason() const {
  using enum ReasonCode;
  const auto end = is_leased() ? std::nullopt : until;
  if (what == Inhibit::pause) return {.code = pause_begun, .clears_at = end};
  if (holder == Holder::agent) return {.code = in_use, .detail = why, .clears_at = end};
  if (holder != Holder::nemuri || what > Inhibit::grace)
    return {inhibited, {}, as_name(id.name), why, end};
  if (id.vm) return {.code = held_manually, .detail = why, .clears_at = end};
  return {manual_use, {(end.value_or(since) - since).count()}, {}, why, end};
}

namespace {

// Debian 12's clang, which builds the fuzzers, cannot compile std::ranges::equal_range.
Inhibitors::List with_key(Inhibitors::List sorted, const auto& key, const auto& key_of) {
  return {std::ranges::lower_bound(sorted, key, {}, key_of),
          std::ranges::upper_bound(sorted, key, {}, key_of)};
}

}  // namespace

Inhibitors::List Inhibitors::of(const HostId& host) const {
  const List without_vm = all().first(all_.size() - of_vms().size());
  return with_key(without_vm, host, [](const Inhibitor& one) -> auto& { return one.id.host; });
}

Inhibitors::List Inhibitors::of(const VmId& vm) const {
  return with_key(of_vms(), std::optional{vm}, [](const Inhibitor& one) { return one.id.vm; });
}

Inhibitors::List Inhibitors::of_vms() const {
  return {std::ranges::partition_point(all_, [](const Inhibitor& one) { return !one.id.vm; }),
          all_.end()};
}

const Inhibitor* Inhibitors::find(const InhibitorId& id) const {
  const auto found = std::ranges::lower_bound(all_, id, {}, &Inhibitor::id);
  return found != all_.end() && found->id == id ? &*found : nullptr;
}

void Inhibitors::put(Inhibitor inhibitor) {
  erase(inhibitor.id);
  changed_.insert(inhibitor.id);
  const auto place = std::ranges::lower_bound(all_, inhibitor.id, {}, &Inhibitor::id);
  all_.insert(place, std::move(inhibitor));
}

void Inhibitors::erase(const InhibitorId& id) {
  const Inhibitor* known = find(id);
  if (!known) return;
  changed_.insert(id);
  all_.erase(all_.begin() + (known - all_.data()));
}

void Inhibitors::give_grace(InhibitorId id, std::string why, reactor::Instant now,
                            reactor::Instant until) {
  id.name = kGraceName;
  const Inhibitor* known = find(id);
  if (until <= now || (known && known->until >= until)) return;
  put({std::move(id), Inhibit::grace, Holder::nemuri, std::move(why), until, now,
       known ? known->memory : Kib{}});
}

}  // namespace actors
