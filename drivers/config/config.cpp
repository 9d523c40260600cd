#include "drivers/config/config.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <iterator>
#include <sstream>
#include <system_error>

#include "actors/base/text.h"
#include "actors/ports/memory.h"
#include "drivers/config/contradictions.h"
#include "drivers/config/edit.h"
#include "drivers/config/hosts.h"
#include "drivers/config/rules.h"
#include "drivers/config/table.h"
#include "reactor/fd.h"

namespace drivers::config {

namespace {

constexpr std::size_t kMaxBytes = 4 << 20;  // 5 000 hosts with a BMC and a meter each

Faults whole_file(std::string message) {
  return {Fault{1, 1, "", std::move(message)}};
}

// Finds control characters and invalid UTF-8, which can make yaml-cpp loop forever.
std::optional<Fault> strange_character(std::string_view text) {
  std::istringstream lines{std::string{text}};
  int number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    std::ranges::replace_if(line, [](char c) { return c == '\t' || c == '\r'; }, ' ');
    if (actors::clean(line, line.size()) != line)
      return Fault{number, 1, "", "contains a character that is not text in UTF-8; remove it"};
  }
  return std::nullopt;
}

/// Adds what the state folder has to the settings, and returns the members.
using StateReader = std::function<Members(Loaded&)>;

void read_root(Reader& reader, const YAML::Node& root, const StateReader& state, Loaded& into) {
  reader.map(root, {settings_table(into), "", "", {"hosts", "rules", "meters"}});
  if (!reader.places().contains("admission.memory_reserve"))
    into.settings.vm_overhead = actors::ports::kQemuOverhead;
  if (const OpenStackSettings& openstack = into.drivers.openstack; !openstack.cloud.empty())
    into.settings.manager = {openstack.postcopy};
  read_hosts(reader, root["hosts"], state(into), into);
  if (reader.places().contains("rules")) read_rules(reader, root["rules"], "rules", into.settings);
  read_meters(reader, root["meters"], into);
  check_together(reader, into);
}

// Finds the line that begins a second document. YAML::LoadAll is not used, because it
// never returns if a document begins with a comma.
std::optional<YAML::Mark> second_document(std::string_view text) {
  bool begun = false, ended = false;
  YAML::Mark at;
  std::istringstream lines{std::string{text}};
  for (std::string line; std::getline(lines, line); ++at.line) {
    if (begun && line.starts_with("---")) return at;
    const std::size_t first = line.find_first_not_of(" \t\r");
    const bool has_text = first != line.npos && line[first] != '#' && line[first] != '%';
    if (ended && has_text) return at;
    ended = ended || line.starts_with("...");
    begun = begun || has_text;
  }
  return std::nullopt;
}

// Turns the exceptions of yaml-cpp into faults, so that callers need not catch them.
std::variant<YAML::Node, Faults> parsed(std::string_view text) {
  try {
    return YAML::Load(std::string{text});
  } catch (const YAML::Exception& fault) {
    Reader reader;
    reader.fault(fault.mark, "", "is not valid YAML: " + fault.msg);
    return std::move(reader).take_faults();
  }
}

std::variant<Loaded, Faults> read_text(std::string_view text, const StateReader& state) {
  if (text.size() > kMaxBytes) return whole_file("is larger than 4 MiB; is it a conf.yaml?");
  if (const auto fault = strange_character(text)) return Faults{*fault};
  const auto document = parsed(text);
  if (const auto* faults = std::get_if<Faults>(&document)) return *faults;
  const auto& root = std::get<YAML::Node>(document);
  if (!root.IsDefined() || root.IsNull())
    return whole_file("is empty; delete it, and type: nemuri init");
  Reader reader;
  Loaded loaded;
  if (const auto second = second_document(text))
    reader.fault(*second, "", "has a second document (after --- or ...); keep one");
  else if (root.IsMap())
    read_root(reader, root, state, loaded);
  else
    reader.fault(root.Mark(), "", "is not a list of `key: value` lines");
  if (reader.any_fault()) return std::move(reader).take_faults();
  loaded.text = text;
  return loaded;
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
  std::optional<Fault> denied;
  auto read = read_text(text.value(), [&](Loaded& into) {
    const std::string pki = into.drivers.state_dir + kPki;
    if (std::filesystem::exists(pki + "/cacert.pem", gone)) into.drivers.libvirt.pki_path = pki;
    const auto found = read_members(into.drivers.state_dir);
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
    const auto document = strange_character(part) ? Faults{} : parsed(part);
    const auto* root = std::get_if<YAML::Node>(&document);
    Reader ignored;
    if (root && root->IsMap())
      ignored.map(*root, {settings_table(out), "", "", {"hosts", "rules", "meters"}});
    return root != nullptr;
  };
  if (!take(text.value()))
    for (const char* key : {"pool", "state_dir", "socket", "alert"})
      take(only_key(text.value(), key));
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
