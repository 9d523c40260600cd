#include "drivers/config/old_names.h"

#include "drivers/config/table.h"

namespace drivers::config {

namespace {

constexpr const char* kOldMargin = "warehouse.admission_margin";

// admission.max_cpu was the difference between two settings.
void derive_max_cpu(Reader& reader, const std::string& label, std::int64_t margin_pct,
                    actors::Settings& into) {
  const Places& places = reader.places();
  const std::string old =
      label + (places.contains(label + kOldMargin) ? kOldMargin : "distribution.threshold");
  if (!places.contains(old) || places.contains(label + "admission.max_cpu")) return;
  into.admission_max_cpu_pct = into.overload_threshold_pct - margin_pct;
  if (into.admission_max_cpu_pct <= 0)
    return reader.fault(places.at(old), old, "must be below the threshold, or no VM could move");
  reader.warn(places.at(old), old,
              "to admit the same load as before, set admission.max_cpu to " +
                  show_quantity(into.admission_max_cpu_pct, Measure::percent));
}

}  // namespace

std::span<const OldName> old_names() {
  static const std::vector<OldName> kAll{
      {"start_patience", {"startup_timeout"}},
      {"distribution.threshold", {"paper2011.overload_threshold"}},
      {"distribution.min_relief", {"paper2011.min_relief"}},
      {"distribution.parallel", {"paper2011.max_outgoing"}},
      {"server.vms_per_node", {"paper2011.vms_per_server_node"}},
      {"consolidation.return_threshold", {"paper2011.return_threshold"}},
      {"memory.overcommit", {"pack.memory_overcommit"}},
      {"hold.server", {"hold.default"}},
      {"warehouse.tickets", {"admission.tickets"}},
      {"warehouse.memory_reserve", {"admission.memory_reserve"}},
      {"warehouse.ticket_expiry", {"admission.ticket_timeout"}},
      {"libvirt.migrate_calls", {"migration.max_parallel"}},
      {"flapping.moves_per_hour", {"migration.max_per_hour"}},
      {"migration.precopy_limit_per_gib", {"migration.precopy_timeout_per_gib"}},
      {"migration.doubt_limit", {"migration.status_timeout"}},
      {"migration.resume_limit", {"migration.resume_timeout"}},
      {"migration.half_open_after", {"migration.half_open_timeout"}},
      {"migration.cool_down_longest", {"migration.max_cool_down", "host.quarantine"}},
      {"power.after_hand", {"power.manual_grace", "hold.manual"}},
      {"power.awake_least", {"power.min_awake"}},
      {"power.dead_man", {"power.max_sleep"}},
      {"power.spare", {"power.failover_hosts"}},
      {"power.suspend_deadline", {"power.suspend_timeout"}},
      {"power.wake_each", {"power.wake_method_timeout"}},
      {"power.wake_deadline", {"power.wake_timeout"}},
      {"power.backoff_first", {"power.min_backoff"}},
      {"power.backoff_longest", {"power.max_backoff"}},
      {"power.proof", {"power.wake_test.mode"}},
      {"power.proof_max_age", {"power.wake_test.max_age"}},
      {"power.drill_sleep", {"power.wake_test.sleep"}},
      {"exec.limit", {"power.command_timeout"}},
      {"host.silent_after", {"host.unreachable_after"}},
      {"guard.silent_share", {"host.max_unreachable"}},
      {"alert.limit", {"alert.timeout"}},
      {"libvirt.call_limit", {"libvirt.call_timeout"}},
      {"tail.socket", {"socket.path"}},
      {"tail.group", {"socket.group"}},
      {"tail.operators", {"socket.admin_group"}},
      {"tail.history_bytes", {"socket.history_bytes"}},
      {"window_cover", {}},
      {"consolidation.retry", {}},
      {"warehouse.admission_margin", {}},
      {"warehouse.queue_limit", {}},
      {"migration.look_again", {}},
      {"migration.preflight_wait", {}},
      {"flapping.remember", {}},
      {"power.order_ttl", {}},
      {"power.wake_resend", {}},
      {"guard.frozen_samples", {}},
      {"libvirt.reconnect_longest", {}}};
  return kAll;
}

void read_settings(Reader& reader, const YAML::Node& node, const std::string& label,
                   std::set<std::string> besides, Loaded& into) {
  std::int64_t margin_pct = 5;
  Table table = settings_table(into);
  table.push_back({kOldMargin, Number{&margin_pct, Measure::percent, 0, 99}});
  reader.map(node, {table, label, "", std::move(besides), old_names()});
  derive_max_cpu(reader, label, margin_pct, into.settings);
}

}  // namespace drivers::config
