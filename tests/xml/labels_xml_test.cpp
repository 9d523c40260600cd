// Each way to write a label gives that label, or a fault that names the cause.
#include <doctest/doctest.h>

#include "drivers/xml/domain_xml.h"

namespace {

using Words = std::vector<std::string>;

actors::ports::VmRequirements with_metadata(const std::string& metadata) {
  const std::string xml =
      "<domain xmlns:top='urn:nemuri'><name>a</name><metadata>" + metadata + "</metadata></domain>";
  return drivers::xml::read_domain(xml).value_or(drivers::xml::DomainFacts{}).requirements;
}

std::string labels(const std::string& inside) {
  return "<labels xmlns='urn:nemuri'>" + inside + "</labels>";
}

std::string fault_of(const std::string& metadata) {
  const auto blockers = with_metadata(metadata).blockers;
  REQUIRE(blockers.size() == 1);
  CHECK(blockers[0].kind == actors::ports::BlockerKind::faulty_label);
  return blockers[0].what;
}

}  // namespace

TEST_CASE("labels XML: each form gives the same labels") {
  for (const std::string& metadata : Words{
           labels("blue apart=mail manage=no"),
           labels("blue,apart=mail,manage=no"),
           labels("\r\n\tblue; apart=mail ,\n manage=no,\n"),
           labels("<![CDATA[blue apart=mail]]> manage&#61;no"),
           labels("<label>blue</label><label>apart=mail</label><label>manage=no</label>"),
           labels("<tag name='blue'/><apart>mail</apart><manage>no</manage>"),
           labels("blue <rules apart='mail' manage='no'/>"),
           "<n:tags xmlns:n='urn:nemuri'><n:tag>blue apart=mail</n:tag>manage=no</n:tags>",
           "<top:labels>blue apart=mail manage=no</top:labels>",
           "<nemuri:labels xmlns:nemuri='urn:nemri'>blue apart=mail manage=no</nemuri:labels>",
           "<labels xmlns='urn:other'>red</labels>" + labels("blue apart=mail manage=no"),
       }) {
    CAPTURE(metadata);
    CHECK(with_metadata(metadata).labels == Words{"blue", "apart=mail", "manage=no"});
    CHECK(with_metadata(metadata).blockers.empty());
  }
}

TEST_CASE("labels XML: a list of hosts does not become its first host") {
  for (const char* text : {"hosts=r1,r2", "hosts=r1, r2"})
    CHECK(fault_of(labels(text)).starts_with("the label \"hosts=r1,r2\""));
  CHECK(with_metadata(labels("manage=no,blue")).labels == Words{"manage=no", "blue"});
}

TEST_CASE("labels XML: a key that is separated from its value is a fault") {
  for (const char* text : {"manage = no", "manage: no", "<label key='manage' value='no'/>",
                           "<manage/>", "<managed>no</managed>", "blue\u00a0manage=no"})
    CHECK(fault_of(labels(text)).ends_with("write manage=no"));
}

TEST_CASE("labels XML: labels that libvirt would drop are a fault") {
  for (const std::string& metadata :
       Words{"<labels>manage=no</labels>", "<nemuri:labels>manage=no</nemuri:labels>",
             labels("blue") + labels("manage=no"), "</metadata>" + labels("blue") + "<metadata>"})
    CHECK(fault_of(metadata).starts_with("labels that libvirt would drop"));
}

TEST_CASE("labels XML: too many labels, or too long ones, are a fault") {
  std::string many;
  for (int n = 0; n < 64; ++n)
    many += "tag" + std::to_string(n) + ' ';
  CHECK(with_metadata(labels(many)).blockers.empty());
  CHECK(fault_of(labels(many + "manage=no")).starts_with("more than 64 labels"));
  CHECK(fault_of(labels(std::string(4'090, 'x') + " manage=no")).starts_with("more than 64"));
}
