// The reasons why something changed or was refused. The tail, the status and the expected journals
// of tests take their texts from this list.
#pragma once

#include <array>
#include <span>
#include <string>
#include <vector>

#include "actors/ports/fields.h"

namespace actors {

using namespace std::string_view_literals;

/// Why a VM is to move, the strongest reason first.
enum class Motive {
  asked,     ///< an operator moves it
  overload,  ///< its host has too little CPU for all its VMs
  idle,      ///< the VM's load is low, so it asks to leave its host
  drain,     ///< its host is emptied, so that it can sleep
  found      ///< not known: this controller did not begin the migration
};
constexpr auto names(Motive) {
  return std::array{"asked"sv, "overload"sv, "idle"sv, "drain"sv, "found"sv};
}

enum class ReasonCode {
  // Admission desk.
  ticket_free,
  ticket_out,
  queue_full,
  no_window,
  cpu_does_not_fit,
  memory_does_not_fit,
  host_taken,
  withdrawn,
  ticket_expired,
  no_ticket,
  migration_started,
  arrived,
  not_arrived,
  window_full,
  host_lost_vm,
  host_unusable,
  // Host.
  host_empty,
  no_sample,
  no_libvirt,
  samples_zero,
  samples_frozen,
  samples_too_much,
  clock_back,
  clock_ahead,
  entries_deleted,
  said_hello,
  woke_unasked,
  said_down,
  power_asleep,
  proven_asleep,
  suspend_refused,
  suspend_in_use,
  suspend_not_now,
  suspend_late,
  order_lost,
  host_needed,
  host_unknown,
  host_unseen,
  used_by_hand,
  wanted_back,
  host_drilled,
  drill_over,
  drill_passed,
  drill_failed,
  drill_impossible,
  may_be_on,
  reserve_wanted,
  came_up_anew,
  same_machine,
  other_machine,
  has_duties,
  maintenance_begun,
  maintenance_over,
  moved_by_command,
  host_maintained,
  maintained_full,
  rule_broken,
  rule_stays_broken,
  rule_without_vm,
  bad_proposal,
  drain_too_early,
  wake_failed,
  wake_late,
  backoff_over,
  said_goodbye,
  // VM.
  first_seen,
  settled,
  host_overloaded,
  memory_short,
  host_drained,
  load_fell,
  drain_useless,
  held,
  cooling_down,
  flapping,
  ping_pong,
  ping_pong_over,
  below_return_threshold,
  above_return_threshold,
  nowhere_to_go,
  moved_in,
  migration_failed,
  moved_by_operator,
  unmovable,
  no_host_can_take,
  not_in_samples,
  target_cannot_take,
  forbidden,
  excluded,
  movable_again,
  stopped,
  broken_in_postcopy,
  lost,
  may_run_elsewhere,
  ended_moving,
  paused_by_owner,
  owner_at_work,
  broken_by_owner,
  not_started,
  start_asked,
  start_needs_room,
  makes_room,
  makes_no_room,
  start_done,
  stop_asked,
  not_stopped,
  runs_on_both,
  other_end_missing,
  part_left_over,
  parts_and_copy,
  ends_not_named,
  not_ready,
  end_in_doubt,
  source_away,
  // Migration.
  definition_kept,
  news_heard,
  call_ended,
  looked,
  precopy_too_long,
  switched_at_limit,
  switch_late,
  migration_complete,
  in_doubt,
  adopted,
  adopted_kept,
  adopted_arrived,
  resuming,
  resume_failed,
  resume_stuck,
  resume_slow,
  half_open,
  half_open_ended,
  not_ended,
  needs_operator,
  waits_for_nothing,
  runs_twice,
  lost_started_anew,
  started_anew,
  // Pool.
  no_host_free,
  held_back_top,
  leading_pool,
  blind_pool,
  budget_spent,
  pause_begun,
  pause_over,
  hosts_silent,
  hosts_speak,
  settings_read,
  started,
  alert_failed,
  alert_works,
  told_long_enough,
  no_longer_named,
  removed_in_use,
  dry_run_sleep,
  dry_run_only,
};

/// The name and the text of a code. `{0m}` is values[0] as cores, `k` as memory, `d` as a duration,
/// `n` as a plain number, `p` as per cent. `{about}` and `{detail}` insert these fields. `{words}`
/// is the detail in quotes, so that a host's text cannot pass for nemuri's own.
struct ReasonText {
  std::string_view name, text;
};
const ReasonText& text_of(ReasonCode code);
/// Returns the names of all codes, in the order of the enum.
std::span<const std::string_view> names(ReasonCode);

struct Reason {
  ReasonCode code = ReasonCode::started;
  std::vector<std::int64_t> values{};  ///< the numbers in the text; ReasonText explains the units
  std::string about{};                 ///< another host that the reason names
  std::string detail{};                ///< text from libvirt, an agent or a BMC
  std::optional<reactor::Instant>
      clears_at{};  ///< when the reason ends by itself; none: only an event ends it
  static void fields(auto& archive, auto& self) {
    archive("code", self.code)("values", self.values)("about", self.about)("detail", self.detail);
    archive("clears_at", self.clears_at);
  }
  friend bool operator==(const Reason&, const Reason&) = default;
};

/// Returns the reason as a sentence for people, to be printed after the name of the VM or host.
std::string to_text(const Reason& reason);

}  // namespace actors
