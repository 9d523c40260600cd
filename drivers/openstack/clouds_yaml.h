// Reads an entry of clouds.yaml, the file in which OpenStack's clients keep their logins.
#pragma once

#include "drivers/http/client.h"
#include "drivers/settings.h"

namespace drivers::openstack {

struct Credential {
  std::string auth_url, id, secret;
  std::string region;     ///< empty: any
  std::string interface;  ///< of the catalog's endpoints: public, internal or admin
  http::Trust trust;
};

/// Values of secure.yaml in the same folder win. Throws Failure (refused), with advice. No error
/// text contains the secret.
Credential read_credential(const OpenStackSettings& settings);

}  // namespace drivers::openstack
