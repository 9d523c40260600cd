// What a migration needs to know about the rest of the pool. Pure functions.
#pragma once

#include "actors/pool/pool.h"
#include "actors/ports/agent_commands.h"

namespace actors {

ports::MigrateCall call_of(const Pool& pool, const Migration& migration);
/// Tells the target's agent to close the migration's connection. The command expires before the
/// next step of the recovery. Otherwise it could close the new connection of a resumed migration.
ports::AgentCommand closing_command(const Pool& pool, const MigrationPlan& plan,
                                    const MigrationSettings& settings, std::int64_t epoch);
/// The event for an answer of the source or the target.
Polled event_of(reactor::Instant now, const Pool& pool, const MigrationPlan& plan, End end,
                const ports::DomainStatus& status);
Reason for_vm(const Pool& pool, const Migration& migration, Reason reason);
/// True if nemuri does not repair the VM's migration: in a dry run, and during `nemuri recover`.
bool only_watches(const Pool& pool, const VmId& vm);
/// Why nemuri may not destroy the incomplete copy: it only watches, or a third host may have the
/// other part. The migration retries later.
std::optional<ActFailed> why_not_destroy(const Pool& pool, const MigrationPlan& plan, End end);

}  // namespace actors
