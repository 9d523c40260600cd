#include "tools/daemon/enrolment.h"

#include <fmt/format.h>

#include "actors/base/json.h"
#include "actors/host/power_profile.h"
#include "drivers/os/log.h"
#include "drivers/os/private_files.h"
#include "drivers/redis/access.h"

namespace tools::daemon {

using drivers::Application;
using drivers::Invitation;
using drivers::Member;
using drivers::config::kMembers;
using drivers::config::kPki;
using drivers::pki::Authority;
using drivers::redis::Value;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr int kHostCertificateDays = 365;

std::filesystem::file_time_type changed_at(const std::string& folder) {
  std::error_code missing;
  return std::filesystem::last_write_time(folder, missing);
}

std::optional<std::string> certificate_for(const Authority& authority, const std::string& host,
                                           const Member& member) {
  return authority.issue({host, {member.address}, member.public_key}, kHostCertificateDays);
}

std::string secret_file(const std::string& state_dir, const std::string& host) {
  return state_dir + drivers::redis::kSecrets + "/" + drivers::redis::agent_user({host});
}

std::vector<std::string> revoked_keys(const std::string& state_dir) {
  std::vector<std::string> out;
  const auto text = reactor::read_file(state_dir + kPki + "/revoked.json");
  if (!text.ok() || !actors::from_json_text(text.value(), out)) out.clear();
  return out;
}

template <class T>
std::optional<T> parsed_reply(const Result<Value>& reply) {
  T out;
  if (reply.ok() && actors::from_json_text(reply.value().text, out)) return out;
  return std::nullopt;
}

}  // namespace

std::optional<Authority> authority_of(const std::string& state_dir) {
  const auto key = reactor::read_file(state_dir + kPki + "/cakey.pem");
  const auto certificate = reactor::read_file(state_dir + kPki + "/cacert.pem");
  if (!key.ok() || !certificate.ok()) return std::nullopt;
  return Authority{key.value(), certificate.value()};
}

// The controller's certificate never expires, because its key lies beside that of the authority.
// The authority's certificate comes last, so that an interrupted call can be repeated.
Result<Unit> create_authority(const std::string& state_dir, const std::string& pool) {
  namespace pki = drivers::pki;
  const std::string key = pki::new_key(), client = pki::new_key();
  const Authority authority{key, pki::self_signed(key, ("nemuri " + pool).substr(0, 64))};
  const pki::Subject controller{"nemuri controller", {}, pki::public_key_in(client).value()};
  const std::string qemu = pki::new_key(), of_qemu = pki::new_key();
  const Authority for_qemu{of_qemu, pki::self_signed(of_qemu, "nemuri migrations")};
  const pki::Subject peer{
      "nemuri QEMU", {drivers::kMigrationPeer}, pki::public_key_in(qemu).value()};
  auto done = drivers::os::make_private_folder(state_dir + kPki);
  for (const auto& [name, text] :
       {std::pair{"/qemu-key.pem", qemu}, std::pair{"/qemu-ca.pem", for_qemu.certificate},
        std::pair{"/qemu-cert.pem", for_qemu.issue(peer, pki::kForEverDays).value()},
        std::pair{"/clientkey.pem", client},
        std::pair{"/clientcert.pem", authority.issue(controller, pki::kForEverDays).value()},
        std::pair{"/cakey.pem", key}, std::pair{"/cacert.pem", authority.certificate}})
    if (done.ok()) done = drivers::os::write_private_file(state_dir + kPki + name, text);
  return done;
}

Result<Unit> lock_out(const std::string& state_dir, const std::string& host) {
  const auto members = drivers::config::read_members(state_dir);
  if (!members.ok()) return members.error();
  std::remove(secret_file(state_dir, host).c_str());
  if (!members.value().contains(host) || !authority_of(state_dir)) return Unit{};
  std::vector<std::string> keys = revoked_keys(state_dir);
  keys.push_back(members.value().at(host).public_key);
  return drivers::os::write_private_file(state_dir + kPki + "/revoked.json",
                                         actors::json_text(keys));
}

Enrolment::Enrolment(reactor::Loop& loop, const drivers::redis::Endpoint& redis,
                     const drivers::config::Loaded& config, std::function<void()> reload,
                     Joined joined)
    : config_(config),
      keys_(config.settings.pool),
      reload_(std::move(reload)),
      joined_(std::move(joined)),
      members_changed_(changed_at(state_dir() + kMembers)),
      redis_(loop, redis, {.up = [this] { publish_certificates(); }, .down = [](const auto&) {}}, 0,
             drivers::redis::Voice::silent),
      looks_(loop, [this] { look(); }),
      renewals_(loop, [this] { publish_certificates(); }) {
  constexpr reactor::Duration kOften{250}, kDaily{24 * 3'600'000};
  if (const auto members = drivers::config::read_members(state_dir()); members.ok())
    members_ = members.value();
  looks_.start(kOften, kOften);
  renewals_.start(kDaily, kDaily);
}

void Enrolment::look() {
  follow_members();
  if (!redis_.up()) return;
  redis_.command({"GETDEL", keys_.application()}, [this](const Result<Value>& reply) {
    const auto application = parsed_reply<Application>(reply);
    if (!application) return;
    redis_.command({"GET", keys_.join(application->token)},
                   [this, application](const Result<Value>& saved) {
                     if (const auto invitation = parsed_reply<Invitation>(saved))
                       answer(*application, *invitation);
                   });
  });
}

