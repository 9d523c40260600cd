#include "tools/agent/copier/volumes.h"

#include <sys/sysmacros.h>

#include <nlohmann/json.hpp>

#include "drivers/os/process.h"
#include "tools/agent/copier/failure.h"

namespace tools::copier {

namespace {

std::string full_name(const LogicalVolume& volume) {
  return volume.group + '/' + volume.name;
}

// Names come from another host, and become parts of LVM's options and selections.
std::string checked_name(const std::string& name) {
  constexpr const char* kOfLvm =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+_.-";
  if (name.empty() || name.starts_with('-') || name.find_first_not_of(kOfLvm) != name.npos)
    refuse("'{}' is no name of LVM", name);
  return name;
}

// The first letter of lv_attr is o or O for a volume with classic snapshots, and s or S for one of
// those. Thin snapshots are volumes of their own, and do not depend on their origin.
std::optional<VolumeFacts> select_volume(const std::string& selection) {
  const auto report = nlohmann::json::parse(
      output_of({"lvm", "lvs", "--reportformat", "json", "--units", "b", "--nosuffix", "--select",
                 selection, "--options", "vg_name,lv_name,pool_lv,lv_size,data_percent,lv_attr"}));
  const nlohmann::json& rows = report.at("report").at(0).at("lv");
  if (rows.empty()) return std::nullopt;
  const auto text = [&](const char* key) { return rows.front().at(key).get<std::string>(); };
  const char kind = text("lv_attr").at(0);
  const bool is_thin = kind == 'V' || kind == 't';
  const double share = is_thin && !text("data_percent").empty() ? stod(text("data_percent")) : 100;
  const std::int64_t bytes = stoll(text("lv_size"));
  return VolumeFacts{
      .volume = {text("vg_name"), text("lv_name"), kind == 'V' ? text("pool_lv") : ""},
      .bytes = bytes,
      .allocated_bytes = static_cast<std::int64_t>(static_cast<double>(bytes) * share / 100),
      .has_snapshots = std::string_view{"oOsS"}.contains(kind)};
}

}  // namespace

std::optional<VolumeFacts> find_volume(const LogicalVolume& volume) {
  if (!drivers::os::can_run("lvm")) refuse("the host has no LVM");
  return select_volume(fmt::format(R"(vg_name="{}" && lv_name="{}")", checked_name(volume.group),
                                   checked_name(volume.name)));
}

std::optional<VolumeFacts> volume_of_device(dev_t device) {
  if (!drivers::os::can_run("lvm")) return std::nullopt;
  return select_volume(
      fmt::format("lv_kernel_major={} && lv_kernel_minor={}", major(device), minor(device)));
}

// LVM rounds the size up to whole extents, and QEMU refuses a target of another size.
void create_volume(const LogicalVolume& volume, std::int64_t bytes) {
  std::vector<std::string> words{"lvm",    "lvcreate", "--yes",    "--addtag",
                                 kCopyTag, "--name",   volume.name};
  if (!volume.thin_pool.empty())
    words.append_range(std::vector<std::string>{"--thinpool", checked_name(volume.thin_pool)});
  words.append_range(std::vector<std::string>{volume.thin_pool.empty() ? "--size" : "--virtualsize",
                                              fmt::format("{}b", bytes), volume.group});
  try {
    output_of(words);
  } catch (const std::runtime_error& error) {
    if (std::string_view{error.what()}.contains("insufficient free")) throw NoSpace{error.what()};
    throw Refusal{error.what()};
  }
  if (find_volume(volume).value().bytes == bytes) return;
  remove_volume(volume);
  refuse("the volume group {} has larger extents, so it cannot make a volume of {} bytes",
         volume.group, bytes);
}

Path activate_volume(const LogicalVolume& volume) {
  output_of({"lvm", "lvchange", "--activate", "y", "--ignoreactivationskip", full_name(volume)});
  return canonical(Path{"/dev"} / full_name(volume));
}

void rename_volume(const LogicalVolume& volume, const std::string& name) {
  output_of({"lvm", "lvrename", volume.group, volume.name, checked_name(name)});
}

void tag_volume(const LogicalVolume& volume, bool is_copy) {
  output_of({"lvm", "lvchange", is_copy ? "--addtag" : "--deltag", kCopyTag, full_name(volume)});
}

void remove_volume(const LogicalVolume& volume) {
  output_of({"lvm", "lvremove", "--yes", full_name(volume)});
}

}  // namespace tools::copier
