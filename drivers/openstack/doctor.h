// The checks of `nemuri doctor` for OpenStack.
#pragma once

#include "drivers/openstack/api.h"
#include "drivers/openstack/cloud.h"

namespace drivers::openstack {

/// Throws nothing.
Findings examine(Api& api, const OpenStackSettings& settings, const std::vector<PoolHost>& hosts);

}  // namespace drivers::openstack
