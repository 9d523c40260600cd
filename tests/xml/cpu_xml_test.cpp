#include "drivers/xml/cpu_xml.h"

#include <doctest/doctest.h>

using namespace drivers::xml;

namespace {

actors::ports::GuestCpu running(const std::string& more) {
  return make_cpu("kvm", "x86_64",
                  "<cpu mode='custom' check='full'><model fallback='forbid'>Broadwell</model>" +
                      more +
                      "<feature policy='require' name='ht'/><feature name='md-clear'/>"
                      "<feature policy='disable' name='hle'/></cpu>",
                  false);
}

}  // namespace

TEST_CASE("CPU XML: a required feature can be left out, and the disabled ones stay") {
  using Names = std::set<std::string>;
  CHECK(required_features(running("")) == Names{"ht", "md-clear"});
  const auto fewer = with_features(running(""), {"md-clear"});
  CHECK(required_features(fewer) == Names{"md-clear"});
  CHECK(fewer.xml.contains("hle"));
  CHECK(model_name(fewer) == "Broadwell");
  CHECK(fewer.id != with_features(running(""), {"ht"}).id);
}

TEST_CASE("CPU XML: VMs that differ only in their topology share a model") {
  CHECK(with_features(running("<topology sockets='1' cores='2' threads='1'/>"), {"ht"}).id ==
        with_features(running(""), {"ht"}).id);
}

TEST_CASE("CPU XML: the host's model becomes an option of virt-xml") {
  const auto model = [](const std::string& feature) {
    return read_host_model(
        "<domainCapabilities><domain>kvm</domain><arch>x86_64</arch><cpu>"
        "<mode name='host-passthrough' supported='yes'/><mode name='host-model' supported='yes'>"
        "<model fallback='forbid'>EPYC-Rome</model><vendor>AMD</vendor>"
        "<feature policy='disable' name='xsaves'/><feature policy='require' name='" +
        feature + "'/></mode></cpu></domainCapabilities>");
  };
  CHECK(model("ssbd").value().virt == "kvm");
  CHECK(virt_xml_option(model("ssbd").value()) ==
        "EPYC-Rome,secure=off,require=ssbd,disable=xsaves");
  CHECK_FALSE(virt_xml_option(model("x; reboot").value()));
  CHECK_FALSE(read_host_model("<domainCapabilities><cpu/></domainCapabilities>"));
}
