// Prints an XML element as text, without indentation or line breaks.
#pragma once

#include <pugixml.hpp>
#include <sstream>
#include <string>

namespace drivers::xml {

inline std::string text_of(const pugi::xml_node& node) {
  std::ostringstream out;
  node.print(out, "", pugi::format_raw);
  return out.str();
}

}  // namespace drivers::xml
