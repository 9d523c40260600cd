// Gets texts out of XML.
#pragma once

#include <pugixml.hpp>
#include <sstream>
#include <string>
#include <vector>

namespace drivers::xml {

inline std::string attribute(const pugi::xml_node& node, const char* name) {
  return node.attribute(name).as_string();
}

/// The attributes and texts that an XPath selects, in the order of the document.
inline std::vector<std::string> texts_at(const pugi::xml_node& node, const char* xpath) {
  pugi::xpath_node_set selected = node.select_nodes(xpath);
  selected.sort();
  std::vector<std::string> out;
  for (const pugi::xpath_node& one : selected)
    out.emplace_back(one.attribute() ? one.attribute().value() : one.node().value());
  return out;
}
inline std::vector<std::string> texts_at(std::string_view xml, const char* xpath) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  return texts_at(document, xpath);
}

/// The first of them. Empty: there is none.
inline std::string first_text_at(std::string_view xml, const char* xpath) {
  const auto all = texts_at(xml, xpath);
  return all.empty() ? "" : all.front();
}

/// True for a loopback or wildcard address.
inline bool is_on_every_host(const std::string& address) {
  return address == "localhost" || address == "::1" || address == "::" ||
         address.starts_with("127.") || address == "0.0.0.0";
}

/// Prints an element without indentation or line breaks.
inline std::string text_of(const pugi::xml_node& node) {
  std::ostringstream out;
  node.print(out, "", pugi::format_raw);
  return out.str();
}

}  // namespace drivers::xml
