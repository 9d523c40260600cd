#include "tools/daemon/state_folder.h"

#include <fnmatch.h>

#include <algorithm>
#include <array>
#include <set>

#include "actors/base/json.h"
#include "drivers/config/members.h"
#include "drivers/local/definition_folder.h"
#include "reactor/fd.h"
#include "tools/daemon/dry_run.h"

namespace tools::daemon {

namespace {

namespace fs = std::filesystem;

// These functions return the length of the part of a text that is whole.

std::size_t if_text(std::string_view text) {
  return text.contains('\0') ? 0 : text.size();
}
std::size_t if_ends_with(std::string_view text, std::string_view end) {
  return text.substr(0, text.find_last_not_of('\n') + 1).ends_with(end) ? if_text(text) : 0;
}
std::size_t if_pem(std::string_view text) {
  return text.contains("-----END ") ? if_ends_with(text, "-----") : 0;
}
std::size_t if_key_and_certificate(std::string_view text) {
  return if_ends_with(text, "-----END CERTIFICATE-----");
}
std::size_t if_agent_secret(std::string_view text) {
  constexpr std::size_t kShortest = 128;  // see drivers::redis::own_secret()
  return text.size() >= kShortest ? if_text(text) : 0;
}
std::size_t if_list_of_texts(std::string_view text) {
  std::vector<std::string> list;
  return actors::from_stored_text(text, list) ? if_text(text) : 0;
}
std::size_t if_member(std::string_view text) {
  drivers::Member member;
  const bool is_valid =
      actors::from_stored_text(text, member) && !drivers::config::fault_of(member);
  return is_valid ? if_text(text) : 0;
}
std::size_t if_savings(std::string_view text) {
  return parse_savings(text) ? if_text(text) : 0;
}
std::size_t if_definition(std::string_view text) {
  return drivers::local::parse_definition(text) ? if_text(text) : 0;
}
std::size_t whole_lines(std::string_view text) {
  return text.substr(0, text.find('\0')).rfind('\n') + 1;
}

enum class Repair {
  cut,      ///< nemuri goes on without the damaged part
  replace,  ///< nemuri makes a new file, and a person must do the rest
  restore   ///< only a person can replace the file
};

struct FileKind {
  const char* pattern;  ///< in the state folder; the first that matches counts
  std::size_t (*whole)(std::string_view);
  Repair repair;
  const char* lost;
};

constexpr auto kFileKinds = std::to_array<FileKind>({
    {"secrets/redis.pem", if_key_and_certificate, Repair::replace,
     "no agent can report; repeat `nemuri host add` for each host"},
    {"secrets/agent-*", if_agent_secret, Repair::replace,
     "this host cannot report; repeat `nemuri host add` for it"},
    {"secrets/controller", if_text, Repair::cut, "nemuri's own Redis gets a new password"},
    {"hosts/*.json", if_member, Repair::restore,
     "this host has left the pool; switch it on, and repeat `nemuri host add` for it"},
    {"pki/*.pem", if_pem, Repair::restore, "TLS to libvirt may fail; restore it from your backup"},
    {"pki/revoked.json", if_list_of_texts, Repair::restore,
     "removed hosts may get access again; restore it from your backup"},
    {"bmc.secret", if_text, Repair::restore,
     "no BMC can wake its host; repeat `nemuri init --bmc-user USER --bmc-password-file FILE`"},
    {"definitions/*", if_definition, Repair::replace,
     "`nemuri recover` lacks this VM's definition until its host answers"},
    {"keep-off.json", if_list_of_texts, Repair::cut,
     "nemuri may wake hosts in maintenance if Redis does not answer"},
    {"energy/dry-run.json", if_savings, Repair::cut, "the dry run counts its savings from now on"},
    {"energy/*.csv", whole_lines, Repair::cut, "the energy of its last minutes is lost"},
});

// Nothing is appended to the energy files of earlier days, and there are thousands of them.
std::set<fs::path> files_to_check(const std::string& state_dir) {
  constexpr std::size_t kLastDays = 2;
  std::set<fs::path> out;
  for (const char* folder :
       {"", "secrets", "hosts", "pki", "definitions", "energy", "energy/vms", "energy/dry-run"}) {
    std::set<fs::path> days;
    std::error_code error;
    for (const auto& file : fs::directory_iterator{fs::path{state_dir} / folder, error}) {
      if (!file.is_regular_file(error) || file.path().extension() == ".new") continue;
      (file.path().extension() == ".csv" ? days : out).insert(file.path());
      if (days.size() > kLastDays) days.erase(days.begin());
    }
    out.merge(days);
  }
  return out;
}

}  // namespace

std::vector<drivers::redis::Damage> repair_state_folder(const std::string& state_dir) {
  std::vector<drivers::redis::Damage> out;
  for (const fs::path& file : files_to_check(state_dir)) {
    const auto* kind = std::ranges::find_if(kFileKinds, [&](const FileKind& one) {
      return fnmatch(one.pattern, file.lexically_relative(state_dir).c_str(), 0) == 0;
    });
    if (kind == kFileKinds.end()) continue;
    const auto text = reactor::read_file(file, SIZE_MAX);
    const std::size_t whole = text.ok() ? kind->whole(text.value()) : 0;
    if (!text.ok() || (whole > 0 && whole == text.value().size())) continue;
    out.push_back(
        {drivers::redis::keep_copy(state_dir, file, kind->lost), kind->repair != Repair::cut});
    std::error_code error;
    if (whole > 0) fs::resize_file(file, whole, error);
    if (whole == 0 && kind->repair != Repair::restore) fs::remove(file, error);
  }
  return out;
}

}  // namespace tools::daemon
