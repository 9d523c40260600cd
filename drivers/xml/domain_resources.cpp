#include "drivers/xml/domain_resources.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "actors/base/text.h"
#include "actors/ports/definitions.h"
#include "drivers/xml/amounts.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

using actors::ports::Resource;
using actors::ports::ResourceKind;
using pugi::xml_node;

// These functions turn a text of the XML into the id of a resource. Empty: it needs none.

std::string as_it_is(const std::string& text) {
  return text;
}

// QEMU or libvirt creates the file. libvirt also creates the folders of each domain.
std::string folder_of(const std::string& path) {
  const bool of_libvirt = path.contains("/libvirt/qemu/");
  return of_libvirt ? "" : std::filesystem::path{path}.parent_path().string();
}

// Linux numbers CPUs and NUMA nodes without gaps.
std::string highest_in(const std::string& set) {
  const auto numbers = numbers_in(set);
  return std::to_string(numbers.empty() ? 0 : *numbers.rbegin());
}
std::string last_cpu(const std::string& set) {
  return "/sys/devices/system/cpu/cpu" + highest_in(set);
}
std::string last_numa_node(const std::string& set) {
  return "/sys/devices/system/node/node" + highest_in(set);
}

std::string own_address(const std::string& address) {
  return is_on_every_host(address) ? "" : address;
}

// Terraform passes Ignition files as `-fw_cfg name=...,file=PATH`.
std::string file_option(const std::string& options) {
  const std::size_t at = options.find("file=/");
  if (at == options.npos) return "";
  const std::string rest = options.substr(options.find('/', at));
  return rest.substr(0, rest.find(','));
}

std::string tpm_program(const std::string& backend) {
  return backend == "emulator" ? "/usr/bin/swtpm" : "";
}

struct Reference {
  ResourceKind kind;
  const char* xpath;  ///< below <domain>
  std::string (*id_of)(const std::string&) = as_it_is;
};

// A running domain also shows the bridge of its network. The target may use another one.
constexpr auto kReferences = std::to_array<Reference>({
    {ResourceKind::file, "os/*[self::kernel or self::initrd or self::dtb or self::shim]/text()"},
    {ResourceKind::file, "os/acpi/table/text() | sysinfo/entry/@file"},
    {ResourceKind::file, "qemu:commandline/*[@value='-fw_cfg']/following-sibling::*[1]/@value",
     file_option},
    {ResourceKind::network, "devices/interface/source/@network"},
    {ResourceKind::interface, "devices/interface[@type='bridge']/source[not(@network)]/@bridge"},
    {ResourceKind::interface, "devices/interface[@type='direct']/source[not(@network)]/@dev"},
    {ResourceKind::user_network,
     "devices/interface[contains('user ethernet server client mcast udp', @type)]/@type"},
    {ResourceKind::emulator, "devices/emulator/text()"},
    {ResourceKind::firmware, "os/loader/text() | devices/*/rom/@file"},
    {ResourceKind::path, "os/nvram/@template | devices/interface/script/@path"},
    {ResourceKind::path, "devices/rng/backend[@model='random']/text()"},
    {ResourceKind::path,
     "devices/*[@type='unix']/source[@mode='connect' and not(reconnect)]/@path"},
    {ResourceKind::path,
     "devices/*/source[@mode='bind' or ../@type='file' or ../@type='pipe']/@path", folder_of},
    {ResourceKind::path, "os/nvram/text() | os/nvram/source/@file | devices/*/log/@file",
     folder_of},
    {ResourceKind::path, "devices/graphics/listen/@socket", folder_of},
    {ResourceKind::path, "devices/tpm/backend/@type", tpm_program},
    {ResourceKind::path, "vcpu/@cpuset | cputune/*/@cpuset", last_cpu},
    {ResourceKind::path, "numatune/*/@nodeset", last_numa_node},
    {ResourceKind::secret, "devices//secret/@uuid | devices//secret/@usage | devices/tpm//@secret"},
    {ResourceKind::path, "devices/disk//source/config/@file"},
    {ResourceKind::security_driver,
     "seclabel[not(@type='none')]/@model[.='apparmor' or .='selinux']"},
    {ResourceKind::filter, "devices/interface/filterref/@filter"},
    {ResourceKind::address, "devices/graphics/listen[@type='address']/@address", own_address},
});

// `listen` and `socket` as attributes stand for a <listen> element.
void expand_listen(xml_node graphics) {
  for (const auto& [attribute, type] : {std::pair{"socket", "socket"}, {"listen", "address"}}) {
    if (!graphics.attribute(attribute)) continue;
    xml_node listen = graphics.child("listen");
    if (!listen) (listen = graphics.append_child("listen")).append_attribute("type") = type;
    if (listen.attribute("type").value() == std::string_view{type} && !listen.attribute(type))
      listen.append_attribute(type) = graphics.attribute(attribute).value();
  }
}

