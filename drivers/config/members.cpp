#include "drivers/config/members.h"

#include <filesystem>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "drivers/config/text_rules.h"
#include "drivers/config/wake_method_rules.h"
#include "reactor/fd.h"

namespace drivers::config {

std::string member_file(const std::string& state_dir, const std::string& name) {
  return state_dir + kMembers + "/" + name + ".json";
}

reactor::Result<Members> read_members(const std::string& state_dir,
                                      const std::function<void(const std::string&)>& left_out) {
  const auto unreadable = [](const std::string& why) {
    return reactor::Error{reactor::Errc::refused,
                          "the pool's hosts are unknown, because " + why +
                              "; type the command as root; if you did, let the user nemuri own it"};
  };
  Members out;
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator{state_dir + kMembers, error}) {
    const std::string name = file.path().stem();
    if (file.path().extension() != ".json") continue;
    const auto text = reactor::read_file(file.path());
    if (!text.ok() && text.error().code == reactor::Errc::refused)
      return unreadable(file.path().string() + " " + text.error().detail);
    if (!text.ok()) continue;  // the host was removed just now
    Member member;
    TextFault fault = bad_name(name);
    if (!fault && !actors::from_stored_text(text.value(), member)) fault = "the file is damaged";
    if (!fault) fault = fault_of(member);
    if (!fault)
      out.emplace(name, std::move(member));
    else if (left_out)
      left_out(actors::clean(file.path().string() + " is ignored: " + *fault) +
               "; repeat `nemuri host add` for its host, or delete the file");
  }
  if (error == std::errc::permission_denied)
    return unreadable(state_dir + kMembers + " cannot be read: " + error.message());
  return out;
}

std::vector<std::string> revoked_keys(const std::string& state_dir) {
  std::vector<std::string> out;
  const auto text = reactor::read_file(state_dir + kRevoked);
  if (!text.ok() || !actors::from_stored_text(text.value(), out)) out.clear();
  return out;
}

std::optional<std::string> fault_of(const Member& member) {
  for (const std::string& address : {member.address, member.migration_address})
    if (TextFault fault = bad_bmc_address(address)) return fault;
  if (TextFault fault = member.bmc.empty() ? TextFault{} : bad_bmc_address(member.bmc))
    return fault;
  if (member.mac.empty()) return std::nullopt;
  const TextFault fault = bad_mac(member.mac);
  return fault ? fault : bad_broadcast(member.broadcast);
}

}  // namespace drivers::config
