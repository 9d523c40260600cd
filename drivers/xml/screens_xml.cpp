#include "drivers/xml/screens_xml.h"

#include <algorithm>
#include <array>

#include "actors/base/text.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

constexpr const char* kAllScreens = "domain/devices/graphics";
constexpr std::string_view kOfHost = "host-";
constexpr const char* kListenOfHost = "host-listen";
/// The <listen> that redirect_screen() has written, if the user has not changed it. The path counts
/// as a mark, because some clients drop the attributes that they do not know.
constexpr const char* kOurListen =
    "listen[(@type='none' and @by='nemuri') or (@type='socket' and contains(@socket, "
    "'.screens/'))]";
/// The attributes of <graphics> that say where it listens.
constexpr std::array kPlaceAttributes{"port",     "tlsPort", "websocket",
                                      "autoport", "listen",  "socket"};

std::string name_on_host(const char* attribute) {
  return std::string{kOfHost} + attribute;
}

bool can_listen(const pugi::xml_node& graphics) {
  const std::string type = attribute(graphics, "type");
  return type == "vnc" || type == "spice" || type == "rdp";
}

void rename_children(const pugi::xml_node& parent, const char* from, const char* to) {
  while (pugi::xml_node child = parent.child(from))
    child.set_name(to);
}

// Renames the host's port and address, and adds a <listen> for our socket. It also sets `autoport`,
// because otherwise virt-manager would add "port=-1" to each change of the screen.
void redirect_screen(pugi::xml_node graphics, const std::string& socket) {
  for (const char* name : kPlaceAttributes)
    graphics.attribute(name).set_name(name_on_host(name).c_str());
  graphics.append_attribute("autoport") = "yes";
  rename_children(graphics, "listen", kListenOfHost);
  pugi::xml_node listen = graphics.prepend_child("listen");
  if (socket.empty()) {
    listen.append_attribute("type") = "none";
    listen.append_attribute("by") = "nemuri";
  } else {
    listen.append_attribute("type") = "socket";
    listen.append_attribute("socket") = socket.c_str();
  }
}

// A port or an address that the user has written meanwhile replaces the host's.
void restore_screen(pugi::xml_node graphics) {
  graphics.remove_child(graphics.select_node(kOurListen).node());
  graphics.child("listen").remove_attribute("by");
  if (!graphics.attribute("port")) graphics.remove_attribute("autoport");
  const bool has_new_address = graphics.child("listen") || graphics.attribute("listen");
  if (has_new_address) {
    graphics.remove_attribute(name_on_host("listen").c_str());
    graphics.remove_attribute(name_on_host("socket").c_str());
    while (const pugi::xml_node old = graphics.child(kListenOfHost))
      graphics.remove_child(old);
  }
  if (graphics.attribute("port")) graphics.remove_attribute(name_on_host("autoport").c_str());
  rename_children(graphics, kListenOfHost, "listen");
  for (const char* name : kPlaceAttributes) {
    pugi::xml_attribute of_host = graphics.attribute(name_on_host(name).c_str());
    if (graphics.attribute(name))
      graphics.remove_attribute(of_host);
    else
      of_host.set_name(name);
  }
}

/// Replaces the element's old text in `xml`, from which it was read. A search for ">" finds the end
/// of a tag, because libvirt escapes that character in attributes.
void write_back(const pugi::xml_node& graphics, std::string& xml) {
  constexpr std::string_view kEndTag = "</graphics";
  const auto begin = static_cast<std::size_t>(graphics.offset_debug() - 1);
  std::size_t last = xml.find('>', begin);
  if (xml[last - 1] != '/') last = xml.find('>', xml.find(kEndTag, begin));
  std::ostringstream out;
  graphics.print(out, "", pugi::format_raw | pugi::format_attribute_single_quote);
  xml.replace(begin, last - begin + 1, out.str());
}

}  // namespace

std::vector<Screen> read_screens(const std::string& xml) {
  std::vector<Screen> out;
  if (!xml.contains("<graphics")) return out;  // quicker
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  for (const pugi::xpath_node& one : document.select_nodes(kAllScreens)) {
    const auto port = actors::to_number(attribute(one.node(), "port"), 1, UINT16_MAX);
    out.push_back({attribute(one.node().child("listen"), "address"), port.value_or(0)});
  }
  return out;
}

// The last element comes first, so that the offsets of the others stay right.
std::string with_screens_at(std::string xml, const std::vector<std::string>& sockets) {
  pugi::xml_document document;
  const unsigned options = pugi::parse_default | pugi::parse_ws_pcdata;
  if (!document.load_buffer(xml.data(), xml.size(), options, pugi::encoding_utf8)) return xml;
  const pugi::xpath_node_set screens = document.select_nodes(kAllScreens);
  for (std::size_t index = std::min(screens.size(), sockets.size()); index-- > 0;) {
    const pugi::xml_node graphics = screens[index].node();
    if (!can_listen(graphics)) continue;
    redirect_screen(graphics, sockets[index]);
    write_back(graphics, xml);
  }
  return xml;
}

std::string with_own_screens(const std::string& xml) {
  if (!xml.contains("<graphics")) return xml;  // quicker
  pugi::xml_document document;
  const unsigned options = pugi::parse_full | pugi::parse_ws_pcdata;
  if (!document.load_buffer(xml.data(), xml.size(), options)) return xml;
  bool has_changed = false;
  for (const pugi::xpath_node& one : document.select_nodes("graphics | domain/devices/graphics")) {
    const pugi::xml_node graphics = one.node();
    if (!graphics.child(kListenOfHost) && !graphics.select_node(kOurListen)) continue;
    restore_screen(graphics);
    has_changed = true;
  }
  return has_changed ? text_of(document.document_element()) : xml;
}

}  // namespace drivers::xml
