// Finds the files in which a VM keeps its UEFI variables and the state of its TPM. Pure.
#pragma once

#include <pugixml.hpp>
#include <string>
#include <vector>

#include "actors/base/ids.h"

namespace drivers::xml {

/// Returns their paths. libvirt makes these files at the VM's first start.
std::vector<std::string> read_state_files(const pugi::xml_node& domain, const actors::VmId& vm);

/// True if the path has the form that libvirt gives to such a file by default. A definition can
/// name any path, so nemuri reads and writes only these.
bool is_in_libvirts_folders(std::string_view path);

}  // namespace drivers::xml
