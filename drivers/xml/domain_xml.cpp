#include "drivers/xml/domain_xml.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>
#include <pugixml.hpp>

#include "actors/base/text.h"
#include "drivers/xml/amounts.h"
#include "drivers/xml/binding_xml.h"
#include "drivers/xml/cpu_xml.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/labels_xml.h"
#include "drivers/xml/node_text.h"
#include "drivers/xml/state_xml.h"

namespace drivers::xml {

namespace {

using namespace std::string_view_literals;
using actors::as_name;
using actors::Kib;
using actors::ports::Blocker;
using actors::ports::BlockerKind;
using actors::ports::GuestCpu;
using actors::ports::VmRequirements;
using pugi::xml_node;

constexpr std::int64_t kHugestKib = 1024LL * 1024;

// Without <memory>, libvirt sums the NUMA cells.
Kib memory_of(const xml_node& domain) {
  std::int64_t sum = kib(domain.child("memory"), "").count;
  if (sum > 0) return {sum};
  for (const xml_node& cell : domain.child("cpu").child("numa").children("cell"))
    sum = std::min(sum + kib(cell, "memory").count, actors::kMaxAmount);
  return {sum};
}

std::string lower_case(std::string text) {
  for (char& c : text)
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return text;
}

Blocker blocker(BlockerKind kind, std::string what) {
  return {kind, std::move(what)};
}

std::string target_of(const xml_node& disk) {
  return as_name(attribute(disk.child("target"), "dev"));
}

// Each host has its own NBD server at such an address, and it may serve other data.
bool is_local_nbd(const xml_node& source) {
  const xml_node server = source.child("host");
  const bool loopback = is_on_every_host(attribute(server, "name"));
  return attribute(source, "protocol") == "nbd" && (loopback || server.attribute("socket"));
}

// libvirt does not know the disks that a definition passes directly to QEMU.
bool adds_disk(const xml_node& argument) {
  std::string option = attribute(argument, "value");
  if (option.starts_with("--")) option.erase(0, 1);
  return option == "-drive" || option == "-blockdev" || option.starts_with("-hd");
}

bool adds_host_device(const xml_node& argument) {
  const std::string device = attribute(argument, "value");
  return device.contains("vfio-") || device.contains("usb-host");
}

// Only the agents can tell whether two hosts have the same disk (domain_resources.h).
std::optional<Blocker> blocker_of_disk(const xml_node& disk) {
  constexpr std::array kUnmigratable{"vmdk"sv, "vdi"sv, "vhdx"sv, "vpc"sv, "qcow"sv, "ploop"sv};
  const std::string type = attribute(disk, "type"), target = target_of(disk);
  const std::string format = attribute(disk.child("driver"), "type");
  if (type.starts_with("vhost"))
    return blocker(BlockerKind::vhost_user, "vhost-user disk " + target);
  if (type == "nvme") return blocker(BlockerKind::local_disk, "host NVMe disk " + target);
  if (type == "dir")
    return blocker(BlockerKind::host_folder, "folder of the host as disk " + target);
  if (disk.child("source").child("reservations"))  // they belong to the host, not to the VM
    return blocker(BlockerKind::host_device, "SCSI reservations on " + target);
  if (is_local_nbd(disk.child("source")) && !disk.child("shareable"))
    return blocker(BlockerKind::local_disk, "local NBD disk " + target);
  if (disk.child("transient"))
    return blocker(BlockerKind::not_migratable, "transient disk " + target);
  if (attribute(disk.child("target"), "bus") == "nvme")
    return blocker(BlockerKind::not_migratable, "emulated NVMe disk " + target);
  if (std::ranges::count(kUnmigratable, format) > 0)
    return blocker(BlockerKind::not_migratable, "disk " + target + " in format " + format);
  return std::nullopt;
}

std::optional<Blocker> blocker_of_interface(const xml_node& interface) {
  const std::string type = attribute(interface, "type");
  if (type == "hostdev")
    return blocker(BlockerKind::host_device, "host device (interface of type hostdev)");
  if (type == "vhostuser") return blocker(BlockerKind::vhost_user, "vhost-user interface");
  if (type == "vdpa") return blocker(BlockerKind::host_device, "vDPA interface");
  return std::nullopt;
}

// True if the device uses hardware of the host. QEMU would migrate the VM without an error, and
// then use the target's device of the same name.
bool opens_host_device(const xml_node& device) {
  const std::string type = attribute(device, "type");
  const bool tpm = attribute(device.child("backend"), "type") == "passthrough";
  const bool smartcard = attribute(device, "mode").starts_with("host");
  return type == "dev" || type == "evdev" || type == "passthrough" || tpm || smartcard;
}

std::optional<Blocker> blocker_of(const xml_node& device) {
  const std::string_view name = device.name();
  if (name == "disk") return blocker_of_disk(device);
  if (attribute(device.child("model").child("acceleration"), "accel3d") == "yes")
    return blocker(BlockerKind::not_migratable, "video with 3D acceleration");
  if (name == "interface") return blocker_of_interface(device);
  if (name == "hostdev")
    return blocker(BlockerKind::host_device,
                   "host device (" + as_name(attribute(device, "type")) + ")");
  if (name == "filesystem")
    return blocker(BlockerKind::host_folder, "folder of the host (filesystem)");
  if (name == "shmem")
    return blocker(BlockerKind::shared_memory, "memory shared with the host (shmem " +
                                                   as_name(attribute(device, "name")) + ")");
  if (name == "memory" && device.attribute("model").as_string() != "dimm"sv)
    return blocker(BlockerKind::shared_memory,
                   "memory device " + as_name(attribute(device, "model")));
  if (opens_host_device(device))
    return blocker(BlockerKind::host_device, "host device (" + as_name(name) + ")");
  return std::nullopt;
}

// libvirt also uses a file for memory that has an access mode, unless it is a memfd or huge pages.
// Huge pages with a `nodeset` may cover only a part of the memory.
bool has_memory_in_file(const xml_node& domain) {
  const xml_node backing = domain.child("memoryBacking"), pages = backing.child("hugepages");
  const std::string source = attribute(backing.child("source"), "type");
  const auto has = [](const char* name) {
    return [name](const xml_node& node) { return !node.attribute(name).empty(); };
  };
  if (source == "file") return true;
  if (source == "memfd" || (pages && !pages.find_child(has("nodeset")))) return false;
  const auto is_dimm_with_access = [&](const xml_node& device) {
    return device.name() == "memory"sv && has("access")(device);
  };
  return backing.child("access") || domain.child("devices").find_child(is_dimm_with_access) ||
         domain.child("cpu").child("numa").find_child(has("memAccess"));
}

// Pages of 1 GiB rule out postcopy: the guest would wait for a whole GiB at each missing page.
void read_memory(const xml_node& domain, VmRequirements& into) {
  const xml_node backing = domain.child("memoryBacking");
  const xml_node pages = backing.child("hugepages");
  into.binding = read_binding(domain, into.memory);
  const bool gigantic =
      pages.find_child([](const xml_node& page) { return kib(page, "size").count >= kHugestKib; });
  if (gigantic)
    into.blockers.push_back(
        blocker(BlockerKind::gigantic_pages, "huge pages of 1 GiB or more: no postcopy"));
  if (has_memory_in_file(domain))
    into.blockers.push_back(blocker(BlockerKind::file_memory, "file-backed memory: no postcopy"));
  const bool shared = attribute(backing.child("source"), "type") == "memfd" ||
                      attribute(backing.child("access"), "mode") == "shared";
  const bool at_once = attribute(backing.child("allocation"), "mode") == "immediate";
  if (shared || at_once || backing.child("locked")) into.fills_memory = true;
  const bool has_pinning_device = domain.select_node(
      "launchSecurity | devices/memory[@model='virtio-mem'] | devices/hostdev[@type!='usb'] | "
      "devices/interface[@type='hostdev' or @type='vdpa']");
  if (pages || into.fills_memory || has_memory_in_file(domain) || has_pinning_device)
    into.pins_memory = true;
}

// Other software marks its VMs with XML namespaces of its own. CloudStack uses SMBIOS.
std::optional<Blocker> manager_of(const xml_node& domain) {
  constexpr std::array<std::pair<std::string_view, const char*>, 3> kManagers{
      {{"http://openstack.org/xmlns/libvirt/nova/", "OpenStack"},
       {"http://ovirt.org/vm/", "oVirt"},
       {"http://opennebula.org/xmlns/libvirt/", "OpenNebula"}}};
  const xml_node metadata = domain.child("metadata");
  std::vector<xml_node> nodes{domain, metadata};
  nodes.insert(nodes.end(), metadata.begin(), metadata.end());
  for (const xml_node& node : nodes)
    for (const pugi::xml_attribute& attribute : node.attributes())
      for (const auto& [space, name] : kManagers)
        if (std::string_view{attribute.value()}.starts_with(space))
          return blocker(BlockerKind::other_manager, std::string{"managed by "} + name);
  for (const std::string& product :
       texts_at(domain, "sysinfo/system/entry[@name='product']/text()"))
    if (product.starts_with("CloudStack"))
      return blocker(BlockerKind::other_manager, "managed by CloudStack");
  return std::nullopt;
}

// Returns a feature that migrates only with a fixed TSC frequency. Once the guest uses
// reenlightenment, the target's QEMU rejects it, but only after the switch.
std::optional<std::string> needs_tsc_frequency(const xml_node& domain) {
  if (domain.select_node("clock/timer[@name='tsc']/@frequency")) return std::nullopt;
  if (domain.select_node("features/hyperv/reenlightenment[@state='on']"))
    return "Hyper-V reenlightenment";
  if (domain.select_node("cpu/feature[@name='invtsc' and @policy='require']"))
    return "CPU feature invtsc";
  return std::nullopt;
}

void read_blockers(const xml_node& domain, VmRequirements& into) {
  if (auto manager = manager_of(domain)) into.blockers.push_back(*std::move(manager));
  read_memory(domain, into);
  if (domain.child("launchSecurity"))
    into.blockers.push_back(
        blocker(BlockerKind::encrypted_memory, "encrypted memory (launchSecurity)"));
  if (attribute(domain.child("cpu"), "migratable") == "off")
    into.blockers.push_back(blocker(BlockerKind::cpu_not_migratable, "CPU with migratable='off'"));
  if (const auto feature = needs_tsc_frequency(domain))
    into.blockers.push_back(
        blocker(BlockerKind::cpu_not_migratable, *feature + " without a tsc timer's frequency"));
  if (domain.child("qemu:commandline").find_child(adds_disk))
    into.blockers.push_back(blocker(BlockerKind::local_disk, "disk in qemu:commandline"));
  if (domain.child("qemu:commandline").find_child(adds_host_device))
    into.blockers.push_back(blocker(BlockerKind::host_device, "host device in qemu:commandline"));
  for (const xml_node& device : domain.child("devices").children()) {
    if (auto one = blocker_of(device)) into.blockers.push_back(*std::move(one));
  }
}

// Shortens the lists, because the controller keeps them for each VM, and a host can report
// thousands of VMs. Some ties of each kind remain, which is enough to keep the VM from moving.
void keep_short(VmRequirements& requirements) {
  constexpr std::size_t kMaxOfAKind = 4;
  std::map<BlockerKind, std::size_t> seen;
  std::erase_if(requirements.blockers,
                [&](const Blocker& one) { return ++seen[one.kind] > kMaxOfAKind; });
  requirements = VmRequirements{requirements};  // a copy has no spare capacity
}

// In modes host-passthrough and maximum, the VM's XML names no CPU model, so `host_cpu` is used.
std::optional<GuestCpu> read_cpu(const xml_node& domain, const VmRequirements& requirements,
                                 const std::string& host_cpu) {
  const xml_node node = domain.child("cpu");
  const std::string mode = attribute(node, "mode");
  const bool of_host = mode == "host-passthrough" || mode == "maximum";
  if (!node || (of_host ? host_cpu.empty() : !node.child("model"))) return std::nullopt;
  constexpr std::size_t kMax = 16 << 10;
  std::string xml = of_host ? host_cpu : text_of(node);
  if (xml.size() > kMax) return std::nullopt;
  return make_cpu(requirements.virt, requirements.arch, std::move(xml), of_host);
}

// The agent of a host that returns starts a VM with `manage=no` without asking the controller.
std::string tie_of(const actors::ports::VmRequirements& needs) {
  if (std::ranges::count(needs.labels, actors::ports::kLeaveAlone) > 0)
    return "has the label manage=no, so its old host may start it by itself";
  if (const auto fault = label_fault(needs)) return "has " + *fault;
  for (const actors::ports::Blocker& blocker : needs.blockers)
    if (!allows_precopy(blocker.kind)) return "is bound to that host: " + blocker.what;
  return {};
}

/// The element that gives the domain its UUID. Null: libvirt would choose one. An empty <uuid>, as
/// Vagrant sends it, counts as none. libvirt then takes the UUID that the guest's SMBIOS shows.
xml_node uuid_element_of(const xml_node& domain) {
  if (*domain.child_value("uuid") != '\0') return domain.child("uuid");
  return domain.select_node("sysinfo[@type='smbios']/system/entry[@name='uuid'][text()]").node();
}

std::optional<actors::VmId> uuid_of(const xml_node& domain) {
  return read_uuid(uuid_element_of(domain).child_value());
}

/// Parses the XML into `document`. Returns why it is no domain; none: it is one.
std::optional<std::string> load_domain(pugi::xml_document& document, std::string_view xml) {
  if (xml.size() > kMaxDefinitionBytes)
    return fmt::format("it is longer than {} KiB", kMaxDefinitionBytes >> 10);
  const auto line_at = [&](std::ptrdiff_t offset) {
    return 1 + std::ranges::count(xml.substr(0, static_cast<std::size_t>(offset)), '\n');
  };
  if (const auto parsed = document.load_buffer(xml.data(), xml.size()); !parsed)
    return fmt::format("line {}: {}", line_at(parsed.offset), lower_case(parsed.description()));
  const xml_node domain = document.child("domain");
  if (!domain) return "its outermost element is not <domain>";
  if (*domain.child_value("name") == '\0') return "its <domain> has no <name>";
  if (const xml_node uuid = uuid_element_of(domain); uuid && !uuid_of(domain))
    return fmt::format("line {}: this is no UUID", line_at(uuid.offset_debug()));
  return std::nullopt;
}

}  // namespace

std::optional<actors::VmId> read_uuid(const std::string& given) {
  constexpr std::size_t kDigits = 32;
  std::string text = lower_case(given);
  std::erase_if(text, [](unsigned char c) { return c == '-' || std::isspace(c) != 0; });
  if (text.size() != kDigits) return std::nullopt;
  for (const std::size_t hyphen : {8U, 13U, 18U, 23U})
    text.insert(hyphen, 1, '-');
  return actors::VmId::parse(text);
}

std::optional<std::string> why_no_domain(std::string_view xml) {
  pugi::xml_document document;
  return load_domain(document, xml);
}

std::optional<DomainFacts> read_domain(std::string_view xml, const std::string& host_cpu) {
  pugi::xml_document document;
  if (load_domain(document, xml)) return std::nullopt;
  const xml_node domain = document.child("domain");
  DomainFacts out;
  VmRequirements& requirements = out.requirements;
  requirements.name = domain.child_value("name");
  requirements.vm = uuid_of(domain).value_or(actors::VmId{});
  const xml_node vcpu = domain.child("vcpu");
  out.vcpus = std::max(vcpu.attribute("current").as_int(vcpu.text().as_int(1)), 1);
  requirements.memory = memory_of(domain);
  requirements.virt = attribute(domain, "type");
  const xml_node type = domain.child("os").child("type");
  requirements.arch = attribute(type, "arch");
  requirements.machine = attribute(type, "machine");
  read_blockers(domain, requirements);
  Labels labels = read_labels(domain);
  requirements.labels = std::move(labels.words);
  if (labels.fault) requirements.blockers.push_back({BlockerKind::faulty_label, *labels.fault});
  keep_short(requirements);
  out.cpu = read_cpu(domain, requirements, host_cpu);
  if (out.cpu) requirements.cpu = out.cpu->id;
  return out;
}

std::optional<std::string> other_manager(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  const auto manager = manager_of(document.child("domain"));
  return manager ? std::optional{manager->what} : std::nullopt;
}

std::string with_uuid(const std::string& xml, const std::string& uuid) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  xml_node domain = document.child("domain");
  if (uuid_element_of(domain)) return xml;
  domain.remove_child("uuid");
  domain.prepend_child("uuid").text() = uuid.c_str();
  return text_of(domain);
}