void Enrolment::follow_members() {
  const auto changed = changed_at(state_dir() + kMembers);
  if (std::exchange(members_changed_, changed) == changed) return;
  const auto members = drivers::config::read_members(state_dir());
  if (!members.ok()) return drivers::log::error("{}", members.error().detail);
  if (std::exchange(members_, members.value()) == members.value()) return;
  reload_();
  publish_certificates();
}

void Enrolment::publish_certificates() {
  const auto authority = authority_of(state_dir());
  if (!authority) return;
  if (const auto keys = revoked_keys(state_dir()); !keys.empty())
    redis_.command({"SET", keys_.revoked(), authority->revoke(keys).value_or("")});
  for (const auto& [host, member] : members_)
    if (const auto certificate = certificate_for(*authority, host, member))
      redis_.command({"SET", keys_.certificate({host}), *certificate});
}

// The host applies again until it has an answer, so nothing has to be remembered here.
void Enrolment::answer(const Application& application, Invitation invitation) {
  const Member& member = application.member;
  if (!invitation.public_key.empty() && invitation.public_key != member.public_key) return;
  if (!invitation.address.empty() && invitation.address != member.address) return;
  if (!drivers::pki::is_signed_by(application.signed_text(), application.signature,
                                  member.public_key))
    return;
  const auto known = members_.find(invitation.host);
  const bool replaces = known != members_.end() && known->second.public_key != member.public_key;
  const bool was_admitted = !invitation.public_key.empty() && !invitation.objection;
  const auto admitted = admit(invitation.host, member);
  if (admitted.ok() && (replaces || !was_admitted))
    joined_({{invitation.host},
             fmt::format("with the address {} and the key {}", member.address,
                         drivers::pki::fingerprint_of(member.public_key)),
             replaces});
  const auto host = std::ranges::find(config_.settings.hosts, actors::HostId{invitation.host},
                                      &actors::HostConfig::name);
  invitation.public_key = member.public_key;
  invitation.objection = admitted.ok() ? std::nullopt : std::optional{admitted.error().detail};
  if (admitted.ok() && host != config_.settings.hosts.end())
    if (const auto plain = welcome(*host, member))
      invitation.welcome = drivers::pki::seal(actors::json_text(*plain), member.public_key);
  redis_.command(
      {"SET", keys_.join(application.token), actors::json_text(invitation), "XX", "KEEPTTL"});
}

// If another machine gets the name of a member, the old machine is locked out. A BMC is not used if
// its address belongs to something else.
Result<Unit> Enrolment::admit(const std::string& host, Member member) {
  const auto refuse = [](std::string why) {
    return reactor::Error{reactor::Errc::refused, std::move(why)};
  };
  if (const auto fault = drivers::config::fault_of(member)) return refuse(*fault);
  if (drivers::pki::public_key_in(member.public_key) != member.public_key)
    return refuse("its key is malformed");
  if (std::ranges::count(revoked_keys(state_dir()), member.public_key) > 0)
    return refuse("it was removed from the pool; type `nemuri-agent --leave`, and use a new line");
  if (member.bmc == member.address) member.bmc.clear();
  for (const auto& [name, other] : members_) {
    if (name == host) continue;
    if (other.address == member.address || other.public_key == member.public_key)
      return refuse(fmt::format(
          "{0} has the address {1}, or the same key; first type there: nemuri host remove {0}",
          name, member.address));
    if (member.bmc == other.bmc || member.bmc == other.address) member.bmc.clear();
  }
  const auto known = members_.find(host);
  if (known != members_.end() && known->second == member) return Unit{};
  auto done = drivers::os::make_private_folder(state_dir() + kMembers);
  if (done.ok() && known != members_.end() && known->second.public_key != member.public_key)
    done = lock_out(state_dir(), host);
  if (done.ok())
    done = drivers::os::write_private_file(drivers::config::member_file(state_dir(), host),
                                           actors::json_text(member) + "\n");
  members_changed_ = {};
  follow_members();
  return done;
}

// None: Redis has no user for the host yet.
std::optional<drivers::Welcome> Enrolment::welcome(const actors::HostConfig& host,
                                                   const Member& member) const {
  const auto secret = drivers::os::read_password(secret_file(state_dir(), host.name.text));
  if (!secret.ok()) return std::nullopt;
  drivers::Welcome out{
      secret.value(),
      {},
      how_it_sleeps(host, config_.settings.power,
                    {.qemu_user = {}, .address_here = {}, .can_suspend = member.has_s3})};
  if (host.wake_methods.empty() && !member.bmc.empty())
    out.sleep =
        "can sleep when nemuri has a login for its BMC. Type on the management node: nemuri "
        "init --bmc-user USER --bmc-password-file FILE";
  const auto authority = authority_of(state_dir());
  if (!authority) return out;
  out.files.push_back({"ca.pem", authority->certificate});
  out.files.push_back(
      {"cert.pem", certificate_for(*authority, host.name.text, member).value_or("")});
  for (const char* name : {"qemu-ca.pem", "qemu-cert.pem", "qemu-key.pem"})
    if (const auto text = reactor::read_file(state_dir() + kPki + "/" + name); text.ok())
      out.files.push_back({name, text.value()});
  return out;
}

}  // namespace tools::daemon
