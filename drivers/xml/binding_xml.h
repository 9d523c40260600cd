// Reads from a domain's XML to which parts of its host the VM is bound. Pure.
// Source: libvirt's formatdomain, "Memory Backing", "NUMA Node Tuning" and "CPU Tuning".
#pragma once

#include <pugixml.hpp>

#include "actors/ports/binding.h"

namespace drivers::xml {

/// `memory` is the VM's maximum. None: the VM takes ordinary memory from any node, and nothing that
/// only one VM can have.
std::optional<actors::ports::Binding> read_binding(const pugi::xml_node& domain,
                                                   actors::Kib memory);

}  // namespace drivers::xml
