// nemuri doctor: checks whether every VM can migrate to every host. If not, says why and what to
// do.

#include <algorithm>
#include <map>
#include <memory>

#include "drivers/log.h"
#include "drivers/redis/server.h"
#include "tools/commands/commands.h"
#include "tools/commands/load_config.h"
#include "tools/doctor/examination.h"
#include "tools/doctor/text.h"

namespace commands {

using doctor::Answer;
using doctor::PoolSeen;
using doctor::Row;
using drivers::config::Loaded;

namespace {

PoolSeen look(const Loaded& config, reactor::Duration limit) {
  reactor::Loop loop;
  doctor::Examination examination{loop, config, drivers::redis::endpoint_of(config.drivers), limit};
  PoolSeen out;
  examination.begin([&](PoolSeen seen) {
    out = std::move(seen);
    loop.stop();
  });
  loop.run();
  return out;
}

bool is(const Row& row, const std::string& wanted) {
  return row.name == wanted || row.vm.text() == wanted;
}

/// The first VM in the options that matches no row.
std::optional<std::string> unknown(const std::vector<Row>& rows, const DoctorOptions& options) {
  for (const std::string& wanted : options.vms)
    if (std::ranges::none_of(rows, [&](const Row& row) { return is(row, wanted); })) return wanted;
  return std::nullopt;
}

bool cannot_move(const Row& row) {
  return std::ranges::count(row.cells, Answer::no, &doctor::Cell::answer) > 0;
}

}  // namespace

int run_doctor(const DoctorOptions& options) {
  drivers::log::silence();  // the report already shows the errors of the drivers
  const auto config = load_config_as_service(options.config);
  if (!config) return kBadUsage;
  const PoolSeen pool = look(*config, reactor::Duration{options.limit_ms});
  std::vector<Row> rows = judge(pool, config->settings.migration.mode);
  if (const auto name = unknown(rows, options))
    return fail("doctor", "no VM '" + *name + "' found on the hosts that answered");
  if (!options.vms.empty())
    std::erase_if(rows, [&](const Row& row) {
      return std::ranges::none_of(options.vms, [&](const auto& name) { return is(row, name); });
    });
  const std::string said = options.json ? as_json(pool, rows) : as_text(pool, rows);
  std::fputs(said.c_str(), stdout);
  const bool any = std::ranges::any_of(pool.hosts, &doctor::HostSeen::seen);
  return any && std::ranges::none_of(rows, cannot_move) ? 0 : kFailed;
}

}  // namespace commands
