// Reads amounts of memory and sets of numbers, as a domain's XML writes them.
#pragma once

#include <pugixml.hpp>
#include <set>
#include <string_view>

#include "actors/base/units.h"

namespace drivers::xml {

/// Reads the attribute `number` in the element's `unit`. If `number` is empty, it reads the text.
actors::Kib kib(const pugi::xml_node& amount, const char* number);

/// Reads a set of CPUs or NUMA nodes, such as "0-7,^5,12". Numbers above 16 383 are left out, as
/// libvirt refuses them (VIR_DOMAIN_CPUMASK_LEN).
std::set<std::int64_t> numbers_in(std::string_view set);

}  // namespace drivers::xml
