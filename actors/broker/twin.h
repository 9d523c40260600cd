// Tells whether two hosts have different volumes at one path, so that a client cannot delete or
// overwrite the wrong one.
#pragma once

#include "actors/policy/suitability.h"

namespace actors {

/// True if the other host has a volume of its own at this path. `own` and `other` are the answers
/// of the two agents, or null. `is_reported`: the other host's last report lists the path as local.
///
/// A host that exports a folder has the very file that its clients see. A folder on shared storage
/// looks local, so only the report tells. A report lists the devices of a SAN, too.
inline bool is_twin(const std::string& path, const ports::ResourceStatus* own,
                    const ports::ResourceStatus* other, bool is_reported) {
  using enum ports::Condition;
  const bool is_device = path.starts_with("/dev/");
  if (!other) return is_reported && !(is_device && own && is_shared_file(*own));
  if (other->condition == missing) return false;
  if (is_device) return !own || own->identity.empty() || own->identity != other->identity;
  if (other->condition == local_file) return true;
  if (own && other->condition == exported_file) return !is_shared_file(*own);
  if (own && is_shared_file(*other)) return own->condition == local_file;
  return is_reported;
}

}  // namespace actors
