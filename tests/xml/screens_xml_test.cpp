#include "drivers/xml/screens_xml.h"

#include <doctest/doctest.h>

#include "drivers/xml/node_text.h"

using namespace drivers::xml;

namespace {

const std::string kBefore =
    "<domain id='3'>\n  <title>Büro &apos;1&apos;</title>\n  <metadata><a:b xmlns:a=\"urn:a\"/>"
    "</metadata>\n  <devices>\n    <graphics type='egl-headless'/>\n    ";
const std::string kAfter = "\n    <mac address='52:54:00:00:00:01'/>\n  </devices>\n</domain>\n";
const std::string kRunning =
    kBefore +
    "<graphics type='vnc' port='5900' autoport='yes' websocket='5700' listen='0.0.0.0' "
    "passwd='a&apos;&gt;'>\n      <listen type='address' address='0.0.0.0'/>\n    </graphics>\n    "
    "<graphics type='spice' port='5901' tlsPort='5902' autoport='no' listen='127.0.0.1'>\n      "
    "<listen type='address' address='127.0.0.1'/>\n      <gl enable='no'/>\n    </graphics>" +
    kAfter;

using Texts = std::vector<std::string>;

std::string shown() {
  return with_screens_at(kRunning, {"", "/run/n.screens/a.1", ""});
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  return text.replace(text.find(from), from.size(), to);
}

}  // namespace

TEST_CASE("screens XML: each screen has its place, by the index that libvirt gives it") {
  CHECK(read_screens(kRunning) == std::vector<Screen>{{}, {"0.0.0.0", 5900}, {"127.0.0.1", 5901}});
}

TEST_CASE("screens XML: a viewer finds no address or port of the host, and all else stays") {
  const std::string xml = shown();
  CHECK(
      texts_at(xml, "//@port | //@tlsPort | //@websocket | //@listen | //listen/@address").empty());
  CHECK(texts_at(xml, "//listen/@type") == Texts{"socket", "none"});
  CHECK(texts_at(xml, "//listen/@socket") == Texts{"/run/n.screens/a.1"});
  CHECK(texts_at(xml, "//@passwd") == Texts{"a'>"});
  CHECK(xml.starts_with(kBefore));
  CHECK(xml.ends_with(kAfter));
}

TEST_CASE("screens XML: what a client sends back has the host's own places again") {
  const std::string xml = with_own_screens(shown());
  CHECK(texts_at(xml, "//@* | //text()") == texts_at(kRunning, "//@* | //text()"));
  CHECK(read_screens(xml) == read_screens(kRunning));
  CHECK_FALSE(xml.contains("host-"));
  CHECK(with_own_screens(kRunning) == kRunning);
}

TEST_CASE("screens XML: one device comes back, too") {
  CHECK(with_own_screens("<graphics type='vnc' host-port='5900'><listen type='none' by='nemuri'/>"
                         "<host-listen address='::1'/></graphics>") ==
        R"(<graphics type="vnc" port="5900"><listen address="::1"/></graphics>)");
}

TEST_CASE("screens XML: an address that the user has written meanwhile wins") {
  const std::string xml = with_own_screens(replaced(
      shown(), "type='socket' socket='/run/n.screens/a.1'", "type='address' address='::1'"));
  CHECK(read_screens(xml).at(1) == Screen{"::1", 5900});
  CHECK(texts_at(xml, "//@listen") == Texts{"127.0.0.1"});
  CHECK_FALSE(xml.contains("0.0.0.0"));
  CHECK_FALSE(xml.contains("nemuri"));
}

TEST_CASE("screens XML: a screen that the user has closed meanwhile stays closed") {
  const std::string xml = with_own_screens(
      replaced(shown(), "type='socket' socket='/run/n.screens/a.1'", "type='none'"));
  CHECK(texts_at(xml, "//listen/@type") == Texts{"none", "address"});
  CHECK_FALSE(xml.contains("0.0.0.0"));
}

TEST_CASE("screens XML: our socket never returns, even if a client has dropped the host's place") {
  CHECK(with_own_screens("<graphics type='vnc' autoport='yes'>"
                         "<listen type='socket' socket='/run/n.screens/a.1'/></graphics>") ==
        R"(<graphics type="vnc"/>)");
}
