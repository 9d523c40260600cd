// What the live page shows: the whole pool in one short JSON, once a second.
//
// A pool of 200 hosts with 2 000 VMs is about 100 kB. The JSON keys are short, because every viewer
// gets the whole JSON each second. drivers/web/page/page.js explains the keys.
#pragma once

#include "actors/energy/accounts.h"
#include "actors/reconciler/reconciler.h"

namespace actors {

Json live_view(reactor::Instant now, const Reconciler& reconciler, const EnergyAccounts& accounts,
               const ports::Joules& today);

}  // namespace actors
