#include "tools/agent/mounts.h"

#include <algorithm>
#include <array>
#include <deque>
#include <filesystem>
#include <sstream>

#include "actors/base/text.h"
#include "actors/ports/preflight.h"
#include "tools/agent/files.h"

namespace tools::agent {

namespace {

constexpr auto kSharedTypes = std::to_array<std::string_view>(
    {"acfs", "afs", "beegfs", "ceph", "cifs", "fuse.glusterfs", "fuse.quobyte", "gfs2", "gpfs",
     "lustre", "nfs", "nfs4", "ocfs2", "smb3"});

bool is_below(const std::string& path, const std::string& folder) {
  return (path + '/').starts_with(folder.ends_with('/') ? folder : folder + '/');
}

// The kernel writes a space as \040.
std::string unescaped(std::string_view word) {
  std::string out;
  while (!word.empty()) {
    const bool octal = word[0] == '\\' && word.size() > 3;
    out += octal ? static_cast<char>((word[1] & 3) << 6 | (word[2] & 7) << 3 | (word[3] & 7))
                 : word[0];
    word.remove_prefix(octal ? 4 : 1);
  }
  return out;
}

// ID PARENT DEVICE ROOT POINT OPTIONS [TAG...] - TYPE SOURCE OPTIONS
Mount parse_mount(std::string_view line) {
  std::vector<std::string> words;
  for (auto word = next_word(line); !word.empty(); word = next_word(line))
    words.push_back(unescaped(word));
  const auto dash = std::ranges::find(words, "-");
  if (dash - words.begin() < 6 || words.end() - dash < 3) return {};
  return {words[4], dash[1], dash[2], ',' + words[5] + ',' + words.back() + ','};
}

// Reads `shared_filesystems = [ "/a", "/b" ]`, which may span several lines.
std::vector<std::string> declared_shared(std::string_view conf) {
  std::string text;
  while (!conf.empty()) {
    const std::string_view line = next_line(conf);
    text += line.substr(0, line.find('#'));
  }
  text.erase(0, text.find("shared_filesystems"));
  std::istringstream list{text.substr(0, text.find(']'))};
  std::vector<std::string> out;
  for (std::string piece; std::getline(list, piece, '"');)
    if (piece.starts_with('/')) out.push_back(piece);
  return out;
}

// QEMU marks the images that it uses with read locks, and asks for those of others by F_OFD_GETLK
// (block/file-posix.c). An NFSv3 server may not report them (libvirt.md §11). Linux gives the type
// "nfs4" to all later versions. `local_lock` (nfs(5)) and `nobrl` (mount.cifs(8)) keep the locks
// from the server.
bool lacks_locks(const Mount& mount) {
  const std::string local = mount.option("local_lock");
  const bool is_before_nfs4 = mount.type == "nfs" && !mount.option("vers").starts_with('4');
  return is_before_nfs4 || local == "all" || local == "posix" || mount.options.contains(",nobrl,");
}

}  // namespace

std::string Mount::option(const std::string& name) const {
  const std::size_t at = options.find(',' + name + '=');
  if (at == options.npos) return {};
  const std::size_t begin = at + name.size() + 2;
  return options.substr(begin, options.find(',', begin) - begin);
}

// The kernel would follow an absolute link back into the agent's own view.
std::string resolve(const AgentSettings& settings, const std::string& path) {
  namespace fs = std::filesystem;
  const fs::path whole{path};
  std::deque<fs::path> left{whole.begin(), whole.end()};
  fs::path done{"/"};
  for (int links = 40; !left.empty();) {
    const fs::path name = left.front();
    left.pop_front();
    if (name.empty() || name == ".") continue;
    const fs::path next = name == ".." ? done.parent_path() : done / name;
    std::error_code no_link;
    const fs::path target = fs::read_symlink(reach(settings, next), no_link);
    if (no_link || --links < 0)
      done = next;
    else
      left.insert(left.begin(), target.begin(), target.end());
  }
  return done;
}

std::vector<Mount> all_mounts(const AgentSettings& settings) {
  const std::string table = read_file(settings.proc + "/1/mountinfo").value_or("");
  std::vector<Mount> out;
  for (std::string_view rest = table; !rest.empty();)
    out.push_back(parse_mount(next_line(rest)));
  return out;
}

// SOURCE POINT TYPE OPTIONS. The mount table shows the target of a link, which only a call that may
// hang could tell. So a mount also counts as made if its source is mounted somewhere.
std::vector<std::string> unmade_mounts(const AgentSettings& settings) {
  const std::string table = read_file(reach(settings, "/etc/fstab")).value_or("");
  const std::vector<Mount> made = all_mounts(settings);
  std::vector<std::string> out;
  for (std::string_view rest = table; !rest.empty();) {
    std::string_view line = next_line(rest);
    const std::string source = unescaped(next_word(line));
    std::string point = unescaped(next_word(line));
    const std::string type{next_word(line)};
    const std::string options = ',' + std::string{next_word(line)} + ',';
    const bool is_shared =
        is_shared_type({.point = {}, .type = type, .source = {}, .options = {}}) ||
        type == "glusterfs";
    if (source.starts_with('#') || !is_shared || options.contains(",noauto,")) continue;
    while (point.ends_with('/'))
      point.pop_back();
    if (!std::ranges::contains(made, source, &Mount::source)) out.push_back(point);
  }
  return out;
}

// A later mount hides an earlier one at the same point, such as that of autofs.
Mount mount_of(const AgentSettings& settings, const std::string& resolved) {
  Mount best;
  for (Mount& mount : all_mounts(settings))
    if (mount.point.size() >= best.point.size() && is_below(resolved, mount.point))
      best = std::move(mount);
  return best;
}

bool is_shared_type(const Mount& mount) {
  return std::ranges::count(kSharedTypes, mount.type) > 0;
}

bool is_shared(const AgentSettings& settings, const Mount& mount, const std::string& resolved) {
  if (is_shared_type(mount)) return true;
  return std::ranges::any_of(declared_shared(read_file(settings.qemu_conf).value_or("")),
                             [&](const std::string& folder) { return is_below(resolved, folder); });
}

std::vector<std::string> lockless_mounts(const AgentSettings& settings) {
  std::vector<std::string> out;
  for (const Mount& mount : all_mounts(settings))
    if (lacks_locks(mount) && !mount.is_read_only() &&
        out.size() < actors::ports::HostFacts::kMaxLocklessMounts)
      out.push_back(actors::clean(mount.point));
  return out;
}

bool has_exports(const AgentSettings& settings) {
  return !first_word(settings.nfs_exports).empty();
}

// Each line of the table begins with a folder.
bool is_exported(const AgentSettings& settings, const std::string& resolved) {
  std::istringstream table{read_file(settings.nfs_exports).value_or("")};
  for (std::string folder, rest; table >> folder && std::getline(table, rest);)
    if (is_below(resolved, unescaped(folder))) return true;
  return false;
}

}  // namespace tools::agent
