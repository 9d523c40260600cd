#include "tools/agent/uses.h"

#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>

#include <algorithm>
#include <filesystem>

#include "drivers/libvirt_objects.h"
#include "drivers/xml/domain_resources.h"
#include "drivers/xml/node_text.h"
#include "tools/agent/files.h"
#include "tools/agent/incoming.h"
#include "tools/agent/mounts.h"
#include "tools/agent/processes.h"

namespace tools::agent {

using actors::ports::UseKind;
using drivers::xml::texts_at;

namespace {

// libvirt numbers the images of a disk from the top when QEMU starts. A later overlay gets the next
// free number. So a VM that was made as an overlay of a template does not count.
constexpr const char* kNewOverlays =
    "domain/devices/disk[source/@index > backingStore/@index]/source/@*[name()='file' or "
    "name()='dev' or name()='index']";

// The columns are Num, RefCount, Protocol, Flags, Type, St, Inode and Path.
std::set<std::string> connected_unix_sockets(std::string_view table) {
  std::set<std::string> out;
  while (!table.empty()) {
    std::string_view line = next_line(table);
    std::array<std::string_view, 8> words;
    std::ranges::generate(words, [&] { return next_word(line); });
    if (words[5] == "03") out.emplace(words[7]);
  }
  return out;
}

// virt-install lets the installer's reboot end the VM, and then starts the installed system. With
// --cloud-init it does the same, but that VM boots from its disk, and may run for months.
bool is_installing(const Definitions& vm) {
  constexpr const char* kEndsAtReboot = "domain/on_reboot[.='destroy']";
  constexpr const char* kBoots =
      "domain/os/boot/@dev | domain/os/kernel/text() | "
      "domain/devices/disk[boot/@order=1]/source/@file";
  return !texts_at(vm.running, kEndsAtReboot).empty() &&
         texts_at(vm.next_start, kEndsAtReboot).empty() &&
         texts_at(vm.running, kBoots) != texts_at(vm.next_start, kBoots);
}

// True if the guest's agent has answered with an error. libvirt has a code of its own for that from
// 11.2, which older headers lack (qemuAgentCheckError).
bool is_refusal_of_guest(int error_code) {
  constexpr int kAgentCommandFailed = 113;
  return error_code == VIR_ERR_INTERNAL_ERROR || error_code == kAgentCommandFailed;
}

// A frozen guest refuses most commands. The direct question comes second, because libvirt marks the
// domain as tainted for it. `read_only` means frozen.
// A guest may never answer, and libvirt allows a client only five open calls. So we connect anew.
Probed probe_guest(const std::string& uri, const actors::VmId& vm) {
  const drivers::Owned<virConnect> libvirt{virConnectOpen(uri.c_str()), virConnectClose};
  const drivers::Owned<virDomain> domain{
      virDomainLookupByUUIDString(libvirt.get(), vm.text().c_str()), virDomainFree};
  constexpr int kTimeoutS = 5;
  long long seconds = 0;
  unsigned nanoseconds = 0;
  if (virDomainGetTime(domain.get(), &seconds, &nanoseconds, 0) == 0) return found(Condition::ok);
  if (!is_refusal_of_guest(virGetLastErrorCode())) return found(Condition::timeout);
  const auto status = drivers::take_text(virDomainQemuAgentCommand(
      domain.get(), R"({"execute":"guest-fsfreeze-status"})", kTimeoutS, 0));
  return found(status && status->contains("frozen") ? Condition::read_only : Condition::ok);
}

}  // namespace

UseFinder::UseFinder(const AgentSettings& settings)
    : settings_(settings),
      open_(open_files(settings)),
      connected_sockets_(
          connected_unix_sockets(read_file(settings.proc + "/net/unix").value_or(""))) {
  for (const auto& [path, program] : open_)
    if (path.starts_with('/')) by_name_.emplace(path.substr(path.rfind('/') + 1), path);
  if (const auto connections = established_connections(); connections.ok())
    for (const TcpConnection& one : connections.value())
      connected_ports_.insert(one.local_port);
}

void UseFinder::look_at(const actors::VmId& id, const Definitions& vm) {
  if (auto image = open_image(vm.running.empty() ? vm.next_start : vm.running))
    found_.push_back({id, UseKind::image, *std::move(image)});
  if (const auto overlay = texts_at(vm.running, kNewOverlays); overlay.size() >= 2)
    found_.push_back({id, UseKind::overlay,
                      "it runs on the new overlay " + overlay[0] + " (index " + overlay[1] + ")"});
  if (is_installing(vm)) found_.push_back({id, UseKind::installer, "its installer runs"});
  if (has_open_console(vm.running)) found_.push_back({id, UseKind::console, "its console is open"});
}

void UseFinder::look_at_other_images() {
  if (std::ranges::count(found_, UseKind::image, &actors::ports::VmUse::kind) > 0) return;
  const auto image = std::ranges::find_if(open_, [](const auto& file) {
    return file.first.ends_with(".qcow2") || file.first.ends_with(".img") ||
           file.first.ends_with(".raw");
  });
  if (image != open_.end())
    found_.push_back(
        {std::nullopt, UseKind::image, image->second + " has " + image->first + " open"});
}

// Compares only the names of files. Their folders may be links, and a hung mount would block the
// search for the real path. A wrong match only makes a VM wait.
std::optional<std::string> UseFinder::open_image(const std::string& xml) const {
  for (const Resource& image : drivers::xml::read_images(xml)) {
    if (!is_storage(image.kind) || is_backend(image.kind) || image.id.empty()) continue;
    const std::string path =
        image.id.starts_with("/dev/") ? resolve(settings_, image.id) : image.id;
    const auto open = by_name_.find(path.substr(path.rfind('/') + 1));
    if (open != by_name_.end()) return open_.at(open->second) + " has " + open->second + " open";
  }
  return std::nullopt;
}

// For `virsh console`, libvirtd opens the VM's terminal.
bool UseFinder::has_open_console(const std::string& xml) const {
  const auto any_in = [](const auto& list, const auto& all) {
    return std::ranges::any_of(list, [&](const auto& one) { return all.contains(one); });
  };
  const drivers::xml::Consoles consoles = drivers::xml::read_consoles(xml);
  return any_in(consoles.ports, connected_ports_) || any_in(consoles.sockets, connected_sockets_) ||
         any_in(texts_at(xml, "domain/devices/*[@type='pty']/source/@path"), open_);
}

void Freezes::ask(virDomainPtr domain, const std::string& xml, VmUses& out) {
  constexpr const char* kGuestAgent =
      "domain/devices/channel/target[@name='org.qemu.guest_agent.0' and @state='connected']";
  const actors::VmId vm = drivers::id_of(domain);
  Condition guest = Condition::ok;
  if (!texts_at(xml, kGuestAgent).empty())
    guest = prober_.run(vm.text(), std::bind_front(probe_guest, prober_.settings().libvirt, vm))
                .status.condition;
  const std::lock_guard lock{mutex_};
  const unsigned id = virDomainGetID(domain);
  if (guest == Condition::ok) frozen_.erase(id);
  if (guest == Condition::read_only) frozen_.insert(id);
  if (frozen_.contains(id))
    out.push_back(
        {vm, UseKind::freeze, "its file systems are frozen; `virsh domfsthaw` ends that"});
}

bool Freezes::was_frozen(virDomainPtr domain) {
  const std::lock_guard lock{mutex_};
  return frozen_.contains(virDomainGetID(domain));
}

}  // namespace tools::agent
