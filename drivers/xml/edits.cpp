#include "drivers/xml/edits.h"

#include "actors/base/text.h"
#include "actors/ports/memory.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

// What the XPath finds must not be nested.
std::string without(const char* xpath, const std::string& xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_ws_pcdata);
  const auto found = document.select_nodes(xpath);
  for (const pugi::xpath_node& one : found)
    one.attribute() ? one.parent().remove_attribute(one.attribute())
                    : one.parent().remove_child(one.node());
  return found.empty() ? xml : text_of(document.document_element());
}

}  // namespace

std::string replace_uuid(const std::string& xml, const std::string& uuid) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size())) return xml;
  pugi::xml_node root = document.document_element();
  root.remove_child("uuid");
  root.prepend_child("uuid").text() = uuid.c_str();
  return text_of(root);
}

std::string name_in(const std::string& xml) {
  const auto names = texts_at(xml, "*/name/text() | filter/@name");
  return names.empty() ? "" : names.front();
}

std::string without_secrets(const std::string& xml) {
  return without("//graphics/@passwd | //source/cookies/cookie/text()", xml);
}

std::optional<std::string> with_appended_logs(const std::string& xml) {
  constexpr auto kEmptied =
      "(domain/devices//*[@type='file']/source[@path] | "
      "domain/devices//log[@file])[not(@append='on')][not(ancestor::disk or ancestor::tpm)]";
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size(), pugi::parse_full | pugi::parse_ws_pcdata))
    return std::nullopt;
  const auto files = document.select_nodes(kEmptied);
  if (files.empty()) return std::nullopt;
  for (const pugi::xpath_node& file : files) {
    file.node().remove_attribute("append");
    file.node().append_attribute("append") = "on";
  }
  return text_of(document.document_element());
}

// libvirt leaves the same out for a live migration (qemuDomainDefFormatBufInternal). Each q35
// machine has this watchdog, and the path of the loader says all that <firmware> says.
std::string for_libvirt(unsigned long version, const std::string& xml) {
  constexpr unsigned long kReadsAll = 9'002'000;
  constexpr auto kAdded =
      "//devices/watchdog[@model='itco'][@action='reset'][not(ancestor::metadata)] | "
      "//os[loader/text()][not(ancestor::metadata)]/@firmware | "
      "//os[loader/text()][not(ancestor::metadata)]/firmware";
  return version < kReadsAll ? without(kAdded, xml) : xml;
}

std::string with_metadata(const std::string& xml, const MetadataElement& element) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size(), pugi::parse_default | pugi::parse_ws_pcdata);
  pugi::xml_node domain = document.child("domain"), all = domain.child("metadata");
  if (!all) all = domain.append_child("metadata");
  const std::string name = element.prefix + ':' + element.name;
  all.remove_child(name.c_str());
  pugi::xml_node added = all.append_child(name.c_str());
  added.append_attribute(("xmlns:" + element.prefix).c_str()) = element.uri.c_str();
  added.text() = element.text.c_str();
  return text_of(domain);
}

std::optional<std::string> metadata_in(const std::string& xml, const std::string& uri) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  for (pugi::xml_node node : document.child("domain").child("metadata")) {
    const std::string name = node.name(), prefix = name.substr(0, name.find(':')),
                      declaration = "xmlns:" + prefix;
    if (attribute(node, declaration.c_str()) != uri) continue;
    node.remove_attribute(declaration.c_str());
    for (const auto& one : node.select_nodes("descendant-or-self::*"))
      if (const std::string full = one.node().name(); full.starts_with(prefix + ':'))
        one.node().set_name(full.substr(prefix.size() + 1).c_str());
    return text_of(node);
  }
  return std::nullopt;
}

}  // namespace drivers::xml