// Backing files do not count, because a VM that is shut off does not list them.
std::optional<actors::ports::DefinitionSummary> summary_of(std::string_view xml) {
  const auto facts = read_domain(xml);
  if (!facts) return std::nullopt;
  constexpr auto kSources =
      "/domain/devices/disk[not(@device='cdrom')]/source/@*[name()='file' or name()='dev' or "
      "name()='dir' or name()='pool' or name()='volume' or name()='name'] | "
      "/domain/devices/disk/source/host/@name";
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  pugi::xpath_node_set sources = document.select_nodes(kSources);
  sources.sort();
  std::string disks;
  for (const pugi::xpath_node& source : sources)
    disks += (disks.empty() ? "" : " ") + actors::shell_word(source.attribute().value());
  actors::ports::DefinitionSummary out{
      .disks = disks.empty() ? "none" : actors::clean(disks, 4'000),
      .tie = actors::clean(tie_of(facts->requirements)),
      .disks_digest = digest_of(disks),
      .needs = facts->requirements,
      .vcpus = facts->vcpus,
      .resources = read_resources(document.child("domain"))};
  for (const std::string& file : read_state_files(document.child("domain"), facts->requirements.vm))
    (is_in_libvirts_folders(file) ? out.state_files : out.foreign_files).push_back(file);
  return out;
}

}  // namespace drivers::xml
