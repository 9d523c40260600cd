#include "drivers/config/config.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iterator>
#include <sstream>
#include <system_error>

#include "actors/ports/memory.h"
#include "drivers/config/contradictions.h"
#include "drivers/config/hosts.h"
#include "drivers/config/rules.h"
#include "drivers/config/schedule.h"
#include "drivers/config/table.h"
#include "drivers/yaml/document.h"
#include "reactor/fd.h"

namespace drivers::config {

namespace {

constexpr std::size_t kMaxBytes = 4 << 20;  // 5 000 hosts with a BMC and a meter each

Faults whole_file(std::string message) {
  return {Fault{1, 1, "", std::move(message)}};
}

/// Adds what the state folder has to the settings, and returns the members.
using StateReader = std::function<Members(Loaded&)>;

void read_root(Reader& reader, const YAML::Node& root, const StateReader& state, Loaded& into) {
  reader.map(root, {settings_table(into), "", "", {"hosts", "rules", "schedule", "meters"}});
  if (!reader.places().contains("admission.memory_reserve"))
    into.settings.vm_overhead = actors::ports::kQemuOverhead;
  if (const OpenStackSettings& openstack = into.drivers.openstack; !openstack.cloud.empty())
    into.settings.manager = {openstack.postcopy};
  read_hosts(reader, root["hosts"], state(into), into);
  if (reader.places().contains("rules")) read_rules(reader, root["rules"], "rules", into.settings);
  if (reader.places().contains("schedule"))
    read_schedule(reader, root["schedule"], "schedule", into.settings);
  read_meters(reader, root["meters"], into);
  check_together(reader, into);
}

std::variant<Loaded, Faults> read_text(std::string_view text, const StateReader& state) {
  if (text.size() > kMaxBytes) return whole_file("is larger than 4 MiB; is it a conf.yaml?");
  const auto [root, problem] = yaml::parse(text);
  Reader reader;
  Loaded loaded;
  if (problem)
    reader.fault(problem->mark, "", problem->message);
  else if (root.IsNull())
    return whole_file("is empty; delete it, and type: nemuri init");
  else if (root.IsMap())
    read_root(reader, root, state, loaded);
  else
    reader.fault(root.Mark(), "", "is not a list of `key: value` lines");
  if (reader.any_fault()) return std::move(reader).take_faults();
  loaded.text = text;
  return loaded;
}

// Returns the lines of one key of the top level, from a text that may be no valid YAML.
std::string lines_of_key(const std::string& text, const std::string& key) {
  std::istringstream lines{text};
  std::string out;
  bool inside = false;
  for (std::string line; std::getline(lines, line);) {
    const bool goes_on = line.empty() || line.starts_with(' ') || line.starts_with('#');
    inside = line.starts_with(key + ":") || (inside && goes_on);
    if (inside) out += line + "\n";
  }
  return out;
}

}  // namespace

std::variant<Loaded, Faults> read(std::string_view text) {
  return read_text(text, [](Loaded&) { return Members{}; });
}

std::variant<Loaded, Faults> load(const std::string& path, const std::string& left_out) {
  std::error_code gone;
  const auto status = std::filesystem::status(path, gone);
  if (gone == std::errc::no_such_file_or_directory)
    return whole_file("cannot be read: there is no such file; `nemuri init` writes it");
  if (gone) return whole_file("cannot be read: " + gone.message());
  if (!std::filesystem::is_regular_file(status)) return whole_file("is not a regular file");
  const auto text = reactor::read_file(path, kMaxBytes);
  if (!text.ok()) return whole_file(text.error().detail);
  return load_text(text.value(), left_out);
}

std::variant<Loaded, Faults> load_text(std::string_view text, const std::string& left_out) {
  std::optional<Fault> denied;
  auto read = read_text(text, [&](Loaded& into) {
    std::error_code gone;
    const std::string pki = into.drivers.state_dir + kPki;
    if (std::filesystem::exists(pki + "/cacert.pem", gone)) into.drivers.libvirt.pki_path = pki;
    const auto found = read_members(into.drivers.state_dir, [&](const std::string& why) {
      into.warnings.push_back({0, 0, "hosts", why});
    });
    if (!found.ok()) denied = Fault{0, 0, "", found.error().detail};
    Members members = found.ok() ? found.value() : Members{};
    members.erase(left_out);
    const auto revoked = revoked_keys(into.drivers.state_dir);
    for (const auto& [name, member] : members)
      if (std::ranges::count(revoked, member.public_key) > 0) into.drivers.revoked.insert({name});
    return members;
  });
  if (denied) return Faults{*denied};
  return read;
}

// If the file is no valid YAML, the sections that are needed most may still be.
std::optional<Loaded> load_leniently(const std::string& path) {
  std::error_code gone;
  if (!std::filesystem::is_regular_file(path, gone)) return std::nullopt;
  const auto text = reactor::read_file(path, kMaxBytes);
  if (!text.ok()) return std::nullopt;
  Loaded out;
  const auto take = [&](const std::string& part) {
    const auto [root, problem] = yaml::parse(part);
    Reader ignored;
    if (root.IsMap())
      ignored.map(root, {settings_table(out), "", "", {"hosts", "rules", "schedule", "meters"}});
    return !problem;
  };
  if (!take(text.value()))
    for (const char* key : {"pool", "state_dir", "socket", "alert"})
      take(lines_of_key(text.value(), key));
  return out;
}

std::string to_text(const Fault& fault, std::string_view file) {
  std::string out{file};
  if (fault.line > 0) out += ":" + std::to_string(fault.line) + ":" + std::to_string(fault.column);
  out += ": ";
  if (!fault.key.empty()) out += fault.key + ": ";
  return out + fault.message;
}

std::string to_text(const Faults& faults, std::string_view file, std::string_view between) {
  std::string out;
  for (const Fault& fault : faults)
    out.append(out.empty() ? "" : between).append(to_text(fault, file));
  return out;
}

std::vector<actors::HostId> host_names(const Loaded& config) {
  std::vector<actors::HostId> out;
  out.reserve(config.settings.hosts.size());
  for (const actors::HostConfig& host : config.settings.hosts)
    out.push_back(host.name);
  return out;
}

}  // namespace drivers::config
