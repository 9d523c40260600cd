// Reads the labels in a domain's <metadata>, in each form that libvirt accepts. Pure.
#pragma once

#include <optional>
#include <pugixml.hpp>
#include <string>
#include <vector>

namespace drivers::xml {

struct Labels {
  std::vector<std::string> words;
  /// Why a label does not count. The text continues "the VM has ...". None: all labels count.
  std::optional<std::string> fault;
};

Labels read_labels(const pugi::xml_node& domain);

}  // namespace drivers::xml
