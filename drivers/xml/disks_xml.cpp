#include "drivers/xml/disks_xml.h"

#include <algorithm>
#include <array>

#include "actors/base/ids.h"
#include "drivers/xml/node_text.h"

namespace drivers::xml {

namespace {

DiskImage image_at(const pugi::xml_node& source) {
  return {attribute(source, "file") + attribute(source, "dev"), attribute(source, "pool"),
          attribute(source, "volume")};
}

std::string obstacle_of(const pugi::xml_node& disk) {
  struct Obstacle {
    const char *xpath, *why;
  };
  constexpr auto kObstacles = std::to_array<Obstacle>({
      {"shareable", "other VMs may write to it"},
      {"transient", "it is transient"},
      {"self::*[@device='lun']", "the guest sends it SCSI commands"},
      {".//encryption", "it is encrypted, and an overlay would have the guest's data in the clear"},
      {".//dataStore | .//slices", "its data is not simply the content of its file"},
      {"driver/@type[.!='raw' and .!='qcow2']", "its format is neither raw nor qcow2"},
  });
  for (const auto& [xpath, why] : kObstacles)
    if (disk.select_node(xpath)) return why;
  return {};
}

DomainDisk disk_at(const pugi::xml_node& disk) {
  const pugi::xml_node job = disk.child("mirror");
  const bool is_cd = attribute(disk, "device") == "cdrom";
  DomainDisk out{.target = attribute(disk.child("target"), "dev"),
                 .format = disk.child("driver").attribute("type").as_string("raw"),
                 .chain = {image_at(disk.child("source"))},
                 .is_writable = !disk.child("readonly") && !is_cd,
                 .is_cd = is_cd,
                 .obstacle = obstacle_of(disk),
                 .job_target = image_at(job.child("source")).path,
                 .is_job_ready = attribute(job, "ready") == "yes"};
  for (pugi::xml_node layer = disk.child("backingStore"); !layer.child("source").empty();
       layer = layer.child("backingStore"))
    out.chain.push_back(image_at(layer.child("source")));
  return out;
}

// libvirt has moved the disk's own type, format and source into its first <backingStore>.
void remove_overlay(pugi::xml_node disk) {
  const pugi::xml_node below = disk.child("backingStore"), overlay = disk.child("source");
  if (!below.child("source")) return;
  disk.attribute("type") = below.attribute("type").value();
  disk.child("driver").attribute("type") = below.child("format").attribute("type").value();
  disk.insert_copy_before(below.child("source"), overlay);
  if (const pugi::xml_node rest = below.child("backingStore")) disk.insert_copy_before(rest, below);
  disk.remove_child(overlay);
  disk.remove_child(below);
  disk.remove_child("mirror");
}

}  // namespace

bool is_hidden_volume(std::string_view name) {
  constexpr std::size_t kUuidLength = 36;
  return name == kCopiesFolder ||
         (name.starts_with(kCopyPrefix) &&
          actors::VmId::parse(name.substr(kCopyPrefix.size(), kUuidLength)));
}

bool is_overlay(std::string_view path) {
  return path.ends_with(kOverlaySuffix) && path.contains('/' + std::string{kCopiesFolder} + '/');
}

std::vector<DomainDisk> read_disks(std::string_view xml) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  std::vector<DomainDisk> out;
  for (const auto& found :
       document.select_nodes("domain/devices/disk | domainsnapshot/domain/devices/disk"))
    out.push_back(disk_at(found.node()));
  return out;
}

std::vector<std::string> read_snapshot_files(std::string_view xml) {
  return texts_at(xml, "domainsnapshot/memory/@file | domainsnapshot/disks/disk/source/@file");
}

std::string snapshot_with(const std::vector<DiskOverlay>& overlays,
                          const std::vector<DomainDisk>& disks) {
  pugi::xml_document document;
  pugi::xml_node list = document.append_child("domainsnapshot").append_child("disks");
  for (const DomainDisk& disk : disks) {
    const auto overlay = std::ranges::find(overlays, disk.target, &DiskOverlay::disk);
    pugi::xml_node node = list.append_child("disk");
    node.append_attribute("name") = disk.target.c_str();
    node.append_attribute("snapshot") = overlay == overlays.end() ? "no" : "external";
    if (overlay == overlays.end()) continue;
    node.append_attribute("type") = "file";
    node.append_child("driver").append_attribute("type") = "qcow2";
    node.append_child("source").append_attribute("file") = overlay->path.c_str();
  }
  return text_of(document);
}

std::string without_overlays(const std::string& xml) {
  if (!xml.contains(kOverlaySuffix)) return xml;
  pugi::xml_document document;
  document.load_string(xml.c_str(), pugi::parse_default | pugi::parse_ws_pcdata);
  for (const pugi::xml_node& disk : document.child("domain").child("devices").children("disk"))
    if (is_overlay(attribute(disk.child("source"), "file"))) remove_overlay(disk);
  return text_of(document);
}

}  // namespace drivers::xml
