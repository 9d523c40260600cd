#include "drivers/xml/cpu_xml.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <cctype>

#include "drivers/xml/node_text.h"
#include "reactor/invariant.h"

namespace drivers::xml {

using actors::ports::GuestCpu;

namespace {

constexpr std::size_t kMaxCpuBytes = 16 << 10;

std::string digest_of(const std::string& text) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> sum{};
  INVARIANT(EVP_Digest(text.data(), text.size(), sum.data(), nullptr, EVP_sha256(), nullptr) == 1);
  return fmt::format("{:02x}", fmt::join(sum, ""));
}

bool is_required(const pugi::xml_node& feature) {
  return std::string_view{feature.attribute("policy").as_string("require")} == "require";
}

// Returns the model, the vendor and those features of `cpu` for which `keeps` is true.
std::string model_text(const pugi::xml_node& cpu, const auto& keeps) {
  std::string out = "<cpu mode='custom' match='exact'>";
  for (const char* name : {"model", "vendor"})
    out += text_of(cpu.child(name));
  for (const pugi::xml_node& feature : cpu.children("feature"))
    if (keeps(feature)) out += text_of(feature);
  return out + "</cpu>";
}

bool is_plain_name(const std::string& name) {
  const auto is_plain = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  return !name.empty() && std::ranges::all_of(name, is_plain);
}

}  // namespace

GuestCpu make_cpu(std::string virt, std::string arch, std::string xml, bool of_host) {
  actors::CpuId id{digest_of(virt + '\0' + arch + '\0' + xml + (of_host ? 'h' : 'g'))};
  return {std::move(id), std::move(virt), std::move(arch), std::move(xml), of_host};
}

std::set<std::string> required_features(const GuestCpu& cpu) {
  const auto names = texts_at(cpu.xml, "cpu/feature[not(@policy) or @policy='require']/@name");
  return {names.begin(), names.end()};
}

GuestCpu with_features(const GuestCpu& cpu, const std::set<std::string>& kept) {
  pugi::xml_document document;
  document.load_buffer(cpu.xml.data(), cpu.xml.size());
  const auto keeps = [&](const pugi::xml_node& feature) {
    return !is_required(feature) || kept.contains(attribute(feature, "name"));
  };
  return make_cpu(cpu.virt, cpu.arch, model_text(document.child("cpu"), keeps), false);
}

std::optional<GuestCpu> read_host_model(std::string_view domain_capabilities) {
  pugi::xml_document document;
  document.load_buffer(domain_capabilities.data(), domain_capabilities.size());
  const pugi::xml_node all = document.child("domainCapabilities");
  const pugi::xml_node mode =
      all.child("cpu").find_child_by_attribute("mode", "name", "host-model");
  std::string xml = model_text(mode, [](const pugi::xml_node&) { return true; });
  if (!mode.child("model") || xml.size() > kMaxCpuBytes) return std::nullopt;
  return make_cpu(all.child_value("domain"), all.child_value("arch"), std::move(xml), false);
}

std::string model_name(const GuestCpu& cpu) {
  const auto names = texts_at(cpu.xml, "cpu/model/text()");
  return names.empty() ? "" : names.front();
}

// With secure=on, which is the default, virt-xml would add features of the host that it asks.
// Source: virt-manager, virtinst/domain/cpu.py.
std::optional<std::string> virt_xml_option(const GuestCpu& cpu) {
  std::string out = model_name(cpu);
  if (!is_plain_name(out)) return std::nullopt;
  out += ",secure=off";
  for (const char* policy : {"require", "disable"}) {
    const std::string xpath = fmt::format("cpu/feature[@policy='{}']/@name", policy);
    for (const std::string& feature : texts_at(cpu.xml, xpath.c_str())) {
      if (!is_plain_name(feature)) return std::nullopt;
      out += fmt::format(",{}={}", policy, feature);
    }
  }
  return out;
}

}  // namespace drivers::xml
