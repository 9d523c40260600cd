// Small changes to the XML that clients of libvirt send and get. Pure.
#pragma once

#include <optional>
#include <string>

namespace drivers::xml {

/// Sets the <uuid> of a storage pool, network, filter or secret.
std::string replace_uuid(const std::string& xml, const std::string& uuid);
/// The name of such an object. Empty: it has none.
std::string name_in(const std::string& xml);
/// A domain without the passwords and cookies that only VIR_DOMAIN_XML_SECURE shows.
std::string without_secrets(const std::string& xml);
/// The domain with append='on' for each file that a character device writes. Otherwise the target
/// of a migration empties these files. None: the domain needs no change.
std::optional<std::string> with_appended_logs(const std::string& xml);
/// A domain or snapshot without what a later libvirt has added by itself, and one of this version
/// would refuse. The VM stays the same. 9.2.0 is 9'002'000.
std::string for_libvirt(unsigned long version, const std::string& xml);
/// The domain with `<prefix:name>text</prefix:name>` as its <metadata> in this namespace.
struct MetadataElement {
  std::string uri, prefix, name, text;
};
std::string with_metadata(const std::string& xml, const MetadataElement& element);
/// The element of a domain's <metadata> in this namespace, without its prefix, as libvirt gives it.
std::optional<std::string> metadata_in(const std::string& xml, const std::string& uri);

}  // namespace drivers::xml
