// What a migration needs to know about the rest of the pool. Pure functions.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

ports::MigrateCall call_of(const Pool& pool, const MigrationPlan& plan);
/// The event for an answer of the source or the target.
Polled event_of(reactor::Instant now, const Pool& pool, const MigrationPlan& plan, End end,
                const ports::DomainStatus& status);
/// Adds the commands with which an operator can continue, if the reason has any.
Reason with_commands(const Pool& pool, const Migration& migration, Reason reason);
/// Why nemuri may not destroy the incomplete copy: this is a dry run, or a third host may have the
/// other part. The migration retries later.
std::optional<ActFailed> why_not_destroy(const Pool& pool, const MigrationPlan& plan, End end);

}  // namespace actors
