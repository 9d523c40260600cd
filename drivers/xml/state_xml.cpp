#include "drivers/xml/state_xml.h"

#include "actors/base/text.h"
#include "actors/ports/definitions.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

using actors::ports::kNvramFolder;
using actors::ports::kTpmFolder;

// swtpm keeps all that outlives a power cut in one file. These are the paths below a VM's folder.
constexpr std::string_view kTpm2State = "/tpm2/tpm2-00.permall",
                           kTpm1State = "/tpm1.2/tpm-00.permall";

// Older libvirt has the path as text, and newer libvirt also as <source>. A client may leave it
// out. With firmware='efi', libvirt before 9.2 then chooses it at each start, and never stores it.
std::string nvram_of(const pugi::xml_node& domain) {
  constexpr auto kHasDefaultPath =
      "os[@firmware='efi' or loader[@type='pflash' and @readonly='yes']]"
      "[not(loader/@stateless='yes' or nvram/source)]";
  const pugi::xml_node nvram = domain.child("os").child("nvram");
  if (const auto source = nvram.child("source").attribute("file")) return source.value();
  if (*nvram.child_value() != '\0' || !domain.select_node(kHasDefaultPath))
    return nvram.child_value();
  return std::string{kNvramFolder} + domain.child_value("name") + "_VARS.fd";
}

std::string tpm_state_of(const pugi::xml_node& domain, const actors::VmId& vm) {
  const pugi::xml_node backend = domain.select_node("devices/tpm/backend[@type='emulator']").node();
  if (!backend) return {};
  if (const auto path = backend.child("source").attribute("path")) return path.value();
  const std::string_view file = attribute(backend, "version") == "1.2" ? kTpm1State : kTpm2State;
  return std::string{kTpmFolder} + vm.text() + std::string{file};
}

}  // namespace

std::vector<std::string> read_state_files(const pugi::xml_node& domain, const actors::VmId& vm) {
  std::vector<std::string> out{nvram_of(domain), tpm_state_of(domain, vm)};
  std::erase_if(out, [](const std::string& path) { return !path.starts_with('/'); });
  return out;
}

bool is_in_libvirts_folders(std::string_view path) {
  constexpr std::size_t kUuidLength = 36;
  if (path != actors::clean(path)) return false;
  if (path.starts_with(kNvramFolder)) {
    const std::string_view name = path.substr(kNvramFolder.size());
    return !name.empty() && !name.starts_with('.') && !name.contains('/');
  }
  if (!path.starts_with(kTpmFolder)) return false;
  const std::string_view below = path.substr(kTpmFolder.size());
  if (!actors::VmId::parse(below.substr(0, kUuidLength))) return false;
  return below.substr(kUuidLength) == kTpm2State || below.substr(kUuidLength) == kTpm1State;
}

}  // namespace drivers::xml