// Adds what libvirt's parser adds to a file that a person wrote, as far as kReferences needs it.
void expand_short_forms(xml_node domain) {
  for (const xml_node& graphics : domain.child("devices").children("graphics"))
    expand_listen(graphics);
  for (const auto& found : domain.select_nodes("devices/*[@type='unix']/source[not(@mode)]"))
    found.node().append_attribute("mode") = "connect";
}

std::vector<const char*> default_ports(std::string_view protocol) {
  if (protocol == "rbd") return {"3300", "6789"};
  if (protocol == "nbd") return {"10809"};
  if (protocol == "iscsi") return {"3260"};
  if (protocol == "gluster") return {"24007"};
  if (protocol == "nfs") return {"2049"};
  return {};
}

std::string servers_of(const xml_node& source) {
  std::string out;
  for (const xml_node& host : source.children("host")) {
    const auto given = host.attribute("port");
    for (const char* port :
         given ? std::vector{given.value()} : default_ports(attribute(source, "protocol")))
      if (host.attribute("name"))
        out += (out.empty() ? "" : ",") + attribute(host, "name") + ':' + port;
  }
  return out;
}

// `image` is a <disk>, a <backingStore> or a <dataStore>. Only the top of a chain is written.
Resource image_of(const xml_node& image, const xml_node& disk) {
  const xml_node source = image.child("source");
  if (attribute(source, "protocol") == "rbd" && !source.child("host") && !source.child("config"))
    return {ResourceKind::path, "/etc/ceph/ceph.conf"};
  if (source.attribute("protocol")) return {ResourceKind::server, servers_of(source)};
  const bool is_top = image == disk || image.parent() == disk.child("source");
  const bool writable = is_top && !disk.child("readonly") && attribute(disk, "device") != "cdrom";
  const std::string format = disk.child("driver").attribute("type").as_string("raw");
  Resource out{.id = attribute(source, "file") + attribute(source, "dev"),
               .writable = writable,
               .grows = writable && format != "raw",
               .shareable = !disk.child("shareable").empty()};
  if (!source.attribute("volume")) return out;
  out.kind = ResourceKind::volume;
  out.id = attribute(source, "pool") + '/' + attribute(source, "volume");
  return out;
}

std::set<Resource> images_of(const xml_node& domain) {
  std::set<Resource> found;
  for (const xml_node& disk : domain.child("devices").children("disk"))
    for (const auto& image : disk.select_nodes(
             ". | .//*[self::backingStore or self::dataStore][not(ancestor::mirror)]"))
      found.insert(image_of(image.node(), disk));
  return found;
}

}  // namespace

std::vector<Resource> read_images(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  const std::set<Resource> found = images_of(document.child("domain"));
  return {found.begin(), found.end()};
}

std::vector<Resource> read_resources(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  return read_resources(document.child("domain"));
}

std::vector<Resource> read_resources(xml_node domain) {
  expand_short_forms(domain);
  std::set<Resource> found = images_of(domain);
  for (const Reference& reference : kReferences)
    for (const std::string& text : texts_at(domain, reference.xpath))
      found.insert({reference.kind, reference.id_of(text)});
  std::erase_if(found, [](const Resource& one) { return one.id.empty(); });
  return {found.begin(), found.end()};
}

std::vector<Resource> read_snapshot_resources(std::string_view xml) {
  std::vector<Resource> out;
  for (const std::string& file : texts_at(xml, "domainsnapshot/memory/@file"))
    out.push_back({ResourceKind::path, file});
  return out;
}

// Two definitions may list the servers in another order. A server on each host is not shared.
std::vector<std::string> read_network_disks(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  std::vector<std::string> out;
  for (const auto& found :
       document.select_nodes("domain/devices/disk[not(readonly or shareable or transient or "
                             "@device='cdrom')]/source[@protocol and not(host/@socket)]")) {
    const xml_node source = found.node();
    const auto hosts = texts_at(source, "host/@name");
    const std::string protocol = attribute(source, "protocol");
    std::string server = hosts.empty() ? "" : std::ranges::min(hosts);
    if (is_on_every_host(server)) continue;
    if (protocol == "nbd") server = servers_of(source);  // an export may have only a port
    out.push_back(fmt::format("{}://{}/{}", protocol, server, attribute(source, "name")));
  }
  return out;
}

std::optional<std::string> read_tpm_state(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  const xml_node domain = document.child("domain");
  const xml_node backend = domain.select_node("devices/tpm/backend[@type='emulator']").node();
  if (!backend) return std::nullopt;
  if (const auto path = backend.child("source").attribute("path")) return path.value();
  return std::string{actors::ports::kTpmFolder} + domain.child_value("uuid");
}

Consoles read_consoles(std::string_view xml) {
  Consoles out{{}, texts_at(xml, "domain/devices/graphics/listen/@socket")};
  for (const std::string& text : texts_at(
           xml,
           "domain/devices/graphics/@*[name()='port' or name()='tlsPort' or name()='websocket']"))
    if (const auto port = actors::to_number(text, 1)) out.ports.push_back(*port);
  return out;
}

}  // namespace drivers::xml
