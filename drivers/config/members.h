// The hosts that have joined the pool, and the pool's certificates. Both are files in the state
// folder, so that nobody has to copy addresses into conf.yaml.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "drivers/member.h"
#include "reactor/result.h"

namespace drivers::config {

/// Folders in the state folder. `kMembers` has a file NAME.json for each host. `kPki` has the key
/// of the authority, and the files that libvirt's `pkipath` expects.
inline constexpr const char* kMembers = "/hosts";
inline constexpr const char* kPki = "/pki";
inline constexpr const char* kRevoked = "/pki/revoked.json";

/// By name.
using Members = std::map<std::string, Member>;

std::string member_file(const std::string& state_dir, const std::string& name);
/// Leaves out each file that has a fault, and tells `left_out` why. Errors: refused (this user may
/// not read the files).
reactor::Result<Members> read_members(const std::string& state_dir,
                                      const std::function<void(const std::string&)>& left_out = {});
/// The public keys of the hosts that were removed or replaced, as PEM.
std::vector<std::string> revoked_keys(const std::string& state_dir);
/// None: all values are well-formed. Otherwise what is wrong.
std::optional<std::string> fault_of(const Member& member);

}  // namespace drivers::config
